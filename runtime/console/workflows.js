// SPDX-License-Identifier: BSD-3-Clause
// The tab "Workflows": the troubles of all workflows, a search among the runs of one, the selected run, and the task queues.
// @ts-expect-error The build fetches this module.
import {html} from "./preact-htm.js";
import {SilentNodes, sumOf, useActorStatus} from "./cluster_actors.js";
import {Failed} from "./controls.js";
import {plural} from "./format.js";
import {Opener} from "./opener.js";
import {linkTo, place} from "./place.js";
import {Queues} from "./queues.js";
import {may} from "./rights.js";
import {AllRunsControls} from "./run_controls.js";
import {RunFilters, StatusLinks} from "./run_filters.js";
import {RunList} from "./run_list.js";
import {RunPanel} from "./run_panel.js";
import {searchIn} from "./run_search.js";
import {grantedKeys, keyFromUrl, mayAt, TargetSelect, targetsOf, targetText, useTarget, workflowPath} from "./targets.js";
import {mayReport, taskDialog} from "./task_dialog.js";
import {mayStart, signalDialog, signalsOf, startDialog} from "./workflow_dialogs.js";

/**
 * @typedef {import("./run_search.js").Workflow} Workflow
 * @typedef {import("./targets.js").Target & {status: string, text: string}} Trouble `status` selects its runs
 */

/** @type {(groups: import("./cluster_actors.js").Group[]) => Trouble[]} */
function troublesIn(groups) {
  const all = groups.flatMap(({keyspace, workflows}) => workflows.map(one => ({...one, keyspace})));
  return [...Map.groupBy(all, targetText).values()].flatMap(shards => {
    const {name, keyspace} = shards[0];
    const counts = [
      {status: "stopped", noun: "stopped run", count: sumOf(shards, one => one.stopped_runs)},
      {
        status: "overdue",
        noun: "overdue task",
        count: sumOf(
          shards.flatMap(one => one.tasks),
          tasks => tasks.overdue,
        ),
      },
    ];
    return counts
      .filter(({count}) => count > 0)
      .map(({status, noun, count}) => ({name, keyspace, status, text: plural(count, noun)}));
  });
}

/** @param {Trouble} trouble */
const troubleLink = trouble =>
  html`<a href=${linkTo("workflows", {workflow: trouble.name, keyspace: trouble.keyspace, status: trouble.status})}>
    ${targetText(trouble)}: <b class="warn">${trouble.text}</b>
  </a>`;

/** @param {{workflow: Workflow}} props */
function Openers({workflow}) {
  /** @type {(dialog: typeof startDialog, text: string) => unknown} */
  const opener = (dialog, text) => html`<${Opener} text=${text} dialog=${() => dialog(workflow)} />`;
  return html`${mayStart(workflow) && opener(startDialog, "Start a run")}
  ${signalsOf(workflow).length > 0 && opener(signalDialog, "Send a signal")}
  ${mayReport(workflow) && opener(taskDialog, "Report a task")}`;
}

/** @param {{workflow: Workflow}} props */
function Runs({workflow}) {
  const {run} = place();
  const search = searchIn(place());
  const {prefix} = search;
  const readable = grantedKeys("read", workflow, null);
  const mayList = readable.some(({from, to}) => (from <= prefix || from.startsWith(prefix)) && (!to || prefix < to));
  return html`<section aria-label="Runs">
      ${readable.length > 0 && html`<${RunFilters} search=${search} />`}
      ${
        mayList
          ? html`<div class="toolbar" id="all-runs">
                <${StatusLinks} ...${{workflow, search}} /><${AllRunsControls} ...${{workflow, search}} />
              </div>
              <${RunList} ...${{workflow, search}} />`
          : html`<p class="dim" id="unlisted">You may not list these runs.</p>`
      }
    </section>
    ${run !== undefined && html`<${RunPanel} workflow=${workflow} runKey=${keyFromUrl(run)} />`}
    ${mayAt("read", workflow, {allKeys: true, message: null}) && html`<${Queues} root=${workflowPath(workflow)} />`}`;
}

/** @param {{workflows: (Omit<Workflow, "keyspace"> & {keyspace?: string})[], view: import("./targets.js").View}} props */
export function Workflows({workflows, view}) {
  const {data: figures, failed} = useActorStatus();
  const troubles = troublesIn(figures?.groups ?? []);
  const targets = targetsOf(workflows, view).filter(one => may("observe") || mayAt("read", one) || mayAt("write", one));
  const {workflow: name, status} = place();
  // A link to all stopped or overdue runs leads to the first workflow that has some.
  const awaitsTroubles = status && may("observe") && !figures && !failed;
  const troubled = troubles.find(one => one.status === status);
  const preferred =
    targets.find(one => troubled && targetText(one) === targetText(troubled)) ??
    targets.find(one => mayAt("read", one)) ??
    targets[0];
  const workflow = useTarget("workflow", targets, awaitsTroubles ? undefined : preferred);
  if (targets.length === 0) return html`<section><p class="dim">You have no grant for a workflow.</p></section>`;
  return html`<section>
      <div class="toolbar">
        <${TargetSelect} field="workflow" label="Workflow" targets=${targets} now=${workflow} />
        ${workflow && html`<${Openers} workflow=${workflow} />`}
      </div>
      ${name !== undefined && !workflow && html`<${Failed} text="There is no workflow “${name}” that you may use." />`}
      <p class="chips" id="troubles">${troubles.map(troubleLink)}</p>
      <${SilentNodes} nodes=${figures?.silent_nodes} />
    </section>
    ${workflow && html`<${Runs} key=${workflowPath(workflow)} workflow=${workflow} />`}`;
}
