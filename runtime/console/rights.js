// SPDX-License-Identifier: BSD-3-Clause
// What the user may do. This only hides what would be refused; the node decides.
import {encode} from "./bytes.js";

/**
 * @typedef {{verbs?: string[], keyspace?: string, service?: string, from?: string, to?: string,
 *   messages?: string[]}} Grant
 * @typedef {{judged: boolean, principal: string, grants?: Grant[]}} Me
 */

/**
 * An omitted field asks whether there is any such keyspace, service, key or message.
 * @typedef {object} Scope
 * @property {string} [keyspace] empty for the data outside keyspaces
 * @property {"key_value" | "append_log" | "actors"} [service]
 * @property {import("./bytes.js").Bytes} [key]
 * @property {boolean} [allKeys]
 * @property {string | null} [message] a type's full name; null for a request that is no message, such as a listing
 */

/** @type {Record<string, string[]>} */
const impliedBy = {observe: ["backup", "admin"], backup: ["admin"]};

/** @type {Grant[]} */
let grants = [];

/** @param {Me | null} me the response of GET /access/me */
export function setUser(me) {
  // A node that has not joined a cluster yet reports no grants.
  grants = me?.grants ?? (me?.judged === false ? [{verbs: ["admin"]}] : []);
}

/** @type {(grant: Grant, message: string | null) => boolean} */
function allowsMessage({messages}, message) {
  const full = message?.replaceAll("::", ".");
  const short = full?.startsWith("quorate.") ? full : full?.split(".").at(-1);
  return !messages || messages.some(name => [full, short].includes(name.replaceAll("::", ".")));
}

/** @type {(grant: Grant, scope: Scope) => boolean} */
function covers(grant, {keyspace, service, key, allKeys, message}) {
  const [from, to, own] = [encode(grant.from ?? ""), encode(grant.to ?? ""), grant.keyspace ?? ""];
  // A state machine that runs alone has the number of the log, whatever it is.
  const anyService = !grant.service || (grant.service === "append_log" && !own && service === "key_value");
  return (
    (keyspace === undefined || own === keyspace || (own === "*" && keyspace !== "")) &&
    (!service || anyService || grant.service === service) &&
    (key === undefined || (from <= key && (!to || key < to))) &&
    !(allKeys && (from || to)) &&
    (message === undefined || allowsMessage(grant, message))
  );
}

/** @type {(verb: string, scope?: Scope) => Grant[]} */
export const grantsFor = (verb, scope = {}) =>
  grants.filter(grant => grant.verbs?.some(held => held === verb || impliedBy[verb]?.includes(held)) && covers(grant, scope));

/** @type {(verb: "read" | "write" | "observe" | "admin", scope?: Scope) => boolean} */
export const may = (verb, scope) => grantsFor(verb, scope).length > 0;

/**
 * Returns the keyspaces that the user's grants name. Listing all keyspaces needs `observe`.
 * @param {Scope} [scope]
 */
export const grantedKeyspaces = scope => [
  ...new Set(
    [...grantsFor("read", scope), ...grantsFor("write", scope)].flatMap(({keyspace}) =>
      keyspace && keyspace !== "*" ? [keyspace] : [],
    ),
  ),
];
