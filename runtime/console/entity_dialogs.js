// SPDX-License-Identifier: BSD-3-Clause
// The dialogs that correct, erase and restore one row of an entity, if it still has the version that was shown.
// @ts-expect-error The build fetches this module.
import {html} from "./preact-htm.js";
import {Failed} from "./controls.js";
import {valueFields, valueIn} from "./editor.js";
import {entityPath, readEntity, rowId, rowName, storedText, writeRow} from "./entity_store.js";
import {ask, Refused} from "./node.js";
import {collectionsOf} from "./program_types.js";
import {jsonIn, SchemaForm} from "./schema_form.js";
import {keyInUrl} from "./targets.js";

/**
 * @typedef {import("./dialogs.js").Dialog} Dialog
 * @typedef {import("./entity_store.js").Place} Place
 * @typedef {import("./entity_store.js").Row} Row
 * @typedef {import("./entity_store.js").Value} Value
 * @typedef {import("./request.js").Request} Request
 */

export const noHandler = "No handler runs, so indexes, timers and fences stay as they are.";
export const existsText =
  "Nothing was changed: the entity already has this value or entry. Correct it in the entity's list.";

/** @param {Row} row */
export const rowLabel = row => `${rowName(row)} ${storedText(row.entry, row.entry_base64)}`.trim();

/** @type {(place: Place, row: Row) => string} */
const titleOf = (place, row) => `${rowLabel(row)} of ${keyInUrl(place.key)}`;

/**
 * Returns null after the change, or else the row as it is now.
 * @type {(request: Request, place: Place, seen: Row, value: Value | null) => Promise<Row | null>}
 */
async function changeUnlessChanged(request, place, seen, value) {
  try {
    await writeRow(request, place, seen, value);
    return null;
  } catch (error) {
    if (!(error instanceof Refused && error.status === 412)) throw error;
    const {rows} = await readEntity(ask, place).catch(() => Promise.reject(error));
    const current = rows.find(row => rowId(row) === rowId(seen)) ?? {...seen, version: "none"};
    if (current.version !== seen.version) return current;
    throw seen.version === "none" ? new Error(existsText) : error;
  }
}

/** @type {(outcome: string, current: Row) => unknown} */
const conflictWarning = (outcome, current) =>
  current.version === "none"
    ? html`<${Failed} text="${outcome}: the row was erased after you opened it, or has changed and left this page." />`
    : html`<div>
        <${Failed} text="${outcome}: the row has changed since you opened it. Its value is now:" />
        <pre tabindex="0">${storedText(current.value, current.value_base64)}</pre>
      </div>`;

/** @type {(place: Place, row: Row, json: string) => unknown} */
function jsonFields({actor}, row, json) {
  /** @type {import("./program_types.js").Lookup} */
  const lookup = description =>
    collectionsOf(description, actor.name).find(
      ({name, entry}) => name === row.name && !entry === (row.entry_base64 === undefined),
    )?.value;
  return html`<${SchemaForm} name="value" label="Value" lookup=${lookup} initial=${json} />
    ${row.value_base64 !== undefined && html`<small>Stored fields that this node's program does not know are lost.</small>`}`;
}

/**
 * After a conflict, the dialog returns with the other value, and the user's input as `draft`.
 * @type {(place: Place, seen: Row, draft?: Value) => Dialog}
 */
export function correctDialog(place, seen, draft) {
  const shown = draft ?? (seen.value === undefined ? {bytes: atob(seen.value_base64 ?? "")} : {json: seen.value});
  return {
    title: `Correct ${titleOf(place, seen)}`,
    button: draft ? (seen.version === "none" ? "Create again" : "Overwrite") : "Save",
    danger: draft !== undefined,
    children: html`${draft && conflictWarning("Not saved", seen)}
      ${"json" in shown ? jsonFields(place, seen, shown.json) : valueFields(shown.bytes)}
      <p>${noHandler}</p>`,
    async run(form, request) {
      const value = "json" in shown ? {json: jsonIn(form, "value")} : {bytes: valueIn(form)};
      const current = await changeUnlessChanged(request, place, seen, value);
      return current ? correctDialog(place, current, value) : "The row was corrected.";
    },
  };
}

/**
 * The rows that were erased on this page, by the entity's path. The node does not keep them.
 * @type {Map<string, Row[]>}
 */
const erased = new Map();

/** @param {Place} place */
export const erasedRows = place => erased.get(entityPath(place)) ?? [];

/** @type {(place: Place, row: Row) => Row[]} */
const otherErasedRows = (place, row) => erasedRows(place).filter(other => rowId(other) !== rowId(row));

/** @type {(place: Place, seen: Row, isConflict?: boolean) => Dialog} */
export const eraseDialog = (place, seen, isConflict = false) => ({
  title: `Erase ${titleOf(place, seen)}`,
  button: isConflict ? "Erase anyway" : "Erase",
  danger: true,
  children: html`${isConflict && conflictWarning("Not erased", seen)}
    <p>This erases one row. You can restore it until you reload this page. ${noHandler}</p>`,
  async run(_, request) {
    const current = await changeUnlessChanged(request, place, seen, null);
    if (current?.version === "none")
      throw new Error("Nothing was done: the row was erased or changed after you opened it.");
    if (current) return eraseDialog(place, current, true);
    erased.set(entityPath(place), [...otherErasedRows(place, seen), seen]);
    return "The row was erased.";
  },
});

/** @type {(place: Place, row: Row) => Dialog} */
export const restoreDialog = (place, row) => ({
  title: `Restore ${titleOf(place, row)}`,
  button: "Restore",
  children: html`<pre tabindex="0">${storedText(row.value, row.value_base64)}</pre><p>${noHandler}</p>`,
  async run(_, request) {
    // The bytes also have the fields that this node's program does not know.
    const value = row.value_base64 === undefined ? {json: row.value ?? ""} : {bytes: atob(row.value_base64)};
    if (await changeUnlessChanged(request, place, {...row, version: "none"}, value)) throw new Error(existsText);
    erased.set(entityPath(place), otherErasedRows(place, row));
    return "The row was restored.";
  },
});
