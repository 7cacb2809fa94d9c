// SPDX-License-Identifier: BSD-3-Clause
// Reads and corrects an entity through the HTTP API. It does not use the DOM.
import {encode, keyText, percentEncoded} from "./bytes.js";
import {parseExcept} from "./exact_json.js";
import {ask} from "./node.js";

/** @typedef {import("./bytes.js").Bytes} Bytes */
/** @typedef {import("./exact_json.js").Json} Json */
/**
 * @typedef {{root: string, key: Bytes, from: string}} Place a page of an entity's rows; `root` is the actor's path
 * @typedef {{name?: string, name_base64?: string, entry?: Json, entry_base64?: string, version: string,
 *            value?: Json, value_base64?: string}} Row
 * @typedef {{timer?: string, timer_base64?: string, due_ms: number, message: string, body?: Json,
 *            body_base64?: string}} Timer
 * @typedef {{rows: Row[], timers: Timer[], more_timers?: boolean, next: string | null}} Page
 * @typedef {{json: Json} | {bytes: Bytes}} Value
 */

const rowsPerPage = 50;

/** @type {(text?: string, base64?: string) => Bytes} */
const bytesOf = (text, base64) => (text === undefined ? atob(base64 ?? "") : encode(text));

/** @param {Row} row */
export const rowName = row => keyText(bytesOf(row.name, row.name_base64));

/** @param {Timer} timer */
export const timerName = timer => keyText(bytesOf(timer.timer, timer.timer_base64));

/** @type {(json?: Json, base64?: string) => string} */
export const storedText = (json, base64) => json ?? keyText(atob(base64 ?? ""));

/** @param {Row} row */
export const rowId = row => JSON.stringify([row.name, row.name_base64, row.entry_base64]);

/** @param {Place} place */
const pathOf = ({root, key}) => `${root}/entity?key=${percentEncoded(key)}`;

/**
 * Returns an empty page if the actor stores nothing for the key.
 * @param {Place} place
 * @returns {Promise<Page>}
 */
export async function readEntity(place) {
  try {
    const response = await ask(`${pathOf(place)}&limit=${rowsPerPage}&from=${place.from}`, {raw: true});
    return parseExcept(await response.text(), ["entry", "value", "body"]);
  } catch (error) {
    if (/** @type {{code?: string}} */ (error).code !== "not_found") throw error;
    return {rows: [], timers: [], next: null};
  }
}

/**
 * Replaces the row's value, or with null erases the row. The node refuses with 412 if it has another version.
 * @param {Place} place
 * @param {Row} row
 * @param {Value | null} value
 */
export function correctRow(place, {name, name_base64, entry_base64, version}, value) {
  const fields = JSON.stringify({name, name_base64, entry_base64, version}).slice(1, -1);
  let change = '"erase":true';
  if (value) change = "json" in value ? `"value":${value.json}` : `"value_base64":"${btoa(value.bytes)}"`;
  return ask(pathOf(place), {method: "PUT", body: `{${fields},${change}}`});
}
