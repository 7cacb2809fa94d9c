// SPDX-License-Identifier: BSD-3-Clause
// The actors and workflows of the program in their keyspaces, and what the user may do with each.
// @ts-expect-error The build fetches this module.
import {html, useLayoutEffect} from "./preact-htm.js";
import {encode, keyText, parseKey} from "./bytes.js";
import {Whole} from "./controls.js";
import {currentTab, go, linkTo, place} from "./place.js";
import {grantedKeyspaces, grantsFor, may} from "./rights.js";

/**
 * @typedef {import("./bytes.js").Bytes} Bytes
 * @typedef {{keyspaces: {name: string, machine?: string, shards?: unknown[]}[]}} View
 * @typedef {{name: string, keyspace: string}} Target an empty keyspace is group 0
 */

/** @param {string} keyspace */
export const keyspacePath = keyspace => (keyspace ? `/keyspaces/${encodeURIComponent(keyspace)}` : "");

/** @param {Target} target */
export const actorPath = ({name, keyspace}) => `${keyspacePath(keyspace)}/actors/${encodeURIComponent(name)}`;

/** @param {Target} target */
export const workflowPath = ({name, keyspace}) => `${keyspacePath(keyspace)}/workflows/${encodeURIComponent(name)}`;

/** @param {Target} target */
export const targetText = ({name, keyspace}) => (keyspace ? `${name} in ${keyspace}` : name);

/**
 * Writes the key of a run or an entity for people and URLs. A URL has no empty fields, so the empty key is two quotes.
 * @param {Bytes} key
 */
export const keyInUrl = key => (key === '""' ? String.raw`\x22"` : keyText(key) || '""');

/** @param {string} text */
export const keyFromUrl = text => (text === '""' ? "" : parseKey(text));

/**
 * Returns the ranges of the target's keys for which the user has a grant. An empty `to` is unbounded.
 * @param {"read" | "write"} verb
 * @param {Target} target
 * @param {string | null} [message] as in a Scope of rights.js
 * @returns {{from: Bytes, to: Bytes}[]}
 */
export function grantedKeys(verb, {name, keyspace}, message) {
  const [first, end] = [`${name}/`, `${name}0`].map(encode);
  return grantsFor(verb, {keyspace, service: "actors", message})
    .map(({from = "", to = ""}) => ({from: encode(from), to: encode(to) || end}))
    .filter(({from, to}) => from < end && to > first)
    .map(({from, to}) => ({
      from: from > first ? from.slice(first.length) : "",
      to: to < end ? to.slice(first.length) : "",
    }));
}

/** @type {(verb: "read" | "write", target: Target, scope?: {key?: Bytes, allKeys?: boolean, message?: string | null}) => boolean} */
export const mayAt = (verb, target, {key, allKeys, message} = {}) =>
  grantedKeys(verb, target, message).some(({from, to}) =>
    allKeys ? !from && !to : key === undefined || (from <= key && (!to || key < to)),
  );

/**
 * Returns each declaration once for every keyspace that it can run in.
 * @template {{name: string, keyspace?: string}} T
 * @param {T[]} declared
 * @param {View} view
 * @returns {(T & Target)[]}
 */
export function targetsOf(declared, view) {
  // A class that names no keyspace can run in any. Only observers can list them.
  const listed = view.keyspaces.filter(one => one.machine === "services").map(one => one.name);
  const anywhere = [...new Set(["", ...listed, ...grantedKeyspaces({service: "actors"})])];
  return declared.flatMap(one =>
    (one.keyspace === undefined ? anywhere : [one.keyspace]).map(keyspace => ({...one, keyspace})),
  );
}

/**
 * Returns the target that the URL's fields `field` and `keyspace` name, if the program has it. If they name none, it
 * writes `preferred` into the URL.
 * @template {Target} T
 * @param {string} field
 * @param {T[]} targets
 * @param {T} [preferred]
 * @returns {T | undefined}
 */
export function useTarget(field, targets, preferred) {
  const {[field]: name, keyspace} = place();
  useLayoutEffect(() => {
    if (name === undefined && preferred) go({[field]: preferred.name, keyspace: preferred.keyspace}, {replace: true});
  }, [name, preferred?.name]);
  const found = targets.find(one => one.name === name);
  // Any keyspace may be a restored copy of the declared one.
  return found && keyspace !== undefined ? {...found, keyspace} : found;
}

/**
 * Whether the URL's `field` still names the target. A dialog can be reopened in another view.
 * @type {(field: string, target: Target) => boolean}
 */
export const isShown = (field, {name, keyspace}) => place()[field] === name && (place().keyspace ?? keyspace) === keyspace;

/** @param {{actor: string, keyspace?: string, entityKey: Bytes}} props */
export function EntityLink({actor, keyspace, entityKey}) {
  const text = html`<${Whole} text=${keyInUrl(entityKey)} />`;
  return may("admin") ? html`<a href=${linkTo("entities", {actor, keyspace, key: keyInUrl(entityKey)})}>${text}</a>` : text;
}

/** @param {{field: string, label: string, targets: Target[], now?: Target}} props */
export function TargetSelect({field, label, targets, now}) {
  /** @param {Target} target */
  const linkOf = ({name, keyspace}) => linkTo(currentTab(), {[field]: name, keyspace});
  const options = new Map([...targets, ...(now ? [now] : [])].map(one => [linkOf(one), targetText(one)]));
  /** @param {Event & {currentTarget: HTMLSelectElement}} event */
  const choose = event => location.assign(event.currentTarget.value);
  return html`<label>
    <span>${label}</span>
    <select name=${field} value=${now ? linkOf(now) : ""} onChange=${choose}>
      ${[...options].map(([link, text]) => html`<option value=${link}>${text}</option>`)}
    </select>
  </label>`;
}
