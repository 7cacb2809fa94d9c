// SPDX-License-Identifier: BSD-3-Clause
// The tab "Pools": the instances and load of each pool and singleton, by node.
// @ts-expect-error The build fetches this module.
import {html} from "./preact-htm.js";
import {Failed, Table} from "./controls.js";
import {number} from "./format.js";
import {usePolled} from "./loading.js";
import {CallButton} from "./message_dialog.js";

/**
 * @typedef {{name: string, reachable: boolean, draining: boolean, instances: number, running: number,
 *            concurrency: number, load: number, completed: number, restarts: number, failures_in_a_row: number,
 *            last_failure: string, failed_calls_in_a_row: number, hanging: boolean, stuck: boolean,
 *            token?: number, keys?: number}} Host
 * @typedef {{name: string, singleton: boolean, balancer: string, waiting: number, nodes: Host[],
 *            partitions?: number, messages?: import("./message_dialog.js").Message[]}} Pool
 */

const pollMs = 1000;
const failedCallsMin = 5; // after which routers avoid a node
const head = ["Node", "State", "#Instances", "#Load", "#Capacity", "#Completed", "#Restarts", "Last failure"];

/** @type {(pool: Pool, host: Host) => string} */
function stateOf(pool, host) {
  if (!host.reachable) return "unreachable";
  if (host.draining) return "draining";
  if (host.stuck) return "stuck";
  if (pool.singleton && host.token === undefined) return "standby";
  if (pool.partitions && host.instances === 0) return "standby";
  if (pool.partitions && host.running < host.instances) return "draining";
  if (host.hanging) return "hanging";
  if (host.failed_calls_in_a_row >= failedCallsMin) return "failing";
  if (host.running >= host.instances) return "running";
  return host.failures_in_a_row > 0 ? "failing" : "starting";
}

/** @type {(pool: Pool, host: Host) => unknown} */
function hostRow(pool, host) {
  const state = stateOf(pool, host);
  const figures = [host.load, (host.keys ?? host.running) * host.concurrency, host.completed, host.restarts];
  const instances = pool.partitions
    ? `${number(host.keys ?? 0)} in ${number(host.running)} of ${number(pool.partitions)} partitions`
    : `${number(host.running)} of ${number(host.instances)}`;
  return html`<tr key=${host.name} data-host=${`${pool.name}/${host.name}`}>
    <th scope="row" class="left">${host.name}</th>
    <td class=${["unreachable", "failing", "hanging", "stuck"].includes(state) ? "left warn" : "left"}>${state}</td>
    <td>${host.reachable ? instances : "–"}</td>
    ${figures.map(figure => html`<td>${host.reachable ? number(figure) : "–"}</td>`)}
    <td class="left wraps">${host.last_failure || "–"}</td>
  </tr>`;
}

/** @type {(pool: Pool) => string} */
const kindOf = pool => (pool.partitions ? "virtual actors" : pool.singleton ? "singleton" : pool.balancer);

/** @param {{pools: Pool[]}} props */
export const PoolTables = ({pools}) =>
  pools.map(
    pool => html`<section key=${pool.name}>
      <header>
        <h2>${pool.name} <small>${kindOf(pool)}, ${number(pool.waiting)} waiting at this node</small></h2>
        <${CallButton} pool=${pool} />
      </header>
      <${Table} look="actors" head=${head} none="No node is selected for it.">
        ${pool.nodes.map(host => hostRow(pool, host))}
      <//>
    </section>`,
  );

export function Pools() {
  /** @type {import("./loading.js").Loaded<{pools: Pool[]}>} */
  const {data, failed} = usePolled("/pools", [], pollMs);
  return html`<${Failed} text=${failed} /><${PoolTables} pools=${data?.pools ?? []} />`;
}
