// SPDX-License-Identifier: BSD-3-Clause
// The administrator's lists of the work that waits in all groups: dead letters, timers, messages and consumers' cursors.
// @ts-expect-error The build fetches this module.
import {html} from "./preact-htm.js";
import {
  consumerText,
  deleteConsumerDialog,
  groupText,
  hasKey,
  itemText,
  repairAllDialog,
  repairDialog,
  repairs,
  skipDialog,
} from "./backlog_dialogs.js";
import {readBacklog} from "./backlog_store.js";
import {bytesOf, keyText} from "./bytes.js";
import {Failed, Folded, Table, Whole} from "./controls.js";
import {storedCell} from "./entity.js";
import {clock} from "./format.js";
import {pollMs, useLoaded} from "./loading.js";
import {Opener} from "./opener.js";
import {go, Pager, place} from "./place.js";
import {EntityLink} from "./targets.js";

/** @typedef {import("./backlog_store.js").Item} Item */

/** @type {Record<string, string>} by table */
export const backlogTitles = {
  dead_letters: "Dead letters",
  consumers: "Consumers",
  timers: "Timers",
  inbox: "Inbox",
  outbox: "Outbox",
};

/** @param {Item} item */
function messageText(item) {
  const [timer, consumer] = ["timer", "consumer"].map(field => keyText(bytesOf(item, field)));
  const note = [timer && `timer ${timer}`, consumer && `job of ${consumer}`, item.queue && `for the queue ${item.queue}`];
  return html`${item.message} <small>${note.filter(Boolean).join(", ")}</small>`;
}

/** @param {Item} item */
const receiverLink = item =>
  html`<${EntityLink} actor=${item.actor} keyspace=${item.keyspace ?? item.group.keyspace} entityKey=${bytesOf(item, "key")} />`;

/** @type {(table: string, item: Item) => unknown} */
const letterRow = (table, item) => html`<tr key=${JSON.stringify([item.group, item.id ?? item])}>
  <th scope="row" class="left">${item.actor} <small>${groupText(item.group)}</small></th>
  <td class="left wraps">
    ${hasKey(item) ? receiverLink(item) : "–"}
  </td>
  <td class="left wraps">${messageText(item)}</td>
  ${storedCell(item.body, item.body_base64)}
  <td class="left">${clock(item.due_ms ?? item.time_ms)}</td>
  ${table === "dead_letters" && html`<td class="left wraps"><${Folded} text=${item.reason} /></td>`}
  <td class="act">
    ${repairs[table].map(
      repair => html`<${Opener} quiet text=${repair.verb} label="${repair.verb} ${itemText(item)}"
        dialog=${() => repairDialog(repair, item)} />`,
    )}
  </td>
</tr>`;

/** @type {(cursor: Item, now: number) => unknown} */
function cursorRow(cursor, now) {
  const hasWorker = (cursor.lease_until_ms ?? 0) > now;
  const since = cursor.waiting_since_ms ? clock(cursor.waiting_since_ms) : null;
  const name = `${consumerText(cursor)} in ${groupText(cursor.group)}`;
  return html`<tr key=${name}>
    <th scope="row" class="left wraps"><${Whole} text=${consumerText(cursor)} /></th>
    <td class="left">${groupText(cursor.group)}</td>
    <td class="left wraps">${cursor.types?.join(", ")}</td>
    <td class=${hasWorker ? "left" : "left warn"}>${hasWorker ? "active" : "none"}</td>
    <td class="left">${since ?? "–"}</td>
    <td class="act">
      ${since && html`<${Opener} quiet text="Skip" label="Skip an event for ${name}" dialog=${() => skipDialog(cursor)} />`}
      <${Opener} quiet text="Delete" label="Delete ${consumerText(cursor)}" dialog=${() => deleteConsumerDialog(cursor)} />
    </td>
  </tr>`;
}

/** @param {{name: string, label: string, values: string[]}} props */
function Narrow({name, label, values}) {
  const now = place()[name] ?? "";
  /** @param {import("./schema_inputs.js").Input} event */
  const choose = event => go({[name]: event.currentTarget.value, from: ""});
  return html`<label>
    <span>${label}</span>
    <select name=${name} value=${now} onChange=${choose}>
      ${[...new Set(["", ...values, now])].map(value => html`<option value=${value}>${value || "all"}</option>`)}
    </select>
  </label>`;
}

/** @param {{table: string, keyspaces: string[], actors: string[], now: number}} props `now` is the node's time */
export function Backlog({table, keyspaces, actors, now}) {
  const {keyspace, actor, from} = place();
  const listing = {table, actor, keyspaces: keyspace ? [keyspace] : keyspaces};
  const {data: page, failed} = useLoaded(read => readBacklog(read, listing, from), [listing, from], pollMs);
  const head =
    table === "consumers"
      ? ["Cursor", "Group", "Events", "Worker", "An event waits since", "#Change"]
      : [
          "Actor",
          "Key",
          "Message",
          "Body",
          table === "timers" ? "Due" : "Time",
          ...(table === "dead_letters" ? ["Reason"] : []),
          "#Change",
        ];
  const rows = page?.items.map(item => (table === "consumers" ? cursorRow(item, now) : letterRow(table, item)));
  const offered = rows?.length ? (repairs[table] ?? []) : [];
  return html`<section id="backlog" aria-label=${backlogTitles[table]}>
    <div class="toolbar">
      <${Narrow} name="keyspace" label="Keyspace" values=${keyspaces} /><${Narrow} name="actor" label="Actor" values=${actors} />
      ${offered.map(repair => html`<${Opener} text="${repair.verb} all" dialog=${() => repairAllDialog(repair, listing)} />`)}
    </div>
    <${Failed} text=${failed} />
    ${rows && html`<${Table} head=${head} none="None.">${rows}<//>`}
    <${Pager} next=${page?.next} />
  </section>`;
}
