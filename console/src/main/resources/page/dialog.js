// Buttons that ask before they change the cluster, and buttons that only show a command.

import { change, Refusal } from "./api.js";
import { el, icon } from "./ui.js";
import { h, render } from "./vendor/preact/preact.module.js";

const NOTICE_MS = 6_000;
const UNANSWERED = "The console has not answered. The change may have been made: look before you repeat it.";

/**
 * @typedef {{name: string, label: string, hint?: string, value?: string, required?: boolean}} Field
 * @typedef {{label: string, title: string, text: string}} Wording
 * @typedef {Wording & {action: string, done: string, given?: Record<string, string>, fields?: Field[]}} Change
 */

/**
 * Nothing on a console that only reads.
 * @param {Frame} frame
 * @param {Change} what
 */
export const changeButton = (frame, what) => frame.allowsChanges && opener(what, (dialog) => showForm(dialog, what));

/** @param {Wording & {command: string}} what */
export const commandButton = (what) =>
  opener(what, (dialog) => {
    const note = el("p.muted", "The console destroys no data. Run this in a terminal:");
    const copy = h("button", { class: "primary", onClick: () => copyAndClose(dialog, what.command) }, "Copy");
    render([heading(what), note, el("code.command", what.command), buttons(dialog, copy)], dialog);
  });

/**
 * The dialog is outside the page, so that new figures leave it alone.
 * @param {Wording} what
 * @param {(dialog: HTMLDialogElement) => void} fill
 */
function opener(what, fill) {
  const onClick = () => {
    const dialog = document.body.appendChild(document.createElement("dialog"));
    dialog.setAttribute("aria-label", what.title);
    dialog.onclose = () => dialog.remove();
    fill(dialog);
    dialog.showModal();
  };
  return h("button", { "aria-label": what.title, "aria-haspopup": "dialog", onClick }, what.label);
}

/** @param {Wording} what */
const heading = (what) => [el("h2", what.title), el("p", what.text)];

/**
 * @param {HTMLDialogElement} dialog
 * @param {Content} main
 */
const buttons = (dialog, main) =>
  el(".buttons", h("button", { type: "button", onClick: () => dialog.close() }, "Close"), main);

/** @param {Field} field */
const input = ({ name, label, hint, value, required }) =>
  el(
    "label",
    label,
    h("input", { name, defaultValue: value, required, autocomplete: "off", autocapitalize: "off" }),
    el("small.muted", hint),
  );

/**
 * @param {HTMLDialogElement} dialog
 * @param {Change} what
 */
function showForm(dialog, what, busy = false, problem = "") {
  /** @param {Event} event */
  const onSubmit = async (event) => {
    event.preventDefault();
    if (busy) return;
    const typed = [...dialog.querySelectorAll("input")].map((field) => [field.name, field.value]);
    showForm(dialog, what, true);
    try {
      await change(what.action, { ...what.given, ...Object.fromEntries(typed) });
      dialog.close();
      notify("good", what.done);
    } catch (error) {
      const why = error instanceof Refusal ? error.message : UNANSWERED;
      if (dialog.open) showForm(dialog, what, false, why);
      else notify("bad", why);
    }
  };
  const alert = problem && h("p", { class: "banner bad", role: "alert" }, icon("bad"), problem);
  const submit = h("button", { class: "primary", "aria-disabled": busy }, busy ? "Working…" : what.label);
  render(h("form", { onSubmit }, heading(what), what.fields?.map(input), alert, buttons(dialog, submit)), dialog);
}

/**
 * @param {HTMLDialogElement} dialog
 * @param {string} text
 */
async function copyAndClose(dialog, text) {
  await navigator.clipboard.writeText(text);
  dialog.close();
  notify("good", "Copied.");
}

let noticeTimer = 0;

/**
 * @param {Tone} tone
 * @param {string} text
 */
function notify(tone, text) {
  const notice = /** @type {Element} */ (document.getElementById("notice"));
  render(el(`p.banner.${tone}`, icon(tone), text), notice);
  clearTimeout(noticeTimer);
  noticeTimer = setTimeout(() => render(null, notice), NOTICE_MS);
}
