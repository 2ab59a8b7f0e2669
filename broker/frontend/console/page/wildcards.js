// SPDX-License-Identifier: Apache-2.0
// Tells wildcard filters from the names of topics, and both from the wildcards of other systems, as the belfry command does.
import { visible } from "./format.js";

/** Whether a segment is * or >. The names of Redis channels that start with $ are never filters. */
export const isFilter = (name) => !name.startsWith("$") && /(^|\.)[*>](\.|$)/.test(name);

export function matches(filter, topic) {
  const [wanted, given] = [filter.split("."), topic.split(".")];
  const isOpen = wanted.at(-1) === ">";
  return (isOpen ? given.length >= wanted.length : given.length === wanted.length) &&
    wanted.every((segment, i) => segment === given[i] || segment === "*" || (isOpen && i === wanted.length - 1));
}

const MQTT_SEGMENT = /(?<=^|[./])[#+](?=[./]|$)/g;

/**
 * For a name that is probably meant as a wildcard of MQTT or Redis: { text }, with the `filter` or `glob` that would match,
 * if there is one. Otherwise null.
 */
export function doubtOf(name) {
  if (name.search(MQTT_SEGMENT) >= 0) {
    const filter = name.replace(MQTT_SEGMENT, (sign) => (sign === "#" ? ">" : "*"));
    return {
      text: `In ${visible(name)}, # and + are literal characters, not wildcards. Write * for one segment, or a final > for one or more.`,
      filter: /^((\*|[^.*>]*)\.)*([*>]|[^.*>]*)$/.test(filter) && filter,
    };
  }
  if (name.startsWith("$") || (!name.startsWith("glob:") && (isFilter(name) || !/[*?[]/.test(name)))) return null;
  return { text: `${visible(name)} is taken literally, not as a Redis pattern. The wildcards * and > need a segment of their own.`, glob: name.replace(/^glob:/, "") };
}
