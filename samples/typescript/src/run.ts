// SPDX-License-Identifier: BSD-3-Clause
// The description of a workflow's run.

export type RunStatus = "running" | "stopped" | "completed" | "failed" | "cancelled" | "terminated";

export interface StepOutcome {
  status: "ok" | "rejected" | "failed" | "timed_out" | "cancelled";
  type?: string;
  result?: unknown;
  reason?: string;
}

export interface RunStep {
  step: string;
  taskType?: string;
  beganMs: number;
  waitedMs: number;
  endedMs?: number;
  dueMs?: number;
  lastFailure?: string;
  cancelled?: boolean;
  cancelRequested?: boolean;
  winner?: number;
  /** The last heartbeats of its open tasks. `Run.waiting` lacks them. */
  progress?: { item: number; text: string }[];
  /** The tokens of its open tasks, up to 100 in a run. `Run.waiting` lacks them too. */
  tasks?: { item: number; task: string }[];
  outcomes: StepOutcome[];
}

/** Empty fields are left out. `input`, `steps` and `waiting` need `read` for all keys of the workflow. */
export interface Run<Input = unknown, Result = unknown> {
  key: string;
  status: RunStatus;
  /** From `flow.set_status`. */
  statusText?: string;
  /** From `flow.set_attribute`. */
  attributes?: Record<string, string>;
  /** From `flow.set_status_value`. */
  statusValue?: unknown;
  /** Why it has stopped, or has ended without a result. */
  reason?: string;
  trace?: string;
  version: number;
  startedMs: number;
  endedMs?: number;
  restarts?: number;
  waitingSignals?: number;
  waitingCallers?: number;
  cancelRequested?: boolean;
  input?: Input;
  result?: Result;
  steps?: RunStep[];
  /** The open step. */
  waiting?: RunStep;
}
