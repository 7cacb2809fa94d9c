// SPDX-License-Identifier: BSD-3-Clause
// Work in progress: membership changes, nodes that wait to be replaced, moves and catch-up.
// @ts-expect-error The build fetches this module.
import {html} from "./preact-htm.js";
import {bytes, duration, number, plural} from "./format.js";
import {freshForMs} from "./state.js";

/**
 * @typedef {object} Transfer
 * @property {string} node the receiver
 * @property {string} from
 * @property {string} [keyspace] absent for the data outside keyspaces
 * @property {number} [shard]
 * @property {number} done_bytes
 * @property {number} total_bytes 0 if unknown
 * @property {number} missing_bytes
 * @property {number} [remaining_s]
 */

/**
 * @typedef {object} View
 * @property {import("./placement.js").Cluster & {changes?: string[], new_disks?: string[]}} cluster
 * @property {import("./placement.js").Keyspace[]} keyspaces
 * @property {Record<string, {age_ms: number, transfers?: Omit<Transfer, "node">[]}>} [nodes]
 */

const transfersShownMax = 12;

/** @type {(view: View) => Transfer[]} */
export const transfersOf = ({nodes = {}}) =>
  Object.entries(nodes).flatMap(([label, {age_ms, transfers = []}]) =>
    age_ms < freshForMs ? transfers.map(one => ({...one, node: label.split("/")[0]})) : [],
  );

/** @param {{transfer: Transfer}} props */
export function Progress({transfer: {node, from, done_bytes: done, total_bytes: estimate, missing_bytes, remaining_s}}) {
  const total = Math.max(done, estimate);
  const facts = [
    from ? `${from} → ${node}` : node,
    estimate > 0 ? `${bytes(done)} of about ${bytes(total)}` : done > 0 ? bytes(done) : "copying",
    missing_bytes > 0 ? `waiting for ${bytes(missing_bytes)} of disk space` : remaining_s && `${duration(remaining_s * 1000)} left`,
  ];
  return html`<span class="progress">
    ${estimate > 0 && html`<progress aria-label="Copy to ${node}" max=${total} value=${done} />`}
    ${facts.filter(Boolean).join(", ")}
  </span>`;
}

/** @param {{view: View, members: {name: string, state: string, behind: number, lag_ms?: number}[]}} props */
export function Activity({view, members}) {
  /** @type {(subject: string, detail: unknown) => unknown} */
  const item = (subject, detail) => html`<li><b>${subject}</b><div>${detail}</div></li>`;
  // Non-voting nodes copy the log all the time, so that counts only if a node lags.
  const transfers = transfersOf(view).filter(one => one.keyspace || one.done_bytes + one.total_bytes + one.missing_bytes > 0);
  const lagging = members.filter(m => m.state === "catching up" && !transfers.some(one => !one.keyspace && one.node === m.name));
  const items = [
    ...(view.cluster.new_disks ?? []).map(name =>
      item(
        `${name} has an empty disk`,
        html`If its old disk is lost, run <span class="code">quorate member replace ${name}</span>. With
        ${" "}<span class="code">replace_empty</span>, that is automatic. Both need a majority.`,
      ),
    ),
    ...(view.cluster.changes ?? []).map(text => item("Membership", text)),
    ...view.keyspaces.flatMap(({name, shards}) => {
      const moving = shards.filter(shard => shard.moving).length;
      const link = html`<a href="#keyspaces">${number(moving)} of ${plural(shards.length, "shard")} moving</a>`;
      return moving > 0 ? [item(`Keyspace ${name}`, link)] : [];
    }),
    ...lagging.slice(0, transfersShownMax).map(m => item(`Catch-up of ${m.name}`,
      `${m.lag_ms ? `${(m.lag_ms / 1000).toFixed(1)} s` : plural(m.behind, "batch", "batches")} behind`)),
    ...transfers
      .slice(0, transfersShownMax)
      .map(one =>
        item(one.keyspace ? `Shard ${one.shard} of ${one.keyspace}` : `Catch-up of ${one.node}`, html`<${Progress} transfer=${one} />`),
      ),
  ];
  if (items.length === 0) return null;
  return html`<section class="activity" aria-labelledby="activity">
    <h2 id="activity">In progress</h2>
    <ul>${items}</ul>
    ${transfers.length > transfersShownMax && html`<p class="dim">and ${number(transfers.length - transfersShownMax)} more</p>`}
  </section>`;
}
