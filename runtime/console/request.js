// SPDX-License-Identifier: BSD-3-Clause
// Sends the writes of one submitted dialog, and tells known outcomes from unknown ones. It does not use the DOM.
import {sentence} from "./format.js";
import {ask, Refused} from "./node.js";

/**
 * @typedef {object} WriteOptions
 * @property {string} [method] POST by default
 * @property {string | object} [body]
 * @property {Record<string, string>} [headers]
 * @property {(text: string) => unknown} [parse] reads the response; JSON.parse by default
 * @property {number} [timeout] in milliseconds
 * @property {string | null} [key] the Idempotency-Key: a new one by default, null for a route that takes none
 */

/** A page without TLS has no `crypto.randomUUID`. */
export const newIdempotencyKey = () => `console-${crypto.getRandomValues(new Uint32Array(4)).join("-")}`;

/** @param {number} status */
const mayBeExecuted = status => [0, 500, 502, 504].includes(status);

/**
 * Whether the node refused without looking up the key, so that an earlier copy may still have been executed.
 * @param {number} status
 */
const precedesLookup = status => status >= 500 || [401, 403, 408, 421, 429].includes(status);

/** Invariant: `write` returns or throws a `Refused` only if the outcome is known. */
export class Request {
  /** No further write is sent. */
  stopped = false;
  /** Whether any write has been sent. */
  sent = false;
  /**
   * Set while a write waits for the user to repeat or abandon it.
   * @type {{reason: string, keyed: boolean, decide: (repeat: boolean) => void} | null}
   */
  unknown = null;
  /** @type {{done: number, total: number, text: string} | null} */
  progress = null;
  #changed;

  /** @param {() => void} changed is called when one of the fields above has changed */
  constructor(changed) {
    this.#changed = changed;
  }

  /**
   * Returns the response. While the outcome is unknown it waits, and repeats the same request if the user asks for it.
   * @param {string} path
   * @param {WriteOptions} options
   */
  async write(path, {key = newIdempotencyKey(), headers, ...options} = {}) {
    if (this.stopped) throw new Error("Cancelled before the next request was sent.");
    this.sent = true;
    const keyed = key !== null;
    const request = {method: "POST", ...options, headers: {...headers, ...(keyed && {"Idempotency-Key": key})}};
    for (let repeated = false; ; repeated = true) {
      try {
        return await ask(path, request);
      } catch (error) {
        if (!(error instanceof Refused)) throw error;
        const lost = mayBeExecuted(error.status);
        if (!lost && (!repeated || (keyed && !precedesLookup(error.status)))) throw error;
        await this.#awaitDecision(sentence(lost ? error.message : `The repetition was refused: ${error.message}`), keyed);
      }
    }
  }

  /**
   * Changes one item after the other until the user stops it. The result, or the error, says how many were changed.
   * @template T
   * @param {{items: Iterable<T> | AsyncIterable<T>, total: number, describe: (changed: number) => string}} batch
   * @param {(item: T) => Promise<boolean>} change returns false for an item that needed no change
   */
  async forEach({items, total, describe}, change) {
    let [done, changed] = [0, 0];
    const report = () => {
      this.progress = {done, total: Math.max(done, total), text: describe(changed)};
      this.#changed();
    };
    report();
    try {
      for await (const item of items) {
        if (this.stopped) return `Stopped. ${describe(changed)}`;
        if (await change(item)) changed += 1;
        done += 1;
        report();
      }
    } catch (error) {
      throw new Error(`${sentence(/** @type {Error} */ (error).message)} Before that: ${describe(changed)}`);
    }
    return describe(changed);
  }

  /** @type {(reason: string, keyed: boolean) => Promise<void>} */
  async #awaitDecision(reason, keyed) {
    const repeat = await new Promise(decide => {
      this.unknown = {reason, keyed, decide};
      this.#changed();
    });
    this.unknown = null;
    this.#changed();
    if (!repeat) throw new Error("It is unknown whether the last request took effect.");
  }
}
