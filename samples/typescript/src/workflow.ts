// SPDX-License-Identifier: BSD-3-Clause
import { isOutage, messageOf, Pending, Refused, RunFailed, type WaitOptions } from "./errors.ts";
import { type ActorEvent, type EventOptions, followEvents } from "./events.ts";
import { own, stringify } from "./json.ts";
import { described, type NameIn, type Program, type ProgramTypes, type WorkflowTypes } from "./program.ts";
import { Queue, type QueueSummary } from "./queue.ts";
import { pathSegment, type Route } from "./route.ts";
import type { Run } from "./run.ts";
import { queryOf, type RunCounts, type RunFilter, type RunSearch } from "./run_filter.ts";
import {
  cancellationIn,
  failureReport,
  heartbeatReport,
  report,
  type Task,
  type TaskState,
  type WorkerOptions,
} from "./task.ts";
import { Deadline, sleep } from "./time.ts";
import type { ReadOptions, Request, RequestOptions, WriteOptions } from "./transport.ts";
import { fromWire } from "./wire.ts";

/** One node gets this much of a long wait. */
const WAIT_SHARE_MS = 10_000;
const RETRY_MS = 250;

type RunOf<Flow extends WorkflowTypes> = Run<Flow["storedInput"], Flow["result"]>;
type RunEnd = { status: "pending" | "completed" | RunFailed["status"]; result?: unknown; reason?: string };

export interface SignalOptions<Input> extends WriteOptions, WaitOptions {
  /** Starts the run with this input in the same request, unless the key has one. */
  start?: Input;
}

export class Workflow<Flow extends WorkflowTypes = WorkflowTypes, Types extends ProgramTypes = ProgramTypes> {
  readonly #route: Route;
  readonly #schemas: Program["workflows"][string] | undefined;

  constructor(route: Route) {
    this.#route = route;
    this.#schemas = own(route.client.catalog.program.workflows, route.name);
  }

  /** Starts a run unless its key has one. If that has another input, it throws `Refused` unless `joinExisting`. */
  async start(
    input: Flow["input"],
    options: WriteOptions & { joinExisting?: boolean } = {},
  ): Promise<{ key: string; started: boolean }> {
    const query = { join_existing: options.joinExisting || undefined };
    return this.#route.ask(
      { method: "POST", path: "", query, body: stringify(input), effect: "write" },
      options,
    );
  }

  /**
   * Sends a signal, and returns the run's response if the signal has one. Throws `Refused` with the status 412 if the
   * key has no open run or the run rejects the signal, and `Pending` if the response has not come in time.
   */
  async signal<Name extends NameIn<Flow["signals"]>>(
    message: Name,
    body: Flow["signals"][Name]["request"],
    options: SignalOptions<Flow["input"]> = {},
  ): Promise<Flow["signals"][Name]["response"]> {
    const { catalog, transport } = this.#route.client;
    const { type, schema } = described(this.#schemas?.signals, message);
    const starts = options.start !== undefined;
    const request: Request = {
      method: "POST",
      path: `/signals/${pathSegment("the name of a signal", type)}`,
      query: { start: starts || undefined },
      body: stringify(starts ? { input: options.start, signal: body } : body),
      effect: "write",
    };
    const deadline = new Deadline(options);
    const first = await this.#route.send(
      { ...request, timeoutMs: deadline.share(transport.timeoutMs) },
      options,
    );
    const { idempotencyKey } = first;
    const responseIn = (json: unknown) =>
      catalog.decode(fromWire<{ response?: unknown }>(json).response, schema);
    if (first.status === 200) return responseIn(first.json);

    // The run has the signal, and recognizes a repetition by its key. So no failure may say "not executed".
    const wait = async (until: Deadline, signal: AbortSignal | undefined): Promise<unknown> => {
      let outcome = "has not responded yet";
      do {
        const share = until.share(WAIT_SHARE_MS);
        try {
          const again = { ...request, timeoutMs: share, patienceMs: share };
          const reply = await this.#route.send(again, { idempotencyKey, signal });
          if (reply.status === 200) return responseIn(reply.json);
        } catch (error) {
          if (signal?.aborted || (error instanceof Refused && error.code === "precondition_failed"))
            throw error;
          outcome = `its response cannot be read: ${messageOf(error)}`;
          if (!isOutage(error)) break;
          await sleep(RETRY_MS, signal);
        }
      } while (!until.hasPassed);
      throw pending(outcome);
    };
    const pending = (outcome: string) =>
      new Pending(
        `the run has the signal ${message}, but ${outcome}`,
        async (later = {}) => wait(new Deadline(later), later.signal),
        idempotencyKey,
      );
    if (deadline.hasPassed) throw pending("has not responded yet");
    return wait(deadline, options.signal);
  }

  /**
   * Waits for the end of a run, and returns its result. Throws `RunFailed` if it ends without one, `Pending` if it has
   * not ended in time, and `Refused` with the status 404 if the key has no run.
   */
  async result(key: string, options: WaitOptions = {}): Promise<Flow["result"]> {
    const deadline = new Deadline(options);
    do {
      const request = {
        method: "GET",
        path: "/result",
        query: { key },
        timeoutMs: deadline.share(WAIT_SHARE_MS),
      } as const;
      const end = await this.#route.ask<RunEnd>(request, options).catch(async (error: unknown) => {
        if (!isOutage(error) || deadline.hasPassed) throw error;
        await sleep(RETRY_MS, options.signal);
      });
      if (end?.status === "completed")
        return this.#route.client.catalog.decode(end.result, this.#schemas?.result);
      if (end && end.status !== "pending") throw new RunFailed(end.status, end.reason ?? "");
    } while (!deadline.hasPassed);
    const message = `the run ${JSON.stringify(key)} of ${this.#route.name} has not ended yet`;
    throw new Pending(message, (later) => this.result(key, later));
  }

  /** Returns a run with its steps. Throws `Refused` with the status 404 if the key has none. */
  async show(key: string, options: ReadOptions = {}): Promise<RunOf<Flow>> {
    const query = { key, consistency: options.local ? "local" : undefined };
    return this.#decoded(await this.#route.ask({ method: "GET", path: "/run", query }, options));
  }

  /** Yields the runs that the user may read and that meet all conditions, without their steps. */
  async *runs(search: RunSearch = {}): AsyncGenerator<RunOf<Flow>, void> {
    const query = { ...queryOf(search), order: search.order };
    for await (const run of this.#route.items<Run>("/runs", "runs", query, search)) yield this.#decoded(run);
  }

  /** Counts the runs that `runs` would yield. */
  async countRuns(filter: RunFilter = {}): Promise<RunCounts> {
    return this.#route.ask({ method: "GET", path: "/count", query: queryOf(filter) }, filter);
  }

  /** Asks a run to undo its work and end. Like the next two, it returns the run as it is afterwards. */
  cancel(key: string, options: WriteOptions & { reason?: string } = {}): Promise<RunOf<Flow>> {
    return this.#control("/cancel", { key, reason: options.reason }, options);
  }

  /** Ends a run at once, without undoing its work. Needs `admin`. */
  terminate(key: string, options: WriteOptions & { reason?: string } = {}): Promise<RunOf<Flow>> {
    return this.#control("/terminate", { key, reason: options.reason }, options);
  }

  /**
   * Continues a stopped run. Needs `admin`. `resend` also repeats its open questions and tasks. `acceptChanges` keeps
   * the results of recorded steps that now send other messages.
   */
  retry(
    key: string,
    options: WriteOptions & { resend?: boolean; acceptChanges?: boolean } = {},
  ): Promise<RunOf<Flow>> {
    return this.#control(
      "/retry",
      { key, resend: options.resend, accept_changes: options.acceptChanges },
      options,
    );
  }

  /** Erases an ended run, so that its key can start again, and returns it as it was. Needs `admin`. */
  erase(key: string, options: WriteOptions = {}): Promise<RunOf<Flow>> {
    return this.#control("/erase", { key }, options);
  }

  /** Follows the events of one run, as `Actor.events` does. */
  events(
    key: string,
    options: EventOptions = {},
  ): Promise<AsyncGenerator<ActorEvent<Types["events"]>, void>> {
    return followEvents(this.#route, key, options);
  }

  /**
   * Runs a worker, which needs Node.js. It calls `handler` for tasks of this type, and reports what that returns.
   * An exception counts as one failed attempt, apart from `TaskRejected`, `TaskDeferred` and `Unreachable`.
   *
   * It waits out outages, and resolves when `options.signal` has stopped it. It rejects with `Refused` if access is
   * denied or the type is unknown, and with `Unreachable` if no node responds in the first place.
   */
  serve<Name extends NameIn<Types["tasks"]>>(
    type: Name,
    handler: (
      task: Task<Types["tasks"][Name]["body"]>,
    ) => Types["tasks"][Name]["result"] | PromiseLike<Types["tasks"][Name]["result"]>,
    options: WorkerOptions = {},
  ): Promise<void> {
    const { catalog, platform } = this.#route.client;
    return platform.serve({
      route: this.#route,
      task: described(catalog.program.tasks, type),
      handler,
      options,
    });
  }

  /** Gives a task its result, unless it has an outcome. `complete<"Render">(token, result)` checks the result's type. */
  async complete<Name extends NameIn<Types["tasks"]>>(
    token: string,
    result?: Types["tasks"][Name]["result"],
    options: RequestOptions = {},
  ): Promise<void> {
    await this.#route.send({ ...report(token, { result }), effect: "repeatable" }, options);
  }

  /** Fails this attempt unless it has ended, or with `final` fails the task without another. */
  async fail(
    token: string,
    reason: string,
    options: RequestOptions & { final?: boolean } = {},
  ): Promise<void> {
    const request = failureReport(token, reason, options.final ?? false);
    await this.#route.send({ ...request, effect: "repeatable" }, options);
  }

  /** Reports that the attempt with this token is alive. Throws `TaskCancelled` if its work should stop. */
  async heartbeat(token: string, progress?: string, options: RequestOptions = {}): Promise<void> {
    const cancellation = cancellationIn(
      await this.#route.ask<TaskState>(heartbeatReport(token, progress), options),
    );
    if (cancellation) throw cancellation;
  }

  /** A queue is named after its type of task, without the namespace, unless `flow.perform` names another. */
  queue(name: string): Queue {
    return new Queue(this.#route, name);
  }

  /** Yields the queues that have tasks, workers or limits. */
  queues(options: RequestOptions = {}): AsyncGenerator<QueueSummary, void> {
    return this.#route.items("/queues", "queues", {}, options);
  }

  async #control(path: string, query: Request["query"], options: WriteOptions): Promise<RunOf<Flow>> {
    return this.#decoded(await this.#route.ask({ method: "POST", path, query, effect: "write" }, options));
  }

  #decoded(run: Run): RunOf<Flow> {
    for (const field of ["input", "result"] as const) {
      if (field in run) run[field] = this.#route.client.catalog.decode(run[field], this.#schemas?.[field]);
    }
    return run;
  }
}
