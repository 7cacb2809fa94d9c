// SPDX-License-Identifier: BSD-3-Clause
// The dialogs that start a run, send it a signal, and report a task. Their `root` is the workflow's path.
// JSON is sent as it was typed, because JavaScript would round a 64-bit integer.
// @ts-expect-error The build fetches this module.
import {html} from "./preact-htm.js";
import {bytesOf, keyText} from "./bytes.js";
import {Failed, Field, Select, Tick} from "./controls.js";
import {checkedJson, indented, parseExcept} from "./exact_json.js";
import {cut} from "./format.js";
import {ask} from "./node.js";

/**
 * @typedef {{name: string, keyspace?: string, input: string, signals: string[],
 *            responses?: Record<string, string>}} Workflow
 * @typedef {{type: string, path: string, body: string, idempotencyKey: string}} Signal
 */

/** Less than the timeout of `ask`, so that the node can answer that the response is pending. */
const responseWaitMs = 3000;

const rule = {
  name: "daily",
  cron: "0 6 * * *",
  time_zone: "",
  every_ms: 0,
  overlap: "skip",
  missed: "latest",
  paused: false,
  argument: "",
  after_ms: 0,
};
const ruleHelp = `Set either cron (five fields, in time_zone or else UTC) or every_ms. The field overlap is skip, queue,
  cancel or allow, and missed is latest, all or skip.`;
/** @type {Map<string, object>} */
const templates = new Map().set("quorate::schedule_rule", rule).set("quorate::change_schedule", {rule});

/** @type {(run: {key?: string, key_base64?: string}) => import("./bytes.js").Bytes} */
export const keyOf = run => bytesOf(run, "key");

/** @type {(name: string, label: string, text?: string) => unknown} */
const textArea = (name, label, text = "") => html`<label>
  <span>${label}</span>
  <textarea name=${name} class="code" rows=${Math.max(4, text.split("\n").length)} spellcheck=${false} defaultValue=${text} />
</label>`;

/** @type {(name: string, label: string, type: string) => unknown} */
const messageArea = (name, label, type) =>
  html`${textArea(name, label, JSON.stringify(templates.get(type), null, 2))}
  ${templates.has(type) && html`<small>${ruleHelp}</small>`}`;

/** @type {(form: FormData, name: string) => string} */
const textIn = (form, name) => `${form.get(name)}`.trim();

/** @type {(root: string, workflow: Workflow) => object} */
export const startDialog = (root, workflow) => ({
  title: `Start a run of ${workflow.name}`,
  button: "Start",
  children: messageArea("input", `Input: a ${workflow.input} as JSON, which also determines the run's key`, workflow.input),
  /** @param {FormData} form */
  async run(form) {
    const answer = await ask(root, {method: "POST", body: checkedJson(textIn(form, "input"), "input")});
    const key = cut(keyText(keyOf(answer)), 60);
    if (!answer.started) throw new Error(`Not started: the key ${key} already has a run. Choose another key.`);
    return `The run ${key} has started.`;
  },
});

/**
 * Returns a sentence if the signal has no response, and otherwise the dialog with its outcome.
 * @param {Signal} signal
 * @param {number} waits how often it has been pending
 * @returns {Promise<string | object>}
 */
async function sendSignal(signal, waits = 0) {
  const {type, path, body, idempotencyKey} = signal;
  let answer;
  try {
    const response = await ask(path, {method: "POST", body, raw: true, headers: {"Idempotency-Key": idempotencyKey}});
    answer = parseExcept(await response.text(), ["response"]);
  } catch (error) {
    const {status, message} = /** @type {Error & {status: number}} */ (error);
    if (status !== 412) throw error;
    // The first time, the form stays open, so that the signal can be corrected.
    if (waits === 0) throw Object.assign(new Error(`Rejected: ${message}`), {status});
    return {title: `${type} was rejected`, children: html`<${Failed} text=${message} />`};
  }
  if (answer.status === "pending")
    return {
      id: `pending ${waits}`,
      title: `The response to ${type} is pending`,
      button: "Wait again",
      children: html`<p>
          The run has the signal, but has not responded yet. Waiting again does not deliver it twice, and leaving this
          dialog does not withdraw it.
        </p>
        <${Field} label="Idempotency-Key" class="code" readonly value=${idempotencyKey} />`,
      run: () => sendSignal(signal, waits + 1),
    };
  const response = answer.response === undefined ? answer.response_base64 : indented(answer.response);
  if (response === undefined) return `The run ${cut(keyText(keyOf(answer)), 60)} has the signal.`;
  return {title: `The response to ${type}`, children: html`<pre tabindex="0">${response}</pre>`};
}

/** @type {(root: string, workflow: Workflow) => object} */
export function signalDialog(root, {name, input, signals, responses = {}}) {
  const types = signals.map(type => [type, responses[type] ? `${type}, with the response ${responses[type]}` : type]);
  /**
   * The keys of the requests that may have been executed. Sending one again must not deliver it twice.
   * @type {Map<string, string>}
   */
  const unknown = new Map();
  return {
    title: `Send a signal to a run of ${name}`,
    button: "Send",
    children: html`<${Select} name="type" label="Type" options=${types} />
      ${messageArea("signal", "Signal as JSON, which also determines the run's key", signals[0])}
      ${textArea("input", `Optional: a ${input} as JSON, to start the run if it does not exist`)}`,
    /** @param {FormData} form */
    async run(form) {
      const type = textIn(form, "type");
      const message = checkedJson(textIn(form, "signal"), "signal");
      const start = textIn(form, "input");
      const path = `${root}/signals/${encodeURIComponent(type)}?timeout_ms=${responseWaitMs}${start && "&start=true"}`;
      const body = start ? `{"input":${checkedJson(start, "input")},"signal":${message}}` : message;
      // A page without TLS has no `crypto.randomUUID`.
      const idempotencyKey = unknown.get(path + body) ?? `console-${crypto.getRandomValues(new Uint32Array(4)).join("-")}`;
      unknown.set(path + body, idempotencyKey);
      return sendSignal({type, path, body, idempotencyKey}).catch(error => {
        if (error.status === 412) unknown.delete(path + body);
        throw error;
      });
    },
  };
}

const reports = [
  ["heartbeat", "Heartbeat", "the task is still running; the text is its progress, and is optional"],
  ["result", "Result", "the task is done; the text is JSON, or empty if the task has no result"],
  ["failure", "Failure", "the run may try the task again; the text is the reason"],
  ["rejection", "Rejection", "the task must not be tried again; the text is the reason"],
];

/** @type {(state: {abandoned: boolean, cancelled?: boolean}) => string} */
function heartbeatText({abandoned, cancelled}) {
  if (abandoned) throw new Error("The run no longer waits for this attempt of the task.");
  return cancelled ? "The run has cancelled the task, which should stop." : "The heartbeat is recorded.";
}

/** @type {(root: string, workflow: Workflow) => object} */
export const taskDialog = (root, workflow) => ({
  title: `Report a task of ${workflow.name}`,
  button: "Report",
  children: html`<${Field} name="task" label="Token: the field “task” of the task that a worker has got" class="code" required autofocus />
    <fieldset>
      <legend>Report</legend>
      ${reports.map(
        ([value, title, text]) =>
          html`<${Tick} type="radio" name="kind" ...${{value, title, text}} checked=${value === "heartbeat"} />`,
      )}
    </fieldset>
    ${textArea("text", "Text")}`,
  /** @param {FormData} form */
  async run(form) {
    const [task, kind, text] = ["task", "kind", "text"].map(name => textIn(form, name));
    /** @param {string | object} body */
    const report = body => ask(`${root}/tasks`, {method: "POST", body});
    if (kind === "heartbeat") return heartbeatText(await report({task, heartbeat: text ? {progress: text} : {}}));
    if (kind !== "result") await report({task, [kind]: text});
    else await report(text ? `{"task":${JSON.stringify(task)},"result":${checkedJson(text, "result")}}` : {task});
    return `The ${kind} is reported. It has no effect if the run no longer waits for the task.`;
  },
});
