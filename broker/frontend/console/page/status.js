// SPDX-License-Identifier: Apache-2.0
// The console's entry: the frame around every page, and the page of each address. The frame and the overview come from
// ./status.json, so they also work while the broker's reactors hang.
import { pollAccess, pollStatus } from "./api.js";
import { clientPage, clientsPage, publishersPage, sessionPage } from "./clients.js";
import { clusterPage, nodePage } from "./cluster.js";
import { h, render } from "./dom.js";
import { filterPage } from "./filter.js";
import { TIME_ZONE, age, clock, visible } from "./format.js";
import { groupPage, groupsPage } from "./groups.js";
import { banner } from "./notices.js";
import { overviewPage } from "./overview.js";
import { button, code, empty, heading, loginLink } from "./parts.js";
import { addressOf, currentRoute } from "./routes.js";
import { fillSearchBox, searchBox, searchPage } from "./search.js";
import { rulesPage } from "./settings.js";
import { drawSteadily } from "./steady.js";
import { topicPage } from "./topic.js";
import { topicsPage } from "./topics.js";
import { start } from "./watch.js";
import { isFilter } from "./wildcards.js";

const topicOrFilterPage = (route) => (isFilter(route.name) && !route.parameters.literal ? filterPage : topicPage)(route);

// Each entry of the menu leads to the first of its pages. `icon` is a path of 24 by 24.
const MENU = [
  { text: "Overview", icon: "M3 12h4l3-8 4 16 3-8h4", pages: { "": overviewPage } },
  { text: "Topics", icon: "M5 9h15M4 15h15M10 4 8 20M16 4l-2 16", pages: { topics: topicsPage, prefixes: topicsPage, rules: rulesPage, topic: topicOrFilterPage } },
  { text: "Clients", icon: "M4 5h16v11H4zM9 20h6M12 16v4", pages: { clients: clientsPage, publishers: publishersPage, client: clientPage, user: clientPage, session: sessionPage } },
  { text: "Groups", icon: "M3 12h6M9 12l6-7h6M9 12h12M9 12l6 7h6", pages: { groups: groupsPage, group: groupPage } },
  { text: "Cluster", icon: "M10 3h4v4h-4zM3 16h4v4H3zM17 16h4v4h-4zM11 7l-5 9M13 7l5 9M7 18h10", pages: { cluster: clusterPage, node: nodePage } },
];
const PAGES = new Map([...MENU.flatMap(({ pages }) => Object.entries(pages)), ["search", searchPage]]);

const unknownPage = () => [heading({ title: "No such page" }), empty("The console has no page at this address. ", h("a", { href: addressOf("") }, "Open the overview"), ".")];

function aboutNode({ node, nodes }) {
  const { region, zone } = nodes.find(({ state }) => state === "self") ?? {};
  return [
    `Belfry ${node.version}`,
    node.cluster_id && `cluster ${visible(node.cluster_id)}`,
    region && `region ${visible(region)}`,
    zone && `zone ${visible(zone)}`,
    `up ${age(node.uptime_ms)}`,
  ].filter(Boolean).join(" · ");
}

function stateOf({ data, error }) {
  if (error) return [error.code === "NO_RESPONSE" ? "no response" : "refused", "bad"];
  if (!data) return ["connecting", "faint"];
  return !data.node.ready ? ["not ready", "bad"] : ["ready", data.node.reasons.length > 0 ? "warn" : "good"];
}

function accessText({ user, logged_in, has_users, full }) {
  if (logged_in) return ["Logged in as ", h("bdi.name", visible(user))];
  const setting = code("console.allow_anonymous");
  return [full ? ["No login. Payloads and changes are open to every visitor: ", setting, " is on. "]
    : ["No login. Payloads and changes are hidden: ", setting, " is off. "], has_users && loginLink()];
}

const focusPage = () => document.querySelector("main h1").focus({ preventScroll: true });

function frame(route) {
  const status = pollStatus();
  const access = pollAccess().data;
  const [state, tone] = stateOf(status);
  return [
    button("Skip to the page", focusPage, "skip"),
    h("div.side",
      h("a.brand", { href: addressOf("") }, h("img", { src: "icon.svg", alt: "", width: 30, height: 30 }), "Belfry"),
      h("nav.menu", { "aria-label": "Console" }, MENU.map(({ text, icon, pages }) =>
        h("a", { href: addressOf(Object.keys(pages)[0]), "aria-current": Object.hasOwn(pages, route.page) && "page" },
          h("svg", { viewBox: "0 0 24 24", "aria-hidden": "true" }, h("path", { d: icon })), text)))),
    h("header",
      searchBox(),
      h("p.here", h("bdi.name", { id: "node" }, visible(status.data?.node.node_id ?? "")), h("span.state", { id: "state", class: tone, role: "status" }, state))),
    h("main", banner(status), h("div.page", { key: `${route.page}/${route.name}` }, (PAGES.get(route.page) ?? unknownPage)(route))),
    h("footer",
      h("p", { id: "access" }, access && accessText(access)),
      h("p", { id: "about" }, status.data && aboutNode(status.data)),
      h("p", status.data && !status.error && `Updated at ${clock(status.data.time_unix_ms)} ${TIME_ZONE}`),
      h("nav", { "aria-label": "For scripts" }, ["status.json", "metrics", "readyz", "healthz"].map((path) => h("a", { href: path }, path)))),
  ];
}

let shownPage = null;
let shownAddress = location.hash;

start(() => {
  const route = currentRoute();
  const page = `${route.page}/${route.name}`;
  const isNewPage = shownPage !== null && shownPage !== page;
  shownPage = page;
  if (isNewPage && route.page !== "search") document.activeElement.blur();
  drawSteadily(() => render(document.getElementById("app"), frame(route)));
  fillSearchBox(route);
  const nodeId = pollStatus().data?.node.node_id;
  document.title = [route.page && document.querySelector("main h1").textContent, nodeId && visible(nodeId), "Belfry"].filter(Boolean).join(" · ");
  // As after a page load, the keyboard and screen readers start at the top.
  const hasLostFocus = shownAddress !== location.hash && document.activeElement === document.body;
  shownAddress = location.hash;
  if (isNewPage || hasLostFocus) scrollTo(0, 0);
  if (hasLostFocus) focusPage();
});
