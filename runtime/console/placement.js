// SPDX-License-Identifier: BSD-3-Clause
// Derives the state of each shard and replica from GET /console/state. It uses neither the DOM nor the network.

/**
 * @typedef {object} Shard
 * @property {number} shard
 * @property {string[]} members of its newest epoch
 * @property {string[]} target
 * @property {boolean} moving
 * @property {boolean} available
 * @property {string} why what it waits for
 * @property {{node: string, member: boolean, state: string}[]} replicas
 * @property {number} [bytes]
 * @property {number} [keys]
 * @property {number} [writes_per_second]
 */

/**
 * @typedef {object} Keyspace
 * @property {string} name
 * @property {string} machine
 * @property {string} protocol
 * @property {number} replicas
 * @property {boolean} dropping
 * @property {boolean} [auto_shards]
 * @property {{shards: number, why: string, blocked: boolean}} [split]
 * @property {string} [split_refusal]
 * @property {string[]} [parents_kept_for]
 * @property {Shard[]} shards
 */

/** @typedef {{bytes?: number, keys?: number, writes_per_second?: number}} Load */
/** @typedef {{name: string, zone?: string, holds_shards?: boolean, reachable?: boolean}} ClusterNode */
/** @typedef {{keyspace: string, shard: number, asleep: boolean, parent?: boolean, copying_from: string, received_bytes: number}} Replica */
/** @typedef {{node: string, members?: ClusterNode[], observers?: ClusterNode[], shards?: Replica[]}} Cluster */
/** @typedef {"stable" | "moving" | "degraded" | "unavailable"} ShardState */
/** @typedef {"member" | "asleep" | "joining" | "leaving" | "down" | "impaired"} ReplicaState */

/**
 * @typedef {object} NodeRow
 * @property {string} name
 * @property {string} zone empty if it is the default, the node's name
 * @property {boolean} down
 * @property {Map<number, ReplicaState>} cells by shard
 */

/**
 * @typedef {object} Placement
 * @property {ShardState[]} states by shard
 * @property {NodeRow[]} nodes
 * @property {Map<number, Replica>} local the serving node's replicas, by shard
 */

/**
 * Returns the members that do not serve, except those that are only starting.
 * @param {Shard} shard
 */
export const impairedOf = shard =>
  shard.replicas.filter(one => one.member && one.state !== "serving" && one.state !== "starting");

/**
 * @param {Shard} shard
 * @param {boolean} hasDeadMember
 * @returns {ShardState}
 */
function shardState(shard, hasDeadMember) {
  if (!shard.available) return "unavailable";
  if (shard.moving) return "moving";
  return hasDeadMember || shard.why || impairedOf(shard).length > 0 ? "degraded" : "stable";
}

/**
 * @param {Shard} shard
 * @param {NodeRow} node
 * @param {boolean} asleep
 * @returns {ReplicaState}
 */
function replicaState(shard, node, asleep) {
  if (!shard.members.includes(node.name)) return "joining";
  if (node.down) return "down";
  if (impairedOf(shard).some(one => one.node === node.name)) return "impaired";
  if (!shard.target.includes(node.name)) return "leaving";
  return asleep ? "asleep" : "member";
}

/**
 * Lists every node that may hold shards, and any other that still has a replica.
 * @param {Keyspace} keyspace
 * @param {Cluster} cluster
 * @returns {Placement}
 */
export function placementOf(keyspace, cluster) {
  const own = (cluster.shards ?? []).filter(r => r.keyspace === keyspace.name && !r.parent);
  const local = new Map(own.map(r => [r.shard, r]));
  // While a member is being replaced, an observer has its name; the member's entry wins.
  const known = new Map([...(cluster.observers ?? []), ...(cluster.members ?? [])].map(node => [node.name, node]));
  /** @type {Map<string, NodeRow>} */
  const rows = new Map();
  /** @param {string} name */
  function rowOf(name) {
    const node = known.get(name);
    const zone = node?.zone === name ? "" : (node?.zone ?? "");
    const row = rows.get(name) ?? {name, zone, down: !node || node.reachable === false, cells: new Map()};
    rows.set(name, row);
    return row;
  }
  for (const node of known.values()) if (node.holds_shards) rowOf(node.name);
  const states = keyspace.shards.map(shard => {
    for (const name of new Set([...shard.members, ...shard.target])) {
      const asleep = name === cluster.node && local.get(shard.shard)?.asleep === true;
      rowOf(name).cells.set(shard.shard, replicaState(shard, rowOf(name), asleep));
    }
    const hasDeadMember = shard.members.some(name => rowOf(name).down);
    return shardState(shard, hasDeadMember);
  });
  const {compare} = new Intl.Collator("en", {numeric: true});
  const nodes = [...rows.values()].sort((a, b) => compare(a.zone, b.zone) || compare(a.name, b.name));
  return {states, nodes, local};
}

/**
 * Returns how many more nodes may fail, whichever they are, before a shard loses its majority.
 * @param {Keyspace} keyspace
 */
export const spareOf = ({shards}) =>
  Math.min(...shards.map(shard => Math.ceil(shard.members.length / 2) - 1 - impairedOf(shard).length));

/**
 * Sums a figure over shards. The result is NaN if none reports it.
 * @param {Load[]} parts
 * @param {keyof Load} figure
 */
export const totalOf = (parts, figure) =>
  parts.some(part => figure in part) ? parts.reduce((sum, part) => sum + (part[figure] ?? 0), 0) : Number.NaN;

/**
 * Returns the keyspaces that have shards without a majority, with their number.
 * @param {Keyspace[]} keyspaces
 */
export const outagesOf = keyspaces =>
  keyspaces
    .map(({name, shards}) => ({name, count: shards.filter(shard => !shard.available).length}))
    .filter(({count}) => count > 0);
