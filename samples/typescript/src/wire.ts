// SPDX-License-Identifier: BSD-3-Clause
// Translates the built-in objects of the HTTP API, such as runs and entries, to and from this package's.
import { isObject } from "./json.ts";
import { hasEscapedBytes, toBytes, toText } from "./text.ts";

/** These hold a value of the user's program, whose names stay as they are. */
const USER_FIELDS = new Set(["attributes", "body", "input", "response", "result", "status_value"]);
const BIGINT_FIELDS = new Set(["revision", "create_revision", "mod_revision", "lease", "position", "from"]);
const BASE64 = "_base64";

function fieldFromWire(field: string, value: unknown): [string, unknown] {
  if (field.endsWith(BASE64)) {
    const name = field.slice(0, -BASE64.length);
    const bytes = Uint8Array.fromBase64(value as string);
    return [name, USER_FIELDS.has(name) || name === "value" ? bytes : toText(bytes)];
  }
  if (USER_FIELDS.has(field)) return [field, value];
  if (field === "value" && typeof value === "string") return [field, toBytes(value)];
  return [field, BIGINT_FIELDS.has(field) ? BigInt(value as number | bigint) : fromWire(value)];
}

/** Gives the fields camel-case names, decodes those in base64, and makes revisions and positions bigints. */
export function fromWire<Result>(value: unknown): Result {
  if (Array.isArray(value)) return value.map(fromWire) as Result;
  if (!isObject(value)) return value as Result;
  const fields = Object.entries(value)
    .map(([field, part]) => fieldFromWire(field, part))
    .map(([name, part]) => [name.replace(/_(.)/g, (_, letter: string) => letter.toUpperCase()), part]);
  return Object.fromEntries(fields);
}

function fieldToWire([name, value]: [string, unknown]): [string, unknown] {
  const field = name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
  const bytes = typeof value === "string" && hasEscapedBytes(value) ? toBytes(value) : value;
  return bytes instanceof Uint8Array ? [field + BASE64, bytes.toBase64()] : [field, toWire(value)];
}

/** The inverse, for a request without values of the user's program. */
export function toWire(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(toWire);
  return isObject(value) ? Object.fromEntries(Object.entries(value).map(fieldToWire)) : value;
}
