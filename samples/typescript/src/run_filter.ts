// SPDX-License-Identifier: BSD-3-Clause
// The conditions by which runs are listed and counted.
import type { Query } from "./exchange.ts";
import type { RunStatus } from "./run.ts";
import type { RequestOptions } from "./transport.ts";

/** From the first time on, and before the second. A number is in milliseconds since 1970. */
export interface TimeRange {
  from?: Date | number;
  before?: Date | number;
}

export interface RunFilter extends RequestOptions {
  status?: RunStatus | readonly RunStatus[];
  prefix?: string;
  /** The values that the workflow has given to `flow.set_attribute`. */
  attributes?: Readonly<Record<string, string>>;
  started?: TimeRange;
  ended?: TimeRange;
}

export interface RunSearch extends RunFilter {
  /** By a time, the latest run comes first. The default is the time that has a range, or else the key. */
  order?: "key" | "started" | "ended";
  /** The most runs to yield. */
  limit?: number;
}

export interface RunCounts {
  count: number;
  statuses: Record<RunStatus, number>;
}

export function queryOf(filter: RunFilter): Query {
  const query: Query = { status: filter.status && [filter.status].flat().join(), prefix: filter.prefix };
  for (const [name, value] of Object.entries<string | undefined>(filter.attributes ?? {})) {
    // Leaving the condition out would select the runs of every tenant.
    if (value == null) throw new TypeError(`The attribute "${name}" must have a value.`);
    query[`attribute.${name}`] = value;
  }
  for (const name of ["started", "ended"] as const) {
    const range = filter[name] ?? {};
    if (Object.getPrototypeOf(range) !== Object.prototype)
      throw new TypeError(`"${name}" must be an object with "from", "before" or both.`);
    query[`${name}_from_ms`] = range.from?.valueOf();
    query[`${name}_before_ms`] = range.before?.valueOf();
  }
  return query;
}
