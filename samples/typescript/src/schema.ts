// SPDX-License-Identifier: BSD-3-Clause
// The part of OpenAPI 3.0 in which a node describes its program's types, and what it means in JavaScript.

export interface Schema {
  $ref?: string;
  anyOf?: Schema[];
  type?: string;
  format?: string;
  enum?: (string | number | null)[];
  nullable?: boolean;
  items?: Schema;
  minItems?: number;
  maxItems?: number;
  "x-prefixItems"?: Schema[];
  properties?: Record<string, Schema>;
  required?: string[];
  additionalProperties?: Schema | boolean;
}

/** A schema whose values have another form in JavaScript than in JSON. */
export type Special = "bigint" | "real" | "bytes" | "void";

export function referencedName(reference: string): string {
  return reference.slice(reference.lastIndexOf("/") + 1);
}

export function specialOf(schema: Schema): Special | undefined {
  if (schema.format === "int64" || schema.format === "uint64") return "bigint";
  if (schema.type === "number" || schema.enum?.join() === "NaN,Infinity,-Infinity") return "real";
  const name = referencedName(schema.$ref ?? "");
  if (name === "quorate.Bytes-Input" || name === "quorate.Bytes-Output") return "bytes";
  return name === "Empty" ? "void" : undefined;
}
