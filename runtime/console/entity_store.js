// SPDX-License-Identifier: BSD-3-Clause
// Reads and corrects an entity through the HTTP API. It does not use the DOM.
import {bytesOf, keyText, percentEncoded} from "./bytes.js";
import {parseExcept} from "./exact_json.js";
import {actorPath} from "./targets.js";

/** @typedef {import("./bytes.js").Bytes} Bytes */
/** @typedef {import("./exact_json.js").Json} Json */
/**
 * @typedef {{actor: import("./targets.js").Target, key: Bytes, from: string}} Place a page of an entity's rows
 * @typedef {{name?: string, name_base64?: string, entry?: Json, entry_base64?: string, version: string,
 *            value?: Json, value_base64?: string}} Row its version is "none" if it does not exist
 * @typedef {{timer?: string, timer_base64?: string, due_ms: number, message: string, body?: Json,
 *            body_base64?: string}} Timer
 * @typedef {{rows: Row[], timers: Timer[], more_timers?: boolean, next: string | null}} Page
 * @typedef {{json: Json} | {bytes: Bytes}} Value
 */

const rowsPerPage = 50;

/** @param {Row} row */
export const rowName = row => keyText(bytesOf(row, "name"));

/** @param {Timer} timer */
export const timerName = timer => keyText(bytesOf(timer, "timer"));

/** @type {(json?: Json, base64?: string) => string} */
export const storedText = (json, base64) => json ?? keyText(atob(base64 ?? ""));

/** @param {Row} row */
export const rowId = row => JSON.stringify([row.name, row.name_base64, row.entry_base64]);

/** @param {Place} place */
export const entityPath = ({actor, key}) => `${actorPath(actor)}/entity?key=${percentEncoded(key)}`;

/**
 * Returns an empty page if the actor stores nothing for the key.
 * @param {import("./loading.js").Read} read
 * @param {Place} place
 * @returns {Promise<Page>}
 */
export async function readEntity(read, place) {
  try {
    const path = `${entityPath(place)}&limit=${rowsPerPage}&from=${encodeURIComponent(place.from)}`;
    return await read(path, {parse: (/** @type {string} */ text) => parseExcept(text, ["entry", "value", "body"])});
  } catch (error) {
    if (/** @type {{code?: string}} */ (error).code !== "not_found") throw error;
    return {rows: [], timers: [], next: null};
  }
}

/**
 * Replaces the row's value, or with null erases the row. The node refuses with 412 if it has another version.
 * @param {import("./request.js").Request} request
 * @param {Place} place
 * @param {Row} row
 * @param {Value | null} value
 */
export function writeRow(request, place, {name, name_base64, entry, entry_base64, version}, value) {
  const fields = [JSON.stringify({name, name_base64, entry_base64, version}).slice(1, -1)];
  if (entry !== undefined && entry_base64 === undefined) fields.push(`"entry":${entry}`);
  if (value === null) fields.push('"erase":true');
  else fields.push("json" in value ? `"value":${value.json}` : `"value_base64":"${btoa(value.bytes)}"`);
  return request.write(entityPath(place), {method: "PUT", body: `{${fields}}`});
}
