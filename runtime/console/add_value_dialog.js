// SPDX-License-Identifier: BSD-3-Clause
// The dialog that adds a value or a map's entry to an entity, which need not exist yet.
// @ts-expect-error The build fetches this module.
import {html} from "./preact-htm.js";
import {Field} from "./controls.js";
import {valueFields, valueIn} from "./editor.js";
import {existsText, noHandler} from "./entity_dialogs.js";
import {writeRow} from "./entity_store.js";
import {Refused} from "./node.js";
import {go} from "./place.js";
import {collectionsOf} from "./program_types.js";
import {Choice, jsonIn, TypedForm, useDescription} from "./schema_form.js";
import {isShown, keyFromUrl, keyInUrl, targetText} from "./targets.js";

/** @param {import("./program_types.js").Collection} [collection] */
function rowFields(collection) {
  if (!collection) return html`<${Field} name="name" label="Name" required />${valueFields("")}`;
  const {name, entry, value} = collection;
  return html`<input type="hidden" name="name" value=${name} />
    ${entry && html`<${TypedForm} name="entry" label="Entry" type=${entry} />`}
    ${value ? html`<${TypedForm} name="value" label="Value" type=${value} />` : valueFields("")}`;
}

/** @param {{actor: string}} props */
function NewRow({actor}) {
  const description = useDescription();
  if (description === undefined) return html`<p class="dim">Loading the fields…</p>`;
  const collections = description ? collectionsOf(description, actor) : [];
  const options = [
    ...collections.map(({name, entry}, at) => [`${at}`, entry ? `the map ${name}` : `the value ${name}`]),
    ["bytes", "another value, as bytes"],
  ];
  return html`<${Choice} name="collection" label="Add to" options=${options}>
    ${(/** @type {string} */ at) => rowFields(collections[Number(at)])}
  <//>`;
}

/** @type {(actor: import("./targets.js").Target, keyText?: string) => import("./dialogs.js").Dialog} */
export const addValueDialog = (actor, keyText) => ({
  title: `Add a value to an entity of ${targetText(actor)}`,
  button: "Add",
  children: html`<${Field} name="key" label="Key of the entity" required autofocus defaultValue=${keyText} />
    <${NewRow} actor=${actor.name} />
    <p>${noHandler}</p>`,
  async run(form, request) {
    const key = keyFromUrl(`${form.get("key")}`);
    const value = form.has("format") ? {bytes: valueIn(form)} : {json: jsonIn(form, "value")};
    const row = {
      name: `${form.get("name")}`,
      entry: form.has("entry") ? jsonIn(form, "entry") : undefined,
      version: "none",
    };
    await writeRow(request, {actor, key, from: ""}, row, value).catch(error =>
      Promise.reject(error instanceof Refused && error.status === 412 ? new Error(existsText) : error),
    );
    if (!request.stopped && isShown("actor", actor)) go({key: keyInUrl(key), rows_from: ""});
    return "The value was added.";
  },
});
