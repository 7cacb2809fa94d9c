// SPDX-License-Identifier: BSD-3-Clause
// Loads data for a component.
// @ts-expect-error The build fetches this module.
import {useEffect, useState} from "./preact-htm.js";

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
