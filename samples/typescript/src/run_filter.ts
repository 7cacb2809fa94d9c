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

const CONDITIONS = ["status", "prefix", "attributes", "started", "ended"];
const OPTIONS = ["order", "limit", "signal", "traceparent", "tracestate"];

/** Node.js runs TypeScript without checking it, and a condition that is ignored would select more runs. */
function checked<Value extends object>(what: string, value: Value, names?: string[]): Value {
  if (![Object.prototype, null].includes(Object.getPrototypeOf(value)))
    throw new TypeError(`${what} must be a plain object.`);
  const unknown = Object.keys(value).find((name) => names && !names.includes(name));
  if (unknown !== undefined) throw new TypeError(`${what} takes ${names?.join(", ")}, and no "${unknown}".`);
  return value;
}

export function queryOf(search: RunSearch): Query {
  const { status, prefix, attributes = {}, limit = 0 } = checked("A search", search, [...CONDITIONS, ...OPTIONS]);
  if (status?.length === 0) throw new TypeError("The status is empty; leave it out to select all.");
  if (!(limit >= 0)) throw new TypeError("The limit must be a number from 0 on.");
  const query: Query = { status: status && [status].flat().join(), prefix };
  for (const [name, value] of Object.entries<string | undefined>(checked("attributes", attributes))) {
    if (value == null) throw new TypeError(`The attribute "${name}" must have a value.`);
    query[`attribute.${name}`] = value;
  }
  for (const name of ["started", "ended"] as const) {
    const range = checked(name, search[name] ?? {}, ["from", "before"]);
    query[`${name}_from_ms`] = range.from?.valueOf();
    query[`${name}_before_ms`] = range.before?.valueOf();
  }
  return query;
}
