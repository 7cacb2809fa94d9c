// SPDX-License-Identifier: BSD-3-Clause
// A workflow's task queues, and the workers, groups and oldest tasks of the selected one. `root` is the workflow's path.
// @ts-expect-error The build fetches this module.
import {html} from "./preact-htm.js";
import {bytesOf, keyText, parseKey, percentEncoded} from "./bytes.js";
import {Failed, Table, Whole} from "./controls.js";
import {duration, number} from "./format.js";
import {usePolled} from "./loading.js";
import {Opener} from "./opener.js";
import {linkWith, Pager, place, useRevealed} from "./place.js";
import {limitsDialog, limitsText} from "./queue_limits.js";
import {may} from "./rights.js";
import {keyInUrl} from "./targets.js";

/**
 * @typedef {import("./queue_limits.js").Limits} Limits
 * @typedef {{waiting: number, running: number, oldest_ms: number, workers: number, idle_workers: number,
 *            groups: number, full: boolean, limits: Limits, types: {waiting: number, workers: number}[]}} Summary
 * @typedef {{type: string, running: number, free_slots: number, silent_ms: number}} Worker
 * @typedef {{waiting: number, running: number, limits: Limits}} Group
 * @typedef {{type: string, attempt: number, priority: number, waited_ms: number}} Task
 */

const pageRows = 25;

/** @type {(object: object, field: string) => unknown} */
const shown = (object, field) => html`<${Whole} text=${keyText(bytesOf(object, field)) || "–"} />`;

/** @param {Summary} queue */
function troubleOf({full, limits, types}) {
  if (full) return "full";
  if (limits.concurrency === 0) return "paused";
  return types.some(type => type.waiting > 0 && type.workers === 0) ? "no worker" : "";
}

/** @param {Worker} worker */
const workerRow = worker => html`<tr>
  <th scope="row" class="left wraps">${shown(worker, "name")} <small>${shown(worker, "id")}</small></th>
  <td class="left">${worker.type}</td>
  <td>${number(worker.running)}</td>
  <td>${number(worker.free_slots)}</td>
  <td>${duration(worker.silent_ms)}</td>
</tr>`;

/** @param {Task} task */
const taskRow = task => html`<tr>
  <th scope="row" class="left wraps"><a href=${linkWith({run: keyInUrl(bytesOf(task, "key"))})}>${shown(task, "key")}</a></th>
  <td class="left">${task.type}</td>
  <td class="left">${shown(task, "group")}</td>
  <td>${task.priority}</td>
  <td>${task.attempt}</td>
  <td>${duration(task.waited_ms)}</td>
</tr>`;

/** @type {(root: string, queue: string, limits: Limits, group?: string) => unknown} */
const changeButton = (root, queue, limits, group) =>
  may("admin") && html` <${Opener} quiet text="Change" dialog=${() => limitsDialog(root, queue, limits, group)} />`;

/** @param {{root: string, name: string}} props */
function QueueDetails({root, name}) {
  const from = encodeURIComponent(place().groups_from ?? "");
  /** @type {import("./loading.js").Loaded<{queue: Summary, workers: Worker[], groups: Group[], oldest: Task[], next: string | null}>} */
  const {data: answer, failed} = usePolled(`${root}/queue?queue=${percentEncoded(name)}&limit=${pageRows}&from=${from}`);
  const panel = useRevealed(name, Boolean(answer));
  if (!answer) return failed && html`<section id="queue"><${Failed} text=${failed} /></section>`;
  /** @param {Group} group */
  const groupRow = group => html`<tr>
    <th scope="row" class="left wraps">${shown(group, "name")}</th>
    <td>${number(group.waiting)}</td>
    <td>${number(group.running)}</td>
    <td class="left">${limitsText(group.limits)}${changeButton(root, name, group.limits, bytesOf(group, "name"))}</td>
  </tr>`;
  const unlisted = answer.queue.workers - answer.workers.length;
  return html`<section id="queue" ref=${panel}>
    <header><h2>The queue <${Whole} text=${keyText(name)} /></h2><a href=${linkWith({queue: "", groups_from: ""})}>Close</a></header>
    <${Failed} text=${failed} />
    <${Table} look="actors workers" head=${["Worker", "Type", "#Running", "#Free slots", "#Since its last claim"]} none="It has no worker.">
      ${answer.workers.map(workerRow)}
    <//>
    ${unlisted > 0 && html`<p class="dim">And ${number(unlisted)} more.</p>`}
    <${Table} look="actors groups" head=${["Group", "#Waiting", "#Running", "Own limits"]} none="No group has tasks or limits.">
      ${answer.groups.map(groupRow)}
    <//>
    <${Pager} name="groups_from" next=${answer.next} />
    <${Table} look="actors tasks" head=${["Oldest tasks, by run", "Type", "Group", "#Priority", "#Attempt", "#Waiting for"]} none="No task waits.">
      ${answer.oldest.map(taskRow)}
    <//>
  </section>`;
}

/** @param {{root: string}} props */
export function Queues({root}) {
  const {queues_from: from = "", queue: selected} = place();
  /** @type {import("./loading.js").Loaded<{queues: Summary[], next: string | null}>} */
  const {data: page, failed, code} = usePolled(`${root}/queues?limit=${pageRows}&from=${encodeURIComponent(from)}`);
  // The cluster has no queues until its upgrade is finished.
  if (code === "not_spoken") return null;
  if (!page) return failed && html`<section id="queues"><${Failed} text=${failed} /></section>`;
  /** @param {Summary} queue */
  function row(queue) {
    const name = bytesOf(queue, "name");
    return html`<tr key=${name} aria-current=${keyText(name) === selected ? "true" : undefined}>
      <th scope="row" class="left wraps">
        <a href=${linkWith({queue: keyText(name), groups_from: ""})}>${shown(queue, "name")}</a>
        ${" "}<span class="warn">${troubleOf(queue)}</span>
      </th>
      <td>${number(queue.waiting)}</td>
      <td>${number(queue.running)}</td>
      <td>${queue.waiting > 0 ? duration(queue.oldest_ms) : "–"}</td>
      <td>${number(queue.workers)}${queue.idle_workers > 0 && ` (${number(queue.idle_workers)} idle)`}</td>
      <td>${number(queue.groups)}</td>
      <td class="left">${limitsText(queue.limits)}${changeButton(root, name, queue.limits)}</td>
    </tr>`;
  }
  const head = ["Task queue", "#Waiting", "#Running", "#Oldest task", "#Workers", "#Groups", "Limits"];
  return html`<section id="queues">
      <${Table} look="actors" head=${head} none="No queue has tasks, workers or limits.">${page.queues.map(row)}<//>
      <${Pager} name="queues_from" next=${page.next} />
    </section>
    ${selected !== undefined && html`<${QueueDetails} root=${root} name=${parseKey(selected)} />`}`;
}
