// SPDX-License-Identifier: Apache-2.0
// What the console cannot know while nodes, shards or a store are unavailable. Lists use it, so that none claims to be
// empty or complete then.
import { pollStatus } from "./api.js";
import { h } from "./dom.js";
import { joined, visible } from "./format.js";
import { empty, note } from "./parts.js";

const nodesText = (ids) => `${ids.length === 1 ? "node" : "nodes"} ${visible(joined(ids))}`;

/** Why the run-time settings and the logs of a store are unknown. Empty if all stores are open. */
export function storeDoubt() {
  const { node, statuses = [] } = pollStatus().data ?? {};
  const offline = new Set([node, ...statuses].filter((one) => one?.store.state === "offline").map(({ node_id }) => node_id));
  return offline.size > 0 ? `the store of ${nodesText([...offline])} is offline` : "";
}

/**
 * Why an answer may be incomplete; empty if it is complete. `missing`: its MissingNodes. `stored`: it also depends on shards
 * and stores. The cluster's status counts too, because an answer that ends at its limit does not name its missing nodes.
 */
export function doubtAbout({ missing = [], stored = false } = {}) {
  const status = pollStatus().data;
  const reasons = new Map([...(status?.missing_nodes ?? []), ...missing].map(({ node_id, reason }) => [node_id, reason]));
  const lacksShards = reasons.delete("") || (stored && status?.replay_incomplete);
  const store = stored && storeDoubt();
  return [
    reasons.size > 0 && `${nodesText([...reasons.keys()])} did not report${reasons.size === 1 ? ` (${visible([...reasons.values()][0])})` : ""}`,
    store || (lacksShards && "some shards are unavailable"),
  ].filter(Boolean).join(", and ");
}

/** In place of an empty list. `whether` completes "It is unknown whether". */
export const unknown = (whether, doubt) => h("p.empty.unknown", h("strong", "Unknown"), ` whether ${whether}: ${doubt}.`);

export const incompleteNote = (doubt) => doubt && note(`This list may be incomplete: ${doubt}.`, "warn");

/** `view(rows)`, with a warning if some may be missing. Without rows: the words of `nothing`, if that is certain. */
export function listing({ rows, whether, nothing, ...source }, view) {
  const doubt = doubtAbout(source);
  if (rows.length > 0) return [incompleteNote(doubt), view(rows)];
  const { data, error } = pollStatus();
  return doubt ? unknown(whether, doubt) : empty(data || error ? nothing : "Loading…");
}
