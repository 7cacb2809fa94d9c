// SPDX-License-Identifier: BSD-3-Clause
// What this page has heard from its node, and what follows from it. Knows neither the document nor the network.
import {clock, duration, listed, number, plural} from "./format.js";
import {impairedOf, outagesOf} from "./placement.js";

/** The most that is kept, whatever a node sends. */
export const limits = {samples: 900, events: 600, log: 400};
const certificateDaysLow = 14;

export const emptyView = () => ({
  seq: 0,
  boot: null,
  now: 0,
  health: null,
  cluster: null,
  nodes: {},
  keyspaces: [],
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
  if (!member.reachable && !member.observer && last?.to !== null)
    out.push({from: view.now - (member.silent_ms ?? 0), to: null});
  return out;
}

/** Members and observers with their figures, in the cluster's order. */
export function membersOf(view) {
  const {cluster, nodes, newest} = view;
  const last = newest.at(-1);
  const first = newest[0];
  const perSecond = last.t > first.t ? ((last.applied - first.applied) * 1000) / (last.t - first.t) : 0;
  // What others have applied is heard a little later: up to three seconds' work is no delay.
  const behindMax = Math.max(100, 3 * perSecond);
  const one = (m, observer) => {
    const self = m.name === cluster.node;
    const reachable = observer ? (m.reachable ?? (nodes[m.name]?.age_ms ?? Infinity) < 10_000) : self || m.reachable;
    const behind = m.applied > 0 || self ? Math.max(0, last.applied - m.applied) : NaN;
    const quarantined = self ? cluster.log?.quarantined : m.quarantined;
    const catching = behind > behindMax || (self && cluster.catching_up?.from);
    const state = observer
      ? "observer"
      : !reachable
        ? "unreachable"
        : quarantined
          ? "quarantined"
          : catching
            ? "catching up"
            : "up";
    const figures = nodes[m.name];
    return {...m, self, reachable, behind, state, figures, age: figures?.age_ms ?? Infinity, observer};
  };
  const members = (cluster.members ?? []).map(m => one(m, false));
  const names = new Set(members.map(m => m.name));
  return [...members, ...(cluster.observers ?? []).filter(o => !names.has(o.name)).map(o => one(o, true))];
}

/** One glance: {level: "ok" | "warn" | "bad", title, text}. */
export function verdict(view, members) {
  const {ok, reason} = view.health;
  if (!ok) return {level: "bad", title: "Not healthy", text: sentence(reason || "the node reported no reason")};
  const outages = outagesOf(view.keyspaces);
  if (outages.length)
    return {
      level: "bad",
      title: `${plural(outages.reduce((sum, {count}) => sum + count, 0), "shard is", "shards are")} unavailable`,
      text: `Requests for some keys of ${listed(outages.map(o => o.name))} fail. The tab Keyspaces names the missing nodes.`,
    };
  const voters = members.filter(m => !m.observer);
  const by = state => voters.filter(m => m.state === state);
  const are = list => `${listed(list.map(m => m.name))} ${list.length > 1 ? "are" : "is"}`;
  const warn = (title, text) => ({level: "warn", title, text});
  // So many of those that serve may fail until there is no majority.
  const spare = by("up").length + by("catching up").length - Math.floor(voters.length / 2) - 1;
  const margin = spare < 1 ? "If one more fails, writes stop." : `If ${spare === 1 ? "one more fails" : `${number(spare)} more fail`}, writes still continue.`;

  const gone = by("unreachable");
  if (gone.length) {
    const since = absences(view, gone[0]).at(-1).from;
    const when = `Since ${clock(since, view.now)} (${duration(view.now - since)}).`;
    return warn(`Healthy, but ${are(gone)} unreachable`, `${when} Writes continue. ${margin}`);
  }
  const holders = new Set(view.keyspaces.flatMap(k => k.shards.flatMap(s => s.members)));
  const lostHolders = (view.cluster.observers ?? []).filter(o => o.reachable === false && holders.has(o.name));
  if (lostHolders.length)
    return warn(`Healthy, but ${are(lostHolders)} unreachable`, "Some shards lack a replica. Writes continue.");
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
  const all = voters.length > 1 ? `All ${voters.length} members are up.` : "The only member is up.";
  const fragile = view.keyspaces.filter(k => k.shards.some(shard => shard.members.length < 2 * spare + 1));
  if (spare > 0 && fragile.length)
    return {
      level: "ok",
      title: "Healthy",
      text: `${all} If ${spare === 1 ? "one fails" : `${number(spare)} fail`}, some keys of ${listed(fragile.map(k => k.name))} become unavailable.`,
    };
  return {
    level: "ok",
    title: "Healthy",
    text: `${all} ${spare < 1 ? "If one fails, writes stop." : `If ${spare === 1 ? "one fails" : `${number(spare)} fail`}, writes continue.`}`,
  };
}

export const isLow = days => days >= 0 && days < certificateDaysLow;

export const sentence = text => text.charAt(0).toUpperCase() + text.slice(1) + (/[.!?]$/.test(text) ? "" : ".");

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
