// SPDX-License-Identifier: BSD-3-Clause
// The limits of a task queue or of one of its groups: as text, and the dialog that changes them.
// @ts-expect-error The build fetches this module.
import {html} from "./preact-htm.js";
import {keyText, percentEncoded} from "./bytes.js";
import {Field} from "./controls.js";
import {number} from "./format.js";

/**
 * @typedef {{concurrency: number | null, rate: string | null, group_concurrency?: number | null,
 *            group_rate?: string | null, waiting_max?: number}} Limits
 */

/** @type {{name: keyof Limits, label: string, isCount: boolean}[]} */
const fields = [
  {name: "concurrency", label: "Tasks at once; 0 pauses them", isCount: true},
  {name: "rate", label: "Tasks that begin in a period, such as 10/s or 100/min", isCount: false},
  {name: "group_concurrency", label: "Tasks at once in each group", isCount: true},
  {name: "group_rate", label: "Tasks that begin in a period in each group", isCount: false},
  {name: "waiting_max", label: "Waiting tasks at which no more runs start", isCount: true},
];

/** @type {(concurrency?: number | null, rate?: string | null) => string} */
const pairText = (concurrency, rate) =>
  [typeof concurrency === "number" && `${number(concurrency)} at once`, rate].filter(Boolean).join(", ");

/**
 * Such as "8 at once; each group: 2 at once, 10/s".
 * @param {Limits} limits
 */
export function limitsText(limits) {
  const ofGroups = pairText(limits.group_concurrency, limits.group_rate);
  const parts = [pairText(limits.concurrency, limits.rate), ofGroups && `each group: ${ofGroups}`];
  return parts.filter(Boolean).join("; ") || "none";
}

/**
 * @param {string} root the workflow's path
 * @param {import("./bytes.js").Bytes} queue
 * @param {Limits} limits the present ones
 * @param {import("./bytes.js").Bytes} [group]
 * @returns {import("./dialogs.js").Dialog}
 */
export function limitsDialog(root, queue, limits, group) {
  const present = fields.filter(({name}) => name in limits);
  const ofGroup = group === undefined ? "" : `the group "${keyText(group)}" in `;
  const whenEmpty = group === undefined ? "restores the default" : "leaves the queue's limit for each group";
  /** @param {keyof Limits} name */
  const textOf = name => `${limits[name] ?? ""}`;
  /** @param {(typeof fields)[number]} field */
  const input = ({name, label, isCount}) =>
    html`<${Field} name=${name} label=${label} defaultValue=${textOf(name)} ...${isCount ? {type: "number", min: 0} : {}} />`;
  return {
    title: `Change the limits of ${ofGroup}the queue ${keyText(queue)}`,
    button: "Change",
    children: html`<p>Limits hold for the whole cluster, and take effect at once. An empty field ${whenEmpty}.</p>
      ${present.map(input)}`,
    async run(form, request) {
      // Only the edited fields are sent, so that another administrator's change of the others stays.
      const edited = present.flatMap(({name, isCount}) => {
        const text = `${form.get(name)}`.trim();
        const value = isCount ? Number(text) : text;
        return text === textOf(name) ? [] : [[name, text === "" ? null : value]];
      });
      if (edited.length === 0) return "The limits are unchanged.";
      const selection = `queue=${percentEncoded(queue)}${group === undefined ? "" : `&group=${percentEncoded(group)}`}`;
      await request.write(`${root}/queue?${selection}`, {method: "PATCH", body: Object.fromEntries(edited), key: null});
      return "The limits are changed.";
    },
  };
}
