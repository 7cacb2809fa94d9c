// SPDX-License-Identifier: BSD-3-Clause
// The round trips between the members, and the latency that they allow at each.
import {html} from "./preact-htm.js";
import {millis} from "./format.js";

export function RoundTrips({view}) {
  const members = view.cluster.members ?? [];
  if (members.length < 2 || !members.some(m => m.round_trips_ms)) return null;
  const cell = (from, to) => {
    if (from === to) return html`<td></td>`;
    const ms = Object.hasOwn(from.round_trips_ms ?? {}, to.name) ? from.round_trips_ms[to.name] : undefined;
    const inMajority = ms <= (from.quorum_round_trip_ms ?? -1);
    return html`<td data-to=${to.name} class=${inMajority ? "" : "dim"}>${millis(ms)}</td>`;
  };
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
