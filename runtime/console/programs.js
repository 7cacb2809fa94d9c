// SPDX-License-Identifier: BSD-3-Clause
// The view "Faults" of the tab "Actors": the members' programs, the faults of handlers, and their remedies.
// @ts-expect-error The build fetches this module.
import {html} from "./preact-htm.js";
import {bytesOf} from "./bytes.js";
import {SilentNodes} from "./cluster_actors.js";
import {Select, Table} from "./controls.js";
import {duration, listed} from "./format.js";
import {Opener} from "./opener.js";
import {may} from "./rights.js";
import {EntityLink} from "./targets.js";

/**
 * @typedef {{actor: string, message: string, key?: string, key_base64?: string, running_s?: number,
 *            node?: string}} Call
 * @typedef {{keyspace: string, shard: number, members: {name: string, program: string}[], programs_differ: boolean,
 *            suspensions: Call[], disputes: Call[], crashes: Call[], undecided: boolean, waits_for: string[],
 *            possible_winners?: string[], slow_call?: Call}} Group
 * @typedef {{program: string, groups: Group[], queries: Call[], slow_queries: Call[], silent_nodes?: string[]}} Programs
 * @typedef {{where: string, keyspace?: string, fault: string, remedy: keyof typeof remedies, call?: Call}} Fault
 */

const remedies = {
  resume: {
    title: "Resume all handlers",
    effect: `This ends all suspensions, and clears all suspects, disputes and crashes of members. Unless the program or the
      data was corrected, the same call crashes its nodes again.`,
  },
  abort: {
    title: "Abort slow calls",
    effect: `This refuses the commands that have run for 1 s or more, and the queries that have run for 5 s. Their nodes
      restart, unless the call runs in a probe.`,
  },
  force: {
    title: "Continue without the missing members",
    effect: "This refuses the crashing command. A result that only a missing member has acknowledged may change.",
  },
  winner: {
    title: "Choose whose state to keep",
    effect: "First try to start the missing members. What only the other nodes have acknowledged may be lost.",
  },
};

/** @type {(call: Call) => string} */
const runningFor = call => `running for ${duration(1000 * (call.running_s ?? 0))}`;

/** @type {(group: Group) => Fault[]} */
function faultsOf(group) {
  const {keyspace, shard, slow_call: slow} = group;
  /** @type {(fault: string, remedy: Fault["remedy"], call?: Call) => Fault} */
  const one = (fault, remedy, call) => ({
    where: keyspace ? `${keyspace}, shard ${shard}` : "(group 0)",
    keyspace,
    fault,
    remedy,
    call,
  });
  const faults = [
    ...group.suspensions.map(call => one("suspended after a crash", "resume", call)),
    ...group.disputes.map(call => one("not deterministic", "resume", call)),
    ...group.crashes.map(call => one(`crashed only on ${call.node}`, "resume", call)),
  ];
  if (slow) faults.push(one(runningFor(slow), "abort", slow));
  if (group.undecided) faults.push(one("replicas differ without a majority", "winner"));
  if (group.waits_for.length > 0) faults.push(one(`waiting for ${group.waits_for.join(", ")}`, "force"));
  return faults;
}

/** @type {(remedy: Fault["remedy"], fault: string, call: Call) => Fault} */
const queryFault = (remedy, fault, call) => ({where: call.node ?? "this node", fault: `query ${fault}`, remedy, call});

/** @type {(programs: Programs) => Fault[]} */
export const faultsIn = programs => [
  ...programs.groups.flatMap(faultsOf),
  ...programs.queries.map(call => queryFault("resume", "suspended after a crash", call)),
  ...programs.slow_queries.map(call => queryFault("abort", runningFor(call), call)),
];

/** @type {(remedy: Fault["remedy"], programs: Programs) => import("./dialogs.js").Dialog} */
function remedyDialog(remedy, programs) {
  const winners = new Set(programs.groups.flatMap(group => group.possible_winners ?? []));
  return {
    title: remedies[remedy].title,
    button: remedy === "winner" ? "Keep its state" : remedies[remedy].title.split(" ")[0],
    danger: remedy !== "resume",
    children: html`<p>${remedies[remedy].effect}</p>
      ${remedy === "winner" && html`<${Select} name="node" label="Node" options=${[...winners].map(name => [name])} />`}`,
    async run(form, request) {
      const node = remedy === "winner" ? `&node=${encodeURIComponent(`${form.get("node")}`)}` : "";
      const {silent_nodes: silent = []} = await request.write(`/programs/${remedy}?all_nodes=true${node}`, {key: null});
      const reach = silent.length > 0 ? `${listed(silent)} did not respond; the other nodes` : "All nodes";
      return `${reach} have the request. The list shows when a fault is gone.`;
    },
  };
}

/** @param {Fault} one */
const faultRow = ({where, keyspace, fault, call}) => html`<tr data-handler-fault>
  <th scope="row" class="left">${where}</th>
  <td class="left warn">${fault}</td>
  <td class="left">${call?.actor}</td>
  <td class="left">${call?.message}</td>
  <td class="left wraps">
    ${(call?.key || call?.key_base64) && html`<${EntityLink} actor=${call.actor} keyspace=${keyspace} entityKey=${bytesOf(call, "key")} />`}
  </td>
</tr>`;

/** @param {{programs: Programs}} props */
export function ProgramFaults({programs}) {
  const members = programs.groups.filter(group => group.programs_differ).flatMap(group => group.members);
  const differing = [...new Set(members.map(one => `${one.name} runs ${one.program || "an unknown one"}`))].sort();
  const faults = faultsIn(programs);
  const offered = may("admin") ? [...new Set(faults.map(fault => fault.remedy))] : [];
  return html`<section id="faults">
    <header>
      <h2>Faults of handlers <small>this node runs the program ${programs.program}</small></h2>
      ${offered.map(remedy => html`<${Opener} text=${remedies[remedy].title} dialog=${() => remedyDialog(remedy, programs)} />`)}
    </header>
    <${SilentNodes} nodes=${programs.silent_nodes} />
    ${differing.length > 0 && html`<p class="warn" data-programs>The programs differ: ${differing.join(", ")}.</p>`}
    <${Table} head=${["Group", "Fault", "Actor", "Message", "Key"]} none="No handler has a fault.">${faults.map(faultRow)}<//>
  </section>`;
}
