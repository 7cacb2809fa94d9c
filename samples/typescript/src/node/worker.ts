// SPDX-License-Identifier: BSD-3-Clause
// A worker: it begins the tasks that its thread has claimed, and stops cleanly.
import { once } from "node:events";
import { hostname } from "node:os";
import { Worker as Thread } from "node:worker_threads";
import { Refused, Unreachable } from "../errors.ts";
import type { WorkerPlan } from "../task.ts";
import { checkedMs, TIMER_MS_MAX } from "../time.ts";
import { Attempt } from "./attempt.ts";
import type { ClaimSettings, FromClaimer, Offer, ToClaimer } from "./claim_messages.ts";

const CONCURRENCY_MAX = 1024;
const NO_QUEUES = "a worker needs task queues: upgrade all nodes, and raise the cluster's feature level";

async function settingsOf({ route, task, handler, options }: WorkerPlan): Promise<ClaimSettings> {
  const {
    concurrency = 1,
    queue,
    name = `${hostname()}:${process.pid}`,
    handlerTimeoutMs = 300_000,
  } = options;
  if (typeof handler !== "function") throw new TypeError("the handler must be a function that takes a task");
  if (!Number.isInteger(concurrency) || concurrency < 1 || concurrency > CONCURRENCY_MAX) {
    throw new RangeError(`concurrency is ${concurrency}; it must be an integer from 1 to ${CONCURRENCY_MAX}`);
  }
  checkedMs("handlerTimeoutMs", handlerTimeoutMs, 1);
  const path = await route.path(options);
  const { connection, pin, timeoutMs, patienceMs } = route.client.transport;
  const worker = { type: task.type, queue, name, concurrency, handlerTimeoutMs };
  return { connection, clusterIdentity: pin.identity, timeoutMs, patienceMs, path, ...worker };
}

function errorOf({ status, error }: FromClaimer & { kind: "failed" }, { route }: WorkerPlan): Error {
  if (status === undefined) return new Unreachable(error.message);
  // A node without queues does not know the route.
  const isKnown = route.client.actors.has(route.name);
  const lacksQueues = error.error === "not_spoken" || (error.error === "not_found" && isKnown);
  const message = lacksQueues ? NO_QUEUES : error.message;
  return new Refused(status, { ...error, message });
}

class Worker {
  readonly #plan: WorkerPlan;
  readonly #thread: Thread;
  readonly #attempts = new Map<number, Attempt>();
  #state: "serving" | "draining" | "leaving" = "serving";
  #stopTimer: NodeJS.Timeout | undefined;
  #failure: Error | undefined;

  constructor(plan: WorkerPlan, settings: ClaimSettings) {
    this.#plan = plan;
    // The process's own options, such as --eval or --import, do not concern the thread.
    this.#thread = new Thread(new URL("./claim_thread.js", import.meta.url), {
      workerData: settings,
      execArgv: [],
    });
    this.#thread.on("message", (message: FromClaimer) => this.#receive(message));
  }

  async ended(): Promise<void> {
    try {
      await once(this.#thread, "exit");
    } finally {
      this.#leave();
    }
    if (this.#failure) throw this.#failure;
  }

  stop(timeoutMs: number): void {
    if (this.#attempts.size === 0) {
      this.#leave();
      return;
    }
    this.#state = "draining";
    this.#post({ kind: "drain" });
    this.#stopTimer = setTimeout(() => this.#leave(), Math.min(timeoutMs, TIMER_MS_MAX));
  }

  #leave(): void {
    this.#state = "leaving";
    clearTimeout(this.#stopTimer);
    for (const attempt of this.#attempts.values()) attempt.abandon();
    this.#attempts.clear();
    this.#post({ kind: "leave" });
  }

  #receive(message: FromClaimer): void {
    const { warn } = this.#plan.route.client.transport;
    switch (message.kind) {
      case "offer":
        for (const offer of message.offers) {
          if (this.#state === "serving") void this.#run(offer);
          else this.#post({ kind: "released", claim: offer.task.claim, isFinished: false });
        }
        break;
      case "probe":
        this.#post({ kind: "responsive" });
        break;
      case "revoked":
        this.#attempts.get(message.claim)?.revoke(message.reason);
        break;
      case "warning":
        warn(message.message);
        break;
      case "failed":
        if (this.#state !== "leaving") this.#failure = errorOf(message, this.#plan);
        else warn(`the worker could not leave, so its lease has to expire; ${message.error.message}`);
    }
  }

  async #run(offer: Offer): Promise<void> {
    const { task } = offer;
    const attempt = new Attempt(this.#plan, offer, () => this.#post({ kind: "timed", task }));
    this.#attempts.set(task.claim, attempt);
    const isFinished = await attempt.run();
    if (!this.#attempts.delete(task.claim)) return;
    this.#post({ kind: "released", claim: task.claim, isFinished });
    if (this.#state === "draining" && this.#attempts.size === 0) this.#leave();
  }

  #post(message: ToClaimer): void {
    this.#thread.postMessage(message);
  }
}

export async function serve(plan: WorkerPlan): Promise<void> {
  const { signal, stopTimeoutMs = 20_000 } = plan.options;
  checkedMs("stopTimeoutMs", stopTimeoutMs);
  const settings = await settingsOf(plan).catch((error: unknown) => {
    if (error !== signal?.reason) throw error;
  });
  if (!settings || signal?.aborted) return;
  const worker = new Worker(plan, settings);
  const stop = () => worker.stop(stopTimeoutMs);
  signal?.addEventListener("abort", stop);
  try {
    await worker.ended();
  } finally {
    signal?.removeEventListener("abort", stop);
  }
}
