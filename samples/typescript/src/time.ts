// SPDX-License-Identifier: BSD-3-Clause
// Pauses, deadlines and the checks of numeric options.
import type { WaitOptions } from "./errors.ts";

/** A timer that is set for longer fires at once. */
export const TIMER_MS_MAX = 2 ** 31 - 1;
/** A request gets this long, however little of a wait is left. */
const REQUEST_MS_MIN = 500;

/** Rejects with the signal's reason if that is aborted first. */
export function sleep(ms: number, signal?: AbortSignal): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  const abort = () => reject(signal?.reason);
  const timer = setTimeout(resolve, Math.min(ms, TIMER_MS_MAX));
  if (signal?.aborted) abort();
  signal?.addEventListener("abort", abort);
  return promise.finally(() => {
    clearTimeout(timer);
    signal?.removeEventListener("abort", abort);
  });
}

/** Returns a signal that is aborted when one of the given ones is. */
export function anySignal(...signals: (AbortSignal | undefined)[]): AbortSignal {
  return AbortSignal.any(signals.filter((signal) => signal !== undefined));
}

export function checkedMs(name: string, ms: number, least = 0): number {
  if (typeof ms !== "number" || !(ms >= least)) {
    throw new RangeError(`${name} is ${ms}; it must be a number of milliseconds from ${least} on`);
  }
  return ms;
}

/** The end of a wait that takes several requests. */
export class Deadline {
  readonly #end: number;

  constructor({ timeoutMs = 30_000 }: WaitOptions) {
    this.#end = performance.now() + checkedMs("timeoutMs", timeoutMs);
  }

  get hasPassed(): boolean {
    return performance.now() >= this.#end;
  }

  /** The time for the next request, which is at most `most`. */
  share(most: number): number {
    return Math.min(most, Math.max(Math.ceil(this.#end - performance.now()), REQUEST_MS_MIN));
  }
}
