// SPDX-License-Identifier: BSD-3-Clause
// The Quorate client. Node.js loads node/index.ts, which adds files, TLS settings and workers.
export type { Actor, CallAndWaitOptions } from "./actor.ts";
export { Cluster } from "./cluster.ts";
export type {
  Comparison,
  Entry,
  KeyRange,
  Operation,
  Transaction,
  TransactionResult,
  Value,
} from "./entry.ts";
export { Pending, Refused, RunFailed, UnknownOutcome, Unreachable, type WaitOptions } from "./errors.ts";
export type { ActorEvent, EventOptions } from "./events.ts";
export type { Keyspace, KeyspaceInfo, KeyspaceSettings } from "./keyspace.ts";
export type { ClusterOptions } from "./platform.ts";
export type { Program, ProgramTypes } from "./program.ts";
export type {
  GroupLimits,
  Queue,
  QueueDetails,
  QueueGroup,
  QueueLimits,
  QueueSummary,
  Rate,
} from "./queue.ts";
export type { Run, RunStatus, RunStep, StepOutcome } from "./run.ts";
export type { RunCounts, RunFilter, RunSearch, TimeRange } from "./run_filter.ts";
export type { ChangeOptions, GetOptions, PutOptions, Store } from "./store.ts";
export { type Task, TaskCancelled, TaskDeferred, TaskRejected, type WorkerOptions } from "./task.ts";
export { toBytes, toText } from "./text.ts";
export type { ReadOptions, RequestOptions, WriteOptions } from "./transport.ts";
export type { KeyChange, Revision, WatchOptions } from "./watch.ts";
export type { SignalOptions, Workflow } from "./workflow.ts";
