// SPDX-License-Identifier: BSD-3-Clause
// Converts between the cluster's strings, which are bytes, and JavaScript's without loss.
// A byte that is not part of a UTF-8 character becomes one of the lone surrogates U+DC80 to U+DCFF (PEP 383).

const ESCAPE = 0xdc00;
const ESCAPED_BYTE = /([\udc80-\udcff])/u;
const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

function decoded(bytes: Uint8Array): string | undefined {
  try {
    return decoder.decode(bytes);
  } catch {
    return undefined;
  }
}

/** Decodes UTF-8. `toBytes` gives the same bytes back, even if they are not valid. */
export function toText(bytes: Uint8Array): string {
  const whole = decoded(bytes);
  if (whole !== undefined) return whole;
  let text = "";
  for (let at = 0; at < bytes.length;) {
    const first = bytes[at] ?? 0;
    const length = first < 0xc2 ? 1 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
    const alone = String.fromCharCode(first < 0x80 ? first : ESCAPE + first);
    const character = length > 1 ? decoded(bytes.subarray(at, at + length)) : undefined;
    text += character ?? alone;
    at += character === undefined ? 1 : length;
  }
  return text;
}

/** The inverse of `toText`. */
export function toBytes(text: string): Uint8Array<ArrayBuffer> {
  if (!hasEscapedBytes(text)) return encoder.encode(text);
  const parts = text.split(ESCAPED_BYTE);
  return Uint8Array.from(
    parts.flatMap((part, index) => (index % 2 ? [part.charCodeAt(0) - ESCAPE] : [...encoder.encode(part)])),
  );
}

export function hasEscapedBytes(text: string): boolean {
  return ESCAPED_BYTE.test(text);
}

export function percentEncoded(text: string): string {
  if (typeof text !== "string") throw new TypeError(`a key or name must be a string, not ${text}`);
  return text.isWellFormed() ? encodeURIComponent(text) : toBytes(text).toHex().replace(/../g, "%$&");
}
