// SPDX-License-Identifier: Apache-2.0
// The console's addresses: #/PAGE/NAME?PARAMETERS. They are fragments, so they need nothing from a proxy.
import { h } from "./dom.js";
import { visible } from "./format.js";
import { refresh } from "./watch.js";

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

/** A link to the page of a topic, session, client, user, group or node. */
export const link = (page, name, text = name, parameters = {}) =>
  h("a", { href: addressOf(page, name, parameters) }, h("bdi", visible(text)));

/** A link to the topics that a filter matches. `kind`: "literal", "wildcard", "glob", or one that matches no topic. */
export function filterLink(filter, kind) {
  const isPattern = kind === "glob" || (kind === "wildcard" && /(^|\.)[*>](\.|$)/.test(filter));
  if (isPattern) return link("topics", "", filter, { [kind === "glob" ? "glob" : "filter"]: filter });
  return kind === "literal" || kind === "wildcard" ? link("topic", filter) : h("bdi", visible(filter));
}
