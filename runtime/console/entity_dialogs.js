// SPDX-License-Identifier: BSD-3-Clause
// The dialogs that correct and erase one row of an entity, if it still has the version that was shown.
// @ts-expect-error The build fetches this module.
import {html} from "./preact-htm.js";
import {keyText} from "./bytes.js";
import {Failed} from "./controls.js";
import {valueFields, valueIn} from "./editor.js";
import {correctRow, readEntity, rowId, rowName, storedText} from "./entity_store.js";
import {checkedJson, indented} from "./exact_json.js";
import {cut} from "./format.js";

/** @typedef {import("./entity_store.js").Row} Row */
/** @typedef {import("./entity_store.js").Value} Value */
/** @typedef {import("./entity_store.js").Place & {changed: () => void}} Target */

const noHandler = "No handler runs, so indexes, timers and fences stay as they are.";

/** @param {Row} row */
export const rowLabel = row => `${cut(rowName(row), 60)} ${cut(storedText(row.entry, row.entry_base64), 60)}`.trim();

/** @type {(target: Target, row: Row) => string} */
const titleOf = (target, row) => `${rowLabel(row)} of ${cut(keyText(target.key), 60) || '""'}`;

/**
 * Returns null after the change, or else the row as it is now. Throws if the row is gone.
 * @type {(target: Target, seen: Row, value: Value | null) => Promise<Row | null>}
 */
async function changeUnlessChanged(target, seen, value) {
  try {
    await correctRow(target, seen, value);
    return null;
  } catch (error) {
    if (/** @type {{status?: number}} */ (error).status !== 412) throw error;
    const current = (await readEntity(target)).rows.find(row => rowId(row) === rowId(seen));
    if (current?.version === seen.version) throw error;
    if (current) return current;
    throw new Error("Nothing was done: the row was erased or changed after you opened it. Cancel to see the entity.");
  } finally {
    target.changed();
  }
}

/** @type {(outcome: string, current: Row) => unknown} */
const conflictWarning = (outcome, current) => html`<div>
  <${Failed} text="${outcome}: the row has changed since you opened it. Its value is now:" />
  <pre tabindex="0">${storedText(current.value, current.value_base64)}</pre>
</div>`;

/** @type {(row: Row, json: string) => unknown} */
const jsonField = (row, json) => html`<label>
  <span>Value as JSON</span>
  <textarea name="value" class="code" rows="12" spellcheck=${false} defaultValue=${json} />
  <small>
    A field that you leave out gets its default.
    ${row.value_base64 !== undefined && " Stored fields that this node's program does not know are lost."}
  </small>
</label>`;

/**
 * After a conflict, the dialog returns with the other value, and the user's input as `draft`.
 * @param {Target} target
 * @param {Row} seen
 * @param {Value} [draft]
 * @returns {object}
 */
export function correctDialog(target, seen, draft) {
  const shown = draft ?? (seen.value === undefined ? {bytes: atob(seen.value_base64 ?? "")} : {json: indented(seen.value)});
  return {
    id: `correct ${seen.version}`,
    title: `Correct ${titleOf(target, seen)}`,
    button: draft ? "Overwrite" : "Save",
    danger: draft !== undefined,
    children: html`${draft && conflictWarning("Not saved", seen)}
      ${"json" in shown ? jsonField(seen, shown.json) : valueFields(shown.bytes)}
      <p>${noHandler}</p>`,
    /** @param {FormData} form */
    async run(form) {
      const value = "json" in shown ? {json: checkedJson(`${form.get("value")}`, "value")} : {bytes: valueIn(form)};
      const current = await changeUnlessChanged(target, seen, value);
      return current ? correctDialog(target, current, value) : "The row was corrected.";
    },
  };
}

/** @type {(target: Target, seen: Row, isConflict?: boolean) => object} */
export const eraseDialog = (target, seen, isConflict = false) => ({
  id: `erase ${seen.version}`,
  title: `Erase ${titleOf(target, seen)}`,
  button: isConflict ? "Erase anyway" : "Erase",
  danger: true,
  children: html`${isConflict && conflictWarning("Not erased", seen)}<p>This erases one row. ${noHandler}</p>`,
  async run() {
    const current = await changeUnlessChanged(target, seen, null);
    return current ? eraseDialog(target, current, true) : "The row was erased.";
  },
});
