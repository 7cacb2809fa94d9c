// SPDX-License-Identifier: BSD-3-Clause
// The dialog that reports a task's outcome or heartbeat in place of a worker.
// @ts-expect-error The build fetches this module.
import {html} from "./preact-htm.js";
import {Field} from "./controls.js";
import {ask} from "./node.js";
import {resultOf} from "./program_types.js";
import {Choice, jsonIn, SchemaForm} from "./schema_form.js";
import {mayAt, targetText, workflowPath} from "./targets.js";

/** @typedef {{token: string, name: string, step: import("./run_timeline.js").Step}} Task */

const reports = [
  ["result", "Result: the task is done"],
  ["failure", "Failure: the run may try the task again"],
  ["rejection", "Rejection: the task must not be tried again"],
  ["heartbeat", "Heartbeat: the task is still running"],
];
const abandonedText = "The run no longer waits for this attempt of the task.";

/**
 * A token is no credential: a report needs the grants of a worker.
 * @param {import("./targets.js").Target} workflow
 */
export const mayReport = workflow =>
  mayAt("read", workflow, {allKeys: true, message: null}) && mayAt("write", workflow, {allKeys: true, message: null});

/** @type {(kind: string, task?: Task) => unknown} */
function fieldsOf(kind, task) {
  if (kind !== "result")
    return html`<${Field} name="text" label=${kind === "heartbeat" ? "Progress (optional)" : "Reason"} />`;
  if (task && !task.step.result_type) return html`<p class="dim">This task has no result value.</p>`;
  const lookup = resultOf(task?.step.task_type, task?.step.result_type);
  return html`<${SchemaForm} name="result" label=${task ? "Result" : "Result, if the task has one"} lookup=${lookup} />`;
}

/** @type {(form: FormData, token: string, task?: Task) => string | object} */
function reportIn(form, token, task) {
  const [kind, text] = [`${form.get("kind")}`, form.get("text")];
  if (kind === "heartbeat") return {task: token, heartbeat: text ? {progress: text} : {}};
  if (kind !== "result") return {task: token, [kind]: text};
  const hasResult = task ? task.step.result_type : `${form.get("result")}`.trim();
  return hasResult ? `{"task":${JSON.stringify(token)},"result":${jsonIn(form, "result")}}` : {task: token};
}

/**
 * Without a task, it asks for a token.
 * @type {(workflow: import("./run_search.js").Workflow, task?: Task) => import("./dialogs.js").Dialog}
 */
export const taskDialog = (workflow, task) => ({
  id: task?.token,
  title: `Report ${task?.name ?? `a task of ${targetText(workflow)}`}`,
  button: "Report",
  children: html`${!task && html`<${Field} name="task" label="Token" class="code" required autofocus />`}
    <${Choice} name="kind" label="Report" options=${reports}>${(/** @type {string} */ kind) => fieldsOf(kind, task)}<//>`,
  async run(form, request) {
    const [path, kind] = [`${workflowPath(workflow)}/tasks`, form.get("kind")];
    const token = task?.token ?? `${form.get("task")}`.trim();
    const body = reportIn(form, token, task);
    // The response to an outcome does not say whether the run has used it.
    if (kind !== "heartbeat" && (await ask(`${path}?task=${encodeURIComponent(token)}`)).abandoned)
      throw new Error(`Nothing was sent. ${abandonedText}`);
    const {abandoned, cancelled} = await request.write(path, {body});
    if (abandoned) throw new Error(abandonedText);
    if (kind === "heartbeat")
      return cancelled ? "The run has cancelled the task, which should stop." : "The heartbeat is recorded.";
    return `The ${kind} is reported.`;
  },
});
