// SPDX-License-Identifier: BSD-3-Clause
// Shows an administrator one entity's values, maps and timers.
// @ts-expect-error The build fetches this module.
import {html} from "./preact-htm.js";
import {Failed, Folded, Table, Whole} from "./controls.js";
import {correctDialog, erasedRows, eraseDialog, restoreDialog, rowLabel} from "./entity_dialogs.js";
import {entityPath, readEntity, rowId, rowName, storedText, timerName} from "./entity_store.js";
import {clock} from "./format.js";
import {pollMs, useLoaded} from "./loading.js";
import {SendButton} from "./message_dialog.js";
import {Opener} from "./opener.js";
import {linkTo, Pager, place, useRevealed} from "./place.js";
import {keyInUrl} from "./targets.js";

/** @typedef {import("./entity_store.js").Row} Row */

/** @type {(json?: string, base64?: string) => unknown} */
export const storedCell = (json, base64) => html`<td class="left stored">
  ${json === undefined && base64 !== undefined && html`<small>bytes </small>`}<${Folded} text=${storedText(json, base64)} />
</td>`;

/** @param {{page: import("./entity_store.js").Page}} props */
const Timers = ({page}) => html`<h3>Timers</h3>
  <${Table} look="timers" head=${["Timer", "Due", "Message", "Body"]} none="None.">
    ${page.timers.map(
      timer => html`<tr>
        <th scope="row" class="left wraps">${timerName(timer)}</th>
        <td class="left">${clock(timer.due_ms)}</td>
        <td class="left">${timer.message}</td>
        ${storedCell(timer.body, timer.body_base64)}
      </tr>`,
    )}
  <//>
  ${page.more_timers && html`<p class="dim">The entity has more timers than are shown.</p>`}`;

/** @param {{actor: import("./message_dialog.js").Actor, entityKey: import("./bytes.js").Bytes, isWorkflow: boolean}} props */
export function Entity({actor, entityKey: key, isWorkflow}) {
  const target = {actor, key, from: place().rows_from ?? ""};
  const {data: page, failed} = useLoaded(read => readEntity(read, target), [entityPath(target), target.from], pollMs);
  const panel = useRevealed(key, Boolean(page));
  /** @type {(verb: string, dialog: typeof restoreDialog, row: Row) => unknown} */
  const opener = (verb, dialog, row) =>
    html`<${Opener} quiet text=${verb} label="${verb} ${rowLabel(row)}" dialog=${() => dialog(target, row)} />`;
  /** @type {(row: Row, version: string, actions: unknown) => unknown} */
  const line = (row, version, actions) => html`<tr key="${rowId(row)} ${version === "erased"}">
    <th scope="row" class="left wraps">${rowName(row)}</th>
    ${storedCell(row.entry, row.entry_base64)} ${storedCell(row.value, row.value_base64)}
    <td class="left code">${version}</td>
    <td class="act">${actions}</td>
  </tr>`;
  const stored = page?.rows ?? [];
  const gone = erasedRows(target).filter(row => !stored.some(other => rowId(other) === rowId(row)));
  const rows = [
    ...stored.map(row =>
      line(row, row.version, !isWorkflow && [opener("Correct", correctDialog, row), opener("Erase", eraseDialog, row)]),
    ),
    ...gone.map(row => line(row, "erased", opener("Restore", restoreDialog, row))),
  ];
  const head = ["Value or map", "Entry", "Value", "Version", "#Change"];
  const run = linkTo("workflows", {workflow: actor.name, keyspace: actor.keyspace, run: keyInUrl(key)});
  return html`<section id="entity" ref=${panel}>
    <header><h2><${Whole} text=${keyInUrl(key)} /></h2>${!isWorkflow && html`<${SendButton} actor=${actor} entityKey=${key} />`}</header>
    <${Failed} text=${failed} />
    ${isWorkflow && html`<p class="dim">A workflow's rows cannot be corrected. <a href=${run}>Open the run</a> to control it.</p>`}
    ${
      page &&
      html`<${Table} look="rows" head=${head} none="No values are stored here.">${rows}<//>
        <${Pager} name="rows_from" next=${page.next} />
        ${!target.from && html`<${Timers} page=${page} />`}`
    }
  </section>`;
}
