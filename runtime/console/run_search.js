// SPDX-License-Identifier: BSD-3-Clause
// Turns the search for runs in the URL into requests. It does not use the DOM.
import {encode, keyText, parseKey, percentEncoded} from "./bytes.js";
import {lateAfterMs} from "./cluster_actors.js";
import {parseExcept} from "./exact_json.js";
import {listed} from "./format.js";
import {workflowPath} from "./targets.js";

/**
 * @typedef {import("./exact_json.js").Json} Json
 * @typedef {import("./run_timeline.js").Step} Step
 * @typedef {{key?: string, key_base64?: string, status: string, status_text?: string, reason?: string,
 *            started_ms: number, ended_ms?: number, waiting?: Step, cancel_requested?: boolean,
 *            attributes?: Record<string, string>, input?: Json, result?: Json, status_value?: Json, steps?: Step[],
 *            problem?: string, trace?: string}} Run
 * @typedef {import("./targets.js").Target & {input: string, signals: string[], responses?: Record<string, string>}} Workflow
 * @typedef {{status: string, prefix: import("./bytes.js").Bytes, order: string, since?: number, until?: number,
 *            attributes: [string, string][], waitedMs: number}} Search
 *   The status "overdue" selects the runs with a task that has waited for `waitedMs`. `since` and `until` limit the end
 *   in the order "ended", and otherwise the start.
 */

export const statuses = ["running", "stopped", "completed", "failed", "cancelled", "terminated"];
export const attributeField = "attribute.";

/** A filter that few runs pass may give empty pages before the end. */
const emptyPagesMax = 8;

/**
 * Attributes may have any name, so they are kept apart from the fields that remain JSON text.
 * @param {string} text
 * @returns {Run}
 */
export const parseRun = text => ({
  ...parseExcept(text, ["input", "status_value", "result", "body"]),
  attributes: JSON.parse(text).attributes,
});

/**
 * A text that is no time gives NaN, which the node refuses. Leaving it out would select more runs.
 * @param {string} [text]
 */
const timeIn = text => (text ? Math.max(0, Date.parse(text)) : undefined);

/** @type {(fields: Record<string, string | undefined>) => Search} */
export const searchIn = fields => ({
  status: fields.status ?? "",
  prefix: parseKey(fields.prefix ?? ""),
  // The runs with tasks have an index of their own, which is ordered by key.
  order: fields.order ?? (fields.status === "overdue" ? "key" : "started"),
  since: timeIn(fields.since),
  until: timeIn(fields.until),
  attributes: Object.entries(fields).flatMap(([name, value = ""]) =>
    name.startsWith(attributeField) ? [/** @type {[string, string]} */ ([name.slice(attributeField.length), value])] : [],
  ),
  waitedMs: Math.max(1, Math.round(1000 * Number(fields.waited_s ?? lateAfterMs / 1000)) || 0),
});

/**
 * Whether the search needs the index of runs, which a cluster lacks until its upgrade is finished.
 * @param {Search} search
 */
export const filtersByIndex = ({since, until, attributes}) =>
  since !== undefined || until !== undefined || attributes.length > 0;

/**
 * Returns the parameters that a list and a count share.
 * @param {Search} search
 */
export function filterQuery({prefix, order, since, until, attributes}) {
  const time = order === "ended" ? "ended" : "started";
  const parameters = [
    `prefix=${percentEncoded(prefix)}`,
    // A count has no order, so the range leaves out the runs without an end.
    (since !== undefined || order === "ended") && `${time}_from_ms=${since ?? 0}`,
    until !== undefined && `${time}_before_ms=${until}`,
    ...attributes.map(pair => attributeField + pair.map(text => percentEncoded(encode(text))).join("=")),
  ];
  return parameters.filter(Boolean).join("&");
}

/**
 * @param {import("./loading.js").Read} read
 * @param {Workflow} workflow
 * @param {Search} search
 * @param {{from: string, limit: number}} page
 * @returns {Promise<{runs: Run[], next: string | null}>}
 */
export async function readRuns(read, workflow, search, {from, limit}) {
  const {status, order, waitedMs} = search;
  const selection = status === "overdue" ? `task_waited_ms=${waitedMs}` : `status=${encodeURIComponent(status)}`;
  const path = `${workflowPath(workflow)}/runs?${filterQuery(search)}&${selection}&order=${encodeURIComponent(order)}&limit=${limit}`;
  let page = {runs: [], next: from};
  for (let pages = 0; page.runs.length === 0 && page.next !== null && pages < emptyPagesMax; ++pages)
    page = await read(`${path}&from=${encodeURIComponent(page.next)}`);
  return page;
}

/**
 * Such as "the stopped runs with a key that begins with “a” and tenant = x".
 * @param {Search} search
 */
export function searchText({status, prefix, order, since, until, attributes, waitedMs}) {
  const time = order === "ended" ? "an end" : "a start";
  const conditions = [
    status === "overdue" && `a task that has waited for ${waitedMs / 1000} s`,
    prefix && `a key that begins with “${keyText(prefix)}”`,
    ...attributes.map(([name, value]) => `${name} = ${value}`),
    since !== undefined && `${time} from ${new Date(since).toLocaleString()} on`,
    until !== undefined && `${time} before ${new Date(until).toLocaleString()}`,
  ].filter(Boolean);
  return `the ${statuses.includes(status) ? `${status} ` : ""}runs${conditions.length > 0 ? ` with ${listed(conditions)}` : ""}`;
}
