// SPDX-License-Identifier: BSD-3-Clause
// Shows one key, and the dialogs that create, edit and delete it.
// @ts-expect-error The build fetches this module.
import {html} from "./preact-htm.js";
import {arrayOf, keyText, parseKey, parseValue, valueText} from "./bytes.js";
import {Failed, Field, Select} from "./controls.js";
import {openDialog} from "./dialogs.js";
import {bytes, cut, duration} from "./format.js";
import {useLoaded} from "./loading.js";
import {ask} from "./node.js";
import {go, useRevealed} from "./place.js";
import {may} from "./rights.js";
import {bytesIn, compareAndSwap, readKey} from "./store.js";

/** @typedef {import("./bytes.js").Bytes} Bytes */
/** @typedef {import("./store.js").Entry} Entry */
/** @typedef {import("./dialogs.js").Dialog} Dialog */
/** @typedef {{keyspace: string, key: Bytes}} Target */

const editedBytesMax = 256 * 1024;
const shownCharactersMax = 64 * 1024;
const formats = [
  ["text", "Text"],
  ["crlf", "Text with CRLF line ends"],
  ["hex", "Hexadecimal bytes"],
];

/** @param {Target} target */
const titleOf = ({keyspace, key}) => `${keyText(key)}${keyspace && ` in ${keyspace}`}`;

/** @param {Bytes} value */
export function valueFields(value) {
  const {format, text} = valueText(value);
  return html`<label>
      <span>Value</span><textarea name="value" class="code" rows="12" spellcheck=${false} defaultValue=${text} />
    </label>
    <${Select} name="format" label="Save the input as" options=${formats} now=${format} />`;
}

/** @param {FormData} form */
export const valueIn = form => parseValue(`${form.get("value")}`, `${form.get("format")}`);

/** @param {Target} target its key is the suggested prefix */
export function createKey({keyspace, key: prefix}) {
  openDialog({
    title: `New key${keyspace && ` in ${keyspace}`}`,
    button: "Create",
    children: html`<${Field} name="key" label="Key" required defaultValue=${keyText(prefix)} />${valueFields("")}`,
    async run(form, request) {
      const key = parseKey(`${form.get("key")}`);
      if (!(await compareAndSwap(request, keyspace, key, null, valueIn(form))))
        throw new Error("This key already exists and was not changed. Choose another name, or open the key to edit it.");
      if (!request.stopped) go({key: keyText(key)});
      return "The key was created.";
    },
  });
}

/**
 * After a conflict, the dialog returns with the user's input and the other value.
 * @param {Target} target
 * @param {Entry | null} seen
 * @param {Bytes} draft
 * @returns {Dialog}
 */
function editDialog(target, seen, draft, conflict = false) {
  const {keyspace, key} = target;
  const event = seen ? `changed in revision ${seen.mod_revision}` : "deleted";
  const warning = () => html`<div>
    <${Failed} text="Not saved: the key was ${event} after you opened it.${seen ? " Its value is now:" : ""}" />
    ${seen && html`<pre tabindex="0">${cut(valueText(bytesIn(seen, "value")).text, shownCharactersMax)}</pre>`}
  </div>`;
  return {
    id: JSON.stringify(["edit", keyspace, key]),
    title: `Edit ${titleOf(target)}`,
    button: conflict ? (seen ? "Overwrite" : "Create again") : "Save",
    danger: conflict,
    children: html`${conflict && warning()}${valueFields(draft)}`,
    async run(form, request) {
      const value = valueIn(form);
      if (await compareAndSwap(request, keyspace, key, seen, value)) return "The key was saved.";
      const current = await readKey({keyspace, send: ask}, key).catch(error => {
        throw new Error(`Not saved: the key has changed since you opened it, and cannot be read now. ${error.message}`);
      });
      if (!current && !seen) throw new Error("Not saved: another client created and deleted the key. Try again.");
      return editDialog(target, current, value, true);
    },
  };
}

/**
 * @param {Target} target
 * @param {Entry} seen
 * @returns {Dialog}
 */
const deleteDialog = (target, seen) => ({
  title: `Delete ${titleOf(target)}`,
  button: "Delete",
  danger: true,
  children: html`<p>This deletes one key, unless it has changed since you opened it.</p>`,
  async run(_form, request) {
    const deleted = await compareAndSwap(request, target.keyspace, target.key, seen, null);
    if (deleted && !request.stopped) go({key: ""}, {replace: true});
    if (!deleted) throw new Error("Not deleted: the key has changed since you opened it. Cancel to see its new state.");
    return "The key was deleted.";
  },
});

/** @type {(key: Bytes, value: Bytes) => void} */
function download(key, value) {
  const href = URL.createObjectURL(new Blob([arrayOf(value)], {type: "application/octet-stream"}));
  Object.assign(document.createElement("a"), {href, download: keyText(key).split("/").at(-1) || "value"}).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

/** @param {{target: Target, local: boolean}} props */
export function KeyDetails({target, local}) {
  const {keyspace, key} = target;
  const {data, failed} = useLoaded(async send => {
    const entry = await readKey({keyspace, send, local}, key);
    if (!entry) return null;
    const value = bytesIn(entry, "value");
    return {entry, value, ...valueText(value)};
  }, [keyspace, key, local]);
  const panel = useRevealed(key, data !== undefined);
  const heading = html`<h3>${keyText(key)}</h3><${Failed} text=${data === null ? "There is no such key." : failed} />`;
  if (!data) return html`<article aria-label="Value" ref=${panel}>${heading}</article>`;
  const writable = may("write", {keyspace, service: "key_value", key, message: null});
  const {entry, value, format, text} = data;
  const editable = value.length <= editedBytesMax;
  const facts = [
    bytes(value.length),
    format === "hex" && "binary",
    entry.content_type,
    `revision ${entry.mod_revision}`,
    `version ${entry.version}`,
    entry.lease && `lease ${entry.lease}`,
    entry.ttl_ms && `expires in ${duration(entry.ttl_ms)}`,
  ];
  return html`<article aria-label="Value" ref=${panel}>
    ${heading}
    <p class="dim">${facts.filter(Boolean).join(", ")}</p>
    <pre tabindex="0">${cut(text, shownCharactersMax)}</pre>
    <footer>
      ${writable && html`<button disabled=${!editable} onClick=${() => openDialog(editDialog(target, entry, value))}>Edit…</button>`}
      <button onClick=${() => download(key, value)}>Download</button>
      ${writable && html`<button onClick=${() => openDialog(deleteDialog(target, entry))}>Delete…</button>`}
      ${text.length > shownCharactersMax && html`<small>Download it to see all of it.</small>`}
      ${writable && !editable && html`<small>The console edits values of up to ${bytes(editedBytesMax)}.</small>`}
    </footer>
  </article>`;
}
