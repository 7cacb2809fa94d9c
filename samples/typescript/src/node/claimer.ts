// SPDX-License-Identifier: BSD-3-Clause
// Takes tasks from a queue, and keeps their lease.
import { messageOf, Refused } from "../errors.ts";
import { stringify } from "../json.ts";
import { report, type TaskState } from "../task.ts";
import { sleep, TIMER_MS_MAX } from "../time.ts";
import type { Transport } from "../transport.ts";
import {
  type ClaimedTask,
  type ClaimSettings,
  type FromClaimer,
  Handover,
  settle,
  type ToClaimer,
} from "./claim_messages.ts";

/** Renewals are due every 3 s and the lease lasts 10 s, so this leaves time to pass over two frozen nodes. */
const CLAIM_TIMEOUT_MS = 1500;
/** A frozen node delays an idle worker by about this much. */
const WAIT_MS = 5000;
/** Tasks that the main thread has not begun by then return to the queue. */
const HANDOVER_MS = 500;
const RETRY_MS = 500;
const OVERDUE_RECHECK_MS = 10_000;

interface Grant {
  tasks: ClaimedTask[];
  lost?: number[];
  renew_ms: number;
}

/**
 * It runs on a thread of its own, so that a handler that blocks the event loop keeps its lease, and can be overdue.
 * Invariant: at most one claim and one wait are in flight.
 */
export class Claimer {
  readonly #transport: Transport;
  readonly #settings: ClaimSettings;
  readonly #post: (message: FromClaimer) => void;
  readonly #id = crypto.randomUUID();
  /** The claims that hold a slot, with their timers for being overdue. */
  readonly #running = new Map<number, NodeJS.Timeout>();
  readonly #finished: number[] = [];
  #number = 0;
  #state: "serving" | "draining" | "leaving" = "serving";
  /** The main thread has not seen the last offer in time. */
  #isBlocked = false;
  #isWaiting = false;
  /** The last claim has got fewer tasks than it has asked for. */
  #isIdle = false;
  /** Resolved when the next claim is due. */
  #due = Promise.withResolvers<void>();

  constructor(transport: Transport, settings: ClaimSettings, post: (message: FromClaimer) => void) {
    this.#transport = transport;
    this.#settings = settings;
    this.#post = post;
  }

  /** Resolves after the worker has left. */
  async run(): Promise<void> {
    while (this.#state !== "leaving") {
      this.#due = Promise.withResolvers();
      const slots =
        this.#state === "serving" && !this.#isBlocked ? this.#settings.concurrency - this.#running.size : 0;
      const sentMs = performance.now();
      const grant = await this.#claim({ slots, running: [...this.#running.keys()] });
      for (const claim of grant.lost ?? []) {
        this.#post({ kind: "revoked", claim, reason: "the worker's lease has ended" });
      }
      if (grant.tasks.length > 0) this.#offer(grant.tasks);
      this.#isIdle = grant.tasks.length < slots;
      if (this.#isIdle && !this.#isWaiting) void this.#wait();
      const renewal = setTimeout(this.#due.resolve, Math.max(sentMs + grant.renew_ms - performance.now(), 0));
      await this.#due.promise;
      clearTimeout(renewal);
    }
    await this.#claim({ slots: 0, running: [], leave: true });
  }

  receive(message: ToClaimer): void {
    if (message.kind === "responsive") {
      if (!this.#isBlocked) return;
      this.#isBlocked = false;
    } else if (message.kind === "released") {
      this.#release(message.claim);
      if (message.isFinished) this.#finished.push(message.claim);
    } else {
      this.#state = message.kind === "drain" ? "draining" : "leaving";
    }
    this.#due.resolve();
  }

  /** Repeats a claim until it succeeds, unless it is the first, access is denied or the worker is leaving. */
  async #claim(fields: { slots: number; running: number[]; leave?: true }): Promise<Grant> {
    const { type, queue, name, path } = this.#settings;
    const number = ++this.#number;
    const finished = this.#finished.splice(0);
    const body = stringify({ type, queue, worker: this.#id, name, number, finished, ...fields });
    for (let failures = 0; ; ++failures) {
      // If no node has managed in the short time, the cluster may only be slow.
      const timeoutMs =
        failures % 2 ? Math.max(this.#settings.timeoutMs, 2 * CLAIM_TIMEOUT_MS) : CLAIM_TIMEOUT_MS;
      try {
        return (await this.#transport.send({ method: "POST", path: `${path}/claim`, body, timeoutMs }))
          .json as Grant;
      } catch (error) {
        const status = error instanceof Refused ? error.status : undefined;
        const isFinal = status === 401 || status === 403 || (number === 1 && status !== 507);
        if (isFinal || this.#state === "leaving") throw error;
        // During a change of the program, only some nodes may know the type.
        if (status !== undefined) this.#transport.preferNext();
        if (failures === 0)
          this.#post({ kind: "warning", message: `the worker keeps trying; ${messageOf(error)}` });
        await sleep(RETRY_MS);
      }
    }
  }

  /** Leaves a wait open while tasks come and go, because ending it would close its connection. */
  async #wait(): Promise<void> {
    const { type, queue, path } = this.#settings;
    const query = { type, queue, worker: this.#id };
    this.#isWaiting = true;
    try {
      while (this.#isIdle) {
        const reply = await this.#transport.send({
          method: "GET",
          path: `${path}/wait`,
          query,
          timeoutMs: WAIT_MS,
        });
        if (reply.status === 200) break;
      }
    } catch {
      // The next claim reports a lasting failure.
      await sleep(RETRY_MS);
    }
    this.#isWaiting = false;
    if (this.#isIdle) this.#due.resolve();
  }

  #offer(tasks: ClaimedTask[]): void {
    const handover = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
    for (const task of tasks) this.#watch(task, this.#settings.handlerTimeoutMs);
    this.#post({ kind: "offer", tasks, handover });
    setTimeout(() => {
      if (!settle(handover, Handover.withdrawn)) return;
      for (const { claim } of tasks) this.#release(claim);
      this.#isBlocked = true;
      this.#due.resolve();
    }, HANDOVER_MS);
  }

  #release(claim: number): void {
    clearTimeout(this.#running.get(claim));
    this.#running.delete(claim);
  }

  #watch({ claim, task }: ClaimedTask, afterMs: number): void {
    const timer = setTimeout(() => this.#reportOverdue({ claim, task }), Math.min(afterMs, TIMER_MS_MAX));
    this.#running.set(claim, timer);
  }

  /** The handler keeps its slot until it returns. */
  async #reportOverdue(task: ClaimedTask): Promise<void> {
    const { handlerTimeoutMs, path } = this.#settings;
    const request = report(task.task, { overdue_ms: Math.ceil(Math.min(handlerTimeoutMs, TIMER_MS_MAX)) });
    const reply = await this.#transport
      .send({ ...request, path: path + request.path })
      .catch(() => undefined);
    if (!this.#running.has(task.claim)) return;
    if (!reply || (reply.json as TaskState).running) {
      this.#watch(task, Math.min(handlerTimeoutMs, OVERDUE_RECHECK_MS));
    } else {
      this.#post({
        kind: "revoked",
        claim: task.claim,
        reason: `the handler has run for over ${handlerTimeoutMs} ms`,
      });
    }
  }
}
