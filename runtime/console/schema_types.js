// SPDX-License-Identifier: BSD-3-Clause
// Recovers the types of a program's messages from their OpenAPI schemas, which list every accepted spelling.
import {isExactNumber} from "./exact_json.js";

/**
 * @typedef {import("./exact_json.js").ExactNumber} ExactNumber
 * @typedef {null | undefined | boolean | string | ExactNumber | Value[] | {[name: string]: Value}} Value
 *   JSON as `parseExact` returns it. A field that is left out is undefined, and a malformed number is a string.
 * @typedef {{$ref?: string, type?: string, format?: string, pattern?: string, nullable?: boolean, default?: Value,
 *            enum?: Value[], minimum?: ExactNumber, maximum?: ExactNumber, anyOf?: Schema[], oneOf?: Schema[],
 *            not?: Schema, items?: Schema, minItems?: ExactNumber, "x-prefixItems"?: Schema[], "x-result"?: Schema,
 *            properties?: Record<string, Schema>, required?: string[], additionalProperties?: Schema | boolean}} Schema
 * @typedef {Record<string, Schema>} Components
 * @typedef {{name: string, type: Type, isRequired: boolean, fallback?: Value, tag?: string, hint?: string}} Field
 *   `tag` names the field that tells a variant's alternative.
 * @typedef {{name: string, isNullable?: boolean} & (
 *   {kind: "boolean"} | {kind: "json"} |
 *   {kind: "number", range?: [bigint, bigint], words?: string[]} |
 *   {kind: "text", mayBeBinary?: boolean, pattern?: string, example?: string} |
 *   {kind: "enum", words: string[]} |
 *   {kind: "list" | "map", item: Type} |
 *   {kind: "tuple", parts: Type[], labels?: string[]} |
 *   {kind: "struct", fields: () => Field[]} |
 *   {kind: "variant", alternatives: Type[], tags?: string[]})} Type
 *   A struct may contain itself, so its fields are found on demand. A `map` is an object; other maps are lists of pairs.
 */

const base64Pattern = String.raw`[A-Za-z0-9+\/_\-]*={0,2}`;
/** @type {Type} */
export const base64Type = {kind: "text", name: "bytes in base64", pattern: base64Pattern};
/** @type {Type} */
export const anyJson = {kind: "json", name: "JSON"};

/**
 * @param {Value} value
 * @returns {value is {[name: string]: Value}}
 */
export const isObject = value =>
  typeof value === "object" && value !== null && !Array.isArray(value) && !isExactNumber(value);

/** @param {Schema} schema */
const wordsOf = schema => (schema.enum ?? []).map(String);

/** @type {(schema: Schema) => Type} */
function integerType({minimum, maximum}) {
  const [least, most] = [BigInt(minimum?.rawJSON ?? -(2n ** 63n)), BigInt(maximum?.rawJSON ?? 2n ** 63n - 1n)];
  return {kind: "number", name: `${least < 0 ? "int" : "uint"}${(most - least).toString(2).length}`, range: [least, most]};
}

/** @type {(schema: Schema) => Type} */
function stringType(schema) {
  if (schema.enum) return {kind: "enum", name: "enum", words: wordsOf(schema)};
  if (schema.format === "byte") return base64Type;
  if (schema.format === "date-time") return {kind: "text", name: "time", example: "2030-01-31T12:00:00Z"};
  return schema.pattern
    ? {kind: "text", name: "duration", pattern: schema.pattern, example: "1.5s"}
    : {kind: "text", name: "string"};
}

/** @type {(schema: Schema, components: Components) => Type} */
function arrayType(schema, components) {
  const item = typeOf(schema.items ?? {}, components);
  if (!schema.minItems) return {kind: "list", name: `list of ${item.name}`, item};
  const length = Number(schema.minItems.rawJSON);
  const parts = schema["x-prefixItems"]?.map(part => typeOf(part, components));
  const name = parts ? `(${parts.map(part => part.name).join(", ")})` : `${length} × ${item.name}`;
  return {kind: "tuple", name, parts: parts ?? Array(length).fill(item)};
}

/** @type {(schema: Schema, components: Components) => Field[]} */
function fieldsOf({properties = {}, required = [], not}, components) {
  const oneofs = (not?.anyOf ?? []).map(conflict => (conflict.anyOf ?? []).flatMap(one => one.required ?? []));
  const names = Object.keys(properties);
  const tags = names.map(name => `@${name}-type`);
  return names
    .filter(name => !tags.includes(name))
    .map(name => {
      const tag = names.find(other => other === `@${name}-type`);
      const schema = properties[name];
      const type = tag ? variantType(schema, components, wordsOf(properties[tag])) : typeOf(schema, components);
      const oneof = oneofs.find(members => members.includes(name));
      const hint = oneof && `at most one of ${oneof.join(", ")}`;
      return {name, type, isRequired: required.includes(name), fallback: schema.default, tag, hint};
    });
}

/** @type {(schema: Schema, components: Components, name?: string) => Type} */
function objectType(schema, components, name = "struct") {
  if (schema.properties) return {kind: "struct", name, fields: () => fieldsOf(schema, components)};
  const item = typeof schema.additionalProperties === "object" ? typeOf(schema.additionalProperties, components) : anyJson;
  return {kind: "map", name: `map to ${item.name}`, item};
}

/** @type {(schema: Schema, components: Components, tags?: string[]) => Type} */
function variantType(schema, components, tags) {
  const alternatives = (tags?.length !== 1 && schema.anyOf ? schema.anyOf : [schema]).map(one => typeOf(one, components));
  return {
    kind: "variant",
    name: "variant",
    isNullable: alternatives[0].isNullable,
    alternatives: alternatives.map(one => ({...one, isNullable: false})),
    // Alternatives with the same schema are listed once, and then the names cannot be matched.
    tags: tags?.length === alternatives.length ? tags : undefined,
  };
}

/**
 * Returns the type of which the two schemas are spellings, or null if they are different types.
 * @type {(first: Schema, second: Schema, components: Components) => Type | null}
 */
function spelledType(first, second, components) {
  const type = typeOf(first, components);
  if (second.enum?.[0] === null) return {...type, isNullable: true};
  if (first.anyOf) return null;
  if (type.kind === "text" && second.$ref?.includes("/quorate.Bytes-")) return {...type, mayBeBinary: true};
  if (type.kind === "number" && second.type === "string") return {...type, words: wordsOf(second)};
  if (type.kind === "enum" && second.type === "integer") return type;
  if (type.kind !== "list" || type.item.kind !== "tuple" || second.type !== "object") return null;
  const [key, value] = type.item.parts;
  return {...type, name: `map from ${key.name} to ${value.name}`, item: {...type.item, labels: ["key", "value"]}};
}

/** @type {(schema: Schema, components: Components) => Type} */
function plainType(schema, components) {
  switch (schema.type) {
    case "boolean":
      return {kind: "boolean", name: "bool"};
    case "integer":
      return integerType(schema);
    case "number":
      return {kind: "number", name: schema.format ?? "number"};
    case "string":
      return stringType(schema);
    case "array":
      return arrayType(schema, components);
    case "object":
      return objectType(schema, components);
    default:
      return anyJson;
  }
}

/**
 * @param {Schema} schema
 * @param {Components} components
 * @returns {Type}
 */
export function typeOf(schema, components) {
  const {$ref, anyOf} = schema;
  if ($ref) {
    const name = $ref.slice($ref.lastIndexOf("/") + 1);
    return objectType(components[name], components, name.replace(/-(In|Out)put$/, ""));
  }
  if (anyOf) return (anyOf.length === 2 && spelledType(anyOf[0], anyOf[1], components)) || variantType(schema, components);
  return {...plainType(schema, components), isNullable: schema.nullable};
}
