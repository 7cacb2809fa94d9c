// SPDX-License-Identifier: BSD-3-Clause
// The messages between a worker's handlers and the thread that keeps their claims.
import type { NodeError } from "../exchange.ts";
import type { Connection } from "../platform.ts";

export interface ClaimSettings {
  connection: Connection;
  /** From `ClusterPin`. */
  clusterIdentity: string;
  timeoutMs: number;
  patienceMs: number;
  /** Of the workflow. */
  path: string;
  type: string;
  queue: string | undefined;
  name: string;
  concurrency: number;
  handlerTimeoutMs: number;
}

/** As the node sends it, with further fields. */
export interface ClaimedTask {
  claim: number;
  task: string;
}

export interface Offer {
  task: ClaimedTask;
  /** Holds the task's `Fate`, in shared memory. */
  fate: Int32Array;
}

/** The main thread may begin an open task, and the other may withdraw it. Exactly one of them succeeds. */
export const Fate = { open: 0, begun: 1, withdrawn: 2 } as const;

export type ToClaimer =
  /** The main thread has seen a probe, so it is not blocked. */
  | { kind: "responsive" }
  /** A task with a heartbeat timeout has begun. */
  | { kind: "timed"; task: ClaimedTask }
  /** Unless it `isFinished`, the task returns to the queue. */
  | { kind: "released"; claim: number; isFinished: boolean }
  /** Take no more tasks. */
  | { kind: "drain" }
  /** Return all tasks, and end. */
  | { kind: "leave" };

export type FromClaimer =
  | { kind: "offer"; offers: Offer[] }
  | { kind: "probe" }
  /** Other workers may get this task now. */
  | { kind: "revoked"; claim: number; reason: string }
  | { kind: "warning"; message: string }
  /** Without a status, no node has been reached. */
  | { kind: "failed"; status?: number; error: NodeError };

export function offerOf(task: ClaimedTask): Offer {
  return { task, fate: new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT)) };
}

export function fateOf(offer: Offer): number {
  return Atomics.load(offer.fate, 0);
}

/** Returns false if the other thread has been first. */
export function settle(offer: Offer, fate: typeof Fate.begun | typeof Fate.withdrawn): boolean {
  return Atomics.compareExchange(offer.fate, 0, Fate.open, fate) === Fate.open;
}
