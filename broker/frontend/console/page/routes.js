// SPDX-License-Identifier: Apache-2.0
// The console's addresses: #/PAGE/NAME?PARAMETERS. They are fragments, so they need nothing from a proxy.
import { h } from "./dom.js";
import { visible } from "./format.js";
import { refresh } from "./watch.js";
import { isFilter } from "./wildcards.js";

/** { page, name, parameters } of the address bar. */
export function currentRoute() {
  const [, page = "", name = "", query] = location.hash.match(/^#\/([a-z]*)(?:\/(.*?))?(?:\?([a-z]+=.*))?$/) ?? [];
  const parameters = Object.fromEntries(new URLSearchParams(query));
  try {
    return { page, name: decodeURIComponent(name), parameters };
  } catch {
    return { page, name, parameters };
  }
}

/** Leaves out empty parameters. */
export function addressOf(page, name = "", parameters = {}) {
  const query = String(new URLSearchParams(Object.entries(parameters).filter(([, value]) => value || value === 0)));
  return `#/${page}${name && `/${encodeURIComponent(name)}`}${query && `?${query}`}`;
}

/** The current page with some parameters changed. */
export function addressWith(changes) {
  const { page, name, parameters } = currentRoute();
  return addressOf(page, name, { ...parameters, ...changes });
}

/** Going to the current address loads its data again. */
export function go(address) {
  if (address === location.hash) refresh();
  location.hash = address;
}

// Without `literal`, an address with such a name means the wildcard filter.
const literally = (topic) => ({ literal: isFilter(topic) && 1 });

/** The address of exactly one topic, whatever its name. */
export const topicAddress = (topic, parameters = {}) => addressOf("topic", topic, { ...literally(topic), ...parameters });

/** The parameters with which a client's page asks about exactly one topic. */
export const aboutTopic = (topic) => ({ topic, ...literally(topic) });

const anchor = (href, text) => h("a", { href }, h("bdi", visible(text)));

/** A link to the page of one topic, session, client, user, group or node. */
export const link = (page, name, text = name, parameters = {}) => anchor(page === "topic" ? topicAddress(name, parameters) : addressOf(page, name, parameters), text);

/** A link to the topics that a filter matches. `kind`: "literal", "wildcard", "glob", or one that matches no topic. */
export function filterLink(filter, kind) {
  if (kind === "glob") return link("topics", "", filter, { glob: filter });
  if (kind === "wildcard") return anchor(addressOf("topic", filter), filter);
  return kind === "literal" ? link("topic", filter) : h("bdi", visible(filter));
}
