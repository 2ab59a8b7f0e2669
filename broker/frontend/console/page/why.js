// SPDX-License-Identifier: Apache-2.0
// What belfry why prints: a client's refused publishes, and whether a message would reach it.
import { pollCall } from "./api.js";
import { h } from "./dom.js";
import { count, sentence, visible } from "./format.js";
import { facts, field, filterForm, loaded, missingNodes, note, section, textInput } from "./parts.js";
import { publisherKey, publisherLink, refusalText } from "./publishers.js";
import { aboutTopic, addressOf, addressWith, filterLink, link } from "./routes.js";
import { doubtNote } from "./topics.js";
import { isFilter } from "./wildcards.js";

function answerOf({ reason, uncertain }) {
  if (reason === "") return ["Yes", "good"];
  if (reason === "unknown") return ["Unknown", "warn"];
  return uncertain || reason === "dropping" ? ["Maybe not", "warn"] : ["No", "bad"];
}

function verdictOf(verdict, topic) {
  const { reason, explanation, fix, notes, session, nearest } = verdict;
  const [answer, tone] = answerOf(verdict);
  return h("div.verdict", { key: session?.session_id, class: tone },
    h("p", h("strong", answer), " ", sentence(explanation)),
    facts([
      ["Topic", link("topic", topic)],
      ["Session", session && (reason === "not_connected" ? `${session.session_id}, ended`
        : [link("session", session.session_id, session.client_id, aboutTopic(topic)), ` on node ${visible(session.node_id)}`])],
      ["Nearest filters", nearest.length > 0 && nearest.map((near) => h("div", filterLink(near.filter, near.kind), near.problem && `: ${visible(near.problem)}`))],
      ["Fix", visible(fix)],
      ["Notes", notes.length > 0 && notes.map((text) => h("div", sentence(text)))],
    ]));
}

const refusedOf = (publisher) => h("div.verdict.refusal.bad", { key: publisherKey(publisher) },
  h("p", h("strong", "Publish refused"), " ", publisher.publishes.last_refusal && refusalText(publisher.publishes.last_refusal)),
  facts([
    ["Publisher", [publisherLink(publisher), ` at ${visible(publisher.address)}, on node ${visible(publisher.node_id)}`]],
    ["User", publisher.principal && link("user", publisher.principal)],
    ["Refused messages", count(publisher.publishes.refused)],
  ]));

const explanationOf = (client, topic) => loaded(pollCall("ExplainDelivery", { client, topic }), (answer) => [
  h("div", { "data-list": true }, answer.refused_publishers.map(refusedOf), answer.verdicts.map((verdict) => verdictOf(verdict, topic))),
  answer.more_sessions && note("The client has more sessions than are shown."),
  missingNodes(answer.missing_nodes, "sessions"),
], "Asking all nodes…");

const notOneTopic = (filter) => note([
  h("bdi.name", visible(filter)), " is a wildcard filter, but a message has one topic. Enter one of ", h("a", { href: addressOf("topic", filter) }, "the matching topics"), ", or ",
  h("a", { href: addressWith(aboutTopic(filter)) }, "ask about the topic with this literal name"), ".",
], "warn");

export const whySection = (client, { topic, literal }) => section({ id: "why", title: "Would a message reach this client?", remark: "also explains refused publishes" },
  filterForm("Ask", { literal: "" }, field("Topic", textInput("topic", { value: topic ?? "", required: true, placeholder: "chat.eu.lobby" }))),
  topic && (isFilter(topic) && !literal ? notOneTopic(topic) : [doubtNote(topic), explanationOf(client, topic)]));
