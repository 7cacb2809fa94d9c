// SPDX-License-Identifier: BSD-3-Clause
// The steps of a run as a timeline: a bar for each step's wait, with its question and its outcome.
// @ts-expect-error The build fetches this module.
import {html} from "./preact-htm.js";
import {keyText} from "./bytes.js";
import {Folded, Table} from "./controls.js";
import {clock, duration} from "./format.js";

/**
 * @typedef {import("./exact_json.js").Json} Json
 * @typedef {{status: string, result?: Json, result_base64?: string, reason?: string}} Outcome
 * @typedef {{item: number, text?: string, text_base64?: string}} Progress
 * @typedef {{item: number, body?: Json, body_base64?: string, differs?: boolean}} Message
 * @typedef {{step: string, began_ms: number, waited_ms: number, ended_ms?: number, cancelled?: boolean,
 *            cancel_requested?: boolean, winner?: number, progress?: Progress[], last_failure?: string,
 *            task_type?: string, result_type?: string, tasks?: {item: number, task: string}[],
 *            messages?: Message[], outcomes: Outcome[]}} Step
 */

/** @param {number} ms */
const waitText = ms => (ms < 1000 ? `${ms} ms` : duration(ms));

/** @type {(json?: Json, base64?: string) => string | undefined} */
const valueText = (json, base64) => json ?? (base64 && `bytes ${keyText(atob(base64))}`);

/**
 * The text of a wait lists its candidates, but only the first few of many.
 * @type {(wait: string, winner: number) => string}
 */
function winnerText(wait, winner) {
  const name = wait.match(/^wait for the first of (.*?)(, \.\.\.)?$/)?.[1].split(", ")[winner];
  return `won by ${name ?? `candidate ${winner + 1}`}`;
}

/** @param {Step} step */
function progressText({progress = []}) {
  const isNumbered = progress.some(({item}) => item > 0);
  const texts = progress.map(
    ({item, text, text_base64}) => (isNumbered ? `task ${item + 1}: ` : "") + (text ?? keyText(atob(text_base64 ?? ""))),
  );
  return texts.join("; ");
}

/** @param {Step} step */
function outcomeText(step) {
  if (step.cancelled) return "cancelled";
  if (step.winner !== undefined) return winnerText(step.step, step.winner);
  const state = step.cancel_requested ? "being cancelled" : "open";
  if (!step.ended_ms) return step.last_failure ? `${state}; last failure: ${step.last_failure}` : state;
  const texts = step.outcomes.map(
    ({status, result, result_base64, reason}) => valueText(result, result_base64) ?? (reason ? `${status}: ${reason}` : status),
  );
  return texts.join(", ") || "ok";
}

/** @param {Step} step */
function barLook({cancelled, ended_ms, last_failure, outcomes}) {
  if (cancelled || outcomes.some(({status}) => status === "cancelled")) return "quiet";
  if (outcomes.some(({status}) => status === "failed" || status === "rejected")) return "bad";
  if (last_failure && !ended_ms) return "warn";
  if (outcomes.some(({status}) => status === "timed_out")) return "warn";
  return ended_ms ? "ok" : "info";
}

/** @param {Step} step */
const questionCell = ({messages = []}) => html`<td class="left stored question">
  <${Folded} text=${messages.map(one => valueText(one.body, one.body_base64) ?? "(empty)").join(", ") || "–"} />
  ${messages.some(one => one.differs) && html`<p class="warn">The run has sent something else; this is what the program would send now.</p>`}
</td>`;

/** @param {{steps: Step[], hasQuestions: boolean}} props */
export function RunTimeline({steps, hasQuestions}) {
  const from = steps.reduce((least, step) => Math.min(least, step.began_ms), Number.POSITIVE_INFINITY);
  const length = steps.reduce((most, step) => Math.max(most, step.began_ms + step.waited_ms - from), 0);
  /** @param {number} ms */
  const share = ms => `${(100 * ms) / Math.max(1, length)}%`;
  /** @type {(step: Step, index: number) => unknown} */
  const row = (step, index) => html`<tr>
    <td>${index + 1}</td>
    <th scope="row" class="left">${step.step}</th>
    <td class="left">${clock(step.began_ms)}</td>
    <td>${waitText(step.waited_ms)}</td>
    <td class="span">
      <div class="track" role="img" aria-label="begins ${waitText(step.began_ms - from)} after the first step">
        <i class="bar ${barLook(step)}" style=${{left: share(step.began_ms - from), width: share(step.waited_ms)}}></i>
      </div>
    </td>
    ${hasQuestions && questionCell(step)}
    <td class="left stored">
      <${Folded} text=${outcomeText(step)} />
      ${step.progress && html`<div class="dim">Progress: <${Folded} text=${progressText(step)} /></div>`}
    </td>
  </tr>`;
  const head = ["#No.", "Step", "Began", "#Waited", `Timeline of ${waitText(length)}`, ...(hasQuestions ? ["Question"] : [])];
  return html`<${Table} look="timeline numbered" head=${[...head, "Outcome"]} none="The run has no steps.">${steps.map(row)}<//>`;
}
