// SPDX-License-Identifier: BSD-3-Clause
// Writes a schema as a TypeScript type. `Decoder` gives the values that the client receives these types.
import { type Schema, specialOf } from "../schema.ts";

/** A longer array of a fixed size is no tuple. */
const TUPLE_LENGTH_MAX = 8;

export type Direction = "sent" | "received";

export function objectSource(members: string[]): string {
  if (members.length === 0) return "Record<never, never>";
  return `{\n${members.map((member) => `  ${member.replaceAll("\n", "\n  ")};\n`).join("")}}`;
}

export function memberSource(name: string, type: string, isRequired = true): string {
  return `${/^[A-Za-z_]\w*$/.test(name) ? name : JSON.stringify(name)}${isRequired ? "" : "?"}: ${type}`;
}

function arraySource(schema: Schema, direction: Direction): string {
  const { items = {}, minItems, maxItems = Infinity } = schema;
  const isTuple = minItems === maxItems && maxItems <= TUPLE_LENGTH_MAX;
  const positions =
    schema["x-prefixItems"] ?? (isTuple ? Array.from({ length: maxItems }, () => items) : undefined);
  const isSent = direction === "sent";
  if (!positions) return `${isSent ? "ReadonlyArray" : "Array"}<${typeSource(items, direction)}>`;
  return `${isSent ? "readonly " : ""}[${positions.map((part) => typeSource(part, direction)).join(", ")}]`;
}

function structSource(
  { properties = {}, required = [], additionalProperties: others }: Schema,
  direction: Direction,
) {
  const members = Object.entries(properties).map(([name, field]) =>
    memberSource(name, typeSource(field, direction), required.includes(name)),
  );
  if (others) members.push(`[name: string]: ${others === true ? "unknown" : typeSource(others, direction)}`);
  return members.length === 0 ? "Record<string, never>" : objectSource(members);
}

function alternativesOf(schema: Schema, direction: Direction): string[] {
  if (schema.nullable) return [...alternativesOf({ ...schema, nullable: false }, direction), "null"];
  switch (specialOf(schema)) {
    case "bigint":
      return direction === "sent" ? ["bigint", "number"] : ["bigint"];
    case "real":
      return ["number"];
    case "bytes":
      return ["string"];
    case "void":
      return ["void"];
  }
  if (schema.$ref) return [`Schemas[${JSON.stringify(schema.$ref)}]`];
  if (schema.anyOf) return schema.anyOf.flatMap((one) => alternativesOf(one, direction));
  if (schema.type === "integer") return ["number"];
  if (schema.enum) return schema.enum.map((value) => JSON.stringify(value));
  if (schema.type === "array") return [arraySource(schema, direction)];
  if (schema.type === "object") return [structSource(schema, direction)];
  return [schema.type === "string" || schema.type === "boolean" ? schema.type : "unknown"];
}

export function typeSource(schema: Schema, direction: Direction): string {
  return [...new Set(alternativesOf(schema, direction))].join(" | ");
}
