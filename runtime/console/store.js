// SPDX-License-Identifier: BSD-3-Clause
// Lists, reads and changes keys through the HTTP API. It does not use the DOM.
import {encode, percentEncoded} from "./bytes.js";
import {ask} from "./node.js";
import {grantsFor} from "./rights.js";

/** @typedef {import("./bytes.js").Bytes} Bytes */
/**
 * @typedef {object} Store
 * @property {string} keyspace empty for the keys outside keyspaces
 * @property {import("./loading.js").Read} send
 * @property {boolean} [local]
 */
/** @typedef {{from: Bytes, to: Bytes}} Range `to` is empty if it has no end */

/**
 * Revisions and leases are strings, because they have 64 bits.
 * @typedef {object} Entry
 * @property {string} [key]
 * @property {string} [key_base64]
 * @property {string} [value]
 * @property {string} [value_base64]
 * @property {number} [size] instead of a long value, in a listing
 * @property {string} mod_revision
 * @property {number} version
 * @property {string} [lease]
 * @property {number} [ttl_ms]
 * @property {string} [content_type]
 */

/** @typedef {{key: Bytes, entry?: Entry}} Row a folder has no entry */
/** @typedef {{rows: Row[], next?: Bytes}} Page */

const rowsPerPage = 50;
const listedValueBytesMax = 1024;

/** @type {(entry: Entry, field: "key" | "value") => Bytes} */
export const bytesIn = (entry, field) => encode(entry[field] ?? "") || atob(entry[`${field}_base64`] ?? "");

/**
 * @param {Store} store
 * @param {string} path
 * @param {Record<string, Bytes>} parameters empty ones are omitted
 * @param {object} [body]
 */
function request({keyspace, send, local}, path, parameters, body) {
  const query = Object.entries({...parameters, consistency: local ? "local" : ""})
    .filter(([, value]) => value !== "")
    .map(([name, value]) => `${name}=${percentEncoded(value)}`);
  // Quotes inside JSON strings are escaped, so these patterns match only real fields.
  const options = {
    parse: (/** @type {string} */ text) => JSON.parse(text.replace(/,"(mod_revision|lease)":(-?\d+)/g, ',"$1":"$2"')),
    method: body ? "POST" : "GET",
    body: body && JSON.stringify(body).replace(/,"(mod_revision|lease)":"(-?\d+)"/g, ',"$1":$2'),
  };
  return send(`${keyspace && `/keyspaces/${encodeURIComponent(keyspace)}`}${path}?${query.join("&")}`, options);
}

/**
 * Returns the ranges that the user may read, ordered by their start. Some may be for other services, whose
 * names depend on the state machine.
 * @param {string} keyspace
 * @returns {Range[]}
 */
export const readableRanges = keyspace =>
  grantsFor("read", {keyspace, service: "key_value", message: null})
    .map(({from = "", to = ""}) => ({from: encode(from), to: encode(to)}))
    .sort((a, b) => (a.from < b.from ? -1 : 1));

/**
 * Lists the keys with a prefix from `start` on, and one row for all that share the text up to the next slash.
 * It skips the content of such folders, so a page takes at most one request per row and range.
 * @param {Store} store
 * @param {Bytes} prefix
 * @param {Bytes} start
 * @param {Range[]} [ranges] lists only within these, and skips those that the user may not read
 * @returns {Promise<Page>}
 */
export async function listFolder(store, prefix, start, ranges) {
  /** @type {Row[]} */
  const rows = [];
  // biome-ignore lint/complexity/useMathMinMax: these are strings
  let from = start > prefix ? start : prefix;
  let limit = rowsPerPage + 1;
  for (const range of ranges ?? [{from: "", to: ""}]) {
    if (range.from > from) from = range.from;
    while (from.startsWith(prefix) && (range.to === "" || from < range.to)) {
      const parameters = {prefix, from: from === prefix ? "" : from, to: range.to, limit: `${limit}`};
      const found = await request(store, "/kv", {...parameters, value_bytes_max: `${listedValueBytesMax}`}).catch(error => {
        if (!ranges || error.status !== 403) throw error;
        return {entries: []};
      });
      const before = rows.length;
      for (const entry of found.entries) {
        const key = bytesIn(entry, "key");
        if (key < from) continue;
        if (rows.length === rowsPerPage) return {rows, next: key};
        const slash = key.indexOf("/", prefix.length);
        rows.push(slash < 0 ? {key, entry} : {key: key.slice(0, slash + 1)});
        // "0" follows "/".
        from = slash < 0 ? `${key}\0` : `${key.slice(0, slash)}0`;
      }
      if (!found.next || rows.length === before) break;
      limit = Math.min(rowsPerPage + 1, 4 * (rows.length - before));
    }
  }
  return {rows};
}

/**
 * Single keys go through /txn, because a browser would normalize a key such as ".." in a path.
 * @param {Store} store
 * @param {Bytes} key
 * @returns {Promise<Entry | null>}
 */
export async function readKey(store, key) {
  const {responses} = await request(store, "/txn", {}, {success: [{get: {key_base64: btoa(key)}}]});
  return responses[0].get.entries[0] ?? null;
}

/**
 * Sets a key, or deletes it if `value` is null, and returns false if it is no longer as in `seen`.
 * The key keeps its content type, its lease and its remaining time to live.
 * @param {import("./request.js").Request} dialogRequest
 * @param {string} keyspace
 * @param {Bytes} key
 * @param {Entry | null} seen null if the key must not exist
 * @param {Bytes | null} value
 * @returns {Promise<boolean>}
 */
export async function compareAndSwap(dialogRequest, keyspace, key, seen, value) {
  /** @type {Store} */
  const store = {keyspace, send: (path, options) => dialogRequest.write(path, options)};
  const name = {key_base64: btoa(key)};
  const {lease, content_type, mod_revision = "0"} = seen ?? {};
  const ttl_ms = seen?.ttl_ms && !lease ? (await readKey({keyspace, send: ask}, key))?.ttl_ms : undefined;
  const change = value === null ? {delete: name} : {put: {...name, value_base64: btoa(value), content_type, lease, ttl_ms}};
  return (await request(store, "/txn", {}, {compare: [{...name, is: "=", mod_revision}], success: [change]})).succeeded;
}
