// SPDX-License-Identifier: Apache-2.0
// A figure with the last five minutes of its value.
import { h } from "./dom.js";
import { clock } from "./format.js";
import { figure } from "./parts.js";
import { redraw, watch } from "./watch.js";

const SPAN_MS = 300_000;

// A round number at or above `most`. Units are `step` times the one before.
function scaleOf(most, step) {
  let unit = 1;
  while (most / unit >= step) unit *= step;
  for (let nought = unit; ; nought *= 10) {
    const fits = [1, 1.5, 2, 3, 4, 6, 8].find((digit) => digit * nought >= most);
    if (fits) return fits * nought;
  }
}

/** `samples`: { ageMs, value }, oldest first, as of the time `nowMs`. `write` formats a value with its unit. */
export function graph({ samples, nowMs, write, step = 10, ...about }) {
  const pointer = watch(["pointer", about.label], { x: null });
  const top = scaleOf(Math.max(1, ...samples.map(({ value }) => value)), step);
  const points = samples.filter(({ ageMs }) => ageMs <= SPAN_MS)
    .map((sample) => ({ ...sample, x: 1000 * (1 - sample.ageMs / SPAN_MS), y: 100 - (98 * sample.value) / top }));
  const path = points.map(({ x, y }) => `${x.toFixed(1)},${y.toFixed(1)}`).join(" L");
  const distance = ({ x }) => Math.abs(x - pointer.x);
  const near = pointer.x !== null && points.reduce((a, b) => (distance(b) < distance(a) ? b : a), points[0]);
  const point = (x) => {
    pointer.x = x;
    redraw();
  };
  return figure(about, h("div.plot",
    { onpointermove: (event) => point((1000 * event.offsetX) / event.currentTarget.clientWidth), onpointerleave: () => point(null) },
    h("svg.chart", { viewBox: "0 0 1000 100", preserveAspectRatio: "none", "aria-hidden": "true" },
      path && h("path.area", { d: `M${points[0].x.toFixed(1)},100 L${path} H1000 V100 Z` }),
      path && h("path.line", { d: `M${path} H1000` }),
      near && h("path.mark", { d: `M${near.x.toFixed(1)},0 V100` })),
    path && h("span.top", write(top)),
    near && h("span.at", `${write(near.value)} at ${clock(nowMs - near.ageMs)}`),
    h("span.from", "5 min ago"), h("span.to", "now")));
}
