// SPDX-License-Identifier: BSD-3-Clause
// Shows an administrator one entity's values, maps and timers.
// @ts-expect-error The build fetches this module.
import {html, useState} from "./preact-htm.js";
import {openDialog} from "./actions.js";
import {keyText} from "./bytes.js";
import {Failed, Folded, Pager, Quiet, Table} from "./controls.js";
import {correctDialog, eraseDialog, rowLabel} from "./entity_dialogs.js";
import {readEntity, rowId, rowName, storedText, timerName} from "./entity_store.js";
import {clock} from "./format.js";
import {useLoaded} from "./loading.js";

/** @typedef {import("./entity_store.js").Row} Row */

/** @type {(json?: string, base64?: string) => unknown} */
const storedCell = (json, base64) => html`<td class="left stored">
  ${json === undefined && base64 !== undefined && html`<small>bytes </small>`}<${Folded} text=${storedText(json, base64)} />
</td>`;

/** @param {{page: import("./entity_store.js").Page}} props */
const Timers = ({page}) => html`<h3>Timers</h3>
  <${Table} look="timers" head=${["Timer", "Due", "Message", "Body"]} none="None.">
    ${page.timers.map(
      timer => html`<tr>
        <th scope="row" class="left">${timerName(timer)}</th>
        <td class="left">${clock(timer.due_ms)}</td>
        <td class="left">${timer.message}</td>
        ${storedCell(timer.body, timer.body_base64)}
      </tr>`,
    )}
  <//>
  ${page.more_timers && html`<p class="dim">The entity has more timers than are shown.</p>`}`;

/** @param {{root: string, entityKey: import("./bytes.js").Bytes, isWorkflow: boolean}} props */
export function Entity({root, entityKey: key, isWorkflow}) {
  const [from, setFrom] = useState("");
  const [reloads, setReloads] = useState(0);
  const target = {root, key, from, changed: () => setReloads((/** @type {number} */ count) => count + 1)};
  const {data: page, failed} = useLoaded(() => readEntity(target), [root, key, from, reloads]);
  /** @type {(verb: string, dialog: typeof correctDialog | typeof eraseDialog, row: Row) => unknown} */
  const opener = (verb, dialog, row) =>
    html`<${Quiet} label="${verb} ${rowLabel(row)}" act=${() => openDialog(dialog(target, row))}>${verb}<//>`;
  /** @param {Row} row */
  const line = row => html`<tr key=${rowId(row)}>
    <th scope="row" class="left">${rowName(row)}</th>
    ${storedCell(row.entry, row.entry_base64)} ${storedCell(row.value, row.value_base64)}
    <td class="left code">${row.version}</td>
    <td class="act">${!isWorkflow && [opener("Correct", correctDialog, row), opener("Erase", eraseDialog, row)]}</td>
  </tr>`;
  const head = ["Value or map", "Entry", "Value", "Version", "#Change"];
  return html`<section id="entity">
    <header><h2>${keyText(key) || '""'}</h2><button onClick=${target.changed}>Reload</button></header>
    <${Failed} text=${failed} />
    ${isWorkflow && html`<p class="dim">A workflow's rows cannot be corrected. The tab Workflows controls its runs.</p>`}
    ${
      page &&
      html`<${Table} look="rows" head=${head} none="No values are stored here.">${page.rows.map(line)}<//>
        <${Pager} from=${from} next=${page.next} go=${setFrom} />
        ${!from && html`<${Timers} page=${page} />`}`
    }
  </section>`;
}
