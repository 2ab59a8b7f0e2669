// SPDX-License-Identifier: Apache-2.0
// The page of a wildcard filter: the topics that it matches, and their live tail.
import { h } from "./dom.js";
import { badge, heading, ifFullAccess, tabs } from "./parts.js";
import { addressOf, link } from "./routes.js";
import { tailView } from "./tail.js";
import { doubtNote, topicList } from "./topics.js";

export function filterPage({ name, parameters: { tab, sort, after } }) {
  const isLive = tab === "live";
  return h("div", { id: "one" },
    heading({ parent: ["Topics", "topics"], title: name, badges: badge("wildcard filter") }),
    tabs("Filter", [["Matching topics", addressOf("topic", name), !isLive], ["Live", addressOf("topic", name, { tab: "live" }), isLive]]),
    doubtNote(name),
    isLive ? ifFullAccess("Reading messages needs", () => tailView({ kind: "FILTER_KIND_WILDCARD", text: name })) : topicList({ match: { filter: name }, sort, after }),
    h("p.faint", "* matches one segment, and a final > one or more. History, entries, settings and publishing belong to each topic. ",
      link("topic", name, "Open the topic with this literal name"), "."));
}
