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

/** The fate of some offered tasks. Each thread tries to set it in shared memory, so exactly one decides. */
export const Handover = { open: 0, accepted: 1, withdrawn: 2 } as const;

export type ToClaimer =
  /** The main thread has seen an offer, so it is not blocked. */
  | { kind: "responsive" }
  /** Unless it `isFinished`, the task returns to the queue. */
  | { kind: "released"; claim: number; isFinished: boolean }
  /** Take no more tasks. */
  | { kind: "drain" }
  /** Return all tasks, and end. */
  | { kind: "leave" };

export type FromClaimer =
  | { kind: "offer"; tasks: ClaimedTask[]; handover: Int32Array }
  /** Other workers may get this task now. */
  | { kind: "revoked"; claim: number; reason: string }
  | { kind: "warning"; message: string }
  /** Without a status, no node has been reached. */
  | { kind: "failed"; status?: number; error: NodeError };

export function settle(
  handover: Int32Array,
  fate: typeof Handover.accepted | typeof Handover.withdrawn,
): boolean {
  return Atomics.compareExchange(handover, 0, Handover.open, fate) === Handover.open;
}
