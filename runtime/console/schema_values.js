// SPDX-License-Identifier: BSD-3-Clause
// The values that a form edits: how each begins, and whether a form can show one without loss.
import {exactNumber, isExactNumber} from "./exact_json.js";
import {isObject} from "./schema_types.js";

/** @typedef {import("./schema_types.js").Type} Type */
/** @typedef {import("./schema_types.js").Value} Value */

const integerPattern = /^-?(0|[1-9]\d*)$/;
const realPattern = /^-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?$/;

/** @type {(text: string) => Value} */
export const numberFrom = text => (realPattern.test(text) ? exactNumber(text) : text);

/**
 * Returns what is wrong with a typed number, or an empty text.
 * @type {(type: Type & {kind: "number"}, text: string) => string}
 */
export function numberProblem({range, words = []}, text) {
  if (!range) return realPattern.test(text) || words.includes(text) ? "" : "Enter a number, such as 1.5 or 2e-3.";
  const isValid = integerPattern.test(text) && BigInt(text) >= range[0] && BigInt(text) <= range[1];
  return isValid ? "" : `Enter an integer from ${range[0]} to ${range[1]}.`;
}

/** @type {(object: Value, name: string) => Value} */
export const member = (object, name) =>
  isObject(object) && Object.hasOwn(object, name) ? Reflect.get(object, name) : undefined;

/**
 * Returns a value with only the required parts. Its numbers are empty unless they have a default, so that the user has to enter them.
 * @param {Type} type
 * @returns {Value}
 */
export function blankValue(type) {
  switch (type.kind) {
    case "boolean":
      return false;
    case "json":
      return null;
    case "enum":
      return type.words[0];
    case "list":
      return [];
    case "map":
      return {};
    case "tuple":
      return type.parts.map(blankValue);
    case "variant":
      return blankValue(type.alternatives[0]);
    case "struct":
      return Object.fromEntries(
        type
          .fields()
          .filter(field => field.isRequired)
          .flatMap(blankMembers),
      );
    default:
      return "";
  }
}

/** @type {(field: import("./schema_types.js").Field) => [string, Value][]} */
function blankMembers({name, type, fallback, tag}) {
  if (type.kind !== "variant" || !tag || !type.tags) return [[name, fallback ?? blankValue(type)]];
  const value = fallback ?? blankValue(type);
  return [
    [name, value],
    [tag, type.tags[fallback === undefined ? 0 : alternativeOf(type, value)]],
  ];
}

/**
 * Returns the index of the alternative that a variant holds, or -1.
 * @type {(type: Type & {kind: "variant"}, value: Value, tag?: Value) => number}
 */
export function alternativeOf({alternatives, tags}, value, tag) {
  if (tags && typeof tag === "string") return tags.indexOf(tag);
  // A number's field can show any text, but the text is then more likely a string.
  const text = typeof value === "string" ? alternatives.findIndex(one => one.kind === "text") : -1;
  return text >= 0 ? text : alternatives.findIndex(one => misfit(one, value) === null);
}

/** @type {(type: Type & {kind: "struct"}, value: {[name: string]: Value}, path: string) => string | null} */
function structMisfit(type, value, path) {
  const fields = type.fields();
  const unknown = Object.keys(value).find(name => !fields.some(field => field.name === name || field.tag === name));
  if (unknown !== undefined) return `${path}.${unknown}`;
  const found = fields.map(({name, type, tag, isRequired}) => {
    const part = member(value, name);
    return part === undefined && !isRequired ? null : misfit(type, part, `${path}.${name}`, tag && member(value, tag));
  });
  return found.find(Boolean) ?? null;
}

/**
 * Returns the path of the first part that the type's form cannot show, or null if it can show all.
 * @param {Type} type
 * @param {Value} value
 * @param {Value} [tag] the name of a variant's alternative
 * @returns {string | null}
 */
export function misfit(type, value, path = "", tag = undefined) {
  if (type.kind === "json" || (value === null && type.isNullable)) return null;
  /** @type {(parts: [string | number, Value][], typeAt: (index: number) => Type) => string | null} */
  const inParts = (parts, typeAt) =>
    parts.map(([at, part], index) => misfit(typeAt(index), part, `${path}[${at}]`)).find(Boolean) ?? null;
  const isText = typeof value === "string";
  switch (type.kind) {
    case "boolean":
      return typeof value === "boolean" ? null : path;
    case "number":
      return isText || isExactNumber(value) ? null : path;
    case "text":
      return isText || (type.mayBeBinary && typeof member(value, "base64") === "string") ? null : path;
    case "enum":
      return isText && type.words.includes(value) ? null : path;
    case "list":
      return Array.isArray(value) ? inParts([...value.entries()], () => type.item) : path;
    case "map":
      return isObject(value) ? inParts(Object.entries(value), () => type.item) : path;
    case "tuple":
      return Array.isArray(value) && value.length === type.parts.length
        ? inParts([...value.entries()], at => type.parts[at])
        : path;
    case "struct":
      return isObject(value) ? structMisfit(type, value, path) : path;
    default: {
      const held = type.alternatives[alternativeOf(type, value, tag)];
      return held ? misfit(held, value, path) : path;
    }
  }
}
