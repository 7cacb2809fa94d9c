// SPDX-License-Identifier: BSD-3-Clause
// Finds the types of the program's messages, results and stored values in the node's OpenAPI description.
import {parseExact} from "./exact_json.js";
import {typeOf} from "./schema_types.js";

/**
 * @typedef {import("./schema_types.js").Schema} Schema
 * @typedef {import("./schema_types.js").Type} Type
 * @typedef {{requestBody?: {content: Record<string, {schema: Schema}>}}} Operation
 * @typedef {{paths: Record<string, Record<string, Operation>>, components: {schemas: Record<string, Schema>}}} Description
 * @typedef {(description: Description) => Type | undefined} Lookup
 * @typedef {{name: string, entry?: Type, value?: Type}} Collection a map if it has `entry`; `value` needs a JSON form
 */

/** The description is large, and changes only with the program. */
const keptMs = 60_000;

/** @type {{description: Promise<Description>, until: number} | undefined} */
let kept;

/** @param {import("./loading.js").Read} read */
export function loadDescription(read) {
  if (!kept || performance.now() > kept.until) {
    kept = {description: read("/openapi.json", {parse: parseExact}), until: performance.now() + keptMs};
    kept.description.catch(() => (kept = undefined));
  }
  return kept.description;
}

/** @type {(description: Description, method: string, route: string) => Schema | undefined} */
function bodySchema({paths}, method, route) {
  const path = Object.keys(paths).find(one => decodeURIComponent(one.replace(/^\/keyspaces\/[^/]+/, "")) === route);
  return path === undefined ? undefined : paths[path][method]?.requestBody?.content["application/json"].schema;
}

/** @type {(description: Description, schema?: Schema) => Type | undefined} */
const typeIn = (description, schema) => schema && typeOf(schema, description.components.schemas);

/**
 * The body of a POST request, such as that of /actors/stock/store::Add in any keyspace.
 * @type {(route: string) => Lookup}
 */
export const bodyOf = route => description => {
  const schema = bodySchema(description, "post", route);
  // A signal's second form also has the input that starts its run.
  return typeIn(description, schema?.anyOf?.[1].properties?.signal ?? schema);
};

/** @type {(taskType?: string, resultType?: string) => Lookup} */
export const resultOf = (taskType, resultType) => description => {
  const tasks = description.components.schemas["quorate.Task-Output"]?.oneOf ?? [];
  const type = typeIn(description, tasks.find(task => task.properties?.type.enum?.[0] === taskType)?.["x-result"]);
  // A program may perform one type of task with several types of result.
  return (
    (type?.kind === "variant" && type.alternatives.find(one => one.name === resultType?.replaceAll("::", "."))) || type
  );
};

/**
 * A stored struct needs every field that is not optional, also one that has a default. A Protobuf message needs none,
 * and its schema has no defaults.
 * @type {(schema: Schema) => Schema}
 */
function asStored(schema) {
  const fields = Object.entries(schema.properties ?? {});
  if (!fields.some(([, field]) => field.default !== undefined)) return schema;
  const defaulted = fields.filter(
    ([, field]) => field.$ref || (field.default !== undefined && !field.nullable && !field.anyOf?.[0].nullable),
  );
  return {...schema, required: [...(schema.required ?? []), ...defaulted.map(([name]) => name)]};
}

/**
 * Returns the values and maps that the actor's class declares for its entities.
 * @type {(description: Description, actor: string) => Collection[]}
 */
export function collectionsOf(description, actor) {
  const stored = Object.fromEntries(
    Object.entries(description.components.schemas).map(([name, schema]) => [name, asStored(schema)]),
  );
  return (bodySchema(description, "put", `/actors/${actor}/entity`)?.oneOf ?? []).map(
    ({properties: {name, entry, value} = {}}) => ({
      name: `${name.enum?.[0]}`,
      entry: entry && typeOf(entry, stored),
      value: value && typeOf(value, stored),
    }),
  );
}
