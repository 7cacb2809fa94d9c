// SPDX-License-Identifier: BSD-3-Clause
// Polls the figures of the actors in all groups of the cluster.
// @ts-expect-error The build fetches this module.
import {html} from "./preact-htm.js";
import {listed} from "./format.js";
import {usePolled} from "./loading.js";
import {may} from "./rights.js";

/**
 * @typedef {{name: string, keyspace?: string, commands: number, queries: number, rejections: number,
 *            exceptions: number, handler_ms: number, timers_run: number, timer_lateness_ms: number}} Load
 * @typedef {{actor: string, name: string, lag_ms: number, blocks_publishing?: boolean}} Consumer
 * @typedef {{keyspace: string, shard: number, timers: number, messages: number, events: number, dead_letters: number,
 *            paused: boolean, timer_overdue_ms: number, time_ahead_ms: number, consumers: Consumer[],
 *            oldest_messages: {actor: string, age_ms: number, local?: boolean}[],
 *            workflows: {name: string, stopped_runs: number, tasks: {overdue: number}[]}[]}} Group
 * @typedef {{actors: Load[], groups: Group[], silent_nodes?: string[],
 *            keyspace_faults?: {keyspace: string, message: string, remedy: string}[]}} Status
 *   `actors` has the load of this node only.
 */

/** After this time, the nodes count a task as overdue and a consumer as late. */
export const lateAfterMs = 60_000;

/**
 * Loads nothing unless the user may observe the cluster.
 * @returns {import("./loading.js").Loaded<Status>}
 */
export const useActorStatus = () => usePolled(may("observe") ? "/actors/status?all_nodes=true" : null);

/** @type {<T>(items: T[], count: (item: T) => number) => number} */
export const sumOf = (items, count) => items.reduce((total, item) => total + count(item), 0);

/** @param {{nodes?: string[]}} props */
export const SilentNodes = ({nodes = []}) =>
  nodes.length > 0 && html`<p class="warn" data-silent>${listed(nodes)} did not respond, so counts of trouble, such as dead letters or overdue tasks, may be too low.</p>`;
