// SPDX-License-Identifier: BSD-3-Clause
// JSON that keeps 64-bit integers exact.
import { hasEscapedBytes, toBytes } from "./text.ts";

const exact = JSON as JSON & { rawJSON(text: string): unknown };

function revive(_name: string, value: unknown, context?: { source?: string }): unknown {
  if (typeof value !== "number" || Math.abs(value) <= Number.MAX_SAFE_INTEGER) return value;
  if (context?.source === undefined) {
    throw new RangeError("this browser cannot read a 64-bit integer exactly; use a newer one");
  }
  return /^-?\d+$/.test(context.source) ? BigInt(context.source) : value;
}

/** An integer that a number cannot hold becomes a bigint. */
export function parse(text: string): unknown {
  // A reviver is slow, and only such an integer needs it.
  return /\d{16}/.test(text) ? JSON.parse(text, revive) : JSON.parse(text);
}

// The node gets its own spelling of each value that JSON.stringify would refuse or change.
function replace(_name: string, value: unknown): unknown {
  if (typeof value === "bigint") return exact.rawJSON(String(value));
  if (typeof value === "number") {
    if (!Number.isFinite(value)) return String(value);
    // JavaScript prints 2 ** 60 with other digits than it has.
    const isLarge = Math.abs(value) > Number.MAX_SAFE_INTEGER && Math.abs(value) < 2 ** 64;
    return isLarge ? exact.rawJSON(String(BigInt(value))) : value;
  }
  if (typeof value === "string") {
    return hasEscapedBytes(value) ? { base64: toBytes(value).toBase64() } : value.toWellFormed();
  }
  return value instanceof Map || value instanceof Set ? [...value] : value;
}

export function stringify(value: unknown): string {
  return JSON.stringify(value, replace);
}

export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Looks a name up without finding the members of Object.prototype. */
export function own<Value>(
  record: Readonly<Record<string, Value>> | undefined,
  name: string,
): Value | undefined {
  return record && Object.hasOwn(record, name) ? record[name] : undefined;
}
