// SPDX-License-Identifier: BSD-3-Clause
// The key-value store.
import {
  Entry,
  isReadOnly,
  type Transaction,
  type TransactionResult,
  type Value,
  withEntries,
} from "./entry.ts";
import type { Query } from "./exchange.ts";
import { stringify } from "./json.ts";
import { pathSegment } from "./route.ts";
import { toBytes } from "./text.ts";
import type { ReadOptions, Request, Transport, WriteOptions } from "./transport.ts";
import { type Revision, readRevisions, type WatchOptions } from "./watch.ts";
import { fromWire, toWire } from "./wire.ts";

export interface GetOptions extends ReadOptions {
  /** Reads the state as of this revision. */
  revision?: bigint | number;
}

export interface ChangeOptions extends WriteOptions {
  /** Throws `Refused` with the status 412 unless the key last changed then. 0 means that it must not exist. */
  ifRevision?: bigint | number;
}

export interface PutOptions extends ChangeOptions {
  contentType?: string;
  /** The key expires after this time. */
  ttlMs?: number;
}

interface KeyPage {
  revision: bigint;
  entries: object[];
  next?: string;
}

function keyPath(key: string): string {
  return `/kv/${pathSegment("outside a transaction, a key", key)}`;
}

function conditionOf({ ifRevision }: ChangeOptions): Record<string, string> {
  if (ifRevision === undefined) return {};
  return BigInt(ifRevision) === 0n ? { "If-None-Match": "*" } : { "If-Match": `"${ifRevision}"` };
}

/**
 * The keys of a cluster, of a keyspace or of a shard. In a keyspace, revisions count for each shard, and a transaction
 * or a watch must stay within one: keys with the same tag, such as "{alice}/cart" and "{alice}/orders", do.
 */
export class Store {
  readonly #transport: Transport;
  readonly #root: string;
  readonly #shard: Query;

  constructor(transport: Transport, root: string, shard: Query = {}) {
    this.#transport = transport;
    this.#root = root;
    this.#shard = shard;
  }

  /** Returns `undefined` if the key does not exist. */
  async get(key: string, options: GetOptions = {}): Promise<Entry | undefined> {
    const { responses } = await this.txn(
      { success: [{ get: { key, revision: options.revision } }] },
      options,
    );
    return responses[0]?.get?.entries[0];
  }

  /** Returns the store's new revision, and the key's new version. */
  async put(
    key: string,
    value: Value,
    options: PutOptions = {},
  ): Promise<{ revision: bigint; version: number }> {
    const isText = typeof value === "string";
    if (!isText && !(value instanceof Uint8Array)) {
      throw new TypeError("a value must be a string or a Uint8Array; convert an object with JSON.stringify");
    }
    const type = options.contentType ?? (isText ? "text/plain; charset=utf-8" : "application/octet-stream");
    // A copy, because a retry must send the same bytes.
    const body = isText ? toBytes(value) : new Uint8Array(value);
    const headers = { "Content-Type": type, ...conditionOf(options) };
    const query = { ttl_ms: options.ttlMs };
    return this.#ask({ method: "PUT", path: keyPath(key), query, headers, body, effect: "write" }, options);
  }

  /** Returns whether the key has existed. */
  async delete(key: string, options: ChangeOptions = {}): Promise<boolean> {
    const request = {
      method: "DELETE",
      path: keyPath(key),
      headers: conditionOf(options),
      effect: "write",
    } as const;
    return (await this.#ask<{ deleted: number }>(request, options)).deleted > 0;
  }

  /** Checks and changes several keys atomically. */
  async txn(transaction: Transaction, options: ReadOptions & WriteOptions = {}): Promise<TransactionResult> {
    const request: Request = {
      method: "POST",
      path: "/txn",
      query: { consistency: options.local ? "local" : undefined },
      body: stringify(toWire(transaction)),
      effect: isReadOnly(transaction) ? undefined : "write",
    };
    return withEntries(await this.#ask(request, options));
  }

  /** Yields the entries with this prefix in order, all as of one revision of their shard. */
  async *list(prefix = "", options: GetOptions & { keysOnly?: boolean } = {}): AsyncGenerator<Entry, void> {
    const selection = {
      prefix,
      keys_only: options.keysOnly,
      consistency: options.local ? "local" : undefined,
    };
    let start: Query | undefined = { revision: options.revision };
    while (start) {
      const request = { method: "GET", path: "/kv", query: { ...selection, ...start } } as const;
      const page: KeyPage = await this.#ask(request, options);
      yield* page.entries.map((fields) => new Entry(fields));
      start = page.next ? { after: page.next } : undefined;
    }
  }

  /**
   * Follows one key, or those with a prefix. Each revision comes once and in order, across failures of nodes.
   * The iteration throws `Refused` if access is denied or the history is compacted.
   */
  async watch(
    keys: { key: string } | { prefix: string },
    { from, previous, signal }: WatchOptions = {},
  ): Promise<AsyncGenerator<Revision, void>> {
    if (typeof keys !== "object" || "key" in keys === "prefix" in keys) {
      throw new TypeError("a watch takes either { key } or { prefix }");
    }
    const first = from === undefined ? (await this.#revision(keys, signal)) + 1n : BigInt(from);
    return readRevisions(this.#transport, {
      path: `${this.#root}/watch`,
      query: { ...keys, previous, ...this.#shard },
      from: first === 0n ? 1n : first,
      isEstablished: from === undefined,
      signal,
    });
  }

  /** Reads the current revision with no more permission than the watch needs. */
  async #revision(
    keys: { key: string } | { prefix: string },
    signal: AbortSignal | undefined,
  ): Promise<bigint> {
    if ("key" in keys)
      return (await this.txn({ success: [{ get: { ...keys, keysOnly: true } }] }, { signal })).revision;
    const query = { ...keys, limit: 1, keys_only: true };
    return (await this.#ask<KeyPage>({ method: "GET", path: "/kv", query }, { signal })).revision;
  }

  async #ask<Result>(request: Request, options: WriteOptions): Promise<Result> {
    const placed = {
      ...request,
      path: this.#root + request.path,
      query: { ...request.query, ...this.#shard },
    };
    return fromWire((await this.#transport.send(placed, options)).json);
  }
}
