// SPDX-License-Identifier: BSD-3-Clause
// Lists the dead letters, timers, messages or consumers of all groups, which each have their own pages. It does not use the DOM.
import {parseExcept} from "./exact_json.js";
import {keyspacePath} from "./targets.js";

/**
 * @typedef {import("./exact_json.js").Json} Json
 * @typedef {import("./loading.js").Read} Read
 * @typedef {{table: string, keyspaces: string[], actor?: string}} Listing `table` is its route under /actors
 * @typedef {{keyspace: string, shard: number}} Group
 * @typedef {{group: Group, actor: string, id?: Json, key?: string, key_base64?: string, message?: string, body?: Json,
 *            body_base64?: string, time_ms?: number, due_ms?: number, reason?: string, keyspace?: string, queue?: string,
 *            types?: string[], lease_until_ms?: number, waiting_since_ms?: number | null, waiting_position?: Json}} Item
 *   `keyspace` is that of a message's receiver, if it is in another group.
 */

/** @param {string} text */
const parse = text => parseExcept(text, ["id", "body", "waiting_position"]);

/**
 * Returns the path of a request to one group, which ends with "?" or "&".
 * @type {(group: Group, route: string) => string}
 */
export const groupPath = ({keyspace, shard}, route) =>
  `${keyspacePath(keyspace)}/actors/${route}?${keyspace && `shard=${shard}&`}`;

/**
 * Yields the pages that are not empty, each with the cursor at which it begins.
 * @param {Read} read
 * @param {Listing} listing
 * @param {number} limit
 * @returns {AsyncGenerator<{cursor: string, items: Item[]}>}
 */
async function* groupPages(read, {table, keyspaces, actor}, limit, cursor = "") {
  const [firstKeyspace, firstShard = "0", firstFrom = ""] = cursor.split("/");
  const query = `limit=${limit}${actor ? `&actor=${encodeURIComponent(actor)}` : ""}`;
  /** @param {string} path */
  const pagesAt = path => read(path, {parse}).then(answer => answer.shards ?? [{shard: 0, ...answer}]);
  for (const keyspace of keyspaces.toSorted().filter(name => name >= firstKeyspace))
    for (let page of await pagesAt(`${keyspacePath(keyspace)}/actors/${table}?${query}`)) {
      const group = {keyspace, shard: page.shard};
      const distance = keyspace === firstKeyspace ? group.shard - Number(firstShard) : 1;
      if (distance < 0) continue;
      for (let from = distance === 0 ? firstFrom : ""; from !== null; from = page.next) {
        if (from) [page] = await pagesAt(`${groupPath(group, table)}${query}&from=${encodeURIComponent(from)}`);
        const items = page[table].map((/** @type {object} */ item) => ({...item, group}));
        if (items.length > 0) yield {cursor: `${keyspace}/${group.shard}/${from}`, items};
      }
    }
}

const itemsPerPage = 25;

/** @type {(read: Read, listing: Listing, cursor?: string) => Promise<{items: Item[], next: string | null}>} */
export async function readBacklog(read, listing, cursor) {
  const items = [];
  for await (const page of groupPages(read, listing, itemsPerPage, cursor)) {
    if (items.length >= itemsPerPage) return {items, next: page.cursor};
    items.push(...page.items);
  }
  return {items, next: null};
}

/** @type {(read: Read, listing: Listing) => AsyncGenerator<Item>} */
export async function* wholeBacklog(read, listing) {
  for await (const {items} of groupPages(read, listing, 1000)) yield* items;
}
