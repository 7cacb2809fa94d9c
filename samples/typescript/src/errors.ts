// SPDX-License-Identifier: BSD-3-Clause
// The errors of requests.

/** The request was rejected and not executed. */
export class Refused extends Error {
  override name = "Refused";
  /** The HTTP status. A handler's rejection has 412. */
  readonly status: number;
  /** The node's error code, such as "forbidden". It is empty if a proxy has responded. */
  readonly code: string;
  /** The keyspace's number of shards, if the request has named another or none. */
  readonly shards: number | undefined;

  constructor(status: number, error: { error?: string; message: string; shards?: number }) {
    super(error.message);
    this.status = status;
    this.code = error.error ?? "";
    this.shards = error.shards;
  }
}

/** No node has served the request in time. It was not executed, and never will be. */
export class Unreachable extends Error {
  override name = "Unreachable";
}

/** The write may have been executed, or may be later. Repeating it with the same `idempotencyKey` is safe. */
export class UnknownOutcome extends Error {
  override name = "UnknownOutcome";
  readonly idempotencyKey: string | undefined;

  constructor(message: string, idempotencyKey?: string) {
    super(message);
    this.idempotencyKey = idempotencyKey;
  }
}

export interface WaitOptions {
  /** Then the wait ends with `Pending`. The default is 30 s. It may be `Infinity`. */
  timeoutMs?: number;
  signal?: AbortSignal;
}

/** The command, signal or start was executed, but its result has not arrived. */
export class Pending<Result = unknown> extends Error {
  override name = "Pending";
  /** Waits on, without executing anything again. */
  readonly wait: (options?: WaitOptions) => Promise<Result>;
  /** With this key, another process can repeat the command or signal to get its result. */
  readonly idempotencyKey: string | undefined;

  constructor(message: string, wait: (options?: WaitOptions) => Promise<Result>, idempotencyKey?: string) {
    super(message);
    this.wait = wait;
    this.idempotencyKey = idempotencyKey;
  }
}

/** A run has ended without a result. */
export class RunFailed extends Error {
  override name = "RunFailed";
  readonly status: "failed" | "cancelled" | "terminated";
  readonly reason: string;

  constructor(status: RunFailed["status"], reason: string) {
    super(`the run has ended as ${status}${reason && `: ${reason}`}`);
    this.status = status;
    this.reason = reason;
  }
}

/** Whether the same request may succeed later. A full disk counts as an outage. */
export function isOutage(error: unknown): boolean {
  return (
    error instanceof Unreachable ||
    error instanceof UnknownOutcome ||
    (error instanceof Refused && error.status === 507)
  );
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
