// SPDX-License-Identifier: Apache-2.0
// Keeps what the user aims at in its place while the page is drawn again:
// - A list (data-list) with the pointer or the keyboard focus in it is held: dom.js keeps its rows and their order.
// - If content above the pointer grows or shrinks, the page scrolls by as much, with blank space where it has to.
// - If another control ends up under a resting pointer all the same, the first click on it is ignored.
import { redraw } from "./watch.js";

const CONTROLS = "button, a, summary, input, select, textarea";
// { x, y }, or null outside the window.
let pointer = null;
// The control that the pointer has last moved on.
let aimedAt = null;
let drawnAddress = null;
// Blank space above and below the page, in pixels.
const slack = { top: 0, bottom: 0 };

const pointed = () => pointer && document.elementFromPoint(pointer.x, pointer.y);
const focused = () => document.querySelector("main :focus-visible");
const listsInUse = () => [...document.querySelectorAll("[data-list]")].filter((list) => list.contains(pointed()) || list.contains(focused()));

function movePointer(to, target) {
  pointer = to;
  aimedAt = target?.closest(CONTROLS);
  const hasLeftList = [...document.querySelectorAll("[data-held]")].some((list) => !list.contains(target) && !list.contains(focused()));
  if (hasLeftList) redraw();
}

addEventListener("pointermove", ({ clientX: x, clientY: y, target, pointerType }) => pointerType !== "touch" && movePointer({ x, y }, target));
document.documentElement.addEventListener("pointerleave", () => movePointer(null, null));
for (const type of ["wheel", "keydown", "touchstart", "hashchange"]) addEventListener(type, () => (aimedAt = null), { passive: true });

addEventListener("click", (event) => {
  const control = event.target.closest(CONTROLS);
  const isReplaced = event.detail > 0 && aimedAt && control && control !== aimedAt;
  // A dialog can open between the two clicks of a double click.
  const isSecondClick = event.detail > 1 && control?.matches("dialog button");
  aimedAt = null;
  if (!isReplaced && !isSecondClick && !control?.matches("[data-gone] button")) return;
  event.preventDefault();
  event.stopPropagation();
}, { capture: true });

function setSlack(top, bottom) {
  Object.assign(slack, { top, bottom });
  const { style } = document.documentElement;
  style.setProperty("--slack-top", `${top}px`);
  style.setProperty("--slack-bottom", `${bottom}px`);
}

// The element that must not move, and after it those that stand in for it if it is removed.
function anchorsOf(element) {
  // "Show more" makes way for what it shows.
  const first = element?.closest(".pager, .fold")?.parentElement ?? element?.closest(`${CONTROLS}, [data-list] > *`);
  const anchors = [];
  for (let each = first; each?.matches("main *"); each = each.parentElement) anchors.push({ element: each, top: each.getBoundingClientRect().top });
  return anchors;
}

function restore({ element, top }) {
  const shift = () => element.getBoundingClientRect().top - top;
  // Blank space above the page does not move the banner.
  const canUseTop = !element.closest("#banner");
  if (Math.abs(shift()) < 1) return;
  if (shift() > 0 && canUseTop) setSlack(Math.max(0, slack.top - shift()), slack.bottom);
  document.documentElement.scrollBy(0, shift());
  if (shift() <= -1 && canUseTop) setSlack(slack.top - shift(), slack.bottom);
  if (shift() < 1) return;
  setSlack(slack.top, slack.bottom + Math.ceil(shift()));
  document.documentElement.scrollBy(0, shift());
}

/** Calls `draw`, which updates the document. At a new address, everything may move. */
export function drawSteadily(draw) {
  const isSamePage = drawnAddress === location.hash;
  drawnAddress = location.hash;
  const held = isSamePage ? listsInUse() : [];
  for (const list of document.querySelectorAll("[data-list]")) list.toggleAttribute("data-held", held.includes(list));
  const anchors = isSamePage ? [pointed(), focused()?.closest("[data-list] > *")].flatMap(anchorsOf) : [];
  if (!isSamePage || (anchors.length === 0 && !pointed()?.closest("main, header, dialog"))) setSlack(0, 0);
  draw();
  const anchor = anchors.find(({ element }) => element.isConnected);
  if (anchor) restore(anchor);
}

/** Whether a list inside the element with this id is held. */
export const isHeld = (id) => document.querySelector(`#${id} [data-held]`) !== null;
