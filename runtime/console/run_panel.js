// SPDX-License-Identifier: BSD-3-Clause
// The selected run: its state, its open tasks, its steps, and what the user may do with it.
// @ts-expect-error The build fetches this module.
import {html} from "./preact-htm.js";
import {percentEncoded} from "./bytes.js";
import {Failed, Folded, Table, Whole} from "./controls.js";
import {clock, duration} from "./format.js";
import {pollMs, useLoaded} from "./loading.js";
import {Opener} from "./opener.js";
import {linkWith, useRevealed} from "./place.js";
import {may} from "./rights.js";
import {RunControls} from "./run_controls.js";
import {AttributeLinks, statusText} from "./run_list.js";
import {parseRun} from "./run_search.js";
import {RunTimeline} from "./run_timeline.js";
import {keyInUrl, workflowPath} from "./targets.js";
import {mayReport, taskDialog} from "./task_dialog.js";
import {signalDialog, signalsOf} from "./workflow_dialogs.js";

/** @typedef {import("./run_search.js").Run} Run */
/** @typedef {import("./run_search.js").Workflow} Workflow */

/** @param {{run: Run}} props */
function Facts({run}) {
  const facts = {
    Started: clock(run.started_ms),
    Ended: run.ended_ms && clock(run.ended_ms),
    "Status text": run.status_text,
    Input: run.input,
    "Status value": run.status_value,
    Result: run.result,
    Reason: run.reason,
    Problem: run.problem === run.reason ? undefined : run.problem,
    "Trace ID": run.trace,
  };
  return html`<dl class="facts">
    ${Object.entries(facts).map(([name, text]) => text && html`<div><dt>${name}</dt><dd><${Folded} text=${text} /></dd></div>`)}
    ${run.attributes && html`<div><dt>Attributes</dt><dd><${AttributeLinks} run=${run} /></dd></div>`}
  </dl>`;
}

/** @param {{workflow: Workflow, run: Run, runKey: string}} props */
function OpenTasks({workflow, run, runKey}) {
  const rows = (run.steps ?? []).flatMap((step, index) =>
    (step.tasks ?? []).map(({item, task}) => {
      const name = `task ${item + 1} of step ${index + 1}`;
      const report = () => taskDialog(workflow, {token: task, step, name: `${name} of the run ${keyInUrl(runKey)}`});
      return html`<tr key=${task}>
        <th scope="row" class="left">${step.task_type} <small>${name}</small></th>
        <td>${duration(step.waited_ms)}</td>
        <td class="left stored token">${task}</td>
        <td class="act">${mayReport(workflow) && html`<${Opener} quiet text="Report" label="Report ${name}" dialog=${report} />`}</td>
      </tr>`;
    }),
  );
  return (
    rows.length > 0 &&
    html`<${Table} look="open-tasks" head=${["Open task", "#Waited", "Token", "#Outcome"]} none="">${rows}<//>`
  );
}

/** @param {{workflow: Workflow, runKey: import("./bytes.js").Bytes}} props */
export function RunPanel({workflow, runKey}) {
  const path = `${workflowPath(workflow)}/run?key=${percentEncoded(runKey)}${may("admin") ? "&details=true" : ""}`;
  /** @type {import("./loading.js").Loaded<Run>} */
  const {data: run, failed} = useLoaded(read => read(path, {parse: parseRun}), [path], pollMs);
  const panel = useRevealed(path, Boolean(run ?? failed));
  const maySignal = run && !run.ended_ms && signalsOf(workflow, runKey).length > 0;
  return html`<section id="run" ref=${panel}>
    <header>
      <h2>
        <${Whole} text=${keyInUrl(runKey)} /> <small class=${run?.status === "stopped" ? "warn" : ""}>${run && statusText(run)}</small>
      </h2>
      ${maySignal && html`<${Opener} text="Signal" dialog=${() => signalDialog(workflow, run)} />`}
      ${run && html`<${RunControls} workflow=${workflow} run=${run} />`}
      <a href=${linkWith({run: ""})}>Close</a>
    </header>
    <${Failed} text=${failed} />
    ${run && html`<${Facts} run=${run} /><${OpenTasks} ...${{workflow, run, runKey}} />`}
    ${run?.steps && html`<${RunTimeline} steps=${run.steps} hasQuestions=${may("admin")} />`}
    ${run && !run.steps && html`<p class="dim">The input and the steps need the right to read all keys of the workflow.</p>`}
  </section>`;
}
