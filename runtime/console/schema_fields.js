// SPDX-License-Identifier: BSD-3-Clause
// The editors of a form's values that have parts: structs, lists, maps, tuples, variants and optionals.
// @ts-expect-error The build fetches this module.
import {html, useState} from "./preact-htm.js";
import {Quiet} from "./controls.js";
import {BooleanInput, EnumInput, JsonInput, NumberInput, refusing, TextInput} from "./schema_inputs.js";
import {isObject} from "./schema_types.js";
import {alternativeOf, blankValue, member} from "./schema_values.js";

/** @typedef {import("./schema_types.js").Type} Type */
/** @typedef {import("./schema_types.js").Value} Value */
/** @typedef {import("./schema_inputs.js").Input} Input */
/**
 * @template {Type["kind"]} Kind
 * @typedef {import("./schema_inputs.js").Editor<Kind>} Editor
 */

/** @type {(props: Editor<"list" | "tuple">) => Value[]} */
const elementsOf = ({value, fallback}) => /** @type {Value[] | undefined} */ (value ?? fallback) ?? [];

/** @type {(props: Editor<"list" | "tuple">, at: number) => (element: Value) => void} */
const setter = (props, at) => element => props.set(elementsOf(props).with(at, element));

/** @type {(name: unknown, note: string, editor: unknown, action?: unknown) => unknown} */
const part = (name, note, editor, action) =>
  html`<div class="part"><div>${name} <small>${note}</small> ${action}</div>${editor}</div>`;

/** @param {Editor<"struct">} props */
function StructEditor({type, value, path, set}) {
  /** @param {import("./schema_types.js").Field} field */
  function line({name, type, isRequired, fallback, tag, hint}) {
    /** @type {(next: Value, alternative?: string) => void} */
    const setField = (next, alternative) =>
      set({...(isObject(value) && value), [name]: next, ...(tag && {[tag]: alternative})});
    const note = [type.isNullable ? `optional ${type.name}` : type.name, hint].filter(Boolean).join("; ");
    const props = {type, fallback, value: member(value, name), tag: tag && member(value, tag), set: setField};
    return part(
      html`<b>${name}</b>`,
      note,
      html`<${ValueEditor} ...${props} path=${path ? `${path}.${name}` : name} mayBeAbsent=${!isRequired} />`,
    );
  }
  const fields = type.fields();
  return html`<div class="parts">${fields.length > 0 ? fields.map(line) : html`<p class="dim">It has no fields.</p>`}</div>`;
}

/** @param {Editor<"list">} props */
function ListEditor(props) {
  const {type, path, set} = props;
  const elements = elementsOf(props);
  const lines = elements.map((element, at) =>
    part(
      `[${at}]`,
      "",
      html`<${ValueEditor} type=${type.item} value=${element} path="${path}[${at}]" set=${setter(props, at)} />`,
      html`<${Quiet} label="Remove ${path}[${at}]" act=${() => set(elements.toSpliced(at, 1))}>Remove<//>`,
    ),
  );
  const add = () => set([...elements, blankValue(type.item)]);
  return html`<div class="parts">${lines}<p><${Quiet} label="Add to ${path}" act=${add}>Add<//></p></div>`;
}

/** @param {Editor<"tuple">} props */
function TupleEditor(props) {
  const {type, path} = props;
  const elements = elementsOf(props);
  const lines = type.parts.map((one, at) =>
    part(
      type.labels?.[at] ?? `[${at}]`,
      one.name,
      html`<${ValueEditor} type=${one} value=${elements[at]} path="${path}[${at}]" set=${setter(props, at)} />`,
    ),
  );
  return html`<div class="parts">${lines}</div>`;
}

/** @param {Editor<"map">} props */
function MapEditor({type, value, path, set}) {
  // An object would merge equal keys and reorder numeric ones while they are typed.
  const [edited, setEdited] = useState(null);
  /** @type {[string, Value][]} */
  const entries = edited && edited.value === value ? edited.entries : Object.entries(value ?? {});
  /** @param {[string, Value][]} next */
  function change(next) {
    const object = Object.fromEntries(next);
    setEdited({entries: next, value: object});
    set(object);
  }
  const lines = entries.map(([key, entry], at) => {
    const problem = entries.findIndex(([other]) => other === key) < at ? "Another entry has this key." : "";
    return part(
      html`<input aria-label="key of ${path}[${at}]" placeholder="key" autocomplete="off" value=${key} ref=${refusing(problem)}
        onInput=${(/** @type {Input} */ event) => change(entries.with(at, [event.currentTarget.value, entry]))} />`,
      "",
      html`<${ValueEditor} type=${type.item} value=${entry} path="${path}[${at}]"
        set=${(/** @type {Value} */ next) => change(entries.with(at, [key, next]))} />`,
      html`<${Quiet} label="Remove ${path}[${at}]" act=${() => change(entries.toSpliced(at, 1))}>Remove<//>`,
    );
  });
  const add = () => change([...entries, ["", blankValue(type.item)]]);
  return html`<div class="parts">${lines}<p><${Quiet} label="Add to ${path}" act=${add}>Add<//></p></div>`;
}

/** @param {Editor<"variant">} props */
function VariantEditor({type, value, tag, path, set}) {
  const {alternatives, tags} = type;
  // Without tags, the value may not tell which alternative was chosen.
  const [chosen, choose] = useState(() => Math.max(0, alternativeOf(type, value, tag)));
  const held = tags && tag ? alternativeOf(type, value, tag) : chosen;
  /** @param {Input} event */
  function select(event) {
    const at = Number(event.currentTarget.value);
    choose(at);
    set(blankValue(alternatives[at]), tags?.[at]);
  }
  return html`<div class="parts">
    <select aria-label="type of ${path}" value=${held} onChange=${select}>
      ${alternatives.map((one, at) => html`<option value=${at}>${tags?.[at] ?? one.name}</option>`)}
    </select>
    <${ValueEditor} key=${held} type=${alternatives[held]} value=${value} path=${path}
      set=${(/** @type {Value} */ next) => set(next, tags?.[held])} />
  </div>`;
}

const editors = {
  boolean: BooleanInput,
  number: NumberInput,
  text: TextInput,
  enum: EnumInput,
  json: JsonInput,
  struct: StructEditor,
  list: ListEditor,
  tuple: TupleEditor,
  map: MapEditor,
  variant: VariantEditor,
};

/**
 * Edits a value of any type. If an empty input cannot stand for its absence, a box says whether it is set.
 * @param {Editor<Type["kind"]>} props
 * @returns {unknown}
 */
export function ValueEditor(props) {
  const {type, value, path, mayBeAbsent, fallback, set} = props;
  const editor = editors[type.kind];
  if (!type.isNullable && !(mayBeAbsent && ["struct", "tuple", "variant"].includes(type.kind)))
    return html`<${editor} ...${props} />`;
  // An optional that is left out keeps its default, so only null empties it.
  const shown = type.isNullable && value === undefined ? fallback : value;
  const isSet = shown !== undefined && shown !== null;
  function toggle() {
    if (isSet) set(type.isNullable && (fallback !== undefined || !mayBeAbsent) ? null : undefined);
    else if (type.kind === "variant") set(blankValue(type), type.tags?.[0]);
    else set(fallback ?? blankValue(type));
  }
  return html`<div class="optional">
    <label class="choice">
      <input type="checkbox" aria-label="Set ${path}" checked=${isSet} onChange=${toggle} />
      <small>${isSet ? "set" : type.isNullable ? "not set" : "default"}</small>
    </label>
    ${isSet && html`<${editor} ...${props} value=${shown} mayBeAbsent=${false} fallback=${undefined} />`}
  </div>`;
}
