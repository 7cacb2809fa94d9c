// SPDX-License-Identifier: BSD-3-Clause
// What this page has heard from its node, and what follows from it. Knows neither the document nor the network.
import {clock, duration, listed, number, plural, sentence} from "./format.js";
import {impairedOf, outagesOf, spareOf} from "./placement.js";

/** The most that is kept, whatever a node sends. */
export const limits = {samples: 900, events: 600, log: 400};
/** In a large cluster, non-voting nodes report every four seconds. */
export const freshForMs = 6000;
const certificateDaysLow = 14;

export const emptyView = () => ({
  seq: 0,
  boot: null,
  now: 0,
  health: null,
  cluster: null,
  nodes: {},
  store: {},
  keyspaces: [],
  hasPools: false,
  samples: [],
  events: [],
  log: [],
  newest: [],
});

/**
 * Adds an answer of GET /console/state.
 * \returns false where the node has started anew: then everything is to be asked again
 */
export function takeIn(view, answer) {
  if (view.boot !== null && view.boot !== answer.boot) {
    Object.assign(view, emptyView());
    return false;
  }
  const {seq, boot, now_ms: now, health, cluster, nodes} = answer;
  Object.assign(view, {seq, boot, now, health, cluster, nodes: nodes ?? {}, keyspaces: answer.keyspaces ?? []});
  view.store = answer.store ?? {};
  view.hasPools = answer.has_pools ?? false;
  for (const one of answer.samples ?? []) {
    // A clock that was set back writes the same seconds again.
    while (view.samples.length && view.samples.at(-1).t >= one.t) view.samples.pop();
    view.samples.push(one);
  }
  for (const one of answer.events ?? []) {
    // One that has repeated itself comes again, with its new number.
    const before = view.events.findIndex(e => e.t === one.t && e.what === one.what && e.node === one.node);
    if (before >= 0) view.events.splice(before, 1, one);
    else view.events.push(one);
  }
  view.log.push(...(answer.log ?? []));
  for (const kind of ["samples", "events", "log"]) {
    view[kind].splice(0, view[kind].length - limits[kind]);
  }
  view.newest.push({t: now, applied: Math.max(0, ...(cluster.members ?? []).map(m => m.applied ?? 0))});
  view.newest.splice(0, view.newest.length - 10);
  return true;
}

/** From when to when the charts and time lines go, in ms: at least a minute, at most what is kept. */
export function span(view) {
  const to = view.samples.at(-1)?.t ?? view.now;
  return {from: Math.min(to - 60_000, Math.max(view.samples[0]?.t ?? to, to - limits.samples * 1000)), to};
}

/** The times in which a node was silent, oldest first: [{from, to}]; `to` is null while it is. */
export function absences(view, member) {
  const out = [];
  for (const e of view.events) {
    if (e.node !== member.name) continue;
    const open = out.at(-1)?.to === null ? out.at(-1) : null;
    if (e.what === "lost" && !open) out.push({from: e.t, to: null});
    if ((e.what === "back" || e.what === "restart") && open) open.to = e.t;
  }
  const last = out.at(-1);
  if (member.reachable && last?.to === null) last.to = view.now;
  // Silent since before this node's own start: it has seen no loss.
  if (member.reachable === false && last?.to !== null)
    out.push({from: view.now - (member.silent_ms ?? 0), to: null});
  return out;
}

/** Members and observers with their figures, in the cluster's order. */
export function membersOf(view) {
  const {cluster, nodes, newest} = view;
  const last = newest.at(-1);
  const first = newest[0];
  const perSecond = last.t > first.t ? ((last.applied - first.applied) * 1000) / (last.t - first.t) : 0;
  // For nodes without a reported pace. Their position arrives late, so three seconds' work is no delay.
  const behindMax = Math.max(100, 3 * perSecond);
  const names = new Set();
  const one = (m, observer) => {
    // A replacement has the name of the node that it replaces.
    const label = names.has(m.name) ? `${m.name}/${m.disk}` : m.name;
    names.add(m.name);
    const self = m.name === cluster.node && m.disk === cluster.disk;
    const figures = nodes[label];
    const age = figures?.age_ms ?? Infinity;
    // Undefined between two non-voting nodes that share no shard.
    const reachable = self || m.reachable;
    // A non-voting node's position is as old as its figures.
    const then = newest.findLast(({t}) => t <= last.t - age - 1000);
    const lag = observer ? then?.applied - figures?.applied : m.applied > 0 || self ? last.applied - m.applied : NaN;
    const behind = Math.max(0, lag);
    const copies = age < freshForMs && figures.transfers?.some(t => !t.keyspace && t.done_bytes + t.total_bytes > 0);
    const [state] = [
      ["unknown", reachable === undefined],
      ["awaits replacement", !reachable && !observer && cluster.new_disks?.includes(m.name)],
      ["unreachable", !reachable],
      ["quarantined", self ? cluster.log?.quarantined : m.quarantined],
      ["catching up", (m.pace ? m.pace === "lagging" : behind > behindMax) || copies || (self && !observer && cluster.catching_up?.from)],
      ["up", true],
    ].find(([, holds]) => holds);
    return {...m, label, self, reachable, behind, state, figures, age, observer};
  };
  return [...(cluster.members ?? []).map(m => one(m, false)), ...(cluster.observers ?? []).map(o => one(o, true))];
}

/** Says how many failures the cluster survives, or its weakest keyspaces if they survive fewer. */
function tolerance(spare, keyspaces, more) {
  const fail = count => (count === 1 ? `If one${more} fails` : `If ${number(count)}${more} fail`);
  if (spare < 1) return `${fail(1)}, writes stop.`;
  const kept = keyspaces.filter(k => !k.dropping);
  const least = Math.max(0, Math.min(...kept.map(spareOf)));
  if (least >= spare) return `${fail(spare)}, writes continue.`;
  const weakest = kept.filter(k => spareOf(k) <= least).map(k => k.name);
  return `${fail(least + 1)}, some keys of ${few(weakest)} may become unavailable.`;
}

const few = names => listed(names.length > 4 ? [...names.slice(0, 3), `${number(names.length - 3)} others`] : names);

/** The fields of doctor's `troubles`, each with its noun and the URL of its list. */
const troubleKinds = [
  ["stopped_runs", "stopped run", "#workflows?status=stopped"],
  ["overdue_tasks", "overdue task", "#workflows?status=overdue"],
  ["dead_letters", "dead letter", "#actors?list=dead_letters"],
  ["suspensions", "suspended call", "#actors?list=faults"],
  ["late_consumers", "late consumer", "#actors?list=consumers"],
];

/**
 * One glance: {level: "ok" | "warn" | "bad", title, text, counts: [{text, href}]}. Trouble of the nodes has the title.
 * \param report what GET /doctor says, if it has answered
 */
export function verdict(view, members, report) {
  const nodes = verdictOfNodes(view, members);
  const counts = troubleKinds
    .filter(([field]) => report?.troubles?.[field] > 0)
    .map(([field, noun, href]) => ({text: plural(report.troubles[field], noun), href}));
  const needsAttention = nodes.level === "ok" && (counts.length > 0 || report?.problems?.length > 0);
  return {...nodes, counts, ...(needsAttention && {level: "warn", title: "Needs attention"})};
}

function verdictOfNodes(view, members) {
  const {ok, reason} = view.health;
  const title = view.cluster.founded && !view.cluster.majority ? "No majority" : "Not healthy";
  if (!ok) return {level: "bad", title, text: sentence(reason || "the node reported no reason")};
  const outages = outagesOf(view.keyspaces);
  if (outages.length)
    return {
      level: "bad",
      title: `${plural(outages.reduce((sum, {count}) => sum + count, 0), "shard is", "shards are")} unavailable`,
      text: `Requests for some keys of ${listed(outages.map(o => o.name))} fail. The tab Keyspaces names the missing nodes.`,
    };
  const voters = members.filter(m => !m.observer);
  const by = state => voters.filter(m => m.state === state);
  const are = list => `${few(list.map(m => m.name))} ${list.length > 1 ? "are" : "is"}`;
  const warn = (title, text) => ({level: "warn", title, text});
  // So many of those that serve may fail until there is no majority.
  const spare = by("up").length + by("catching up").length - Math.floor(voters.length / 2) - 1;
  const margin = tolerance(spare, view.keyspaces, " more");

  const gone = by("unreachable");
  if (gone.length) {
    const since = absences(view, gone[0]).at(-1).from;
    const when = `Since ${clock(since, view.now)} (${duration(view.now - since)}).`;
    return warn(`Healthy, but ${are(gone)} unreachable`, `${when} Writes continue. ${margin}`);
  }
  const emptied = by("awaits replacement");
  if (emptied.length) return warn(`Healthy, but ${are(emptied)} waiting to be replaced`, `Writes continue. ${margin}`);
  const lost = members.filter(m => m.observer && m.state === "unreachable");
  if (lost.length) return warn(`Healthy, but ${are(lost)} unreachable`, `Writes continue. ${margin}`);
  const strange = by("quarantined");
  if (strange.length)
    return warn(`Healthy, but ${are(strange)} quarantined`, `Its state differs from the majority's. ${margin}`);
  const late = by("catching up");
  if (late.length) return warn(`Healthy, ${are(late)} catching up`, `Writes continue. ${margin}`);
  const shards = view.keyspaces.flatMap(k => k.shards);
  const impaired = shards.filter(shard => impairedOf(shard).length > 0).length;
  if (impaired > 0)
    return warn(
      `${plural(impaired, "shard lacks", "shards lack")} a replica`,
      "Writes continue. Stop no node until the tab Keyspaces shows that all replicas serve.",
    );
  const old = members.find(m => isLow(m.figures?.certificate_days));
  if (old)
    return warn(
      `Healthy, but renew ${old.name}'s certificate`,
      `It expires in ${plural(old.figures.certificate_days, "day")}.`,
    );
  const kind = members.length > voters.length ? "voting member" : "member";
  const all = voters.length > 1 ? `All ${voters.length} ${kind}s are up.` : `The only ${kind} is up.`;
  return {level: "ok", title: "Healthy", text: `${all} ${tolerance(spare, view.keyspaces, "")}`};
}

export const isLow = days => days >= 0 && days < certificateDaysLow;

/** Newest first, repeats of one kind at one node as one row with their number. */
export function happenings(view, node) {
  const rows = [];
  for (const e of view.events) {
    if (node && e.node !== node) continue;
    const last = rows.at(-1);
    const count = Math.max(1, e.n ?? 1);
    if (last && last.what === e.what && last.node === e.node && e.what !== "admin" && e.t - last.t < 60_000)
      Object.assign(last, {t: e.t, text: e.text, count: last.count + count});
    else rows.push({...e, count});
  }
  return rows.reverse();
}

/** The longest write gap that is kept, null where there is none yet. */
export const longestGap = view => view.samples.reduce((most, s) => (s.gap_ms > (most?.gap_ms ?? 0) ? s : most), null);
