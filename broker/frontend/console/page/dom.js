// SPDX-License-Identifier: Apache-2.0
// Describes the page as a tree, and updates the document to match. Strings become text nodes and attribute values, never
// HTML. Only what has changed is touched, so focus, selection and typed input survive a redraw.

const SVG = "http://www.w3.org/2000/svg";
// The user changes these, so they are set only when the description changes.
const INPUT = new Set(["value", "checked", "open"]);
const HELD_SPARE_ROWS = 20;

// A child is identified by its key, or else by its place among the arguments, so a child that comes and goes does not
// shift the others.
function flatten(children, path = "", found = new Map()) {
  children.forEach((child, i) => {
    if (Array.isArray(child)) return flatten(child, `${path}${i}.`, found);
    if (child === null || child === undefined || child === false || child === "") return;
    const tree = typeof child === "object" ? child : { text: String(child) };
    let id = `${tree.tag}@${path}${tree.key === undefined ? i : `=${tree.key}`}`;
    while (found.has(id)) id += "+";
    found.set(id, tree);
  });
  return found;
}

/** h("a.button", { href }, "text", ...). The attributes are optional; `key` identifies a row, and `onclick` is a handler. */
export function h(selector, ...rest) {
  const hasAttributes = rest[0]?.constructor === Object && !rest[0].tag;
  const { key, ...attributes } = hasAttributes ? rest.shift() : {};
  const [tag, ...classes] = selector.split(".");
  attributes.class = [...classes, attributes.class].filter(Boolean).join(" ") || null;
  return { tag, key, attributes, children: flatten(rest) };
}

function create(parent, { tag }) {
  if (!tag) return document.createTextNode("");
  return tag === "svg" || parent.namespaceURI === SVG ? document.createElementNS(SVG, tag) : document.createElement(tag);
}

function update(node, tree) {
  const before = node.tree?.attributes ?? {};
  if (node.tree === tree) return;
  node.tree = tree;
  if (!tree.tag) {
    if (node.data !== tree.text) node.data = tree.text;
    return;
  }
  // First, so that a <select> has the option of its value.
  patch(node, tree.children);
  for (const name of Object.keys({ ...before, ...tree.attributes })) {
    const value = tree.attributes[name];
    if (value === before[name]) continue;
    if (name.startsWith("on") || INPUT.has(name)) {
      // Setting the same text would move the caret.
      if (node[name] !== value) node[name] = value ?? "";
    } else if (value === null || value === undefined || value === false) node.removeAttribute(name);
    else node.setAttribute(name, value === true ? "" : value);
  }
}

// A held list (steady.js) keeps its rows in their order. Those that have left it are marked, and new rows go to its end.
function heldRows(list, described) {
  const rows = new Map([...list.children].map((row) => [row.treeId, described.get(row.treeId) ?? row.tree]));
  // Under a resting pointer, a list whose rows keep changing must not grow for ever.
  const most = 2 * described.size + HELD_SPARE_ROWS;
  for (const [id, tree] of described) if (rows.size < most) rows.set(id, tree);
  return rows;
}

function patch(parent, described) {
  const children = parent.hasAttribute("data-held") ? heldRows(parent, described) : described;
  const kept = new Map();
  for (const node of [...parent.childNodes]) {
    if (children.has(node.treeId)) kept.set(node.treeId, node);
    else node.remove();
  }
  let next = parent.firstChild;
  for (const [id, tree] of children) {
    const node = kept.get(id) ?? Object.assign(create(parent, tree), { treeId: id });
    update(node, tree);
    if (node === next) next = next.nextSibling;
    else parent.insertBefore(node, next);
  }
  if (!parent.hasAttribute("data-list")) return;
  const ids = [...described.keys()];
  for (const row of parent.children) row.toggleAttribute("data-gone", !described.has(row.treeId));
  parent.toggleAttribute("data-behind", children.size !== ids.length || [...children.keys()].some((id, i) => id !== ids[i]));
}

export const render = (parent, ...children) => patch(parent, flatten(children));
