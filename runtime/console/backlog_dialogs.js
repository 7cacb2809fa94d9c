// SPDX-License-Identifier: BSD-3-Clause
// The dialogs that repair the work that waits in groups: dead letters, timers, messages and consumers.
// @ts-expect-error The build fetches this module.
import {html} from "./preact-htm.js";
import {groupPath, wholeBacklog} from "./backlog_store.js";
import {bulkDialog} from "./bulk_dialog.js";
import {bytesOf, keyText, percentEncoded} from "./bytes.js";
import {plural} from "./format.js";
import {keyInUrl} from "./targets.js";

/**
 * @typedef {import("./backlog_store.js").Item} Item
 * @typedef {import("./dialogs.js").Dialog} Dialog
 * @typedef {{verb: string, done: string, noun: string, method: string, route: string, effect: string}} Repair
 */

/** @type {(route: string, noun: string, effect: string) => Repair} */
const discard = (route, noun, effect) => ({verb: "Discard", done: "discarded", noun, method: "DELETE", route, effect});

/** @type {Record<string, Repair[]>} by table */
export const repairs = {
  dead_letters: [
    {
      verb: "Retry",
      done: "sent again",
      noun: "dead letter",
      method: "POST",
      route: "retry",
      effect: "A retried message runs after those that have overtaken it. If it fails again, it returns to this list.",
    },
    discard("dead_letters", "dead letter", "A discarded message never runs."),
  ],
  timers: [discard("timers", "timer", "A discarded timer never runs.")],
  inbox: [discard("inbox", "message", "A discarded message never runs.")],
  outbox: [
    discard("outbox", "message", "A discarded message is not sent, but one that is on its way may still take effect."),
  ],
};

/** @param {Item} item */
export const hasKey = item => item.key !== undefined || item.key_base64 !== undefined;

/** @param {import("./backlog_store.js").Group} group */
export const groupText = ({keyspace, shard}) => (keyspace ? `${keyspace}, shard ${shard}` : "(group 0)");

/** @param {Item} item */
export const itemText = item =>
  `${item.message} for ${hasKey(item) ? `${keyInUrl(bytesOf(item, "key"))} of ` : ""}${item.actor}`;

/** @type {(repair: Repair, item: Item) => string} */
function repairPath({route}, item) {
  // The actor and the key keep an ID from meaning another message after a split.
  const key = hasKey(item) ? `&key=${percentEncoded(bytesOf(item, "key"))}` : "";
  const which = item.id === undefined ? `timer=${percentEncoded(bytesOf(item, "timer"))}` : `id=${item.id}`;
  return `${groupPath(item.group, route)}actor=${encodeURIComponent(item.actor)}${key}&${which}`;
}

/** @type {(repair: Repair, item: Item, request: import("./request.js").Request) => Promise<boolean>} */
const applyRepair = async (repair, item, request) =>
  (await request.write(repairPath(repair, item), {method: repair.method})).count > 0;

/** @type {(repair: Repair, item: Item) => Dialog} */
export const repairDialog = (repair, item) => ({
  id: `${repair.method} ${repairPath(repair, item)}`,
  title: `${repair.verb} the ${repair.noun} ${itemText(item)}`,
  button: repair.verb,
  danger: repair.method === "DELETE",
  children: html`<p>${repair.effect}</p>`,
  run: async (_, request) =>
    (await applyRepair(repair, item, request))
      ? `The ${repair.noun} was ${repair.done}.`
      : `Nothing was done: the ${repair.noun} is no longer there.`,
});

/** @type {(repair: Repair, listing: import("./backlog_store.js").Listing) => Dialog} */
export const repairAllDialog = (repair, listing) =>
  bulkDialog({
    title: `${repair.verb} all ${repair.noun}s of this list`,
    button: `${repair.verb} all`,
    danger: repair.method === "DELETE",
    find: read => wholeBacklog(read, listing),
    effect: count => `This concerns ${plural(count, repair.noun)}, on all pages. ${repair.effect}`,
    describe: changed => `${plural(changed, `${repair.noun} was`, `${repair.noun}s were`)} ${repair.done}.`,
    change: (item, request) => applyRepair(repair, item, request),
  });

/** @param {Item} cursor */
export const consumerText = cursor => `${keyText(bytesOf(cursor, "consumer"))} of ${cursor.actor}`;

/** @param {Item} cursor */
const consumerQuery = cursor =>
  `actor=${encodeURIComponent(cursor.actor)}&consumer=${percentEncoded(bytesOf(cursor, "consumer"))}`;

/** @type {(cursor: Item) => Dialog} */
export const skipDialog = cursor => ({
  title: `Let ${consumerText(cursor)} skip the event ${cursor.waiting_position} in ${groupText(cursor.group)}`,
  button: "Skip",
  danger: true,
  children: html`<p>This is the oldest event that waits for the consumer. It will never handle it.</p>`,
  async run(_, request) {
    const {count} = await request.write(
      `${groupPath(cursor.group, "skip")}${consumerQuery(cursor)}&position=${cursor.waiting_position}`,
    );
    return count > 0 ? "The event was skipped." : "Nothing was done: the event no longer waits.";
  },
});

/** @type {(cursor: Item) => Dialog} */
export const deleteConsumerDialog = cursor =>
  bulkDialog({
    title: `Delete the consumer ${consumerText(cursor)} in ${cursor.group.keyspace || "group 0"}`,
    button: "Delete",
    danger: true,
    async *find(read) {
      for await (const other of wholeBacklog(read, {
        table: "consumers",
        keyspaces: [cursor.group.keyspace],
        actor: cursor.actor,
      }))
        if (consumerQuery(other) === consumerQuery(cursor)) yield other.group;
    },
    effect: count =>
      `This deletes its cursors in ${plural(count, "group")}. Stop its workers first, or they begin again at the oldest event.`,
    describe: changed => `${plural(changed, "cursor was", "cursors were")} deleted.`,
    change: async (group, request) =>
      (await request.write(groupPath(group, "consumers") + consumerQuery(cursor), {method: "DELETE"})).count > 0,
  });

const switches = {
  Pause: {done: "paused", effect: "Their timers and messages wait, so workflow runs do too. Clients' commands still run."},
  Resume: {done: "resumed", effect: "The timers that have become due run at once."},
};

/** @type {(verb: keyof typeof switches, keyspace: string, shards: number[]) => Dialog} */
export const pauseDialog = (verb, keyspace, shards) => ({
  title: `${verb} the actors of ${keyspace || "group 0"}`,
  button: verb,
  danger: verb === "Pause",
  children: html`<p>This concerns ${plural(shards.length, "group")}. ${switches[verb].effect}</p>`,
  run(_, request) {
    /** @param {number} changed */
    const describe = changed => `${plural(changed, "group is", "groups are")} ${switches[verb].done}.`;
    return request.forEach({items: shards, total: shards.length, describe}, async shard => {
      await request.write(groupPath({keyspace, shard}, verb.toLowerCase()));
      return true;
    });
  },
});
