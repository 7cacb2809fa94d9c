// SPDX-License-Identifier: BSD-3-Clause
// The findings of GET /doctor, each with its remedy and a link to the view that has the list or the action.
// @ts-expect-error The build fetches this module.
import {html} from "./preact-htm.js";
import {encode, keyText} from "./bytes.js";
import {Failed} from "./controls.js";
import {plural, sentence} from "./format.js";
import {linkTo, linkWith, place} from "./place.js";

/**
 * @typedef {{check: string, node: string, message: string, remedy: string, keyspace?: string, workflow?: string,
 *   key?: string, actor?: string, queue?: string, consumer?: string, pool?: string}} Finding
 * @typedef {{problems: Finding[], warnings: Finding[]}} Report
 */

const foldedAfter = 6;

/**
 * Returns the text and the target of a link, unless the remedy is outside the console.
 * @type {(finding: Finding) => [string, string] | undefined}
 */
function linkOf({check, node, keyspace, workflow, key, actor, queue}) {
  /** @param {import("./place.js").Fields} fields */
  const runs = fields => linkTo("workflows", {workflow, keyspace, ...fields});
  /** @param {string} list */
  const actors = list => linkTo("actors", {list, keyspace});
  if (check === "workflow_stopped")
    return [key ? "Show the run" : "Show the runs", runs({status: "stopped", run: key && keyText(encode(key))})];
  if (queue) return ["Show the queue", runs({queue})];
  if (check === "workflow_tasks") return ["Show the runs", runs({status: "overdue"})];
  if (workflow) return ["Show the workflow", runs({})];
  if (check === "actor_dead_letters") return ["Show the dead letters", actors("dead_letters")];
  if (check === "actor_consumers") return ["Show the consumers", actors("consumers")];
  if (check === "actor_timers") return ["Show the timers", actors("timers")];
  if (check === "actor_messages") return ["Show the messages", actors("outbox")];
  if (check.startsWith("program")) return ["Show the faults", linkTo("actors", {list: "faults"})];
  if (check.startsWith("pool")) return ["Show the pools", linkTo("pools")];
  if (actor || check.startsWith("actor")) return ["Show the actors", linkTo("actors")];
  if (keyspace) return ["Show the keyspace", linkTo("keyspaces", {keyspace})];
  if (check === "access") return ["Show users and roles", linkTo("access")];
  return node ? [`Show the events of ${node}`, linkTo("cluster", {node})] : undefined;
}

/** @type {(finding: Finding, kind: "problem" | "warning") => unknown} */
function item(finding, kind) {
  const {check, node, message, remedy} = finding;
  const [text, href] = linkOf(finding) ?? [];
  const summary = !node ? sentence(message) : message.startsWith(node) ? `${message}.` : `${node}: ${message}.`;
  return html`<li data-check=${check}>
    <b class=${kind === "problem" ? "bad" : "warn"}>${kind}</b>
    <div>
      <p>${summary}</p>
      <p class="dim">${remedy} ${href && html`<a href=${href}>${text}</a>`}</p>
    </div>
  </li>`;
}

/** @param {import("./loading.js").Loaded<Report>} props */
export function Findings({data, failed}) {
  const items = [
    ...(data?.problems ?? []).map(finding => item(finding, "problem")),
    ...(data?.warnings ?? []).map(finding => item(finding, "warning")),
  ];
  if (items.length === 0 && !failed) return null;
  const all = place().findings === "all";
  const toggle = all ? "Show fewer" : `Show all ${plural(items.length, "finding")}`;
  return html`<section class="findings" aria-labelledby="findings">
    <h2 id="findings">Findings</h2>
    <${Failed} text=${failed && `The checks could not be run${data ? " again, so these findings may be outdated" : ""}: ${failed}`} />
    <ul>${all ? items : items.slice(0, foldedAfter)}</ul>
    ${items.length > foldedAfter && html`<a href=${linkWith({findings: !all && "all"})}>${toggle}</a>`}
  </section>`;
}
