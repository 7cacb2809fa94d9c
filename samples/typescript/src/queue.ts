// SPDX-License-Identifier: BSD-3-Clause
// A workflow's task queue.
import { stringify } from "./json.ts";
import type { Route } from "./route.ts";
import type { RequestOptions } from "./transport.ts";
import { toWire } from "./wire.ts";

/** Such as "10/s", "100/min" or "3/10s". */
export type Rate = `${number}/${string}`;

/** `null` means no limit. */
export interface GroupLimits {
  concurrency: number | null;
  rate: Rate | null;
}

export interface QueueLimits extends GroupLimits {
  groupConcurrency: number | null;
  groupRate: Rate | null;
  /** `null` restores the default. */
  waitingMax: number | null;
}

export interface QueueSummary {
  name: string;
  waiting: number;
  running: number;
  /** How long the oldest task has waited, and the key of its run. */
  oldestMs: number;
  oldestKey?: string;
  workers: number;
  idleWorkers: number;
  groups: number;
  bytes: number;
  full: boolean;
  limits: QueueLimits;
  hasGroupLimits: boolean;
  types: { name: string; waiting: number; workers: number }[];
}

export interface QueueGroup {
  name: string;
  waiting: number;
  running: number;
  /** Its own, which replace those that the queue has for each group. */
  limits: GroupLimits;
}

export interface QueueDetails {
  queue: QueueSummary;
  workers: { id: string; name: string; type: string; running: number; freeSlots: number; silentMs: number }[];
  groups: QueueGroup[];
  oldest: {
    id: string;
    attempt: number;
    key: string;
    type: string;
    priority: number;
    group: string;
    waitedMs: number;
  }[];
}

export class Queue {
  readonly #route: Route;
  readonly #name: string;

  constructor(route: Route, name: string) {
    this.#route = route;
    this.#name = name;
  }

  /** Returns the queue with up to `limit` of its workers, groups and oldest tasks. */
  show(options: RequestOptions & { limit?: number } = {}): Promise<QueueDetails> {
    const query = { queue: this.#name, limit: options.limit };
    return this.#route.ask({ method: "GET", path: "/queue", query }, options);
  }

  /** Yields all groups that have tasks or limits. */
  groups(options: RequestOptions = {}): AsyncGenerator<QueueGroup, void> {
    return this.#route.items("/queue", "groups", { queue: this.#name }, options);
  }

  /** Changes the given limits for the whole cluster. Like `setGroup`, it needs `admin`. */
  async set(limits: Partial<QueueLimits>, options: RequestOptions = {}): Promise<QueueLimits> {
    return (await this.#change(limits, undefined, options)).queue.limits;
  }

  /** Gives one group limits of its own. */
  async setGroup(group: string, limits: Partial<GroupLimits>, options: RequestOptions = {}): Promise<void> {
    if (typeof group !== "string") throw new TypeError(`the group must be a string, not ${group}`);
    await this.#change(limits, group, options);
  }

  #change(limits: object, group: string | undefined, options: RequestOptions): Promise<QueueDetails> {
    const query = { queue: this.#name, group };
    const body = stringify(toWire(limits));
    return this.#route.ask({ method: "PATCH", path: "/queue", query, body, effect: "repeatable" }, options);
  }
}
