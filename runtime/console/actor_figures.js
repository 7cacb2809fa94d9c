// SPDX-License-Identifier: BSD-3-Clause
// The tables of the tab "Actors" that need only `observe`: the load of each actor, the backlog, and the consumers' lag.
// @ts-expect-error The build fetches this module.
import {html} from "./preact-htm.js";
import {pauseDialog} from "./backlog_dialogs.js";
import {lateAfterMs, sumOf} from "./cluster_actors.js";
import {Table, Whole} from "./controls.js";
import {duration, millis, number} from "./format.js";
import {Opener} from "./opener.js";
import {linkTo} from "./place.js";
import {may} from "./rights.js";

/**
 * @typedef {import("./cluster_actors.js").Group} Group
 * @typedef {import("./cluster_actors.js").Load} Load
 * @typedef {import("./cluster_actors.js").Status & {at: number}} Sample
 * @typedef {import("./targets.js").View} View
 */

/** @param {number[]} values */
const greatest = values => values.reduce((a, b) => Math.max(a, b), 0);
/** @param {number} ms */
const delayCell = ms => html`<td class=${ms > lateAfterMs ? "warn" : ""}>${ms < 1000 ? "–" : duration(ms)}</td>`;

/** @type {(actor: Load, first: Sample, last: Sample) => unknown} */
function actorRow(actor, first, last) {
  const before = first.actors.find(one => one.name === actor.name) ?? actor;
  /** @param {Exclude<keyof Load, "name" | "keyspace">} field */
  const growth = field => (actor[field] >= before[field] ? actor[field] - before[field] : Number.NaN);
  const seconds = (last.at - first.at) / 1000;
  const messages = last.groups.flatMap(group => group.oldest_messages).filter(one => one.actor === actor.name);
  const consumers = last.groups.flatMap(group => group.consumers).filter(one => one.actor === actor.name);
  return html`<tr key=${actor.name} data-actor=${actor.name}>
    <th scope="row" class="left">${actor.name} <small>${actor.keyspace}</small></th>
    <td>${number(growth("commands") / seconds, 1)}</td>
    <td>${number(growth("queries") / seconds, 1)}</td>
    <td>${number((1000 * growth("handler_ms")) / growth("commands"))}</td>
    <td>${millis(growth("timer_lateness_ms") / growth("timers_run"))}</td>
    <td>${number(actor.rejections)}</td>
    <td class=${actor.exceptions > 0 ? "warn" : ""}>${number(actor.exceptions)}</td>
    ${delayCell(greatest(messages.map(one => one.age_ms)))} ${delayCell(greatest(consumers.map(one => one.lag_ms)))}
  </tr>`;
}

/** @type {(keyspace: string, groups: Group[], view: View) => unknown} */
function pauseButton(keyspace, groups, view) {
  const paused = groups.filter(group => group.paused).map(group => group.shard);
  const all = [...(view.keyspaces.find(one => one.name === keyspace)?.shards?.keys() ?? [0])];
  const verb = paused.length > 0 ? "Resume" : "Pause";
  const dialog = () => pauseDialog(verb, keyspace, paused.length > 0 ? paused : all);
  return html`<${Opener} quiet text=${verb} label="${verb} ${keyspace || "group 0"}" dialog=${dialog} />`;
}

/** @type {(keyspace: string, groups: Group[], view: View) => unknown} */
function backlogRow(keyspace, groups, view) {
  /** @type {(field: "timers" | "messages" | "events" | "dead_letters", list?: string) => unknown} */
  function countCell(field, list) {
    const count = sumOf(groups, group => group[field]);
    const text =
      list && count > 0 && may("admin")
        ? html`<a href=${linkTo("actors", {list, keyspace})}>${number(count)}</a>`
        : number(count);
    return html`<td class=${field === "dead_letters" && count > 0 ? "warn" : ""}>${text}</td>`;
  }
  const messages = groups.flatMap(group => group.oldest_messages).some(one => !one.local) ? "outbox" : "inbox";
  return html`<tr key=${keyspace} data-backlog=${keyspace}>
    <th scope="row" class="left">
      ${keyspace || "(group 0)"}${groups.some(group => group.paused) && html` <span class="warn">paused</span>`}
    </th>
    ${[countCell("timers", "timers"), countCell("messages", messages), countCell("events"), countCell("dead_letters", "dead_letters")]}
    ${delayCell(greatest(groups.map(group => group.timer_overdue_ms)))}
    ${delayCell(greatest(groups.map(group => group.time_ahead_ms)))}
    ${may("admin") && html`<td class="act">${pauseButton(keyspace, groups, view)}</td>`}
  </tr>`;
}

/** @param {{first: Sample, last: Sample, view: View}} props */
export function ActorTables({first, last, view}) {
  const keyspaces = [...Map.groupBy(last.groups, group => group.keyspace)].sort(([a], [b]) => (a < b ? -1 : 1));
  const load = ["#Commands/s", "#Queries/s", "#Handler, µs", "#Timers late, ms", "#Rejections", "#Exceptions"];
  const backlog = [
    "#Timers",
    "#Messages",
    "#Events",
    "#Dead letters",
    "#Timer overdue",
    "#Time ahead",
    ...(may("admin") ? ["#Change"] : []),
  ];
  return html`<section>
      <h2>Load <small>on this node; the last two columns cover the cluster</small></h2>
      ${last.keyspace_faults?.map(
        ({keyspace, message, remedy}) =>
          html`<p key=${keyspace} class="warn" data-keyspace-fault=${keyspace}>Warning: ${message}. ${remedy}</p>`,
      )}
      <${Table} head=${["Actor", ...load, "#Oldest message", "#Consumer lag"]} none="">
        ${last.actors.map(actor => actorRow(actor, first, last))}
      <//>
    </section>
    <section>
      <h2>Backlog <small>of the whole cluster</small></h2>
      <${Table} head=${["Keyspace", ...backlog]} none="No timer, message or event yet.">
        ${keyspaces.map(([name, groups]) => backlogRow(name, groups, view))}
      <//>
    </section>`;
}

/**
 * Returns each consumer once, with the lag of its slowest group.
 * @param {Group[]} groups
 */
export function consumersIn(groups) {
  const cursors = groups.flatMap(({keyspace, consumers}) => consumers.map(one => ({...one, keyspace})));
  return [...Map.groupBy(cursors, one => `${one.keyspace}/${one.actor}/${one.name}`).values()].map(all => {
    const [lag_ms, blocks] = [greatest(all.map(one => one.lag_ms)), all.some(one => one.blocks_publishing)];
    return {...all[0], lag_ms, blocks_publishing: blocks, isLate: blocks || lag_ms > lateAfterMs};
  });
}

/** @param {{groups: Group[]}} props */
export const ConsumerLags = ({groups}) => html`<section>
  <h2>Consumers <small>each with the lag of its slowest group</small></h2>
  <${Table} head=${["Consumer", "Actor", "#Lag"]} none="None.">
    ${consumersIn(groups).map(
      one => html`<tr data-consumer>
        <th scope="row" class="left wraps">
          <${Whole} text=${one.name} />${one.blocks_publishing && html` <span class="warn">blocks publishing</span>`}
        </th>
        <td class="left">${one.actor} <small>${one.keyspace}</small></td>
        ${delayCell(one.lag_ms)}
      </tr>`,
    )}
  <//>
</section>`;
