// SPDX-License-Identifier: BSD-3-Clause
// Follows the changes of keys.
import { Entry } from "./entry.ts";
import { type Query, target } from "./exchange.ts";
import { follow } from "./server_events.ts";
import type { Transport } from "./transport.ts";
import { fromWire } from "./wire.ts";

export type KeyChange =
  | { type: "put"; key: string; entry: Entry; previous?: Entry }
  | { type: "delete"; key: string; previous?: Entry };

/** All changes that one command has made to the watched keys. */
export interface Revision {
  revision: bigint;
  changes: KeyChange[];
}

export interface WatchOptions {
  /** The first revision. The default is the next. */
  from?: bigint | number;
  /** Adds the entries from before the changes. */
  previous?: boolean;
  signal?: AbortSignal;
}

export interface Watch {
  path: string;
  query: Query;
  from: bigint;
  /** The cluster has reported the revision before `from`. */
  isEstablished: boolean;
  signal: AbortSignal | undefined;
}

function changeFrom(json: unknown): KeyChange {
  const { key, entry, previous } = fromWire<{ key: string; entry?: Entry; previous?: Entry }>(json);
  const before = previous && { previous: new Entry(previous) };
  return entry
    ? { type: "put", key: entry.key, entry: new Entry(entry), ...before }
    : { type: "delete", key, ...before };
}

export async function* readRevisions(transport: Transport, watch: Watch): AsyncGenerator<Revision, void> {
  let { from, isEstablished: isReached } = watch;
  // A large revision comes in parts, of which only the last has an ID. A new stream repeats them all.
  let changes: KeyChange[] = [];
  const request = () => {
    changes = [];
    // A node waits for a future `from`, but refuses an ID that its cluster has not reached.
    const headers = isReached ? { "Last-Event-ID": String(from - 1n) } : undefined;
    return { path: target(watch.path, { ...watch.query, from }), headers };
  };
  for await (const { id, data } of follow(transport, { ...watch, request })) {
    for (const change of (data as { events?: unknown[] } | undefined)?.events ?? [])
      changes.push(changeFrom(change));
    if (id === undefined || id + 1n < from) continue;
    [from, isReached] = [id + 1n, true];
    if (changes.length > 0) yield { revision: id, changes: changes.splice(0) };
  }
}
