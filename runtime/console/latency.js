// SPDX-License-Identifier: BSD-3-Clause
// The round trips between the members, and the latency that they allow at each.
// @ts-expect-error The build fetches this module.
import {html} from "./preact-htm.js";
import {millis} from "./format.js";

/** @typedef {{name: string, round_trips_ms?: Record<string, number>, quorum_round_trip_ms?: number}} Member */

/** @param {{view: {cluster: {members?: Member[]}}}} props */
export function RoundTrips({view}) {
  const members = view.cluster.members ?? [];
  if (members.length < 2 || !members.some(m => m.round_trips_ms)) return null;
  /** @type {(from: Member, to: Member) => unknown} */
  const cell = (from, to) => {
    if (from === to) return html`<td></td>`;
    const trips = from.round_trips_ms ?? {};
    const ms = Object.hasOwn(trips, to.name) ? trips[to.name] : undefined;
    const inMajority = ms !== undefined && ms <= (from.quorum_round_trip_ms ?? -1);
    return html`<td data-to=${to.name} class=${inMajority ? "" : "dim"}>${millis(ms)}</td>`;
  };
  /** @param {Member} from */
  const row = from => html`<tr key=${from.name} data-from=${from.name}>
    <th scope="row" class="left">${from.name}</th>
    <td class="limit"><b>${millis(from.quorum_round_trip_ms)}</b></td>
    ${members.map(to => cell(from, to))}
  </tr>`;
  return html`<section aria-labelledby="round-trips">
    <h2 id="round-trips">Round trips, ms</h2>
    <p class="dim">
      The limit is a node's round trip to its nearest majority. No write or linearizable read is faster there.
    </p>
    <div class="scroll" tabindex="0" role="group" aria-labelledby="round-trips">
      <table class="round-trips">
        <thead>
          <tr>
            <th scope="col" class="left">From</th>
            <th scope="col">Limit</th>
            ${members.map(m => html`<th scope="col">${m.name}</th>`)}
          </tr>
        </thead>
        <tbody>${members.map(row)}</tbody>
      </table>
    </div>
  </section>`;
}
