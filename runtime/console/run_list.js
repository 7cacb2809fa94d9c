// SPDX-License-Identifier: BSD-3-Clause
// One page of the runs that the search finds.
// @ts-expect-error The build fetches this module.
import {html, useLayoutEffect} from "./preact-htm.js";
import {bytesOf, keyText} from "./bytes.js";
import {Failed, Folded, Table, Whole} from "./controls.js";
import {clock, duration} from "./format.js";
import {pollMs, useLoaded} from "./loading.js";
import {go, linkTo, linkWith, Pager, place} from "./place.js";
import {lacksIndex} from "./run_filters.js";
import {attributeField, filtersByIndex, readRuns} from "./run_search.js";
import {keyInUrl} from "./targets.js";

/** @typedef {import("./run_search.js").Run} Run */

const runsPerPage = 25;

/** @param {Run} run */
export const statusText = run =>
  run.cancel_requested && ["running", "stopped"].includes(run.status) ? `${run.status}, cancel requested` : run.status;

/** @param {{run: Run}} props */
export const AttributeLinks = ({run}) =>
  Object.entries(run.attributes ?? {}).map(
    ([name, value]) => html`<a class="attribute" href=${linkWith({[attributeField + name]: value, from: ""})}>
      <${Whole} text="${name} = ${value}" />
    </a>`,
  );

/** @param {{workflow: import("./run_search.js").Workflow, search: import("./run_search.js").Search}} props */
export function RunList({workflow, search}) {
  const {from = "", run: selected, order} = place();
  const inputs = [workflow.name, workflow.keyspace, search, from];
  const {data, previous, failed, code} = useLoaded(
    read => readRuns(read, workflow, search, {from, limit: runsPerPage}),
    inputs,
    pollMs,
  );
  const fallsBack = lacksIndex(code) && order === undefined && !filtersByIndex(search);
  useLayoutEffect(() => {
    if (fallsBack) go({order: "key", from: ""}, {replace: true});
  }, [fallsBack]);
  const page = data ?? previous;
  const hasAttributes = page?.runs.some(run => run.attributes);
  /** @param {Run} run */
  function row(run) {
    const key = keyInUrl(bytesOf(run, "key"));
    return html`<tr key=${key} aria-current=${key === selected ? "true" : undefined}>
      <th scope="row" class="left wraps"><a href=${linkWith({run: key})}><${Whole} text=${key} /></a></th>
      <td class=${run.status === "stopped" ? "left warn" : "left"}>${statusText(run)}</td>
      <td class="left">${clock(run.started_ms)}</td>
      <td class="left">${run.ended_ms ? clock(run.ended_ms) : "–"}</td>
      <td class="left wraps step">${run.waiting?.step ?? "–"}</td>
      <td>${run.waiting ? duration(run.waiting.waited_ms) : "–"}</td>
      ${hasAttributes && html`<td class="left wraps"><${AttributeLinks} run=${run} /></td>`}
      <td class="left wraps"><${Folded} text=${run.reason ?? run.status_text ?? "–"} /></td>
    </tr>`;
  }
  const head = [
    "Key",
    "Status",
    "Started",
    "Ended",
    "Waits in",
    "#For",
    ...(hasAttributes ? ["Attributes"] : []),
    "Text or reason",
  ];
  const byKey = linkTo("workflows", {
    workflow: workflow.name,
    keyspace: workflow.keyspace,
    status: search.status,
    prefix: keyText(search.prefix),
    order: "key",
  });
  return html`<div id="runs" aria-busy=${!data && !failed}>
    <${Failed} text=${fallsBack ? "" : failed} />
    ${lacksIndex(code) && !fallsBack && html`<p><a href=${byKey}>List the runs by key</a></p>`}
    ${page && html`<${Table} head=${head} none=${page.next ? "No run on this page matches." : "No run matches."}>${page.runs.map(row)}<//>`}
    <${Pager} next=${data?.next} />
  </div>`;
}
