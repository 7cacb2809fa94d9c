// SPDX-License-Identifier: BSD-3-Clause
// The tab "Keyspaces": which node holds which shard, and which shards move, sleep or are unavailable.
// @ts-expect-error The build fetches this module.
import {html} from "./preact-htm.js";
import {Progress, transfersOf} from "./activity.js";
import {Quiet, Table} from "./controls.js";
import {bytes, number, plural} from "./format.js";
import {linkTo, place, useRevealed} from "./place.js";
import {impairedOf, placementOf, totalOf} from "./placement.js";
import {may} from "./rights.js";

/** @typedef {import("./placement.js").Cluster} Cluster */
/** @typedef {import("./placement.js").Keyspace} Keyspace */
/** @typedef {import("./placement.js").Placement} Placement */
/** @typedef {import("./placement.js").Shard} Shard */
/** @typedef {import("./activity.js").Transfer} Transfer */

const rowsPerPage = 16;
const cellWidthMax = 36;
const axisLabelsMax = 12;
/** Beyond this many shards, gaps would be wider than the cells. */
const separatedShardsMax = 128;

/** The text colour of each shard state, most urgent first. */
const levels = {unavailable: "bad", degraded: "warn", moving: "info", stable: "ok"};
const urgency = Object.keys(levels);

/**
 * Cells differ in shape as well as in colour: the top and the height, of 10. Later ones are drawn on top.
 * @type {Record<string, [number, number]>}
 */
const shapes = {
  stable: [4, 2],
  member: [0, 10],
  asleep: [3, 4],
  leaving: [0, 5],
  joining: [5, 5],
  impaired: [2, 6],
  down: [1, 8],
  moving: [2, 6],
  degraded: [1, 8],
  unavailable: [0, 10],
};

/**
 * The URL has the selection and the list of one keyspace.
 * @param {string} name
 */
const placeIn = name => (place().keyspace === name ? place() : {});

/** @type {(keyspace: string, fields: import("./place.js").Fields) => void} */
const goIn = (keyspace, fields) => location.assign(linkTo("keyspaces", {keyspace, ...fields}));

/**
 * One cell per shard. It has one path per state, so that its size in the DOM does not depend on the shards.
 * @param {{count: number, cells: Iterable<[number, string]>, label: string, chosen?: number,
 *          choose?: (shard: number) => void}} props
 */
function Strip({count, cells, label, chosen = -1, choose}) {
  const gap = count > 1 && count <= separatedShardsMax ? 0.06 : 0;
  /** @type {Record<string, string>} */
  const paths = {};
  for (const [shard, state] of cells) {
    const [top, height] = shapes[state];
    paths[state] = `${paths[state] ?? ""}M${shard + gap} ${top}h${1 - 2 * gap}v${height}h${2 * gap - 1}z`;
  }
  /** @param {MouseEvent & {currentTarget: SVGElement}} event */
  function click(event) {
    const {left, width} = event.currentTarget.getBoundingClientRect();
    choose?.(Math.max(0, Math.min(count - 1, Math.floor(((event.clientX - left) / width) * count))));
  }
  const drawn = Object.keys(shapes).filter(state => state in paths);
  return html`<svg
    class=${count > separatedShardsMax ? "strip dense" : "strip"}
    viewBox="0 0 ${count} 10"
    preserveAspectRatio="none"
    role="img"
    aria-label=${label}
    onClick=${click}
  >
    ${drawn.map(state => html`<path key=${state} data-state=${state} d=${paths[state]} />`)}
    ${chosen >= 0 && html`<rect x=${chosen} y="0" width="1" height="10" />`}
  </svg>`;
}

/** @param {{count: number}} props */
function Axis({count}) {
  const step = 2 ** Math.max(0, Math.ceil(Math.log2(count / axisLabelsMax)));
  const shards = Array.from({length: Math.ceil(count / step)}, (_, i) => i * step);
  return html`<div class="axis" aria-hidden="true">
    ${shards.map(shard => html`<span style=${{left: `${((shard + 0.5) / count) * 100}%`}}>${shard}</span>`)}
  </div>`;
}

/**
 * Returns text such as "1 unavailable, 2 moving".
 * @param {string[]} states
 * @param {string[]} order
 */
const tally = (states, order) =>
  order
    .filter(state => states.includes(state))
    .map(state => `${number(states.filter(one => one === state).length)} ${state}`)
    .join(", ");

/**
 * One bar per shard, scaled to the largest, which a button selects.
 * @param {{title: string, values: number[], format: (value: number) => string, choose: (shard: number) => void}} props
 */
function LoadRow({title, values, format, choose}) {
  const most = Math.max(...values);
  const top = values.indexOf(most);
  const bars = values.map((value, shard) => `M${shard + 0.06} 10v${(-10 * value) / (most || 1)}h0.88V10z`);
  const label = `${title} by shard, at most ${format(most)}`;
  return html`<tr class="load">
    <th scope="row" class="left dim" colspan="2">
      ${`${title} `}
      ${most > 0 && html`<${Quiet} act=${() => choose(top)}>up to ${format(most)}, shard ${top}<//>`}
    </th>
    <td class="cells">
      <svg class="strip" viewBox="0 0 ${values.length} 10" preserveAspectRatio="none" role="img" aria-label=${label}>
        <path d=${bars.join("")} />
      </svg>
    </td>
  </tr>`;
}

/** @param {{shards: Shard[], placement: Placement, self: string, chosen: number, choose: (shard: number) => void}} props */
function Matrix({shards, placement: {states, nodes}, self, chosen, choose}) {
  const shared = {count: states.length, chosen, choose};
  /** @param {import("./placement.js").NodeRow} node */
  function row({name, zone, down, cells}) {
    const notes = [zone, name === self && "this node", down && "unreachable"].filter(Boolean).join(", ");
    const label = tally([...cells.values()], Object.keys(shapes)) || "no replicas";
    return html`<tr key=${name} data-holder=${name}>
      <th scope="row" class="left">${name} <small class=${down ? "bad" : ""}>${notes}</small></th>
      <td>${number(cells.size)}</td>
      <td class="cells"><${Strip} cells=${cells} label=${label} ...${shared} /></td>
    </tr>`;
  }
  return html`<table class="placement" style=${{"--cells": `${states.length * cellWidthMax}px`}}>
    <thead>
      <tr>
        <th scope="col" class="left">Node</th>
        <th scope="col">Replicas</th>
        <th scope="col" class="cells"><span class="hidden">Shards</span><${Axis} count=${states.length} /></th>
      </tr>
    </thead>
    <tbody>
      <tr class="states">
        <th scope="row" class="left dim">Shard state</th>
        <td></td>
        <td class="cells"><${Strip} cells=${[...states.entries()]} label=${tally(states, urgency)} ...${shared} /></td>
      </tr>
      ${nodes.map(row)}
      <${LoadRow} title="Size" values=${shards.map(one => one.bytes ?? 0)} format=${bytes} choose=${choose} />
      <${LoadRow} title="Writes/s" values=${shards.map(one => one.writes_per_second ?? 0)} format=${number} choose=${choose} />
    </tbody>
  </table>`;
}

/**
 * @param {Shard} shard
 * @param {Placement} placement
 */
function detailOf(shard, {nodes, local}) {
  const down = nodes.filter(node => node.cells.get(shard.shard) === "down").map(node => node.name);
  const own = local.get(shard.shard);
  const late = impairedOf(shard).filter(one => one.state === "catching_up");
  return [
    shard.why || (down.length > 0 && `unreachable: ${down.join(", ")}`),
    late.length > 0 && `catching up: ${late.map(one => one.node).join(", ")}`,
    own?.asleep && "asleep",
  ]
    .filter(Boolean)
    .join("; ");
}

/**
 * Lists the chosen shard, or those that are not stable, or all.
 * @param {{keyspace: Keyspace, placement: Placement, transfers: Transfer[], chosen: number,
 *          choose: (shard: number) => void}} props
 */
function ShardList({keyspace: {name, shards}, placement, transfers, chosen, choose}) {
  const all = placeIn(name).list === "all";
  const page = (Math.trunc(Number(placeIn(name).page)) || 1) - 1;
  /** @param {{all: boolean, page: number}} list */
  const setList = list => goIn(name, {list: list.all && "all", page: list.page > 0 && list.page + 1});
  /** @param {Shard} shard */
  const stateOf = shard => placement.states[shard.shard];
  const unstable = shards
    .filter(shard => stateOf(shard) !== "stable")
    .sort((a, b) => urgency.indexOf(stateOf(a)) - urgency.indexOf(stateOf(b)));
  const listed = chosen >= 0 ? shards.slice(chosen, chosen + 1) : all ? shards : unstable;
  const pages = Math.ceil(listed.length / rowsPerPage);
  const at = Math.max(0, Math.min(page, pages - 1));
  /** @param {Shard} shard */
  const row = shard => html`<tr key=${shard.shard} data-shard=${shard.shard}>
    <th scope="row">${shard.shard}</th>
    <td class="left"><b class=${levels[stateOf(shard)]}>${stateOf(shard)}</b></td>
    <td class="left">${shard.members.join(", ")}${shard.moving && ` → ${shard.target.join(", ")}`}</td>
    <td class="left detail">
      ${detailOf(shard, placement)}
      ${transfers.filter(one => one.shard === shard.shard).map(one => html`<${Progress} transfer=${one} />`)}
    </td>
    <td>${shard.bytes === undefined ? "–" : bytes(shard.bytes)}</td>
    <td data-unit="keys">${shard.keys === undefined ? "–" : number(shard.keys)}</td>
    <td data-unit="writes/s">${shard.writes_per_second === undefined ? "–" : number(shard.writes_per_second)}</td>
  </tr>`;
  const toggle = chosen >= 0 ? "Clear selection" : all ? "Hide stable shards" : "List all shards";
  const switchList = () => (chosen >= 0 ? choose(chosen) : setList({all: !all, page: 0}));
  return html`${
    listed.length > 0 &&
    html`<${Table} look="shards numbered" head=${["#Shard", "State", "Members", "Detail", "#Size", "#Keys", "#Writes/s"]} none="">
      ${listed.slice(at * rowsPerPage, (at + 1) * rowsPerPage).map(row)}
    <//>`
  }
    <footer>
      <${Quiet} label="${toggle} of ${name}" act=${switchList}>${toggle}<//>
      ${
        pages > 1 &&
        html`<span class="dim">Page ${at + 1} of ${pages}</span>
          <button disabled=${at === 0} onClick=${() => setList({all, page: at - 1})}>Previous</button>
          <button disabled=${at === pages - 1} onClick=${() => setList({all, page: at + 1})}>Next</button>`
      }
    </footer>`;
}

/** @param {{keyspace: Keyspace}} props */
function Totals({keyspace: {name, machine, shards}}) {
  const unknown = shards.filter(shard => shard.bytes === undefined).length;
  return html`<p class="totals">
    <span><b>${bytes(totalOf(shards, "bytes"))}</b> per copy</span>
    <span><b>${number(totalOf(shards, "keys"))}</b> keys</span>
    <span><b>${number(totalOf(shards, "writes_per_second"))}</b> writes/s</span>
    ${unknown > 0 && html`<span class="dim">no figures for ${plural(unknown, "shard")}</span>`}
    ${machine !== "append_log" && may("read", {keyspace: name}) && html`<a href=${linkTo("data", {keyspace: name})}>Browse keys</a>`}
  </p>`;
}

/** @param {{keyspace: Keyspace}} props */
function SplitNote({keyspace: {split, split_refusal, parents_kept_for}}) {
  if (split)
    return html`<p data-split class=${split.blocked ? "bad" : "info"}>
      Splitting into ${plural(split.shards, "shard")}: ${split.why}
    </p>`;
  if (parents_kept_for && !split_refusal)
    return html`<p data-split class="warn">
      The old shards of a split are kept until you start or remove ${parents_kept_for.join(", ")}.
    </p>`;
  return split_refusal ? html`<p data-split class="warn">The last split was refused: ${split_refusal}</p>` : null;
}

/** @param {{keyspace: Keyspace, cluster: Cluster, transfers: Transfer[]}} props */
function KeyspaceCard({keyspace, cluster, transfers}) {
  const {name, machine, protocol, replicas, dropping, shards} = keyspace;
  const selection = shards.findIndex(({shard}) => `${shard}` === placeIn(name).shard);
  const named = place().keyspace === name;
  const card = useRevealed(named);
  const placement = placementOf(keyspace, cluster);
  const worst = Object.entries(levels).find(([state]) => placement.states.some(one => one === state));
  const calm = keyspace.split ? "splitting" : "stable";
  const count = plural(shards.length, "shard") + (keyspace.auto_shards ? " (auto)" : "");
  const state = dropping ? "dropping" : tally(placement.states, urgency.slice(0, -1)) || calm;
  const shared = {
    placement,
    self: cluster.node,
    chosen: selection,
    choose: (/** @type {number} */ shard) => goIn(name, {...placeIn(name), shard: shard !== selection && shard}),
  };
  return html`<section class="keyspace" ref=${named ? card : undefined} data-keyspace=${name} aria-label="Keyspace ${name}">
    <header>
      <h2>
        ${`${name} `}
        <small>${count}, ${plural(replicas, "replica")} each; ${machine}, ${protocol}</small>
      </h2>
      <b class="summary ${dropping ? "warn" : worst?.[1]}">${state}</b>
    </header>
    <${SplitNote} keyspace=${keyspace} />
    <${Totals} keyspace=${keyspace} />
    <${Matrix} shards=${shards} ...${shared} />
    <${ShardList} keyspace=${keyspace} transfers=${transfers.filter(one => one.keyspace === name)} ...${shared} />
  </section>`;
}

/** @param {{self: string}} props */
function Legend({self}) {
  /** @param {[string, string]} entry */
  const item = ([state, text]) =>
    html`<li><${Strip} count=${1} cells=${[[0, state]]} label="Symbol" /> ${text}</li>`;
  /** @type {[string, string][]} */
  const entries = [
    ["member", "replica"],
    ["asleep", `asleep (known only for ${self})`],
    ["joining", "being copied"],
    ["leaving", "moving away"],
    ["impaired", "not serving"],
    ["down", "on an unreachable node"],
  ];
  return html`<ul class="legend" aria-label="Legend">${entries.map(item)}</ul>`;
}

/** @param {{view: import("./activity.js").View}} props */
export function Keyspaces({view}) {
  const {cluster, keyspaces} = view;
  const transfers = transfersOf(view);
  if (keyspaces.length === 0)
    return html`<section>
      <h2>No keyspaces</h2>
      <p class="dim">
        A keyspace spreads its keys over the nodes, so that more nodes give more capacity. Create one with
        ${" "}<span class="code">quorate keyspace create NAME --shards=auto</span>.
      </p>
    </section>`;
  return html`<${Legend} self=${cluster.node} />
    ${keyspaces.map(keyspace => html`<${KeyspaceCard} key=${keyspace.name} ...${{keyspace, cluster, transfers}} />`)}`;
}
