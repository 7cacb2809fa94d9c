// SPDX-License-Identifier: BSD-3-Clause
// The tab "Actors": sends messages, and leads from the cluster's counts to the lists of what waits or has failed.
// @ts-expect-error The build fetches this module.
import {html, useRef} from "./preact-htm.js";
import {ActorTables, ConsumerLags, consumersIn} from "./actor_figures.js";
import {Backlog, backlogTitles} from "./backlog.js";
import {SilentNodes, sumOf, useActorStatus} from "./cluster_actors.js";
import {Failed, Table} from "./controls.js";
import {number} from "./format.js";
import {usePolled} from "./loading.js";
import {SendButton} from "./message_dialog.js";
import {linkTo, place} from "./place.js";
import {faultsIn, ProgramFaults} from "./programs.js";
import {may} from "./rights.js";
import {mayAt, targetsOf, targetText} from "./targets.js";

/**
 * @typedef {import("./cluster_actors.js").Status} Status
 * @typedef {import("./message_dialog.js").Actor} Actor
 * @typedef {import("./programs.js").Programs} Programs
 * @typedef {import("./targets.js").View & {now: number}} View
 */

/** Rates and means cover this many polls. */
const samplesKept = 5;

/** @param {Actor} actor */
function actorRow(actor) {
  const [text, entities] = [targetText(actor), linkTo("entities", {actor: actor.name, keyspace: actor.keyspace})];
  return html`<tr key=${text}>
    <th scope="row" class="left">${mayAt("read", actor, {message: null}) ? html`<a href=${entities}>${text}</a>` : text}</th>
    <td class="left wraps">${actor.messages.map(({name}) => name).join(", ")}</td>
    <td class="act"><${SendButton} actor=${actor} /></td>
  </tr>`;
}

/** @param {{targets: Actor[], status?: Status, view: View}} props */
function Overview({targets, status, view}) {
  const samples = useRef([]);
  if (status && status.actors !== samples.current.at(-1)?.actors)
    samples.current = [...samples.current, {...status, at: performance.now()}].slice(-samplesKept);
  return html`<section id="actors">
      <${Table} head=${["Actor", "Messages", "#Send"]} none="There is no actor that you may use. Workflows have their own tab.">
        ${targets.map(actorRow)}
      <//>
    </section>
    ${status && html`<${ActorTables} first=${samples.current[0]} last=${samples.current.at(-1)} view=${view} />`}`;
}

/** @param {{status?: Status, programs?: Programs}} props */
function Lists({status, programs}) {
  /** @type {Record<string, number | undefined>} */
  const counts = {
    faults: programs && faultsIn(programs).length,
    dead_letters: status && sumOf(status.groups, group => group.dead_letters),
    consumers: status && consumersIn(status.groups).filter(one => one.isLate).length,
  };
  const lists = Object.entries({"": "Overview", faults: "Faults", ...backlogTitles});
  const offered = lists.filter(([list]) => may("admin") || !["timers", "inbox", "outbox"].includes(list));
  return html`<nav class="chips" id="lists" aria-label="Lists">
    ${offered.map(
      ([list, title]) => html`<a href=${linkTo("actors", {list})} data-list=${list}
        aria-current=${list === (place().list ?? "") ? "true" : undefined}>
        ${title}${Boolean(counts[list]) && html` <b class="warn">${number(counts[list])}${list === "consumers" && " late"}</b>`}
      </a>`,
    )}
  </nav>`;
}

/** @param {{actors: (Omit<Actor, "keyspace"> & {keyspace?: string})[], workflows?: {name: string}[], view: View}} props */
export function Actors({actors, workflows = [], view}) {
  const {data: status, failed} = useActorStatus();
  /** @type {import("./loading.js").Loaded<Programs>} */
  const {data: programs, failed: programsFailed} = usePolled(may("observe") ? "/programs?all_nodes=true" : null);
  const plain = actors.filter(({name}) => !workflows.some(one => one.name === name));
  const targets = targetsOf(plain, view).filter(one => may("observe") || mayAt("read", one) || mayAt("write", one));
  if (!may("observe")) return html`<${Overview} targets=${targets} view=${view} />`;
  const faults = programs && html`<${ProgramFaults} programs=${programs} />`;
  if (status?.actors.length === 0)
    return html`<section><h2>No actors</h2><p class="dim">This node's program has no replicated actors.</p></section>${faults}`;
  const {list = ""} = place();
  const keyspaces = [...new Set(status?.groups.map(group => group.keyspace))].sort();
  const isBacklog = Object.hasOwn(backlogTitles, list);
  const backlog = may("admin")
    ? status &&
      html`<${Backlog} table=${list} keyspaces=${keyspaces} actors=${actors.map(({name}) => name)} now=${view.now} />`
    : html`<section><p class="dim">Only administrators can list and repair what waits in the groups.</p></section>`;
  return html`<div>
      <${Lists} status=${status} programs=${programs} />
      <${SilentNodes} nodes=${list === "faults" ? [] : status?.silent_nodes} /><${Failed} text=${failed ?? programsFailed} />
    </div>
    ${list === "faults" ? faults : !isBacklog && html`<${Overview} ...${{targets, status, view}} />`}
    ${list === "consumers" && status && html`<${ConsumerLags} groups=${status.groups} />`}
    ${isBacklog && backlog}`;
}
