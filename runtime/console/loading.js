// SPDX-License-Identifier: BSD-3-Clause
// Loads data for a component, keeps it fresh, and recovers from errors.
// @ts-expect-error The build fetches this module.
import {useEffect, useState} from "./preact-htm.js";
import {parseExcept} from "./exact_json.js";
import {ask, Refused} from "./node.js";

/** @typedef {typeof ask} Read */

/**
 * @template T
 * @typedef {object} Loaded
 * @property {T} [data] belongs to the current inputs; it stays while the node or the majority is unavailable
 * @property {T} [previous] the data of earlier inputs, until the first response for the current ones
 * @property {string} [failed] the message of the last attempt's error
 * @property {string} [code] the node's name for that error
 */

export const pollMs = 2000;

/** @type {Set<{load: () => void, local: boolean}>} */
const loaders = new Set();

/** Makes every component read its data again. Dialogs do so after each request. */
export function reloadAll() {
  for (const loader of loaders) loader.load();
}

/** Whether some read of the page has found no majority, so that its data is from this node's copy, or missing. */
export const showsLocalReads = () => [...loaders].some(loader => loader.local);

/**
 * Returns an `ask` that falls back to a local read, and then calls `fellBack`.
 * @type {(fellBack: () => void) => Read}
 */
const readerFor = fellBack => (path, options) =>
  ask(path, options).catch(async error => {
    if (error.code !== "no_quorum") throw error;
    const local = `${path}${path.includes("?") ? "&" : "?"}consistency=local`;
    const data = await ask(local, options).catch(second => Promise.reject(second.status === 404 ? second : error));
    fellBack();
    return data;
  });

/**
 * Calls `load` when `inputs` change, after each dialog, and again after an error or a local read. A request that
 * lacks permission is not repeated, because each refusal is audited. Nothing is repeated while the browser's tab is hidden.
 * @template T
 * @param {(read: Read) => Promise<T>} load
 * @param {unknown[]} inputs
 * @param {number} [everyMs] also calls it at this interval
 * @returns {Loaded<T>}
 */
export function useLoaded(load, inputs, everyMs) {
  const id = JSON.stringify(inputs);
  const [result, setResult] = useState({});
  useEffect(() => {
    const loader = {load: attempt, local: false};
    let [attempts, timer] = [0, 0];
    async function attempt() {
      const own = ++attempts;
      clearTimeout(timer);
      let local = false;
      /** @type {{data?: T, error?: Error}} */
      const {data, error} = await load(readerFor(() => (local = true))).then(
        data => ({data}),
        error => ({error}),
      );
      if (own !== attempts || !loaders.has(loader)) return;
      const {status, code} = error instanceof Refused ? error : {status: undefined, code: undefined};
      const passes = status !== undefined && (status === 0 || status === 429 || status >= 500);
      if (!passes || code === "no_quorum") loader.local = local || passes;
      setResult((/** @type {{id: string, data?: T}} */ last) => ({
        id,
        data: passes && last.id === id ? last.data : data,
        failed: error?.message,
        code,
      }));
      const delay = error || local ? pollMs : everyMs;
      if (status === 401 || status === 403) loaders.delete(loader);
      else if (delay) schedule(delay);
    }
    /** @param {number} delay */
    function schedule(delay) {
      timer = setTimeout(() => (document.hidden ? schedule(pollMs) : attempt()), delay);
    }
    loaders.add(loader);
    attempt();
    return () => {
      loaders.delete(loader);
      clearTimeout(timer);
    };
  }, [id]);
  return result.id === id ? result : {previous: result.data};
}

/**
 * Requests `path` repeatedly.
 * @template T
 * @param {string | null} path null requests nothing
 * @param {string[]} exactFields remain JSON text; see `parseExcept`
 * @returns {Loaded<T>}
 */
export function usePolled(path, exactFields = [], everyMs = pollMs) {
  const parse = (/** @type {string} */ text) => parseExcept(text, exactFields);
  return useLoaded(async read => (path === null ? undefined : read(path, {parse})), [path], path === null ? 0 : everyMs);
}
