// SPDX-License-Identifier: BSD-3-Clause
// What a worker's handler gets and may throw, and the reports about a task.
import { stringify } from "./json.ts";
import type { Described } from "./program.ts";
import type { Route } from "./route.ts";
import type { Request } from "./transport.ts";
import { toWire } from "./wire.ts";

const REASON_LENGTH_MAX = 250;

/** An attempt at a task. */
export interface Task<Body = unknown> {
  body: Body;
  /** The same in all attempts, so pass it to outside services as an idempotency key. */
  id: string;
  /** From 1. */
  attempt: number;
  /** That of its run. */
  key: string;
  type: string;
  priority: number;
  group: string;
  /** With this, any process can report the task's outcome. */
  token: string;
  /** The last that an earlier attempt has sent, or else empty. */
  progress: string;
  traceparent?: string;
  tracestate?: string;
  /** Aborted with `TaskCancelled` when the work should stop. */
  signal: AbortSignal;
  /**
   * Reports that the attempt is alive, with up to 4 KiB of progress. Throws `TaskCancelled` if the work should stop.
   * An outage only causes a warning.
   */
  heartbeat(progress?: string): Promise<void>;
}

export interface WorkerOptions {
  /** So many tasks run at once, up to 1,024. The default is 1. */
  concurrency?: number;
  /** The `queue` of `flow.perform`, if it names one. */
  queue?: string;
  /** For lists of workers. The default is the host name and the process ID. */
  name?: string;
  /** After this long without an outcome or heartbeats, another worker gets the task. The default is 5 minutes. */
  handlerTimeoutMs?: number;
  /** Stops the worker. */
  signal?: AbortSignal;
  /** Running tasks get this long to finish after that, and then return to the queue. The default is 20 s. */
  stopTimeoutMs?: number;
}

export interface WorkerPlan {
  route: Route;
  task: Described;
  handler: (task: Task) => unknown;
  options: WorkerOptions;
}

/** A handler throws it to fail the task's step at once, without another attempt. */
export class TaskRejected extends Error {
  override name = "TaskRejected";
}

/** A handler throws it to leave the outcome to another process, to which it has passed the task's `token`. */
export class TaskDeferred extends Error {
  override name = "TaskDeferred";
}

/** The work on a task should stop. */
export class TaskCancelled extends Error {
  override name = "TaskCancelled";
}

export interface TaskState {
  abandoned: boolean;
  cancelled?: boolean;
  running?: boolean;
  heartbeatTimeoutMs?: number;
  progress?: string;
}

export function cancellationIn(state: TaskState): TaskCancelled | undefined {
  if (state.abandoned) return new TaskCancelled("the run no longer waits for this attempt");
  return state.cancelled ? new TaskCancelled("the run has cancelled the task") : undefined;
}

/** Every report is safe to repeat. */
export function report(token: string, outcome: object): Request {
  return { method: "POST", path: "/tasks", body: stringify({ task: token, ...outcome }) };
}

export function heartbeatReport(token: string, progress: string | undefined): Request {
  if (progress !== undefined && typeof progress !== "string") {
    throw new TypeError(`the progress must be a string, not ${progress}`);
  }
  return report(token, { heartbeat: toWire({ progress }) });
}

export function failureReport(token: string, reason: string, isFinal: boolean): Request {
  return report(token, {
    [isFinal ? "rejection" : "failure"]: reason.slice(0, REASON_LENGTH_MAX).toWellFormed(),
  });
}
