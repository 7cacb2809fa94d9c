// SPDX-License-Identifier: BSD-3-Clause
// The inputs of a form's values that have no parts: numbers, texts, truth values, enums and untyped JSON.
// @ts-expect-error The build fetches this module.
import {html, useState} from "./preact-htm.js";
import {decode, encode} from "./bytes.js";
import {Quiet} from "./controls.js";
import {isExactNumber, parseExact} from "./exact_json.js";
import {base64Type, isObject} from "./schema_types.js";
import {member, numberFrom, numberProblem} from "./schema_values.js";

/** @typedef {import("./schema_types.js").Type} Type */
/** @typedef {import("./schema_types.js").Value} Value */
/**
 * `path` names the value for screen readers. If it `mayBeAbsent`, an undefined value stands for `fallback`.
 * @template {Type["kind"]} Kind
 * @typedef {{type: Type & {kind: Kind}, value: Value, path: string, mayBeAbsent?: boolean, fallback?: Value, tag?: Value,
 *            set: (value: Value, tag?: string) => void}} Editor
 */
/** @typedef {Event & {currentTarget: HTMLInputElement}} Input */

/**
 * Returns a `ref` that keeps the browser from submitting the form while there is a problem.
 * @type {(problem: string) => (input: HTMLInputElement | null) => void}
 */
export const refusing = problem => input => void input?.setCustomValidity(problem);

/** @param {Value} value */
const digitsOf = value => (isExactNumber(value) ? value.rawJSON : `${value ?? ""}`);

/** @param {Editor<"number">} props */
export function NumberInput({type, value, path, mayBeAbsent, fallback, set}) {
  const text = digitsOf(value);
  const problem = text === "" && mayBeAbsent ? "" : numberProblem(type, text);
  /** @param {Input} event */
  function edit({currentTarget}) {
    const typed = currentTarget.value.trim();
    set(typed === "" && mayBeAbsent ? undefined : numberFrom(typed));
  }
  return html`<input aria-label=${path} autocomplete="off" value=${text} placeholder=${digitsOf(fallback)}
    ref=${refusing(problem)} onInput=${edit} />`;
}

/**
 * Enter submits the form, as in a field of one line, and Shift+Enter begins a line.
 * @param {KeyboardEvent & Input} event
 */
function submitOnEnter(event) {
  if (event.key !== "Enter" || event.shiftKey || event.isComposing) return;
  event.preventDefault();
  /** @type {HTMLElement | null | undefined} */ (
    event.currentTarget.form?.querySelector("button:not([type=button])")
  )?.click();
}

/** @param {string} base64 */
function textIn(base64) {
  try {
    return decode(atob(base64));
  } catch {
    return null;
  }
}

/** @param {Editor<"text">} props */
export function TextInput({type, value, path, mayBeAbsent, fallback, set}) {
  const shown = value ?? fallback ?? "";
  const isBinary = isObject(shown);
  const text = `${isBinary ? member(shown, "base64") : shown}`;
  const {name, pattern, example} = /** @type {Editor<"text">["type"]} */ (isBinary ? base64Type : type);
  const isValid = !pattern || (text === "" && mayBeAbsent) || new RegExp(`^(?:${pattern})$`).test(text);
  const problem = isValid ? "" : `Enter ${example ? `a ${name}, such as ${example}` : name}.`;
  /** @param {Input} event */
  function edit({currentTarget: {value: typed}}) {
    if (isBinary) set({base64: typed});
    else set(typed === "" && mayBeAbsent && !fallback ? undefined : typed);
  }
  const other = isBinary ? textIn(text) : {base64: btoa(encode(text))};
  return html`<div class="beside">
    <textarea aria-label=${path} rows="1" spellcheck=${false} value=${text} placeholder=${example}
      ref=${refusing(problem)} onInput=${edit} onKeyDown=${submitOnEnter} />
    ${
      type.mayBeBinary &&
      html`<${Quiet} label="base64 for ${path}" aria-pressed=${isBinary} disabled=${other === null} act=${() => set(other)}>base64<//>`
    }
  </div>`;
}

/** @param {Editor<"boolean">} props */
export const BooleanInput = ({value, path, fallback, set}) =>
  html`<input type="checkbox" aria-label=${path} checked=${value ?? fallback ?? false}
    onChange=${(/** @type {Input} */ event) => set(event.currentTarget.checked)} />`;

/** @param {Editor<"enum">} props */
export const EnumInput = ({type, value, path, mayBeAbsent, fallback, set}) =>
  html`<select aria-label=${path} value=${value ?? ""}
    onChange=${(/** @type {Input} */ event) => set(event.currentTarget.value || undefined)}>
    ${mayBeAbsent && html`<option value="">${fallback === undefined ? "(not set)" : `(default: ${digitsOf(fallback)})`}</option>`}
    ${type.words.map(word => html`<option value=${word}>${word}</option>`)}
  </select>`;

/** @param {Editor<"json">} props */
export function JsonInput({value, path, mayBeAbsent, set}) {
  // The text is kept as it was typed for as long as it belongs to the value.
  const [typed, setTyped] = useState(null);
  const {text, problem} = typed && typed.value === value ? typed : {text: JSON.stringify(value) ?? "", problem: ""};
  /** @param {Input} event */
  function edit({currentTarget: {value: text}}) {
    try {
      const parsed = text.trim() === "" && mayBeAbsent ? undefined : parseExact(text);
      setTyped({text, value: parsed, problem: ""});
      set(parsed);
    } catch {
      setTyped({text, value, problem: 'Enter JSON, such as "text", 1 or {"a": true}.'});
    }
  }
  return html`<textarea aria-label=${path} class="code" rows="1" spellcheck=${false} value=${text}
    ref=${refusing(problem)} onInput=${edit} />`;
}
