// SPDX-License-Identifier: BSD-3-Clause
// Shows one key, and the dialogs that create, edit and delete it.
// @ts-expect-error The build fetches this module.
import {html} from "./preact-htm.js";
import {openDialog} from "./actions.js";
import {arrayOf, keyText, parseKey, parseValue, valueText} from "./bytes.js";
import {Failed, Field, Select} from "./controls.js";
import {bytes, cut, duration} from "./format.js";
import {useLoaded} from "./loading.js";
import {bytesIn, compareAndSwap, readKey} from "./store.js";

/** @typedef {import("./bytes.js").Bytes} Bytes */
/** @typedef {import("./store.js").Entry} Entry */
/** @typedef {{keyspace: string, key: Bytes, changed: (key: Bytes) => void}} Target */

const editedBytesMax = 256 * 1024;
const shownCharactersMax = 64 * 1024;
const formats = [
  ["text", "Text"],
  ["crlf", "Text with CRLF line ends"],
  ["hex", "Hexadecimal bytes"],
];

/** @param {Target} target */
const titleOf = ({keyspace, key}) => `${cut(keyText(key), 80)}${keyspace && ` in ${keyspace}`}`;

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
export function createKey({keyspace, key: prefix, changed}) {
  openDialog({
    title: `New key${keyspace && ` in ${keyspace}`}`,
    button: "Create",
    children: html`<${Field} name="key" label="Key" required defaultValue=${keyText(prefix)} />${valueFields("")}`,
    /** @param {FormData} form */
    async run(form) {
      const key = parseKey(`${form.get("key")}`);
      if (!(await compareAndSwap(keyspace, key, null, valueIn(form))))
        throw new Error("This key already exists and was not changed. Choose another name, or open the key to edit it.");
      changed(key);
      return "The key was created.";
    },
  });
}

/**
 * After a conflict, the dialog returns with the user's input and the other value.
 * @param {Target} target
 * @param {Entry | null} seen
 * @param {Bytes} draft
 * @returns {object}
 */
function editDialog(target, seen, draft, conflict = false) {
  const {keyspace, key, changed} = target;
  const event = seen ? `changed in revision ${seen.mod_revision}` : "deleted";
  const warning = () => html`<div>
    <${Failed} text="Not saved: the key was ${event} after you opened it.${seen ? " Its value is now:" : ""}" />
    ${seen && html`<pre tabindex="0">${cut(valueText(bytesIn(seen, "value")).text, shownCharactersMax)}</pre>`}
  </div>`;
  return {
    id: `edit ${seen?.mod_revision}`,
    title: `Edit ${titleOf(target)}`,
    button: conflict ? (seen ? "Overwrite" : "Create again") : "Save",
    danger: conflict,
    children: html`${conflict && warning()}${valueFields(draft)}`,
    /** @param {FormData} form */
    async run(form) {
      const value = valueIn(form);
      const saved = await compareAndSwap(keyspace, key, seen, value);
      changed(key);
      if (saved) return "The key was saved.";
      const current = await readKey({keyspace, local: false}, key);
      if (!current && !seen) throw new Error("Not saved: another client created and deleted the key. Try again.");
      return editDialog(target, current, value, true);
    },
  };
}

/**
 * @param {Target} target
 * @param {Entry} seen
 */
const deleteDialog = (target, seen) => ({
  title: `Delete ${titleOf(target)}`,
  button: "Delete",
  danger: true,
  children: html`<p>This deletes one key, unless it has changed since you opened it.</p>`,
  async run() {
    const deleted = await compareAndSwap(target.keyspace, target.key, seen, null);
    target.changed(deleted ? "" : target.key);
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

/** @param {{target: Target, local: boolean, reloads: number}} props */
export function KeyDetails({target, local, reloads}) {
  const {keyspace, key} = target;
  const {data, failed} = useLoaded(async () => {
    const entry = await readKey({keyspace, local}, key);
    if (!entry) throw new Error("There is no such key.");
    const value = bytesIn(entry, "value");
    return {entry, value, ...valueText(value)};
  }, [keyspace, key, local, reloads]);
  const heading = html`<h3>${keyText(key)}</h3>`;
  if (!data) return html`<article aria-label="Value">${heading}<${Failed} text=${failed} /></article>`;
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
  return html`<article aria-label="Value">
    ${heading}
    <p class="dim">${facts.filter(Boolean).join(", ")}</p>
    <pre tabindex="0">${cut(text, shownCharactersMax)}</pre>
    <footer>
      <button disabled=${!editable} onClick=${() => openDialog(editDialog(target, entry, value))}>Edit…</button>
      <button onClick=${() => download(key, value)}>Download</button>
      <button onClick=${() => openDialog(deleteDialog(target, entry))}>Delete…</button>
      ${!editable && html`<small>The console edits values of up to ${bytes(editedBytesMax)}.</small>`}
    </footer>
  </article>`;
}
