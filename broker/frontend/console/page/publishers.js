// SPDX-License-Identifier: Apache-2.0
// Publishers of any protocol, with their rates and refusals.
import { pollCall } from "./api.js";
import { noClient, nodeColumn, userColumn } from "./clients.js";
import { h } from "./dom.js";
import { age, bytes, count, perSecond, sentence, visible } from "./format.js";
import { listing } from "./incomplete.js";
import { empty, growingLimit, loaded, note, section, table } from "./parts.js";
import { link } from "./routes.js";

// Rates over a shorter time mean little.
const COUNTED_MS_MIN = 1000;
const TOPIC_ROWS = 10;

export const publisherLink = ({ session_id, client_id }) => (session_id ? link("session", session_id, client_id) : link("client", client_id));
export const publisherKey = (p) => JSON.stringify([p.node_id, p.session_id, p.client_id, p.principal, p.address]);

/** A PublishRefusal in full. A refused topic may be empty or invalid. */
export const refusalText = ({ topic, error, explanation, age_ms }) =>
  [h("code", visible(error)), topic && [" for ", link("topic", topic)], `, ${age(age_ms)} ago. `, explanation && sentence(explanation)];

// The columns are for rows with `publishes`: sessions and publishers.
export const rateColumn = { label: "Publish rate", show: ({ publishes }) => publishes && perSecond(publishes.messages_per_s) };
export const bytesColumn = { label: "Published", show: ({ publishes }) => publishes && bytes(publishes.bytes) };
export const refusalColumn = (rows) => rows.some(({ publishes }) => publishes?.last_refusal) && {
  label: "Last refusal",
  kind: "text",
  show: ({ publishes }) => {
    const { topic, error, explanation, age_ms } = publishes?.last_refusal ?? {};
    return error && h("span", { title: visible(`${topic}: ${explanation}`) }, visible(error), h("small.below", topic && [h("bdi", visible(topic)), ", "], `${age(age_ms)} ago`));
  },
  tone: () => "warn",
};

const publisherTable = (publishers) => table([
  { label: "Publisher", kind: "name", show: publisherLink },
  userColumn(publishers),
  nodeColumn(),
  { label: "Address", kind: "text", show: (p) => visible(p.address), tone: () => "faint" },
  rateColumn,
  { label: "Throughput", show: (p) => p.publishes.bytes_per_s > 0 && `${bytes(p.publishes.bytes_per_s)}/s` },
  { label: "Messages", show: (p) => count(p.publishes.messages) },
  bytesColumn,
  { label: "Refused", show: (p) => count(p.publishes.refused), tone: () => "warn" },
  refusalColumn(publishers),
], publishers, publisherKey);

export const allPublishers = () => loaded(pollCall("ListPublishers", {}), ({ publishers, more, missing_nodes }) => [
  listing({ rows: publishers, missing: missing_nodes, whether: "clients publish", nothing: `${noClient()} has published lately.` }, publisherTable),
  more && note(`Only the ${count(publishers.length)} busiest are shown.`),
  h("p.faint", "The busiest first, including Redis and HTTP clients without a session. A publisher that has disconnected stays for up to ten minutes."),
]);

/** The publishers with a client's name or user, if there are any. */
export function clientPublishers(client) {
  const { publishers = [] } = pollCall("ListPublishers", { client }).data ?? {};
  return publishers.length > 0 && section({ id: "publishers", title: "Publishers" }, publisherTable(publishers));
}

/** The nodes count a topic's publishers only while somebody asks for them. */
export function topicPublishers(topic) {
  const found = pollCall("ListPublishers", { topic });
  const { limit, more } = growingLimit(["publishers", topic], TOPIC_ROWS);
  const isCounted = found.data?.counted_ms >= COUNTED_MS_MIN;
  return section({ id: "publishers", title: "Busiest publishers", remark: isCounted && `counted for ${age(found.data.counted_ms)}` },
    loaded(found, ({ publishers, missing_nodes }) => (!isCounted ? empty("Counting…") : [
      listing({
        rows: publishers.slice(0, limit), missing: missing_nodes, whether: "clients publish to this topic", nothing: `${noClient()} has published to this topic since counting began.`,
      }, publisherTable),
      publishers.length > limit && more,
    ]), "Counting…"));
}
