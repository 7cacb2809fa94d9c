// SPDX-License-Identifier: BSD-3-Clause
// A dialog that changes many things. It finds and counts them first, and then changes exactly those.
// @ts-expect-error The build fetches this module.
import {html} from "./preact-htm.js";
import {Failed} from "./controls.js";
import {useLoaded} from "./loading.js";

/**
 * @template T
 * @typedef {object} Bulk
 * @property {(read: import("./loading.js").Read) => AsyncIterable<T>} find
 * @property {(count: number) => string} effect says what will happen to so many
 * @property {(changed: number) => string} describe says what has happened to so many
 * @property {(item: T, request: import("./request.js").Request, form: FormData) => Promise<boolean>} change
 *   returns false if the item needed no change
 */

/** @param {{find: Bulk<unknown>["find"], effect: Bulk<unknown>["effect"], shown: {items?: unknown[], isBusy?: boolean}}} props */
function Count({find, effect, shown}) {
  const {data, failed} = useLoaded(async read => {
    const items = [];
    for await (const item of find(read)) items.push(item);
    return items;
  }, []);
  // The list stays as it was confirmed while the dialog works through it.
  if (!shown.isBusy) shown.items = data;
  const count = shown.items?.length;
  return html`<p data-count=${count}>${count === undefined ? "Counting…" : effect(count)}</p><${Failed} text=${failed} />`;
}

/**
 * @template T
 * @param {import("./dialogs.js").Dialog & Bulk<T>} bulk
 * @returns {import("./dialogs.js").Dialog}
 */
export function bulkDialog({find, effect, describe, change, children, ...dialog}) {
  /** @type {{items?: T[], isBusy?: boolean}} */
  const shown = {};
  return {
    ...dialog,
    children: html`<${Count} ...${{find, effect, shown}} />${children}`,
    async run(form, request) {
      const {items} = shown;
      if (!items) throw new Error("Nothing was changed, because the count was not known yet.");
      shown.isBusy = true;
      return request
        .forEach({items, total: items.length, describe}, item => change(item, request, form))
        .finally(() => (shown.isBusy = false));
    },
  };
}
