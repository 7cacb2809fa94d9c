// SPDX-License-Identifier: BSD-3-Clause
// The controls of the search for runs, and the number of runs that it finds with each status.
// @ts-expect-error The build fetches this module.
import {html, useState} from "./preact-htm.js";
import {Field, Whole} from "./controls.js";
import {number} from "./format.js";
import {pollMs, useLoaded} from "./loading.js";
import {Filter, go, linkWith, place} from "./place.js";
import {attributeField, filterQuery, statuses} from "./run_search.js";
import {mayAt, workflowPath} from "./targets.js";

/** @typedef {import("./run_search.js").Search} Search */
/** @typedef {import("./schema_inputs.js").Input} Input */

/** A count costs a row for each run, so a large one is repeated rarely. */
const cheapCountMax = 10_000;
const costlyPollMs = 60_000;

const orders = [
  ["started", "newest start first"],
  ["ended", "newest end first"],
  ["key", "by key"],
];

/** @param {number} [ms] */
const localTime = ms =>
  ms === undefined || Number.isNaN(ms) ? "" : new Date(ms - 60_000 * new Date(ms).getTimezoneOffset()).toISOString().slice(0, 19);

/**
 * The URL has the time in UTC, so that it means the same in another time zone.
 * @param {{name: string, label: string, ms?: number}} props
 */
function TimeFilter({name, label, ms}) {
  /** @param {Input} event */
  function change({currentTarget: input}) {
    const time = new Date(input.value);
    // While a year is typed, it passes through 2, 20 and 202.
    if (input.value === "" ? !input.validity.badInput : time.getFullYear() >= 1970)
      go({[name]: input.value && time.toISOString().replace(".000", ""), from: ""}, {replace: true});
  }
  /** @param {HTMLInputElement | null} input */
  function show(input) {
    if (input && input !== document.activeElement && !input.validity.badInput) input.value = localTime(ms);
  }
  return html`<label>
    <span>${label}</span>
    <input type="datetime-local" name=${name} max="9999-12-31T23:59" ref=${show} onChange=${change} />
  </label>`;
}

/** Whether a field shows a condition that the search lacks. */
export const hasUnappliedFilter = () =>
  [...document.querySelectorAll(/** @type {"input"} */ (".filters input"))].some(
    ({name, value, form, validity}) =>
      validity.badInput || (form && value !== "") || (name === "prefix" && value !== (place().prefix ?? "")),
  );

/** @param {{search: Search}} props */
export function RunFilters({search}) {
  const time = search.order === "ended" ? "Ended" : "Started";
  /** @param {Input} event */
  const reorder = event => go({order: event.currentTarget.value, from: ""});
  /** @param {SubmitEvent & {currentTarget: HTMLFormElement}} event */
  function addAttribute(event) {
    event.preventDefault();
    const form = new FormData(event.currentTarget);
    go({[attributeField + `${form.get("attribute")}`.trim()]: `${form.get("equals")}`, from: ""});
    event.currentTarget.reset();
  }
  return html`<div class="filters">
      <${Filter} name="prefix" label="Key begins with" />
      <form onSubmit=${addAttribute}>
        <${Field} name="attribute" label="Attribute" required size="10" /><${Field} name="equals" label="equals" required size="10" />
        <button>Add</button>
      </form>
      <${TimeFilter} name="since" label="${time} from" ms=${search.since} />
      <${TimeFilter} name="until" label="${time} before" ms=${search.until} />
      <label>
        <span>Order</span>
        <select name="order" value=${search.order} onChange=${reorder}>
          ${orders.map(([value, text]) => html`<option value=${value}>${text}</option>`)}
        </select>
      </label>
      ${search.status === "overdue" && html`<${Filter} name="waited_s" label="Task has waited, s" type="number" min="0" placeholder="60" />`}
    </div>
    <p class="chips" id="attributes">
      ${search.attributes.map(
        ([name, value]) => html`<a href=${linkWith({[attributeField + name]: "", from: ""})}
          aria-label="Remove the filter ${name} = ${value}">
          <${Whole} text="${name} = ${value}" /> ×
        </a>`,
      )}
    </p>`;
}

/** @param {{workflow: import("./run_search.js").Workflow, search: Search}} props */
export function StatusLinks({workflow, search}) {
  const path = `${workflowPath(workflow)}/count?${filterQuery(search)}`;
  const [costlyPath, setCostlyPath] = useState("");
  const isCostly = costlyPath === path;
  /** @param {import("./loading.js").Read} read */
  async function count(read) {
    // An error would be retried at once, so a count that has timed out is none.
    const counts = await read(path).catch(error => (error.status === 504 ? {count: Number.NaN} : Promise.reject(error)));
    setCostlyPath(counts.count <= cheapCountMax ? "" : path);
    return counts;
  }
  const {data, previous, failed, code} = useLoaded(count, [path, isCostly], isCostly ? costlyPollMs : pollMs);
  const counts = data ?? (isCostly ? previous : undefined);
  /** @type {(status: string, text: string, count?: number) => unknown} */
  const link = (status, text, count) =>
    html`<a href=${linkWith({status, from: "", waited_s: ""})} data-status=${status}
      aria-current=${status === search.status ? "true" : undefined}>
      ${text}${count !== undefined && html` <b class=${status === "stopped" && count > 0 ? "warn" : ""}>${number(count)}</b>`}
    </a>`;
  const consequence = lacksIndex(code) ? "For now, runs can be listed only by key." : "The runs cannot be counted.";
  return html`<nav class="chips" id="statuses" aria-label="Status">
      ${link("", "all", counts?.count)} ${statuses.map(status => link(status, status, counts?.statuses?.[status]))}
      ${mayAt("read", workflow, {allKeys: true, message: null}) && link("overdue", "with an overdue task")}
    </nav>
    ${failed && html`<p class="dim" id="no-counts">${consequence} ${failed}</p>`}`;
}

/** @param {string} [code] of an error */
export const lacksIndex = code => code === "not_spoken" || code === "overloaded";
