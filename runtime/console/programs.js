// SPDX-License-Identifier: BSD-3-Clause
// The section "Programs" of the tab "Actors": the members' programs, and the faults of handlers.
// @ts-expect-error The build fetches this module.
import {html} from "./preact-htm.js";
import {Table} from "./controls.js";
import {duration} from "./format.js";

/**
 * @typedef {{actor: string, message: string, key?: string, key_base64?: string, running_s?: number,
 *            node?: string}} Call
 * @typedef {{keyspace: string, shard: number, members: {name: string, program: string}[], programs_differ: boolean,
 *            suspensions: Call[], disputes: Call[], crashes: Call[], undecided: boolean, waits_for: string[],
 *            slow_call?: Call}} Group
 * @typedef {{program: string, groups: Group[], queries: Call[], slow_queries: Call[]}} Programs
 * @typedef {{where: string, fault: string, call?: Call}} Fault
 */

/** @type {(call: Call) => string} */
const runningFor = call => `running for ${duration(1000 * (call.running_s ?? 0))}`;

/** @type {(group: Group) => Fault[]} */
function faultsOf(group) {
  const where = group.keyspace ? `${group.keyspace}, shard ${group.shard}` : "(group 0)";
  /** @type {Fault[]} */
  const faults = [
    ...group.suspensions.map(call => ({where, fault: "suspended after a crash", call})),
    ...group.disputes.map(call => ({where, fault: "not deterministic", call})),
    ...group.crashes.map(call => ({where, fault: `crashed only on ${call.node}`, call})),
  ];
  if (group.slow_call) faults.push({where, fault: runningFor(group.slow_call), call: group.slow_call});
  if (group.undecided) faults.push({where, fault: "replicas differ without a majority"});
  if (group.waits_for.length > 0) faults.push({where, fault: `waiting for ${group.waits_for.join(", ")}`});
  return faults;
}

/** @param {Fault} one */
const faultRow = ({where, fault, call}) => html`<tr data-handler-fault>
  <th scope="row" class="left">${where}</th>
  <td class="left warn">${fault}</td>
  <td class="left">${call?.actor}</td>
  <td class="left">${call?.message}</td>
  <td class="left">${call?.key ?? (call?.key_base64 && `base64:${call.key_base64}`)}</td>
</tr>`;

/** @param {{programs: Programs}} props */
export function ProgramFaults({programs}) {
  if (programs.groups.length === 0) return null;
  const members = programs.groups.filter(group => group.programs_differ).flatMap(group => group.members);
  const differing = [...new Set(members.map(one => `${one.name} runs ${one.program || "an unknown one"}`))].sort();
  const faults = [
    ...programs.groups.flatMap(faultsOf),
    ...programs.queries.map(call => ({where: "this node", fault: "query suspended after a crash", call})),
    ...programs.slow_queries.map(call => ({where: "this node", fault: `query ${runningFor(call)}`, call})),
  ];
  return html`<section>
    <h2>Programs <small>this node runs ${programs.program}</small></h2>
    ${differing.length > 0 && html`<p class="warn" data-programs>The programs differ: ${differing.join(", ")}.</p>`}
    <${Table} look="actors" head=${["Group", "Fault", "Actor", "Message", "Key"]} none="No handler has a fault.">
      ${faults.map(faultRow)}
    <//>
  </section>`;
}
