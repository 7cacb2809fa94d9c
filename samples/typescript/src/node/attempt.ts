// SPDX-License-Identifier: BSD-3-Clause
// One attempt at a task, from the question to its run until its outcome is reported.
import { inspect } from "node:util";
import { isOutage, messageOf, Refused, Unreachable } from "../errors.ts";
import {
  cancellationIn,
  failureReport,
  heartbeatReport,
  report,
  type Task,
  TaskCancelled,
  TaskDeferred,
  TaskRejected,
  type TaskState,
  type WorkerPlan,
} from "../task.ts";
import { sleep } from "../time.ts";
import type { Request } from "../transport.ts";
import { fromWire } from "../wire.ts";
import { type ClaimedTask, Fate, fateOf, type Offer, settle } from "./claim_messages.ts";

/** A long task asks its run this often whether it should stop, unless it sends heartbeats. */
const CHECK_MS = 3000;
/** A task that could not begin stays this long before it returns to the queue, which may offer it again at once. */
const RETURN_PAUSE_MS = 1000;
const RETRY_MS = 250;

export class Attempt {
  readonly #plan: WorkerPlan;
  readonly #offer: Offer;
  readonly #startHeartbeatTimeout: () => void;
  readonly #claimed: Omit<Task, "token" | "progress" | "signal" | "heartbeat"> & ClaimedTask;
  /** Tells the handler to stop. */
  readonly #work = new AbortController();
  /** Ends the attempt's own requests. */
  readonly #life = new AbortController();
  #isRevoked = false;
  #check: NodeJS.Timeout | undefined;

  constructor(plan: WorkerPlan, offer: Offer, startHeartbeatTimeout: () => void) {
    this.#plan = plan;
    this.#offer = offer;
    this.#startHeartbeatTimeout = startHeartbeatTimeout;
    this.#claimed = fromWire(offer.task);
  }

  /** Returns whether the task is finished for this worker. If not, it returns to the queue. */
  async run(): Promise<boolean> {
    try {
      const state = await this.#state();
      // Nothing is awaited between this and the handler, so no other handler can delay it.
      if (!settle(this.#offer, Fate.begun)) return false;
      const outcome = await this.#perform(state);
      if (outcome) await this.#report(outcome);
      return true;
    } catch (error) {
      if (this.#life.signal.aborted || fateOf(this.#offer) === Fate.withdrawn) return false;
      this.#warn(`returns to the queue: ${messageOf(error)}`);
      await sleep(RETURN_PAUSE_MS, this.#life.signal).catch(() => {});
      return false;
    }
  }

  /** Other workers may have the task. A result still counts, but a failure does not. */
  revoke(reason: string): void {
    if (this.#isRevoked) return;
    this.#isRevoked = true;
    this.#warn(`is given up: ${reason}`);
    this.#work.abort(new TaskCancelled(reason));
  }

  /** The worker ends without waiting for the handler. */
  abandon(): void {
    const reason = new TaskCancelled("the worker has stopped");
    clearTimeout(this.#check);
    this.#life.abort(reason);
    this.#work.abort(reason);
  }

  /** Returns the report, if there is anything to report. */
  async #perform(state: TaskState): Promise<Request | undefined> {
    const token = this.#claimed.task;
    if (state.abandoned || state.running) return undefined;
    const progress = state.progress ?? "";
    if (state.heartbeatTimeoutMs && !state.cancelled) this.#startHeartbeatTimeout();
    this.#note(state);
    try {
      this.#work.signal.throwIfAborted();
      this.#check = setInterval(() => this.#checkState(), CHECK_MS);
      return report(token, { result: await this.#plan.handler(this.#task(progress)) });
    } catch (error) {
      return this.#failure(error);
    } finally {
      clearInterval(this.#check);
      this.#check = undefined;
    }
  }

  #task(progress: string): Task {
    const { claim: _, task: token, body, ...fields } = this.#claimed;
    return {
      ...fields,
      body: this.#plan.route.client.catalog.decode(body, this.#plan.task.schema),
      token,
      progress,
      signal: this.#work.signal,
      heartbeat: (text) => {
        const sent = this.#heartbeat(text);
        // A cancellation must not end the process just because the handler has not awaited its heartbeat.
        sent.catch(() => {});
        return sent;
      },
    };
  }

  #failure(error: unknown): Request | undefined {
    const token = this.#claimed.task;
    if (error instanceof TaskRejected) return failureReport(token, error.message, true);
    if (error instanceof TaskDeferred) return report(token, { deferred: true });
    if (error instanceof Unreachable || this.#life.signal.aborted) throw error;
    if (this.#isRevoked) return undefined;
    if (!this.#work.signal.aborted) this.#warn("has failed:", error);
    return failureReport(token, error instanceof Error ? String(error) : inspect(error), false);
  }

  async #heartbeat(progress: string | undefined): Promise<void> {
    this.#check?.refresh();
    try {
      this.#note(await this.#ask(heartbeatReport(this.#claimed.task, progress)));
    } catch (error) {
      if (!isOutage(error)) throw error;
      this.#warn(`has lost a heartbeat: ${messageOf(error)}`);
    }
    this.#work.signal.throwIfAborted();
  }

  async #checkState(): Promise<void> {
    // The claims report an outage.
    const state = await this.#state(0).catch(() => undefined);
    if (state && this.#check) this.#note(state);
  }

  #note(state: TaskState): void {
    const cancellation = cancellationIn(state);
    if (cancellation) this.#work.abort(cancellation);
  }

  async #state(patienceMs?: number): Promise<TaskState> {
    try {
      return await this.#ask({
        method: "GET",
        path: "/tasks",
        query: { task: this.#claimed.task },
        patienceMs,
      });
    } catch (error) {
      // A proxy refuses so long a key.
      if (error instanceof Refused && (error.status === 414 || error.status === 431))
        return { abandoned: false };
      throw error;
    }
  }

  /** Repeats the report through an outage, which is harmless and cheaper than repeating the task. */
  async #report(outcome: Request, mayBeRefused = true): Promise<void> {
    for (let failures = 0; ; ++failures) {
      try {
        await this.#ask(outcome);
        return;
      } catch (error) {
        if (mayBeRefused && error instanceof Refused && (error.status === 400 || error.status === 413)) {
          this.#warn(`has a result that the run refuses: ${error.message}`);
          return this.#report(failureReport(this.#claimed.task, error.message, false), false);
        }
        if (!isOutage(error)) throw error;
        if (failures === 0) this.#warn(`has an outcome that is not reported yet: ${messageOf(error)}`);
        await sleep(RETRY_MS, this.#life.signal);
      }
    }
  }

  #ask(request: Request): Promise<TaskState> {
    return this.#plan.route.ask(request, { signal: this.#life.signal });
  }

  #warn(event: string, ...cause: [unknown?]): void {
    this.#plan.route.client.transport.warn(
      `attempt ${this.#claimed.attempt} of ${this.#claimed.id} ${event}`,
      ...cause,
    );
  }
}
