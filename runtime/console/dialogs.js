// SPDX-License-Identifier: BSD-3-Clause
// Shows dialogs and runs their requests. A dialog with a draft or an open outcome is hidden instead of removed.
// @ts-expect-error The build fetches this module.
import {html, useLayoutEffect, useRef, useState} from "./preact-htm.js";
import {Failed, Field, Quiet} from "./controls.js";
import {number} from "./format.js";
import {reloadAll} from "./loading.js";
import {Request} from "./request.js";

/**
 * @typedef {object} Dialog
 * @property {string} title names the target in full
 * @property {string} [id] tells apart dialogs with the same title in the same view
 * @property {unknown} [children]
 * @property {string} [button] absent if the dialog only shows something
 * @property {boolean} [danger]
 * @property {string} [typed] a name that the user must type first
 * @property {(form: FormData, request: Request) => Promise<string | Dialog>} [run] returns a sentence about what was
 *   done, or the dialog that follows; the message of an error is shown in the form
 */

/**
 * @typedef {object} Entry
 * @property {string} id
 * @property {number} serial changes when another dialog follows, which resets the form
 * @property {Dialog} dialog
 * @property {boolean} [edited] closing it would lose something
 * @property {Request} [request] set while it runs
 * @property {string} [failed]
 * @property {string} [note] why it is listed among the notices while it is hidden
 */

const noticeMs = 8000;
const draftsMax = 5;

/** @type {Entry[]} */
let entries = [];
/** @type {Entry | undefined} */
let shown;
/** @type {{text: string}[]} */
let notices = [];
let serials = 0;
let redraw = () => {};

/** @param {Dialog} dialog */
export function openDialog(dialog) {
  const id = dialog.id ?? `${dialog.title}\n${location.hash}`;
  shown = entries.find(entry => entry.id === id);
  if (!shown) {
    const oldDrafts = entries.filter(entry => !entry.request).slice(0, -draftsMax);
    shown = {id, dialog, serial: ++serials};
    entries = [...entries.filter(entry => !oldDrafts.includes(entry)), shown];
  }
  redraw();
}

/** Forgets the drafts and stops the requests of a user who has left. */
export function discardDialogs() {
  for (const {request} of entries) if (request) request.stopped = true;
  [entries, notices, shown] = [[], [], undefined];
  redraw();
}

/** @param {string} text */
function notify(text) {
  const notice = {text};
  notices = [...notices.slice(-2), notice];
  setTimeout(() => {
    notices = notices.filter(other => other !== notice);
    redraw();
  }, noticeMs);
}

/** @param {Entry} entry */
function remove(entry) {
  entries = entries.filter(other => other !== entry);
  if (shown === entry) shown = undefined;
  redraw();
}

/** @type {(entry: Entry, keepsDraft: boolean) => void} */
function leave(entry, keepsDraft) {
  const {request} = entry;
  if (request) request.stopped = true;
  else entry.note = "The draft is kept.";
  if (!request?.sent && !(keepsDraft && entry.edited)) return remove(entry);
  shown = undefined;
  redraw();
}

/** @type {(entry: Entry, form: FormData) => Promise<void>} */
async function submit(entry, form) {
  const request = new Request(() => {
    if (request.unknown) reloadAll();
    redraw();
  });
  Object.assign(entry, {request, failed: ""});
  redraw();
  try {
    const result = await entry.dialog.run?.(form, request);
    if (typeof result === "object") {
      Object.assign(entry, {dialog: result, serial: ++serials, note: "The node has responded."});
      entry.edited &&= Boolean(result.button);
    } else if (entries.includes(entry)) {
      notify(shown === entry ? `${result}` : `${entry.dialog.title}: ${result}`);
      remove(entry);
    }
  } catch (error) {
    entry.failed = entry.note = /** @type {Error} */ (error).message;
  }
  entry.request = undefined;
  reloadAll();
  redraw();
}

/** @param {{request: Request}} props */
function Outcome({request: {progress, unknown}}) {
  return html`${
    progress &&
    html`<p class="progress" role="status">
      <progress aria-label="Progress" max=${progress.total} value=${progress.done} />
      ${number(progress.done)} of ${number(progress.total)}. ${progress.text}
    </p>`
  }
  ${
    unknown &&
    html`<p class="unknown" role="alert">
      <b>The outcome is unknown.</b> ${unknown.reason} The request may have taken effect, or may still do so.
      ${unknown.keyed ? " Trying again is safe: it is executed at most once." : " Close this dialog to see the current state."}
    </p>`
  }`;
}

/** @param {{entry: Entry, confirmed: boolean}} props */
function Buttons({entry, confirmed}) {
  const {request, dialog} = entry;
  /** @type {(text: string, act: () => void, look?: string) => unknown} */
  const button = (text, act, look) => html`<button key=${text} type="button" class=${look} onClick=${act}>${text}</button>`;
  const close = () => leave(entry, false);
  if (request?.unknown) {
    const {decide} = request.unknown;
    return [button("Give up", () => decide(false)), button("Close", close), button("Try again", () => decide(true), "main")];
  }
  if (request?.progress && !request.stopped)
    return button("Stop", () => {
      request.stopped = true;
      redraw();
    });
  return html`${button(dialog.button && !request?.stopped ? "Cancel" : "Close", close)}
  ${
    dialog.button &&
    html`<button class=${dialog.danger ? "danger" : "main"} disabled=${Boolean(request) || !confirmed}>
      ${request ? "Wait…" : dialog.button}
    </button>`
  }`;
}

/** @param {{entry: Entry, open: boolean}} props */
function Modal({entry, open}) {
  const element = useRef(null);
  const [name, setName] = useState("");
  const {title, typed, children} = entry.dialog;
  useLayoutEffect(() => (open ? element.current.showModal() : element.current.close()), [open]);
  // In a long form, the outcome may be out of sight.
  const outcome = entry.failed || entry.request?.unknown;
  useLayoutEffect(() => {
    if (outcome) element.current.scrollTop = element.current.scrollHeight;
  }, [outcome, open]);
  /** @param {SubmitEvent & {currentTarget: HTMLFormElement}} event */
  function submitted(event) {
    event.preventDefault();
    if (!entry.request) submit(entry, new FormData(event.currentTarget));
  }
  /** @param {{target: HTMLInputElement}} event */
  function edited({target}) {
    if (typed && target.name === "typed") setName(target.value);
    else entry.edited = true;
  }
  // The browser closes the element on Escape.
  const closed = () => open && !element.current?.open && shown === entry && leave(entry, true);
  return html`<dialog ref=${element} aria-label=${title} onClose=${closed}>
    <form onSubmit=${submitted} onInput=${edited}>
      <h2>${title}</h2>
      <fieldset class="fields" disabled=${Boolean(entry.request)}>
        ${children} ${typed && html`<${Field} name="typed" label="Type “${typed}” to confirm" />`}
      </fieldset>
      ${entry.request && html`<${Outcome} request=${entry.request} />`}
      <${Failed} text=${entry.failed} />
      <footer><${Buttons} entry=${entry} confirmed=${!typed || name === typed} /></footer>
    </form>
  </dialog>`;
}

/** @param {{entry: Entry}} props */
function HiddenDialog({entry}) {
  const {request, dialog, note, id} = entry;
  const pending = request?.sent ? "The request was sent, and may still take effect." : "Nothing was sent.";
  const state = request?.unknown ? "The outcome is unknown. The request may still take effect." : request ? pending : note;
  return html`<p>
    ${dialog.title}: ${state} ${request?.progress?.text} <${Quiet} act=${() => openDialog({...dialog, id})}>Reopen<//>
    ${(!request || request.unknown) && html` <${Quiet} act=${() => remove(entry)}>Dismiss<//>`}
  </p>`;
}

/**
 * The page has one of these. While `suspended`, as during a new login, it shows nothing and keeps everything.
 * @param {{suspended?: boolean}} props
 */
export function Dialogs({suspended = false}) {
  const [, setVersion] = useState({});
  redraw = () => setVersion({});
  const hidden = entries.filter(entry => entry !== shown);
  return html`<div id="notice" role="status" hidden=${suspended}>
      ${hidden.map(entry => html`<${HiddenDialog} key=${entry.serial} entry=${entry} />`)}
      ${notices.map(({text}) => html`<p>${text}</p>`)}
    </div>
    ${entries.map(entry => html`<${Modal} key=${entry.serial} entry=${entry} open=${entry === shown && !suspended} />`)}`;
}
