// SPDX-License-Identifier: BSD-3-Clause
// Converts between the bytes of keys and values and the text that people read and type, without loss.

/** @typedef {string} Bytes one character per byte, so that `<` compares as the store does */
/** @typedef {"text" | "crlf" | "hex"} Format */

const strictUtf8 = new TextDecoder("utf-8", {fatal: true, ignoreBOM: true});

/** @param {string} byte */
const hexOf = byte => byte.charCodeAt(0).toString(16).padStart(2, "0");
/** @param {string} digits */
const byteOf = digits => String.fromCharCode(Number.parseInt(digits, 16));

/** @param {Bytes} bytes */
export const arrayOf = bytes => Uint8Array.from(bytes, byte => byte.charCodeAt(0));

/** @type {(text: string) => Bytes} */
export const encode = text => Array.from(new TextEncoder().encode(text), byte => String.fromCharCode(byte)).join("");

/**
 * Returns a field of a response, which has it as text or in base64.
 * @param {object} object
 * @param {string} field
 * @returns {Bytes}
 */
export function bytesOf(object, field) {
  const fields = /** @type {Record<string, string | undefined>} */ (object);
  const text = fields[field];
  return text === undefined ? atob(fields[`${field}_base64`] ?? "") : encode(text);
}

/**
 * Returns null unless the bytes are UTF-8.
 * @param {Bytes} bytes
 */
export function decode(bytes) {
  try {
    return strictUtf8.decode(arrayOf(bytes));
  } catch {
    return null;
  }
}

/** @param {Bytes} bytes */
export const percentEncoded = bytes => bytes.replace(/[^\w./-]/g, byte => `%${hexOf(byte)}`);

/**
 * Writes binary and invisible characters as \xNN, and a backslash as \\.
 * @param {Bytes} key
 */
export function keyText(key) {
  /** @param {Bytes} bytes */
  const escaped = bytes => Array.from(bytes, byte => `\\x${hexOf(byte)}`).join("");
  return key.replace(/[\xc2-\xf4][\x80-\xbf]{1,3}|[^ -~]|\\|^ | $/g, bytes => {
    if (bytes === "\\") return "\\\\";
    const text = decode(bytes);
    return text === null || /[\p{C}\p{Z}]/u.test(text) ? escaped(bytes) : text;
  });
}

/**
 * The inverse of `keyText`. Any other backslash stands for itself.
 * @param {string} text
 */
export const parseKey = text =>
  encode(text).replace(/\\\\|\\x([\da-fA-F]{2})/g, (_, digits) => (digits ? byteOf(digits) : "\\"));

/**
 * Chooses a format in which the value survives a text area, which turns every line end into LF.
 * @param {Bytes} value
 * @returns {{format: Format, text: string}}
 */
export function valueText(value) {
  const text = decode(value);
  if (text !== null && !/[^\P{Cc}\t\r\n]/u.test(text)) {
    if (!text.includes("\r")) return {format: "text", text};
    if (!/[\r\n]/.test(text.replaceAll("\r\n", ""))) return {format: "crlf", text: text.replaceAll("\r\n", "\n")};
  }
  const digits = Array.from(value, (byte, at) => hexOf(byte) + (at % 16 === 15 ? "\n" : " "));
  return {format: "hex", text: digits.join("").trimEnd()};
}

/**
 * @param {string} text
 * @param {string} format
 * @returns {Bytes}
 */
export function parseValue(text, format) {
  if (format !== "hex") return encode(text.replace(/\r?\n/g, format === "crlf" ? "\r\n" : "\n"));
  const digits = text.replace(/\s/g, "");
  if (digits.length % 2 !== 0 || /[^\da-f]/i.test(digits))
    throw new Error("The value is not hexadecimal. Write two digits per byte, such as 00 ff, or choose the format Text.");
  return digits.replace(/../g, byteOf);
}
