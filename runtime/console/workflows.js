// SPDX-License-Identifier: BSD-3-Clause
// The tab "Workflows": a page of one workflow's runs, the steps of the selected run, and its task queues.
// @ts-expect-error The build fetches this module.
import {html, useState} from "./preact-htm.js";
import {openDialog} from "./actions.js";
import {encode, keyText, percentEncoded} from "./bytes.js";
import {Failed, Field, Pager, Quiet, Select, Table} from "./controls.js";
import {clock, cut, duration} from "./format.js";
import {usePolled} from "./loading.js";
import {ask} from "./node.js";
import {Queues} from "./queues.js";
import {RunTimeline} from "./run_timeline.js";
import {keyOf, signalDialog, startDialog, taskDialog} from "./workflow_dialogs.js";

/**
 * @typedef {import("./exact_json.js").Json} Json
 * @typedef {import("./run_timeline.js").Step} Step
 * @typedef {{key?: string, key_base64?: string, status: string, status_text?: string, reason?: string,
 *            started_ms: number, ended_ms?: number, waiting?: Step, input?: Json, result?: Json,
 *            status_value?: Json, steps?: Step[], problem?: string, trace?: string}} Run
 * @typedef {import("./workflow_dialogs.js").Workflow} Workflow
 */

const textMax = 300;
const statuses = ["running", "stopped", "completed", "failed", "cancelled", "terminated"];
const jsonFields = ["input", "status_value", "result", "body"];

/** @type {(root: string, key: string, verb: "Cancel" | "Retry" | "Erase", effect: string, done?: () => void) => unknown} */
function control(root, key, verb, effect, done) {
  const dialog = {
    title: `${verb} the run ${cut(keyText(key), 60)}`,
    button: `${verb} the run`,
    danger: verb !== "Retry",
    children: html`<p>${effect}</p>`,
    async run() {
      const run = await ask(`${root}/${verb.toLowerCase()}?key=${percentEncoded(key)}`, {method: "POST"});
      done?.();
      return verb === "Erase" ? "The run is erased." : `The status of the run is now "${run.status}".`;
    },
  };
  return html` <${Quiet} act=${() => openDialog(dialog)}>${verb}<//>`;
}

/** @type {(root: string, query: string, verb: "Cancel" | "Retry", selection: string) => unknown} */
function controlAll(root, query, verb, selection) {
  const dialog = {
    title: `${verb} all runs of this list`,
    button: `${verb} the runs`,
    danger: verb === "Cancel",
    children: html`<p>This concerns ${selection}, on all pages. Keep this tab open until it has finished.</p>`,
    async run() {
      let accepted = 0;
      for (let from = ""; from !== null; ) {
        const page = await ask(`${root}/runs?limit=1000&from=${from}&${query}`);
        for (const run of page.runs) {
          try {
            await ask(`${root}/${verb.toLowerCase()}?key=${percentEncoded(keyOf(run))}`, {method: "POST"});
            accepted += 1;
          } catch (error) {
            // The run may have ended since it was listed.
            if (/** @type {{status?: number}} */ (error).status !== 412) throw error;
          }
        }
        from = page.next;
      }
      return `Runs that have accepted it: ${accepted}.`;
    },
  };
  return html` <${Quiet} act=${() => openDialog(dialog)}>${verb} all<//>`;
}

/** @param {{root: string, runKey: string, mayChange: boolean, erased: () => void}} props */
function RunSteps({root, runKey, mayChange, erased}) {
  // The details need `admin`, and each refusal is audited.
  const details = mayChange ? "&details=true" : "";
  /** @type {{answer?: Run, problem?: string}} */
  const {answer: run, problem} = usePolled(`${root}/run?key=${percentEncoded(runKey)}${details}`, jsonFields);
  if (!run) return problem && html`<${Failed} text=${problem} />`;
  const facts = {
    Input: run.input,
    "Status value": run.status_value,
    Result: run.result,
    Reason: run.reason,
    Problem: run.problem === run.reason ? undefined : run.problem,
    "Trace ID": run.trace,
  };
  return html`<section id="run">
    <h2>${keyText(runKey)} <small>${run.status}</small></h2>
    ${Object.entries(facts).map(([name, text]) => text && html`<p>${name}: ${cut(text, 4 * textMax)}</p>`)}
    <p>
      ${!run.ended_ms && control(root, runKey, "Cancel", "The run is asked to undo its work and end.")}
      ${mayChange && run.status === "stopped" && control(root, runKey, "Retry", "The run continues from its last step.")}
      ${mayChange && run.ended_ms && control(root, runKey, "Erase", "The run and its result are erased, and its key can start again.", erased)}
    </p>
    ${
      run.steps
        ? html`<${RunTimeline} steps=${run.steps} hasQuestions=${mayChange} />`
        : html`<p>The input and the steps need the right to read all keys of the workflow.</p>`
    }
  </section>`;
}

/** @param {{root: string, query: string, mayChange: boolean}} props */
function RunList({root, query, mayChange}) {
  const [from, setFrom] = useState("");
  const [selected, select] = useState(null);
  const {answer: page, problem} = usePolled(`${root}/runs?limit=25&from=${from}&${query}`, jsonFields);
  if (!page) return problem && html`<${Failed} text=${problem} />`;
  /** @param {Run} run */
  const row = run => html`<tr key=${keyOf(run)}>
    <th scope="row" class="left"><${Quiet} act=${() => select(keyOf(run))}>${cut(keyText(keyOf(run)), 60) || '""'}<//></th>
    <td class=${run.status === "stopped" ? "left warn" : "left"}>${run.status}</td>
    <td class="left">${clock(run.started_ms)}</td>
    <td class="left">${run.waiting?.step ?? "–"}</td>
    <td>${run.waiting ? duration(run.waiting.waited_ms) : "–"}</td>
    <td class="left">${cut(run.reason ?? run.status_text ?? "–", textMax)}</td>
  </tr>`;
  const head = ["Key", "Status", "Started", "Waits in", "#For", "Text or reason"];
  return html`<section id="runs">
      <${Table} look="actors" head=${head} none="No run on this page matches.">${page.runs.map(row)}<//>
      <${Pager} from=${from} next=${page.next} go=${setFrom} />
    </section>
    ${selected !== null && html`<${RunSteps} root=${root} runKey=${selected} mayChange=${mayChange} erased=${() => select(null)} />`}`;
}

/** @param {{workflows: Workflow[], view: {keyspaces: {name: string, machine?: string}[]}, mayChange: boolean}} props */
export function Workflows({workflows, view, mayChange}) {
  // A workflow whose class names no keyspace can have runs in any.
  const anywhere = ["", ...view.keyspaces.filter(one => one.machine === "services").map(one => one.name)];
  const places = workflows.flatMap(({name, keyspace}) =>
    (keyspace === undefined ? anywhere : [keyspace]).map(place =>
      place ? [`/keyspaces/${place}/workflows/${name}`, `${name} in ${place}`] : [`/workflows/${name}`, name],
    ),
  );
  const [{root, status, prefix}, setFilter] = useState({root: places[0][0], status: "", prefix: ""});
  const workflow = workflows.find(({name}) => root.endsWith(`/workflows/${name}`)) ?? workflows[0];
  /** @type {(dialog: typeof startDialog, text: string) => unknown} */
  const opener = (dialog, text) => html`<button onClick=${() => openDialog(dialog(root, workflow))}>${text}</button>`;
  /** @param {Event & {currentTarget: HTMLFormElement}} event */
  function filter(event) {
    event.preventDefault();
    const form = new FormData(event.currentTarget);
    setFilter({root: form.get("root"), status: form.get("status"), prefix: form.get("prefix")});
  }
  const query = `status=${status}&prefix=${percentEncoded(encode(prefix))}`;
  const selection = prefix ? `the ${status} runs whose key begins with "${prefix}"` : `all ${status} runs`;
  return html`<section>
      <form class="ask" onChange=${filter} onSubmit=${filter}>
        <${Select} label="Workflow" name="root" options=${places} now=${root} />
        <${Select} label="Status" name="status" options=${[["", "any"], ...statuses.map(one => [one])]} now=${status} />
        <${Field} label="Key begins with" name="prefix" />
      </form>
      <div class="ask">
        ${opener(startDialog, "Start a run…")} ${workflow.signals.length > 0 && opener(signalDialog, "Send a signal…")}
        ${opener(taskDialog, "Report a task…")}
      </div>
      <p id="all-runs">
        ${mayChange && ["running", "stopped"].includes(status) && controlAll(root, query, "Cancel", selection)}
        ${mayChange && status === "stopped" && controlAll(root, query, "Retry", selection)}
      </p>
    </section>
    <${RunList} key=${root + query} root=${root} query=${query} mayChange=${mayChange} />
    <${Queues} key=${root} root=${root} mayChange=${mayChange} />`;
}
