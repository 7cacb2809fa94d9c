// SPDX-License-Identifier: BSD-3-Clause
// The entries of the key-value store, and its transactions.
import { parse } from "./json.ts";
import { toText } from "./text.ts";

type Integer = bigint | number;
export type Value = string | Uint8Array;

/** A key with its value. */
export class Entry {
  declare readonly key: string;
  /** Empty if only keys were requested. */
  readonly value: Uint8Array = new Uint8Array();
  declare readonly createRevision: bigint;
  /** Pass it as `ifRevision` to write only if the key has not changed since. */
  declare readonly modRevision: bigint;
  /** Counts the key's writes since it was created. */
  declare readonly version: number;
  declare readonly lease?: bigint;
  declare readonly ttlMs?: number;
  declare readonly contentType?: string;

  constructor(fields: object) {
    Object.assign(this, fields);
  }

  get text(): string {
    return toText(this.value);
  }

  /** Parses the value. An integer that a number cannot hold becomes a bigint. */
  json(): unknown {
    return parse(this.text);
  }
}

/** `to` is exclusive. */
export type KeyRange = { key: string } | { prefix: string } | { from: string; to?: string };

export type Comparison = KeyRange & { is: "=" | "!=" | "<" | ">" } & (
    | { value: Value }
    | { version: Integer }
    | { createRevision: Integer }
    | { modRevision: Integer }
    | { lease: Integer }
  );

export type Operation =
  | {
      put: {
        key: string;
        value: Value;
        contentType?: string;
        ttlMs?: number;
        lease?: Integer;
        previous?: boolean;
      };
    }
  | { get: KeyRange & { limit?: number; revision?: Integer; keysOnly?: boolean; countOnly?: boolean } }
  | { delete: (KeyRange | { all: true }) & { previous?: boolean; inParts?: boolean } }
  | { txn: Transaction };

/** If all comparisons hold, the operations of `success` run; otherwise those of `failure` do. */
export interface Transaction {
  compare?: readonly Comparison[];
  success?: readonly Operation[];
  failure?: readonly Operation[];
}

export interface TransactionResult {
  succeeded: boolean;
  revision: bigint;
  /** One for each operation that has run. */
  responses: {
    put?: { version: number; previous?: Entry };
    get?: { count: number; more?: boolean; entries: Entry[] };
    delete?: { deleted: number; more?: boolean; previous?: Entry[] };
    txn?: TransactionResult;
  }[];
}

export function isReadOnly({ success = [], failure = [] }: Transaction): boolean {
  return [...success, ...failure].every((step) => "get" in step || ("txn" in step && isReadOnly(step.txn)));
}

/** Turns the plain entries of a result into instances of `Entry`. */
export function withEntries(result: TransactionResult): TransactionResult {
  for (const { put, get, delete: deletion, txn } of result.responses) {
    if (put?.previous) put.previous = new Entry(put.previous);
    if (get) get.entries = get.entries.map((fields) => new Entry(fields));
    if (deletion?.previous) deletion.previous = deletion.previous.map((fields) => new Entry(fields));
    if (txn) withEntries(txn);
  }
  return result;
}
