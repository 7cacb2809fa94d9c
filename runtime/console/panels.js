// SPDX-License-Identifier: BSD-3-Clause
// What the tab "Cluster" shows.
import {html, useLayoutEffect, useRef} from "./preact-htm.js";
import {Chart, colourOf} from "./charts.js";
import {actions} from "./actions.js";
import {Quiet} from "./controls.js";
import {describeChange} from "./changes.js";
import {bytes, clock, duration, latency, millis, number, plural} from "./format.js";
import {go, place as urlFields, useRevealed} from "./place.js";
import {totalOf} from "./placement.js";
import {absences, freshForMs, happenings, isLow, longestGap, span} from "./state.js";

const signs = {ok: "✓", warn: "!", bad: "✕"};
const levels = {
  up: "ok",
  "catching up": "warn",
  "awaits replacement": "warn",
  quarantined: "bad",
  unreachable: "bad",
  unknown: "dim",
};
const shownNodes = 20;
/** As in the alert QuorateBackupTooOld. */
const backupAgeMax = 26 * 3600;

/** What a kind of event is called, how it looks, and what it means. */
const kinds = {
  lost: ["unreachable", "bad", "the other nodes cannot reach this node"],
  back: ["reachable", "ok", "the node is reachable again"],
  restart: ["restart", "info", "the node's process has started"],
  revocation: ["slots revoked", "warn", "the other nodes revoked this node's pending slots so that writes could continue"],
  yield: ["hand-off", "quiet", "a slow node handed its writes to this node"],
  election: ["election", "warn", "the members chose a leader"],
  takeover: ["takeover", "warn", "another node took over this node's pending proposals"],
  snapshot: ["snapshot", "info", "the node fetched the whole state, since it was far behind"],
  epoch: ["new epoch", "info", "members or protocol have changed"],
  admin: ["settings changed", "info", "an administrator changed a setting"],
  split: ["split", "info", "a keyspace has a new number of shards"],
  certificate: ["certificate", "warn", "a certificate expires soon or was replaced"],
  quarantine: ["quarantine", "bad", "the node's state differs from the majority's"],
};
const shownEvents = 100;
const kindOf = what => kinds[what] ?? [what, "quiet", ""];

const Name = ({place, children}) =>
  html`<span class="name"><i class="dot" style=${{background: `var(${colourOf(place)})`}}></i>${children}</span>`;

export function Glance({view, members, judged: {level, title, text, counts}, mayChange}) {
  const {cluster} = view;
  const last = view.samples.at(-1) ?? {};
  const total = Object.values(last.writes ?? {}).reduce((sum, n) => sum + n, 0);
  const gap = longestGap(view);
  const live = members.filter(m => m.reachable && m.age < freshForMs).map(m => m.figures);
  const stores = [view.store, ...view.keyspaces.flatMap(k => k.shards)];
  const {backup} = cluster;
  const backupAge = html`<span class=${backup?.age_s <= backupAgeMax ? "" : "warn"}>
    ${backup ? duration(backup.age_s * 1000) : "never"}
  </span>`;
  // A sample is a second.
  const failed = Math.round(view.samples.reduce((sum, s) => sum + (s.refused ?? 0), 0));
  const figure = (id, name, value, unit, more) =>
    html`<div class="figure" id=${id}><dt>${name}</dt><dd><b>${value}</b> ${unit}<small>${more}</small></dd></div>`;
  return html`<section class="glance ${level}" aria-label="Health">
    <div class="verdict">
      <i class="sign" aria-hidden="true">${signs[level]}</i>
      <div>
        <h2 id="verdict">${title}</h2>
        ${counts.length > 0 && html`<p class="counts">${counts.map(({text, href}) => html`<a href=${href}>${text}</a>`)}</p>`}
        <p>${text}</p>
        <p class="dim">
          ${`${cluster.protocol}, epoch ${cluster.epoch}, as seen by ${cluster.node} `}
          ${mayChange && html`<${Quiet} act=${() => actions.protocol(cluster)}>Change protocol…<//>`}
        </p>
      </div>
    </div>
    <dl>
      ${figure("rate", "Writes", number(total), "/s")}
      ${figure("reads", "Reads", number(last.reads), "/s")}
      ${figure("etcd", "etcd requests", number(last.etcd_requests), "/s")}
      ${figure("latency", "Write latency", latency(last.p50_ms), "ms p50", last.p99_ms ? `${millis(last.p99_ms)} ms p99` : last.refused > 0 ? "no successful writes" : "no writes")}
      ${figure("gap", "Longest write gap", number(gap?.gap_ms), "ms", gap && `at ${clock(gap.t, view.now)}`)}
      ${figure("refused", "Rejected or failed", number(last.refused, last.refused > 0 && last.refused < 10 ? 1 : 0), "/s now", failed > 0 && `${number(failed)} since ${clock(view.samples[0].t, view.now)}`)}
      ${figure("watches", "Watches", number(totalOf(live, "watches")), "", view.store.leases >= 0 && plural(view.store.leases, "lease"))}
      ${figure("stored", "Keys", number(totalOf(stores, "keys")), "", view.keyspaces.length > 0 && `with ${plural(view.keyspaces.length, "keyspace")}`)}
      ${figure("backup", "Last backup", backupAge, backup && "ago", backup && `${bytes(backup.bytes)} at ${clock(backup.saved_ms, view.now)}`)}
    </dl>
  </section>`;
}

function diskOf({name, room, figures: {disk_bytes: size, free_bytes: free} = {}}) {
  if (!size) return "–";
  const look = room && room !== "ok" ? "bad" : "";
  return html`${number(100 - (100 * free) / size)} % of ${bytes(size)} <progress class=${look} aria-label="Disk use of ${name}" max=${size} value=${size - free} />`;
}

const columnGroups = {
  Overview: [
    ["Zone", m => (m.zone && m.zone !== m.name ? m.zone : "–")],
    ["Version", m => m.figures?.version ?? "–"],
    ["Uptime", m => (m.figures?.uptime_s >= 0 ? duration(m.figures.uptime_s * 1000) : "–"), "live"],
    ["Data", m => bytes(m.figures?.data_bytes), "live"],
    ["Disk used", diskOf, "live"],
    ["CPU", m => (m.figures ? number(m.figures.cpu * 100) + " %" : "–"), "live"],
    ["Memory", m => bytes(m.figures?.memory_bytes), "live"],
    ["Certificate", m => (m.figures?.certificate_days >= 0 ? number(m.figures.certificate_days) + " d" : "–")],
  ],
  Traffic: [
    ["Writes/s", m => number(m.figures?.writes), "live"],
    ["Reads/s", m => number(m.figures?.reads), "live"],
    ["etcd requests/s", m => number(m.figures?.etcd_requests), "live"],
    ["Watches", m => number(m.figures?.watches), "live"],
    ["Rejected/s", m => number(m.figures?.refused), "live"],
    ["Write p99 ms", m => latency(m.figures?.p99_ms), "live"],
  ],
  Replication: [
    ["Lag ms", m => number(m.lag_ms)],
    ["Batches behind", m => number(m.behind)],
    ["RTT ms", m => latency(m.figures?.rtt_ms), "live"],
    ["Sync p99 ms", m => latency(m.figures?.sync_p99_ms), "live"],
    ["In flight", m => bytes(m.bytes_in_flight)],
    ["Dropped", m => number(m.messages_dropped)],
  ],
};

/** Of many nodes, returns the voting members, then those in trouble. */
function foremost(members) {
  if (members.length <= shownNodes) return members;
  const rank = m => (!m.observer || m.self ? 0 : ["up", "unknown"].includes(m.state) ? 2 : 1);
  return [...members].sort((a, b) => rank(a) - rank(b)).slice(0, shownNodes);
}

function note(view, m) {
  const notes = [
    m.state === "unreachable" && `for ${duration(view.now - (absences(view, m).at(-1)?.from ?? view.now))}`,
    m.state === "unknown" && "see a voting member's console",
    m.purpose === "permanent" ? "non-voting" : m.purpose,
    m.draining && "draining",
    m.reachable && m.age > freshForMs && (Number.isFinite(m.age) ? `metrics ${duration(m.age)} old` : "no metrics yet"),
    m.reachable && m.room && m.room !== "ok" && `disk ${m.room}`,
  ];
  return notes.filter(Boolean).join(", ");
}

/** One figure of a member; dim where it is old, and none where the node is gone. */
function Cell({column: [name, of, live], m}) {
  const low = name === "Certificate" && isLow(m.figures?.certificate_days);
  const look = live && m.age > freshForMs ? "old" : low ? "warn" : "";
  return html`<td data-name=${name} class=${look}>${live && !m.reachable ? "–" : of(m)}</td>`;
}

export function Members({view, members, mayChange}) {
  const group = Object.keys(columnGroups).find(name => name === urlFields().columns) ?? "Overview";
  const all = urlFields().nodes === "all";
  const columns = columnGroups[group];
  const choice = name => html`<button aria-pressed=${`${name === group}`} onClick=${() => go({columns: name})}>${name}</button>`;
  const holdsShards = m => view.keyspaces.some(k => k.shards.some(s => s.members.includes(m.name)));
  const row = m => html`<tr key=${m.label} data-node=${m.label} data-state=${m.state}>
    <th scope="row" class="left"><${Name} place=${members.indexOf(m)}>${m.name}<//>${m.self && html` <small>this node</small>`}</th>
    <td class="left state"><b class=${levels[m.state]}>${m.state}</b> <small>${note(view, m)}</small></td>
    ${columns.map(column => html`<${Cell} column=${column} m=${m} />`)}
    ${
      mayChange &&
      html`<td class="act">
        ${m.label === m.name && html`<${Quiet} label="Remove ${m.name}" act=${() => actions.remove(view.cluster, m, holdsShards(m))}>Remove…<//>`}
      </td>`
    }
  </tr>`;
  return html`<section aria-labelledby="members">
    <header>
      <h2 id="members">Nodes</h2>
      <div class="switch" role="group" aria-label="Columns">${Object.keys(columnGroups).map(choice)}</div>
    </header>
    <div class="scroll" tabindex="0" role="group" aria-labelledby="members">
      <table class="members">
        <thead>
          <tr>
            <th scope="col" class="left">Node</th>
            <th scope="col" class="left">State</th>
            ${columns.map(([name]) => html`<th scope="col">${name}</th>`)}
            ${mayChange && html`<th scope="col"><span class="hidden">Actions</span></th>`}
          </tr>
        </thead>
        <tbody>${(all ? members : foremost(members)).map(row)}</tbody>
      </table>
    </div>
    ${members.length > shownNodes && html`<${Quiet} act=${() => go({nodes: !all && "all"})}>${all ? "Show fewer" : `Show all ${number(members.length)} nodes`}<//>`}
  </section>`;
}

/** One node's time line: bars while it was silent, marks for what happened. */
function Lane({view, member, place, time, chosen, choose}) {
  const at = t => `${(Math.min(1, Math.max(0, (t - time.from) / (time.to - time.from))) * 100).toFixed(2)}%`;
  const within = e => e.t >= time.from && e.t <= time.to + 2000;
  const bars = absences(view, member).filter(a => (a.to ?? time.to) > time.from);
  const length = ({from, to}) => (to ?? Infinity) - from;
  const longest = bars.reduce((most, a) => (most && length(most) > length(a) ? most : a), null);
  const told = ({from, to}) => `unreachable ${duration((to ?? view.now) - from)}`;
  // The words stand where there is more room: behind the bar or before it.
  const besides = ({from, to}) =>
    from + (to ?? time.to) < time.from + time.to ? {left: at(to ?? time.to)} : {right: `calc(100% - ${at(from)})`};
  const bar = a => {
    const width = `calc(${at(a.to ?? time.to)} - ${at(a.from)})`;
    return html`<i class="bar" title="${told(a)} from ${clock(a.from)}" style=${{left: at(a.from), width}}></i>`;
  };
  const mark = e =>
    html`<i class="mark ${kindOf(e.what)[1]}" title="${clock(e.t)} ${e.text}" style=${{left: at(e.t)}}></i>`;
  const marks = view.events.filter(e => e.node === member.name && within(e) && e.what !== "lost" && e.what !== "back");
  const pressed = chosen === member.name;
  return html`<li class="lane" data-node=${member.name}>
    <button
      class="quiet"
      aria-pressed=${pressed ? "true" : "false"}
      title="Show only events for ${member.name}"
      onClick=${() => choose(pressed ? "" : member.name)}
    >
      <${Name} place=${place}>${member.name}<//>
    </button>
    <div class="track">
      ${bars.map(bar)} ${marks.map(mark)}
      ${longest && html`<span class="told" style=${besides(longest)}>${told(longest)}</span>`}
    </div>
  </li>`;
}

function Event({view, e}) {
  const [name, level, meaning] = kindOf(e.what);
  const {title, text} = (e.what === "admin" && describeChange(e)) || {title: `${e.node} ${name}`, text: e.text};
  return html`<li>
    <time>${clock(e.t, view.now)}</time>
    <div>
      <b class=${level} title=${meaning}>${title}</b>${e.count > 1 && html` <small>${number(e.count)} times</small>`}
      <p>${text}</p>
    </div>
  </li>`;
}

export function History({view, members}) {
  const chosen = urlFields().node ?? "";
  const choose = node => go({node});
  const events = useRevealed(chosen);
  const time = span(view);
  const shared = {samples: view.samples, time};
  // In a large cluster, the node sums up the non-voting nodes.
  const sampled = new Set(view.samples.flatMap(s => Object.keys(s.writes ?? {})));
  const writes = [...members.map(m => m.label), "non-voting nodes"]
    .map((name, place) => ({name, colour: colourOf(place), of: s => s.writes?.[name]}))
    .filter(({name}) => sampled.has(name));
  const requests = [
    {name: "reads", colour: "--info", of: s => s.reads},
    {name: "etcd requests", colour: "--n5", of: s => s.etcd_requests},
  ];
  const lanes = foremost(members).filter(m => m.label === m.name);
  const waits = [
    {name: "p50", colour: "--quiet", of: s => s.p50_ms || null},
    {name: "p99", colour: "--ink", of: s => s.p99_ms || null},
  ];
  const rows = happenings(view, chosen).slice(0, shownEvents);
  return html`<section class="history" aria-labelledby="history">
    <div>
      <h2 id="history">Last ${duration(Math.round((time.to - time.from) / 60_000) * 60_000)}</h2>
      <${Chart} title="Writes/s by node" series=${writes} format=${number} height=${140} stack bare ...${shared} />
      <${Chart} title="Requests/s" series=${requests} format=${number} height=${80} bare ...${shared} />
      <${Chart} title="Write latency, ms" series=${waits} format=${millis} height=${110} ...${shared} />
      <ul class="lanes" aria-label="Timeline of each node">
        ${lanes.map(m => html`<${Lane} key=${m.name} member=${m} place=${members.indexOf(m)} ...${{view, time, chosen, choose}} />`)}
      </ul>
    </div>
    <div class="events" ref=${chosen ? events : undefined}>
      <h2 id="events">
        ${chosen ? `Events for ${chosen} ` : "Events"}
        ${chosen && html`<${Quiet} act=${() => choose("")}>Show all<//>`}
      </h2>
      <ol tabindex="0" aria-labelledby="events">
        ${rows.map(e => html`<${Event} key=${e.t + e.what + e.node} view=${view} e=${e} />`)}
        ${!rows.length && html`<li class="dim">No events yet.</li>`}
      </ol>
    </div>
  </section>`;
}

export function Balancer({view, members, mayChange}) {
  const {cluster} = view;
  const shown = members.filter(m => m.commands);
  const spreads = shown.some(m => m.commands.share > 0);
  const row = m => {
    const place = members.indexOf(m);
    const {share, latency_ms: took} = m.commands;
    return html`<tr key=${m.name}>
      <th scope="row" class="left"><${Name} place=${place}>${m.name}<//></th>
      <td class="part"><i style=${{width: share * 100 + "%", background: `var(${colourOf(place)})`}}></i></td>
      <td>${number(share * 100)} %</td>
      <td class="dim">${latency(took)} ms</td>
    </tr>`;
  };
  return html`<section aria-labelledby="balancer">
    <header>
      <h2 id="balancer">Balancer of ${cluster.node}: <b>${cluster.balancer}</b></h2>
      ${mayChange && html`<button onClick=${() => actions.balancer(cluster)}>Change…</button>`}
    </header>
    ${
      spreads
        ? html`<table class="shares"><tbody>${shown.map(row)}</tbody></table>`
        : html`<p class="dim">Commands stay at the node that receives them.</p>`
    }
  </section>`;
}

export function Log({view, mayChange}) {
  const least = urlFields().log === "warn" ? "warn" : "info";
  const box = useRef(null);
  const atEnd = useRef(true);
  const lines = least === "info" ? view.log : view.log.filter(l => l.level !== "info");
  // Whoever reads further up is left there.
  useLayoutEffect(() => {
    if (atEnd.current) box.current.scrollTop = box.current.scrollHeight;
  });
  const scrolled = ({target}) => (atEnd.current = target.scrollHeight - target.scrollTop - target.clientHeight < 20);
  const line = ({t, level, text}) =>
    level === "info"
      ? html`<p><time>${clock(t, view.now)}</time> ${text}</p>`
      : html`<p class=${level}><time>${clock(t, view.now)}</time> <b>${level}</b> ${text}</p>`;
  return html`<section aria-labelledby="log">
    <header>
      <h2 id="log">Log of ${view.cluster.node}</h2>
      <select aria-label="Lines to show" value=${least} onChange=${e => go({log: e.target.value})}>
        <option value="info">All lines</option>
        <option value="warn">Warnings, errors</option>
      </select>
      ${mayChange && html`<button onClick=${() => actions.logLevel(view.cluster)}>Level…</button>`}
    </header>
    <div class="lines" ref=${box} onScroll=${scrolled} tabindex="0" role="log" aria-live="off" aria-labelledby="log">
      ${lines.map(line)} ${!lines.length && html`<p class="dim">No lines.</p>`}
    </div>
  </section>`;
}
