// SPDX-License-Identifier: Apache-2.0
// Changes: the dialog that asks first, and the line that reports the result.
import { h, render } from "./dom.js";
import { sentence } from "./format.js";
import { button, form, valuesOf } from "./parts.js";
import { refresh } from "./watch.js";

const TOAST_MS = 12_000;
const toasts = document.body.appendChild(Object.assign(document.createElement("div"), { id: "toast", role: "status" }));
let toastTimer;
let acting = false;
addEventListener("hashchange", () => {
  render(toasts);
  for (const dialog of document.querySelectorAll("dialog")) dialog.close();
});

function toast(text, tone) {
  render(toasts, h("p", { class: tone }, text));
  clearTimeout(toastTimer);
  toastTimer = setTimeout(() => render(toasts), TOAST_MS);
}

/** For a change that has failed. Without an answer, its result is unknown. */
export const problemOf = (error) =>
  (error.code === "NO_RESPONSE" ? "The node did not answer, so the change may or may not have happened." : sentence(error.message));

/** The click handler of a change that needs no confirmation. `run` returns the text of its result, if any. A double click counts once. */
export const act = (run) => async (event) => {
  if (acting || event.detail > 1) return;
  acting = true;
  await run().then((result) => result && toast(result, "good"), (error) => toast(problemOf(error), "bad"));
  refresh();
  acting = false;
};

/**
 * Asks, and then calls `run(values of the body's fields)`, which returns the text of its result, if there is one.
 * `warning(values)` may return a text while the user types.
 */
export function ask({ title, body, action, destroys, warning = () => null, run }) {
  const dialog = document.body.appendChild(document.createElement("dialog"));
  dialog.setAttribute("aria-label", title);
  dialog.onclose = () => dialog.remove();
  let isBusy, warned;
  // Problems appear below the buttons, which therefore stay in place.
  function show(busy, problem) {
    isBusy = busy;
    render(dialog, form("", submit,
      h("h2", title), body,
      h("div.actions", button("Cancel", () => dialog.close()), h("button", { class: destroys ? "danger" : "primary", disabled: busy }, action)),
      problem && h("p.note.bad", { role: "alert" }, problem),
      warned && h("p.note.warn", { role: "status" }, warned)));
  }
  dialog.oninput = ({ target }) => {
    warned = warning(valuesOf(target.form));
    show(isBusy);
  };
  async function submit(values) {
    show(true);
    try {
      const result = await run(values);
      dialog.close();
      if (result) toast(result, "good");
    } catch (error) {
      if (dialog.open) show(false, problemOf(error));
      else toast(problemOf(error), "bad");
    }
    refresh();
  }
  show(false);
  dialog.showModal();
}
