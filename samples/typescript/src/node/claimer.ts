// SPDX-License-Identifier: BSD-3-Clause
// Takes tasks from a queue, and keeps their lease.
import { messageOf, Refused } from "../errors.ts";
import { stringify } from "../json.ts";
import { heartbeatReport, report, type TaskState } from "../task.ts";
import { sleep, TIMER_MS_MAX } from "../time.ts";
import type { Request, Transport } from "../transport.ts";
import {
  type ClaimedTask,
  type ClaimSettings,
  Fate,
  type FromClaimer,
  fateOf,
  offerOf,
  settle,
  type ToClaimer,
} from "./claim_messages.ts";

/** Renewals are due every 3 s and the lease lasts 10 s, so this leaves time to pass over two frozen nodes. */
const CLAIM_TIMEOUT_MS = 1500;
/** A frozen node delays an idle worker by about this much. */
const WAIT_MS = 5000;
/** Tasks that a blocked main thread has not begun by then return to the queue. */
const BEGIN_MS = 500;
/** The main thread counts as blocked if it has not answered a probe by then. */
const PROBE_MS = 100;
const RETRY_MS = 500;
const OVERDUE_RECHECK_MS = 10_000;

interface Grant {
  tasks: ClaimedTask[];
  lost?: number[];
  renew_ms: number;
}

/**
 * It runs on a thread of its own, so that a handler that blocks the event loop keeps its lease, and can be overdue.
 * Invariant: at most one claim, one wait and one probe are in flight.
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
  /** The most tasks that one claim asks for. It is lower after tasks have been withdrawn. */
  #batchMax: number;
  /** The probe that the main thread has yet to answer. */
  #probe: PromiseWithResolvers<boolean> | undefined;
  /** That probe is late. */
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
    this.#batchMax = settings.concurrency;
  }

  /** Resolves after the worker has left. */
  async run(): Promise<void> {
    while (!this.#isLeaving()) {
      await this.#isResponsive();
      this.#due = Promise.withResolvers();
      if (this.#isLeaving()) break;
      const slots = this.#slots();
      const sentMs = performance.now();
      const grant = await this.#claim({ slots, running: [...this.#running.keys()] });
      for (const claim of grant.lost ?? []) {
        this.#post({ kind: "revoked", claim, reason: "the worker's lease has ended" });
      }
      if (grant.tasks.length > 0) void this.#offer(grant.tasks);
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
      this.#probe?.resolve(true);
      this.#probe = undefined;
      if (!this.#isBlocked) return;
      this.#isBlocked = false;
    } else if (message.kind === "timed") {
      void this.#startHeartbeatTimeout(message.task);
      return;
    } else if (message.kind === "released") {
      if (!this.#running.has(message.claim)) return;
      this.#release(message.claim);
      if (message.isFinished) this.#finished.push(message.claim);
    } else {
      this.#state = message.kind === "drain" ? "draining" : "leaving";
    }
    this.#due.resolve();
  }

  #isLeaving(): boolean {
    return this.#state === "leaving";
  }

  #slots(): number {
    if (this.#state !== "serving" || this.#isBlocked) return 0;
    return Math.min(this.#settings.concurrency - this.#running.size, this.#batchMax);
  }

  #isResponsive(): Promise<boolean> {
    if (this.#probe) return this.#probe.promise;
    const probe = Promise.withResolvers<boolean>();
    this.#probe = probe;
    this.#post({ kind: "probe" });
    const timer = setTimeout(() => {
      this.#isBlocked = true;
      probe.resolve(false);
    }, PROBE_MS);
    return probe.promise.finally(() => clearTimeout(timer));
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
        if (isFinal || this.#isLeaving()) throw error;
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

  /** Withdraws tasks only if the main thread is blocked. A slow node would delay other workers as well. */
  async #offer(tasks: ClaimedTask[]): Promise<void> {
    const offers = tasks.map(offerOf);
    for (const task of tasks) this.#watch(task, this.#settings.handlerTimeoutMs);
    this.#post({ kind: "offer", offers });
    const open = () =>
      offers.filter((offer) => fateOf(offer) === Fate.open && this.#running.has(offer.task.claim));
    await sleep(BEGIN_MS - PROBE_MS);
    while (open().length > 0 && (await this.#isResponsive())) await sleep(PROBE_MS);

    const withdrawn = open().filter((offer) => settle(offer, Fate.withdrawn));
    for (const { task } of withdrawn) this.#release(task.claim);
    if (withdrawn.length > 0) {
      this.#batchMax = Math.max(offers.length - withdrawn.length, 1);
      this.#due.resolve();
    } else if (this.#batchMax < this.#settings.concurrency) {
      this.#batchMax *= 2;
      this.#due.resolve();
    }
  }

  /** The timeout runs from the first heartbeat, which the handler might never send. */
  async #startHeartbeatTimeout({ claim, task }: ClaimedTask): Promise<void> {
    while (!(await this.#tell(heartbeatReport(task, undefined))) && this.#running.has(claim)) {
      await sleep(RETRY_MS);
    }
  }

  /** Returns nothing if the report has failed. */
  async #tell(request: Request): Promise<TaskState | undefined> {
    const reply = await this.#transport
      .send({ ...request, path: this.#settings.path + request.path })
      .catch(() => undefined);
    return reply?.json as TaskState | undefined;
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
    const { handlerTimeoutMs } = this.#settings;
    const request = report(task.task, { overdue_ms: Math.ceil(Math.min(handlerTimeoutMs, TIMER_MS_MAX)) });
    const state = await this.#tell(request);
    if (!this.#running.has(task.claim)) return;
    if (!state || state.running) {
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
