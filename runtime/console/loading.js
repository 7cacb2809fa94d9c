// SPDX-License-Identifier: BSD-3-Clause
// Loads data for a component.
// @ts-expect-error The build fetches this module.
import {useEffect, useState} from "./preact-htm.js";
import {parseExcept} from "./exact_json.js";
import {ask} from "./node.js";

const pollMs = 2000;

/**
 * Calls `load` whenever `inputs` change. The result is empty meanwhile, and never belongs to earlier inputs.
 * @template T
 * @param {() => Promise<T>} load
 * @param {(string | number | boolean)[]} inputs
 * @returns {{data?: T, failed?: string}}
 */
export function useLoaded(load, inputs) {
  const id = JSON.stringify(inputs);
  const [result, setResult] = useState({});
  useEffect(() => {
    let wanted = true;
    load().then(
      data => wanted && setResult({id, data}),
      error => wanted && setResult({id, failed: error.message}),
    );
    return () => {
      wanted = false;
    };
  }, [id]);
  return result.id === id ? result : {};
}

/**
 * Requests `path` repeatedly. A refused user is not asked again, because each refusal is audited.
 * @param {string} path
 * @param {string[]} exactFields remain JSON text; see `parseExcept`
 */
export function usePolled(path, exactFields = []) {
  const [got, setGot] = useState({});
  useEffect(() => {
    let shown = true;
    async function poll() {
      try {
        const text = document.hidden ? null : await (await ask(path, {raw: true})).text();
        if (shown && text) setGot({path, answer: parseExcept(text, exactFields)});
      } catch (error) {
        const {message, status, code} = /** @type {Error & {status: number, code?: string}} */ (error);
        if (shown) setGot({path, problem: message, code});
        if (status === 403) return;
      }
      setTimeout(() => shown && poll(), pollMs);
    }
    poll();
    return () => {
      shown = false;
    };
  }, [path]);
  return got.path === path ? got : {};
}
