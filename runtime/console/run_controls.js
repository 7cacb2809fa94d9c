// SPDX-License-Identifier: BSD-3-Clause
// The buttons that cancel, retry, terminate and erase one run, or all that a search finds.
// @ts-expect-error The build fetches this module.
import {html} from "./preact-htm.js";
import {bulkDialog} from "./bulk_dialog.js";
import {bytesOf, percentEncoded} from "./bytes.js";
import {Field, Tick} from "./controls.js";
import {plural} from "./format.js";
import {Refused} from "./node.js";
import {Opener} from "./opener.js";
import {go} from "./place.js";
import {may} from "./rights.js";
import {hasUnappliedFilter} from "./run_filters.js";
import {statusText} from "./run_list.js";
import {readRuns, searchText} from "./run_search.js";
import {isShown, keyInUrl, mayAt, targetText, workflowPath} from "./targets.js";

/**
 * @typedef {import("./run_search.js").Run} Run
 * @typedef {import("./run_search.js").Workflow} Workflow
 * @typedef {{verb: string, done: string, statuses: string[], effect: string, fields?: () => unknown}} Control
 */

const reasonField = () => html`<${Field} name="reason" label="Reason (optional)" />`;
const retryFields = () => html`<div>
  <${Tick} name="resend" value="true" title="Resend"
    text="also repeat the open questions and tasks, which may then take effect twice" />
  <${Tick} name="accept_changes" value="true" title="Accept changes"
    text="continue although the recorded steps would now send other messages" />
</div>`;

/** @type {Control[]} */
const controls = [
  {
    verb: "Retry",
    done: "retried",
    statuses: ["stopped"],
    effect: "A retried run continues from its last step.",
    fields: retryFields,
  },
  {
    verb: "Cancel",
    done: "asked to cancel",
    statuses: ["running", "stopped"],
    effect:
      "A cancelled run undoes its work and ends. A stopped one does so only after a retry; Terminate ends it at once.",
    fields: reasonField,
  },
  {
    verb: "Terminate",
    done: "terminated",
    statuses: ["running", "stopped"],
    effect: "A terminated run ends at once, without undoing its work.",
    fields: reasonField,
  },
  {
    verb: "Erase",
    done: "erased",
    statuses: ["completed", "failed", "cancelled", "terminated"],
    effect: "An erased run loses its result and its events, and its key can start again.",
  },
];

/** @type {(control: Control, workflow: Workflow, run?: Run) => boolean} */
function isOffered({verb, statuses}, workflow, run) {
  if (run && !statuses.includes(run.status)) return false;
  if (verb !== "Cancel") return may("admin");
  return (
    !run?.cancel_requested &&
    mayAt("write", workflow, {key: run && bytesOf(run, "key"), message: "quorate.workflow.Cancel"})
  );
}

/**
 * Returns the run, or null if it has been erased with the response.
 * @type {(control: Control, workflow: Workflow, key: string, request: import("./request.js").Request,
 *         form: FormData) => Promise<Run | null>}
 */
function sendControl({verb}, workflow, key, request, form) {
  const options = [...form]
    .filter(([, value]) => value)
    .map(([name, value]) => `&${name}=${encodeURIComponent(`${value}`)}`);
  return request
    .write(`${workflowPath(workflow)}/${verb.toLowerCase()}?key=${percentEncoded(key)}${options.join("")}`)
    .catch(error => (error instanceof Refused && error.code === "compacted" ? null : Promise.reject(error)));
}

/** @type {(control: Control, workflow: Workflow, run: Run) => import("./dialogs.js").Dialog} */
function controlDialog(control, workflow, shown) {
  const {verb, effect, fields} = control;
  const key = bytesOf(shown, "key");
  const isCancelled = verb === "Retry" && shown.cancel_requested;
  return {
    title: `${verb} the run ${keyInUrl(key)}`,
    button: `${verb} the run`,
    danger: verb !== "Retry",
    children: html`<p>${effect}</p>
      ${isCancelled && html`<p class="warn">This run was asked to cancel, so it will undo its work and end as cancelled.</p>`}
      ${fields?.()}`,
    async run(form, request) {
      const run = await sendControl(control, workflow, key, request, form);
      if (verb === "Retry" && run?.status === "stopped") return `The run has stopped again. ${run.reason ?? ""}`;
      if (verb === "Retry" && run?.status === "running") return "The run was retried. It stops again if the cause remains.";
      if (run && verb !== "Erase") return `The status of the run is now “${statusText(run)}”.`;
      if (!request.stopped && isShown("workflow", workflow)) go({run: ""});
      return "The run is erased.";
    },
  };
}

/** @type {(control: Control, workflow: Workflow, search: import("./run_search.js").Search) => import("./dialogs.js").Dialog} */
const controlAllDialog = (control, workflow, search) =>
  bulkDialog({
    title: `${control.verb} ${searchText(search)} of ${targetText(workflow)}`,
    button: `${control.verb} the runs`,
    danger: control.verb !== "Retry",
    children: control.fields?.(),
    async *find(read) {
      for (let from = /** @type {string | null} */ (""); from !== null;) {
        const page = await readRuns(read, workflow, search, {from, limit: 1000});
        yield* page.runs.filter(run => isOffered(control, workflow, run)).map(run => bytesOf(run, "key"));
        from = page.next;
      }
    },
    effect: count => `This concerns ${plural(count, "run")}, on all pages. ${control.effect}`,
    describe: changed => `${plural(changed, "run was", "runs were")} ${control.done}.`,
    change: (key, request, form) =>
      sendControl(control, workflow, key, request, form).then(
        () => true,
        // The run may have ended since it was listed.
        error => (error instanceof Refused && error.status === 412 ? false : Promise.reject(error)),
      ),
  });

const unappliedDialog = {
  title: "A filter is not applied yet",
  children: html`<p>Press Add for an attribute, and complete a date with its time. Or clear those fields.</p>`,
};

/** @param {{workflow: Workflow, run: Run}} props */
export const RunControls = ({workflow, run}) =>
  controls
    .filter(control => isOffered(control, workflow, run))
    .map(
      control =>
        html`<${Opener} key=${control.verb} text=${control.verb} dialog=${() => controlDialog(control, workflow, run)} />`,
    );

/** @param {{workflow: Workflow, search: import("./run_search.js").Search}} props */
export const AllRunsControls = ({workflow, search}) =>
  controls
    .filter(
      control =>
        control.statuses.includes(search.status === "overdue" ? "running" : search.status) && isOffered(control, workflow),
    )
    .map(
      control =>
        html`<${Opener} key=${control.verb} text="${control.verb} all"
          dialog=${() => (hasUnappliedFilter() ? unappliedDialog : controlAllDialog(control, workflow, search))} />`,
    );
