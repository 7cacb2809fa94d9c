// SPDX-License-Identifier: BSD-3-Clause
// The tab "Actors": the rate, handler time and lag of each replicated actor on this node, and the backlog by keyspace.
// @ts-expect-error The build fetches this module.
import {html, useEffect, useState} from "./preact-htm.js";
import {Failed, Table} from "./controls.js";
import {duration, millis, number} from "./format.js";
import {ask} from "./node.js";
import {ProgramFaults} from "./programs.js";

/**
 * @typedef {{name: string, keyspace?: string, commands: number, queries: number, rejections: number,
 *            exceptions: number, handler_ms: number, timers_run: number, timer_lateness_ms: number}} Actor
 * @typedef {{keyspace: string, timers: number, messages: number, events: number, dead_letters: number, paused: boolean,
 *            timer_overdue_ms: number, time_ahead_ms: number, oldest_messages: {actor: string, age_ms: number}[],
 *            consumers: {actor: string, name: string, lag_ms: number}[]}} Group
 * @typedef {{keyspace: string, message: string, remedy: string}} KeyspaceFault
 * @typedef {{at: number, actors: Actor[], groups: Group[], keyspace_faults?: KeyspaceFault[],
 *            programs: import("./programs.js").Programs}} Sample
 */

const pollMs = 1000;
/** Rates and means cover this many polls. */
const samplesKept = 6;
const lateAfterMs = 60_000;

/** @param {number[]} values */
const greatest = values => values.reduce((a, b) => Math.max(a, b), 0);
/** @param {number} ms */
const delayCell = ms => html`<td class=${ms > lateAfterMs ? "warn" : ""}>${ms < 1000 ? "–" : duration(ms)}</td>`;

/** @type {(actor: Actor, first: Sample, last: Sample) => unknown} */
function actorRow(actor, first, last) {
  const before = first.actors.find(one => one.name === actor.name) ?? actor;
  /** @param {Exclude<keyof Actor, "name" | "keyspace">} field */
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

/** @type {(keyspace: string, groups: Group[]) => unknown} */
function backlogRow(keyspace, groups) {
  /** @param {"timers" | "messages" | "events" | "dead_letters"} field */
  const sum = field => groups.reduce((total, group) => total + group[field], 0);
  return html`<tr key=${keyspace} data-backlog=${keyspace}>
    <th scope="row" class="left">
      ${keyspace || "(group 0)"}${groups.some(group => group.paused) && html` <span class="warn">paused</span>`}
    </th>
    <td>${number(sum("timers"))}</td>
    <td>${number(sum("messages"))}</td>
    <td>${number(sum("events"))}</td>
    <td class=${sum("dead_letters") > 0 ? "warn" : ""}>${number(sum("dead_letters"))}</td>
    ${delayCell(greatest(groups.map(group => group.timer_overdue_ms)))}
    ${delayCell(greatest(groups.map(group => group.time_ahead_ms)))}
  </tr>`;
}

/** @param {Group[]} groups */
function consumerRows(groups) {
  /** @type {Map<string, Group["consumers"][number]>} */
  const slowest = new Map();
  for (const one of groups.flatMap(group => group.consumers)) {
    const id = `${one.actor}/${one.name}`;
    if (one.lag_ms >= (slowest.get(id)?.lag_ms ?? 0)) slowest.set(id, one);
  }
  return [...slowest].map(
    ([id, one]) => html`<tr key=${id} data-consumer=${id}>
      <th scope="row" class="left">${one.name}</th>
      <td class="left">${one.actor}</td>
      ${delayCell(one.lag_ms)}
    </tr>`,
  );
}

/** @param {KeyspaceFault} fault */
const faultLine = ({keyspace, message, remedy}) =>
  html`<p key=${keyspace} class="warn" data-keyspace-fault=${keyspace}>Warning: ${message}. ${remedy}</p>`;

/** @param {{first: Sample, last: Sample}} props */
export function ActorTables({first, last}) {
  if (last.actors.length === 0)
    return html`<section>
      <h2>No actors</h2>
      <p class="dim">This node's program has no replicated actors.</p>
    </section>
    <${ProgramFaults} programs=${last.programs} />`;
  const keyspaces = [...new Set(last.groups.map(group => group.keyspace))].sort();
  /** @param {string} name */
  const groupsOf = name => last.groups.filter(group => group.keyspace === name);
  const load = ["#Commands/s", "#Queries/s", "#Handler, µs", "#Timers late, ms", "#Rejections", "#Exceptions"];
  const backlog = ["#Timers", "#Messages", "#Events", "#Dead letters", "#Timer overdue", "#Time ahead"];
  return html`<section>
      <h2>Actors <small>in the groups on this node</small></h2>
      ${last.keyspace_faults?.map(faultLine)}
      <${Table} look="actors" head=${["Actor", ...load, "#Oldest message", "#Consumer lag"]} none="">
        ${last.actors.map(actor => actorRow(actor, first, last))}
      <//>
    </section>
    <${ProgramFaults} programs=${last.programs} />
    <section>
      <h2>Backlog</h2>
      <${Table} look="actors" head=${["Keyspace", ...backlog]} none="No timer, message or event yet.">
        ${keyspaces.map(name => backlogRow(name, groupsOf(name)))}
      <//>
    </section>
    <section>
      <h2>Consumers</h2>
      <${Table} look="actors" head=${["Consumer", "Actor", "#Lag"]} none="None.">${consumerRows(last.groups)}<//>
    </section>`;
}

export function Actors() {
  const [{samples, problem}, setState] = useState({samples: [], problem: ""});
  useEffect(() => {
    let shown = true;
    /** @type {Sample[]} */
    let kept = [];
    async function poll() {
      try {
        if (!document.hidden) {
          const status = await ask("/actors/status", {timeout: 3 * pollMs});
          const at = performance.now();
          const programs = await ask("/programs", {timeout: 3 * pollMs});
          kept = [...kept, {...status, programs, at}].slice(-samplesKept);
          if (shown) setState({samples: kept, problem: ""});
        }
      } catch (error) {
        if (shown) setState({samples: kept, problem: /** @type {Error} */ (error).message});
      }
      setTimeout(() => shown && poll(), pollMs);
    }
    poll();
    return () => {
      shown = false;
    };
  }, []);
  return html`${problem && html`<${Failed} text=${problem} />`}
  ${samples.length > 0 && html`<${ActorTables} first=${samples[0]} last=${samples.at(-1)} />`}`;
}
