// SPDX-License-Identifier: Apache-2.0
// Ties requests to what is on the screen. A view asks for its data each time it is drawn. A request starts when a view
// first asks for it, and is cancelled when no view does, or while the tab is hidden.

const PERIOD_MS = 2000;
const watches = new Map();
let draw = () => {};
let due = false;

function stop(entry) {
  entry.running?.abort();
  entry.running = null;
}

function drawNow() {
  due = false;
  for (const entry of watches.values()) entry.used = false;
  draw();
  for (const [key, entry] of watches) {
    if (!entry.used) {
      stop(entry);
      watches.delete(key);
    } else if (entry.run && !entry.running && !entry.state.final && !document.hidden) {
      entry.running = new AbortController();
      entry.run(entry.state, entry.running.signal).catch(console.error);
    }
  }
}

export function redraw() {
  if (!due) requestAnimationFrame(drawNow);
  due = true;
}

export function start(drawPage) {
  draw = drawPage;
  addEventListener("hashchange", redraw);
  document.addEventListener("visibilitychange", () => (document.hidden ? watches.forEach(stop) : redraw()));
  drawNow();
}

/** Resolves after the time, or when the signal aborts. */
export const pause = (ms, signal) => new Promise((done) => {
  const timer = setTimeout(end, ms);
  function end() {
    clearTimeout(timer);
    signal.removeEventListener("abort", end);
    done();
  }
  signal.addEventListener("abort", end);
});

/** State that lasts while views ask for it under this key. `run(state, signal)`, if given, fills it. */
export function watch(key, initial = {}, run = null) {
  const id = JSON.stringify(key);
  if (!watches.has(id)) watches.set(id, { state: initial });
  return Object.assign(watches.get(id), { used: true, run }).state;
}

function restart(entry) {
  stop(entry);
  entry.state.final = false;
  redraw();
}

export const restartWatch = (key) => restart(watches.get(JSON.stringify(key)));

/**
 * { data, error } of `ask(signal, state)`, repeated every `periodMs`; Infinity: once. After an error, `data` is the last
 * answer. An expensive question takes at most one part in `share` of the time. A new `version` asks again at once.
 */
export function poll(key, ask, { periodMs = PERIOD_MS, share = 10, version } = {}) {
  const state = watch(key, { polls: true, version }, async (state, signal) => {
    while (!signal.aborted && !state.final) {
      const began = performance.now();
      const result = await ask(signal, state).then((data) => ({ data, error: null }), (error) => ({ error }));
      if (signal.aborted) return;
      const took = performance.now() - began;
      // The broker logs each refusal, and the next one would be the same.
      const final = result.error ? result.error.isFinal : periodMs === Infinity;
      Object.assign(state, result, { final });
      redraw();
      if (!final) await pause(result.error ? Math.min(periodMs, PERIOD_MS) : Math.max(periodMs - took, (share - 1) * took), signal);
    }
  });
  if (state.version !== version) restartWatch(key);
  state.version = version;
  return state;
}

/** Asks all questions again, after a change. */
export function refresh() {
  for (const entry of watches.values()) {
    if (entry.state.polls) restart(entry);
  }
}
