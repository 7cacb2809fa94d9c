// SPDX-License-Identifier: BSD-3-Clause
// Keeps users' JSON as text, because `JSON.parse` rounds integers above 2^53.

/** @typedef {string} Json the text of one JSON value */

/** @param {Json} text */
const tokensOf = text => text.match(/"[^"\\]*(?:\\.[^"\\]*)*"|[[\]{}:,]|[^\s"[\]{}:,]+/g) ?? [];
/** @param {string | undefined} token */
const opens = token => token === "{" || token === "[";
/** @param {string | undefined} token */
const closes = token => token === "}" || token === "]";

/**
 * Like `JSON.parse`, but the value of each field with one of these names, at any depth, is returned as its text.
 * @param {Json} text
 * @param {string[]} names
 */
export function parseExcept(text, names) {
  const quoted = names.map(name => JSON.stringify(name));
  const tokens = tokensOf(text);
  let outer = "";
  for (let at = 0; at < tokens.length; ) {
    if (tokens[at - 1] !== ":" || !quoted.includes(tokens[at - 2])) {
      outer += tokens[at++];
      continue;
    }
    const first = at;
    for (let depth = 0; at === first || (depth > 0 && at < tokens.length); ++at)
      depth += Number(opens(tokens[at])) - Number(closes(tokens[at]));
    outer += JSON.stringify(tokens.slice(first, at).join(""));
  }
  return JSON.parse(outer);
}

/**
 * Puts each field and element on a line of its own.
 * @param {Json} text
 */
export function indented(text) {
  const tokens = tokensOf(text);
  let depth = 0;
  const parts = tokens.map((token, at) => {
    const before = tokens[at - 1];
    depth += Number(opens(before)) - Number(closes(token));
    if (before === "," || opens(before) !== closes(token)) return `\n${"  ".repeat(depth)}${token}`;
    return before === ":" ? ` ${token}` : token;
  });
  return parts.join("");
}

/**
 * Returns the text, after checking that it is one JSON value and can thus be part of a body.
 * @type {(text: string, name: string) => Json}
 */
export function checkedJson(text, name) {
  try {
    JSON.parse(text);
    return text;
  } catch (error) {
    throw new Error(`The ${name} is not valid JSON: ${/** @type {Error} */ (error).message}`);
  }
}

/** @typedef {{rawJSON: string}} ExactNumber a number as its text, which `JSON.stringify` writes unchanged */

const raw = /** @type {JSON & {rawJSON(text: string): ExactNumber, isRawJSON(value: unknown): value is ExactNumber}} */ (JSON);

/** @param {string} text a number in JSON's notation */
export const exactNumber = text => raw.rawJSON(text);

export const isExactNumber = raw.isRawJSON;

/** @type {(name: string, value: unknown, context?: {source: string}) => unknown} */
const keepDigits = (_name, value, context) => (typeof value === "number" && context ? exactNumber(context.source) : value);

/**
 * Like `JSON.parse`, but each number is an ExactNumber.
 * @param {Json} text
 */
export const parseExact = text => JSON.parse(text, keepDigits);
