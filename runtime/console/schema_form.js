// SPDX-License-Identifier: BSD-3-Clause
// The part of a dialog that edits one message or value: as fields with their types, or as JSON.
// Numbers stay text throughout, because JavaScript would round a 64-bit integer.
// @ts-expect-error The build fetches this module.
import {html, useLayoutEffect, useRef, useState} from "./preact-htm.js";
import {Failed, Quiet} from "./controls.js";
import {checkedJson, indented, parseExact} from "./exact_json.js";
import {useLoaded} from "./loading.js";
import {loadDescription} from "./program_types.js";
import {ValueEditor} from "./schema_fields.js";
import {blankValue, misfit} from "./schema_values.js";

/**
 * @typedef {import("./exact_json.js").Json} Json
 * @typedef {import("./schema_types.js").Type} Type
 * @typedef {import("./schema_types.js").Value} Value
 * @typedef {{name: string, label: string, initial?: Json, suggest?: (type: Type) => Record<string, Value>}} Form
 *   Without an `initial` value, `suggest` gives some fields of a struct theirs.
 */

/**
 * Returns the node's description, or null while it cannot be loaded. A later error does not take it away from a draft.
 * @returns {import("./program_types.js").Description | null | undefined}
 */
export function useDescription() {
  const kept = useRef(undefined);
  const {data, failed} = useLoaded(async read => kept.current ?? loadDescription(read), []);
  kept.current ??= data ?? (failed === undefined ? undefined : null);
  return kept.current;
}

/** @type {(type: Type | undefined, form: Form) => {value?: Value, text?: Json}} */
function firstDraft(type, {initial, suggest}) {
  if (!type) return {text: indented(initial ?? "")};
  if (initial !== undefined)
    return misfit(type, parseExact(initial)) === null ? {value: parseExact(initial)} : {text: indented(initial)};
  return {value: type.kind === "struct" ? Object.assign(blankValue(type) ?? {}, suggest?.(type)) : blankValue(type)};
}

/**
 * Puts its JSON into the form's field `name`. Without a type, it offers only JSON.
 * @param {Form & {type?: Type}} props
 */
export function TypedForm({type, ...form}) {
  const {name, label} = form;
  const [{value, text, problem}, setDraft] = useState(() => firstDraft(type, form));
  const box = useRef(null);
  useLayoutEffect(() => {
    if (!document.activeElement?.matches("dialog :is(input, select, textarea)"))
      box.current.querySelector("textarea, input, select")?.focus();
  }, []);
  function showFields() {
    try {
      const parsed = parseExact(checkedJson(text, name));
      const path = type ? misfit(type, parsed) : "";
      setDraft(
        path === null
          ? {value: parsed}
          : {text, problem: `The fields cannot show ${name}${path}: it is missing, unknown or of another type.`},
      );
    } catch (error) {
      setDraft({text, problem: /** @type {Error} */ (error).message});
    }
  }
  const showJson = () => setDraft({text: indented(JSON.stringify(value))});
  const hasFields = text === undefined;
  return html`<fieldset class="typed" data-form=${name} ref=${box}>
    <legend>
      ${label} <small>${type?.name ?? "JSON"}</small>
      ${type && html`<${Quiet} act=${hasFields ? showJson : showFields}>${hasFields ? "Edit as JSON" : "Edit as fields"}<//>`}
    </legend>
    ${
      hasFields
        ? html`<${ValueEditor} type=${type} value=${value} path=${type?.kind === "struct" ? "" : name}
              set=${(/** @type {Value} */ next) => setDraft({value: next})} />
            <input type="hidden" name=${name} value=${JSON.stringify(value)} />`
        : html`<textarea name=${name} aria-label="${label} as JSON" class="code json" spellcheck=${false} value=${text}
            onInput=${(/** @type {import("./schema_inputs.js").Input} */ event) => setDraft({text: event.currentTarget.value})} />`
    }
    <${Failed} text=${problem} />
  </fieldset>`;
}

/** @param {Form & {lookup: import("./program_types.js").Lookup}} props */
export function SchemaForm({lookup, ...form}) {
  const description = useDescription();
  if (description === undefined) return html`<p class="dim">Loading the fields…</p>`;
  return html`<${TypedForm} ...${form} type=${description ? lookup(description) : undefined} />`;
}

/** @type {(form: FormData, name: string) => Json} */
export function jsonIn(form, name) {
  if (!form.has(name)) throw new Error("Nothing was sent, because the fields were still loading.");
  return checkedJson(`${form.get(name)}`, name);
}

/**
 * A choice of one of several things, followed by the fields that `children` returns for it.
 * @param {{name: string, label: string, options: string[][], initial?: string, children: (chosen: string) => unknown}} props
 */
export function Choice({name, label, options, initial, children}) {
  const [chosen, choose] = useState(initial ?? options[0][0]);
  return html`<label>
      <span>${label}</span>
      <select name=${name} value=${chosen}
        onChange=${(/** @type {import("./schema_inputs.js").Input} */ event) => choose(event.currentTarget.value)}>
        ${options.map(([value, text = value]) => html`<option value=${value}>${text}</option>`)}
      </select>
    </label>
    <div key=${chosen} class="chosen">${children(chosen)}</div>`;
}
