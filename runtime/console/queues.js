// SPDX-License-Identifier: BSD-3-Clause
// A workflow's task queues, and the workers, groups and oldest tasks of the selected one. `root` is the workflow's path.
// @ts-expect-error The build fetches this module.
import {html, useState} from "./preact-htm.js";
import {openDialog} from "./actions.js";
import {bytesOf, keyText, percentEncoded} from "./bytes.js";
import {Failed, Pager, Quiet, Table} from "./controls.js";
import {cut, duration, number} from "./format.js";
import {usePolled} from "./loading.js";
import {limitsDialog, limitsText} from "./queue_limits.js";

/**
 * @typedef {import("./queue_limits.js").Limits} Limits
 * @typedef {{waiting: number, running: number, oldest_ms: number, workers: number, idle_workers: number,
 *            groups: number, full: boolean, limits: Limits, types: {waiting: number, workers: number}[]}} Summary
 * @typedef {{type: string, running: number, free_slots: number, silent_ms: number}} Worker
 * @typedef {{waiting: number, running: number, limits: Limits}} Group
 * @typedef {{type: string, attempt: number, priority: number, waited_ms: number}} Task
 */

const pageRows = 25;

/** @type {(object: object, field: string) => string} */
const shown = (object, field) => cut(keyText(bytesOf(object, field)), 60) || "–";

/** @param {Summary} queue */
function troubleOf({full, limits, types}) {
  if (full) return "full";
  if (limits.concurrency === 0) return "paused";
  return types.some(type => type.waiting > 0 && type.workers === 0) ? "no worker" : "";
}

/** @param {Worker} worker */
const workerRow = worker => html`<tr>
  <th scope="row" class="left">${shown(worker, "name")} <small>${cut(shown(worker, "id"), 8)}</small></th>
  <td class="left">${worker.type}</td>
  <td>${number(worker.running)}</td>
  <td>${number(worker.free_slots)}</td>
  <td>${duration(worker.silent_ms)}</td>
</tr>`;

/** @param {Task} task */
const taskRow = task => html`<tr>
  <th scope="row" class="left">${shown(task, "key")}</th>
  <td class="left">${task.type}</td>
  <td class="left">${shown(task, "group")}</td>
  <td>${task.priority}</td>
  <td>${task.attempt}</td>
  <td>${duration(task.waited_ms)}</td>
</tr>`;

/** @type {(root: string, queue: string, limits: Limits, group?: string) => unknown} */
const changeButton = (root, queue, limits, group) =>
  html` <${Quiet} act=${() => openDialog(limitsDialog(root, queue, limits, group))}>Change…<//>`;

/** @param {{root: string, name: string, mayChange: boolean}} props */
function QueueDetails({root, name, mayChange}) {
  const [from, setFrom] = useState("");
  const {answer, problem} = usePolled(`${root}/queue?queue=${percentEncoded(name)}&limit=${pageRows}&from=${from}`);
  if (!answer) return problem && html`<${Failed} text=${problem} />`;
  /** @param {Group} group */
  const groupRow = group => html`<tr>
    <th scope="row" class="left">${shown(group, "name")}</th>
    <td>${number(group.waiting)}</td>
    <td>${number(group.running)}</td>
    <td class="left">${limitsText(group.limits)}${mayChange && changeButton(root, name, group.limits, bytesOf(group, "name"))}</td>
  </tr>`;
  const unlisted = answer.queue.workers - answer.workers.length;
  return html`<section id="queue">
    <h2>The queue ${cut(keyText(name), 60)}</h2>
    <${Table} look="actors workers" head=${["Worker", "Type", "#Running", "#Free slots", "#Since its last claim"]} none="It has no worker.">
      ${answer.workers.map(workerRow)}
    <//>
    ${unlisted > 0 && html`<p class="dim">And ${number(unlisted)} more.</p>`}
    <${Table} look="actors groups" head=${["Group", "#Waiting", "#Running", "Own limits"]} none="No group has tasks or limits.">
      ${answer.groups.map(groupRow)}
    <//>
    <${Pager} from=${from} next=${answer.next} go=${setFrom} />
    <${Table} look="actors tasks" head=${["Oldest tasks, by run", "Type", "Group", "#Priority", "#Attempt", "#Waiting for"]} none="No task waits.">
      ${answer.oldest.map(taskRow)}
    <//>
  </section>`;
}

/** @param {{root: string, mayChange: boolean}} props */
export function Queues({root, mayChange}) {
  const [from, setFrom] = useState("");
  const [selected, select] = useState(null);
  const {answer: page, problem, code} = usePolled(`${root}/queues?limit=${pageRows}&from=${from}`);
  // The user may read only some runs, or the cluster has no queues yet.
  if (code === "forbidden" || code === "not_spoken") return null;
  if (!page) return problem && html`<${Failed} text=${problem} />`;
  /** @param {Summary} queue */
  function row(queue) {
    const name = bytesOf(queue, "name");
    return html`<tr key=${name}>
      <th scope="row" class="left">
        <${Quiet} act=${() => select(name === selected ? null : name)} aria-expanded=${name === selected}>${shown(queue, "name")}<//>
        ${" "}<span class="warn">${troubleOf(queue)}</span>
      </th>
      <td>${number(queue.waiting)}</td>
      <td>${number(queue.running)}</td>
      <td>${queue.waiting > 0 ? duration(queue.oldest_ms) : "–"}</td>
      <td>${number(queue.workers)}${queue.idle_workers > 0 && ` (${number(queue.idle_workers)} idle)`}</td>
      <td>${number(queue.groups)}</td>
      <td class="left">${limitsText(queue.limits)}${mayChange && changeButton(root, name, queue.limits)}</td>
    </tr>`;
  }
  const head = ["Task queue", "#Waiting", "#Running", "#Oldest task", "#Workers", "#Groups", "Limits"];
  return html`<section id="queues">
      <${Table} look="actors" head=${head} none="No queue has tasks, workers or limits.">${page.queues.map(row)}<//>
      <${Pager} from=${from} next=${page.next} go=${setFrom} />
    </section>
    ${selected !== null && html`<${QueueDetails} key=${selected} root=${root} name=${selected} mayChange=${mayChange} />`}`;
}
