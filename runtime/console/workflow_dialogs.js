// SPDX-License-Identifier: BSD-3-Clause
// The dialogs that start a run and send it a signal.
// @ts-expect-error The build fetches this module.
import {html, useState} from "./preact-htm.js";
import {bytesOf} from "./bytes.js";
import {Failed, Field} from "./controls.js";
import {indented, isExactNumber, parseExact, parseExcept} from "./exact_json.js";
import {Refused} from "./node.js";
import {go} from "./place.js";
import {bodyOf} from "./program_types.js";
import {newIdempotencyKey} from "./request.js";
import {Choice, jsonIn, SchemaForm} from "./schema_form.js";
import {member} from "./schema_values.js";
import {isShown, keyInUrl, mayAt, targetText, workflowPath} from "./targets.js";

/**
 * @typedef {import("./dialogs.js").Dialog} Dialog
 * @typedef {import("./run_search.js").Run} Run
 * @typedef {import("./run_search.js").Workflow} Workflow
 * @typedef {{type: string, path: string, body: string, key: string}} Signal `key` is its Idempotency-Key
 */

/** Less than the timeout of `ask`, so that the node can answer that the response is pending. */
const responseWaitMs = 3000;

const rule = {name: "daily", cron: "0 6 * * *", overlap: "skip", missed: "latest"};
const ruleHelp = () => html`<small>
  Set either cron (five fields, in time_zone or else UTC) or every_ms. The field overlap is skip, queue, cancel or allow, and
  missed is latest, all or skip.
</small>`;

/** @type {(workflow: Workflow, key?: import("./bytes.js").Bytes) => string[]} */
export const signalsOf = (workflow, key) => workflow.signals.filter(message => mayAt("write", workflow, {key, message}));

/** @param {Workflow} workflow */
export const mayStart = workflow => mayAt("write", workflow, {message: workflow.input});

/** @param {Workflow} workflow */
function inputForm({name, input}) {
  const isRule = input === "quorate::schedule_rule";
  return html`<${SchemaForm} name="input" label="Input" lookup=${bodyOf(`/workflows/${name}`)}
      initial=${isRule ? JSON.stringify(rule) : undefined} />
    ${isRule && ruleHelp()}`;
}

/** @type {(workflow: Workflow) => Dialog} */
export const startDialog = workflow => ({
  id: `start ${workflowPath(workflow)}`,
  title: `Start a run of ${targetText(workflow)}`,
  button: "Start",
  children: html`<p class="dim">The input determines the run's key.</p>${inputForm(workflow)}`,
  async run(form, request) {
    const answer = await request.write(workflowPath(workflow), {body: jsonIn(form, "input")});
    const [key, text] = [bytesOf(answer, "key"), keyInUrl(bytesOf(answer, "key"))];
    if (
      !request.stopped &&
      isShown("workflow", workflow) &&
      mayAt("read", workflow, {key, message: "quorate.workflow.Show"})
    )
      go({run: text});
    return answer.started ? `The run ${text} has started.` : `The run ${text} had already started with this input.`;
  },
});

/**
 * Returns a sentence if the signal has no response, and otherwise the dialog with its outcome.
 * @param {Signal} signal
 * @param {import("./request.js").Request} request
 * @returns {Promise<string | Dialog>}
 */
async function sendSignal(signal, request, wasPending = false) {
  const {type, path, body, key} = signal;
  let answer;
  try {
    answer = await request.write(path, {body, key, parse: text => parseExcept(text, ["response"])});
  } catch (error) {
    if (!(error instanceof Refused && error.status === 412)) throw error;
    // The first time, the form stays open, so that the signal can be corrected.
    if (!wasPending) throw new Error(`Rejected: ${error.message}`);
    return {title: `${type} was rejected`, children: html`<${Failed} text=${error.message} />`};
  }
  if (answer.status === "pending")
    return {
      title: `The response to ${type} is pending`,
      button: "Wait again",
      children: html`<p>
          The run has the signal, but has not responded yet. Waiting again does not deliver it twice, and leaving this
          dialog does not withdraw it.
        </p>
        <${Field} label="Idempotency-Key" class="code" readonly value=${key} />`,
      run: (_, again) => sendSignal(signal, again, true),
    };
  const response = answer.response === undefined ? answer.response_base64 : indented(answer.response);
  if (response === undefined) return `The run ${keyInUrl(bytesOf(answer, "key"))} has the signal.`;
  return {title: `The response to ${type}`, children: html`<pre tabindex="0">${response}</pre>`};
}

/**
 * Only the program knows which field is the key. It is likely the one that has the key in the run's input.
 * @type {(run: Run, type: import("./schema_types.js").Type) => Record<string, import("./schema_types.js").Value>}
 */
function keyFieldsOf(run, type) {
  const input = parseExact(run.input ?? "null");
  const fields = type.kind === "struct" ? type.fields().map(({name}) => ({name, value: member(input, name)})) : [];
  const keys = fields.filter(
    ({value}) => value !== undefined && (isExactNumber(value) ? value.rawJSON : value) === run.key,
  );
  return Object.fromEntries(keys.map(({name, value}) => [name, value]));
}

/** @type {(workflow: Workflow, type: string, run?: Run) => unknown} */
function signalForm(workflow, type, run) {
  const isRule = type === "quorate::change_schedule";
  const initial = isRule
    ? JSON.stringify({rule: parseExact(run?.status_value ?? "{}").rule ?? {...rule, name: run?.key ?? rule.name}})
    : undefined;
  const lookup = bodyOf(`/workflows/${workflow.name}/signals/${type}`);
  return html`<${SchemaForm} name="signal" label="Signal" ...${{lookup, initial}} suggest=${run && keyFieldsOf.bind(null, run)} />
    ${isRule && ruleHelp()}`;
}

/** @param {{workflow: Workflow}} props */
function OptionalStart({workflow}) {
  const [starts, setStarts] = useState(false);
  return html`<label class="choice">
      <input type="checkbox" name="start" checked=${starts} onChange=${() => setStarts(!starts)} />
      <span>Start the run if it does not exist</span>
    </label>
    ${starts && inputForm(workflow)}`;
}

/** @type {(workflow: Workflow, run?: Run) => Dialog} */
export function signalDialog(workflow, run) {
  const {responses = {}} = workflow;
  const key = run && bytesOf(run, "key");
  const types = signalsOf(workflow, key).map(type => [
    type,
    responses[type] ? `${type}, with the response ${responses[type]}` : type,
  ]);
  return {
    id: `signal ${workflowPath(workflow)} ${key === undefined ? "" : keyInUrl(key)}`,
    title: `Send a signal to a run of ${targetText(workflow)}`,
    button: "Send",
    children: html`<p class="dim">The signal's fields determine which run gets it.</p>
      <${Choice} name="type" label="Type" options=${types}>${(/** @type {string} */ type) => signalForm(workflow, type, run)}<//>
      ${!run && mayStart(workflow) && html`<${OptionalStart} workflow=${workflow} />`}`,
    async run(form, request) {
      const [type, message, starts] = [`${form.get("type")}`, jsonIn(form, "signal"), form.has("start")];
      const query = `timeout_ms=${responseWaitMs}${starts ? "&start=true" : ""}`;
      const path = `${workflowPath(workflow)}/signals/${encodeURIComponent(type)}?${query}`;
      const body = starts ? `{"input":${jsonIn(form, "input")},"signal":${message}}` : message;
      return sendSignal({type, path, body, key: newIdempotencyKey()}, request);
    },
  };
}
