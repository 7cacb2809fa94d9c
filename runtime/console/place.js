// SPDX-License-Identifier: BSD-3-Clause
// Keeps a view in the URL, as #TAB?NAME=TEXT&…, so that reloading, Back and sharing work.
// @ts-expect-error The build fetches this module.
import {html, useEffect, useLayoutEffect, useRef} from "./preact-htm.js";
import {Field} from "./controls.js";

/** @typedef {Record<string, string | number | false | null | undefined>} Fields empty ones are omitted */

const typingPauseMs = 250;

export const currentTab = () => location.hash.slice(1).split("?")[0];

/**
 * Returns the fields of the URL. The page is drawn again when they change.
 * @returns {Record<string, string | undefined>}
 */
export const place = () => Object.fromEntries(new URLSearchParams(location.hash.replace(/^[^?]*/, "")));

/** @type {(tab: string, fields?: Fields) => string} */
export function linkTo(tab, fields = {}) {
  const given = Object.entries(fields).filter(([, value]) => value || value === 0);
  const query = `${new URLSearchParams(given.map(([name, value]) => [name, `${value}`]))}`.replaceAll("%2F", "/");
  return `#${tab}${query && `?${query}`}`;
}

/**
 * Returns a link to the current view with some fields changed.
 * @param {Fields} changes
 */
export const linkWith = changes => linkTo(currentTab(), {...place(), ...changes});

/**
 * Changes fields of the current view. With `replace`, Back does not return to the old ones.
 * @param {Fields} changes
 */
export function go(changes, {replace = false} = {}) {
  location[replace ? "replace" : "assign"](linkWith(changes));
}

/**
 * A text field that is kept in the URL's field `name` while the user types. That clears the fields in `resets`.
 * @param {{name: string, label: string, resets?: string[]}} props others are those of the input
 */
export function Filter({name, resets = ["from"], ...field}) {
  const box = useRef(null);
  const timer = useRef(0);
  const [tab, text] = [currentTab(), place()[name] ?? ""];
  const input = () => box.current.querySelector("input");
  function apply() {
    timer.current = 0;
    if (tab === currentTab()) go({...Object.fromEntries(resets.map(one => [one, ""])), [name]: input().value}, {replace: true});
  }
  function typed() {
    clearTimeout(timer.current);
    timer.current = setTimeout(apply, typingPauseMs);
  }
  useLayoutEffect(() => {
    if (!timer.current && input().value !== text) input().value = text;
  }, [text]);
  useEffect(() => () => clearTimeout(timer.current), []);
  return html`<div class="filter" ref=${box}><${Field} name=${name} onInput=${typed} ...${field} /></div>`;
}

/**
 * The links between the pages of a list, whose cursor is in the URL's field `name`. Cursors only lead forward, so the
 * previous page is known only in the browser tab that has shown it.
 * @param {{next?: string | null, name?: string}} props
 */
export function Pager({next, name = "from"}) {
  const from = place()[name] ?? "";
  /** @param {string} cursor */
  const memory = cursor => `quorate-page ${currentTab()} ${name} ${cursor}`;
  const previous = from ? sessionStorage.getItem(memory(from)) : null;
  const remember = () => sessionStorage.setItem(memory(`${next}`), from);
  if (!from && !next) return null;
  return html`<p class="pager">
    ${from && html`<a href=${linkWith({[name]: ""})}>First page</a>`}
    ${previous !== null && html`<a href=${linkWith({[name]: previous})}>Previous page</a>`}
    ${next && html`<a href=${linkWith({[name]: next})} onClick=${remember}>Next page</a>`}
  </p>`;
}

/**
 * Returns a ref for the panel of a selection. The panel scrolls into view when the selection changes, and again when
 * its content is `loaded`.
 * @param {unknown} selection
 */
export function useRevealed(selection, loaded = true) {
  const panel = useRef(null);
  useEffect(() => {
    const element = panel.current;
    element?.scrollIntoView({block: element.offsetHeight > innerHeight ? "start" : "nearest"});
  }, [selection, loaded]);
  return panel;
}
