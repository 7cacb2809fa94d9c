// SPDX-License-Identifier: BSD-3-Clause
// Browses keys by folder. The place is in the URL, so links and the browser's history work.
// @ts-expect-error The build fetches this module.
import {html} from "./preact-htm.js";
import {keyText, parseKey} from "./bytes.js";
import {Failed, Field, Table} from "./controls.js";
import {createKey, KeyDetails} from "./editor.js";
import {bytes, cut, number} from "./format.js";
import {reloadAll, useLoaded} from "./loading.js";
import {linkWith, Pager, place as urlFields} from "./place.js";
import {grantedKeyspaces, may} from "./rights.js";
import {listFolder, readableRanges} from "./store.js";

/** @typedef {import("./bytes.js").Bytes} Bytes */
/** @typedef {{keyspace: string, prefix: Bytes, from: Bytes, key: Bytes}} Place */

const keysScope = /** @type {const} */ ({service: "key_value", message: null});

/** @param {Partial<Place>} place */
const linkTo = ({keyspace = "", prefix = "", from = "", key = ""}) =>
  linkWith({keyspace, prefix: keyText(prefix), from: keyText(from), key: keyText(key)});

/** @returns {Place} */
function currentPlace() {
  const fields = urlFields();
  const [prefix, from, key] = ["prefix", "from", "key"].map(name => parseKey(fields[name] ?? ""));
  const home = may("read", {...keysScope, keyspace: ""}) ? "" : grantedKeyspaces(keysScope)[0];
  return {keyspace: fields.keyspace || home || "", prefix, from, key};
}

/** @param {Partial<Place>} place */
const goTo = place => location.assign(linkTo(place));

/** @param {Bytes} key */
const folderOf = key => key.slice(0, key.lastIndexOf("/") + 1);

/** @param {{place: Place}} props */
function Path({place: {keyspace, prefix}}) {
  const links = [...prefix.matchAll(/[^/]*\/|[^/]+$/g)].map(part => {
    const href = linkTo({keyspace, prefix: prefix.slice(0, part.index + part[0].length)});
    return html`<a href=${href}>${keyText(part[0])}</a>`;
  });
  return html`<nav class="path" aria-label="Folders"><a href=${linkTo({keyspace})}>${keyspace || "All keys"}</a>${links}</nav>`;
}

/** @param {import("./store.js").Entry} entry */
const previewOf = ({value, size}) => (size === undefined ? cut(value ?? "(binary)", 200) : `(${bytes(size)})`);

/** @param {{place: Place, local: boolean}} props */
function Listing({place, local}) {
  const {keyspace, prefix, from} = place;
  const ranges = may("read", {...keysScope, keyspace, allKeys: true}) ? undefined : readableRanges(keyspace);
  const {data, failed} = useLoaded(
    send => listFolder({keyspace, send, local}, prefix, from, ranges),
    [keyspace, prefix, from, local],
  );
  if (ranges?.length === 0)
    return html`<p class="dim">Your roles allow reading no keys ${keyspace ? `in ${keyspace}` : "outside keyspaces"}.</p>`;
  if (!data) return failed ? html`<${Failed} text=${failed} />` : html`<p class="dim">Loading…</p>`;
  /** @param {import("./store.js").Row} row */
  function row({key, entry}) {
    const name = keyText(key.slice(folderOf(prefix).length)) || html`<i>(the folder's own key)</i>`;
    const href = linkTo(entry ? {...place, key} : {keyspace, prefix: key});
    return html`<tr key=${key} class=${entry ? "" : "folder"} aria-current=${entry && key === place.key ? "true" : undefined}>
      <th scope="row" class="left"><a href=${href}>${name}</a></th>
      <td class="left preview">${entry ? previewOf(entry) : "folder"}</td>
      <td>${entry?.mod_revision}</td>
      <td>${entry && number(entry.version)}</td>
    </tr>`;
  }
  return html`<div>
    <${Failed} text=${failed} />
    ${ranges && html`<p class="dim">Only the keys that you may read are listed.</p>`}
    <${Table} look="keys" head=${["Key", "Value", "#Revision", "#Version"]} none="There are no keys here.">
      ${data.rows.map(row)}
    <//>
    <${Pager} next=${data.next && keyText(data.next)} />
  </div>`;
}

/**
 * `names` is null for a user who may not list the keyspaces, and has to type the name.
 * @param {{keyspace: string, names: string[] | null}} props
 */
function KeyspaceField({keyspace, names}) {
  const options = [...new Set(["", ...(names ?? grantedKeyspaces(keysScope)), keyspace])].map(
    name => html`<option value=${name}>${name || "(none)"}</option>`,
  );
  if (!names)
    return html`<${Field} name="keyspace" label="Keyspace" list="granted" placeholder="(none)" defaultValue=${keyspace} />
      <datalist id="granted">${options}</datalist>`;
  /** @param {{target: HTMLSelectElement}} event */
  const choose = ({target}) => goTo({keyspace: target.value});
  return html`<label><span>Keyspace</span><select name="keyspace" value=${keyspace} onChange=${choose}>${options}</select></label>`;
}

/** @param {{keyspaces: string[] | null, local: boolean}} props */
export function Keys({keyspaces, local}) {
  const place = currentPlace();
  const {keyspace, prefix, key} = place;
  /** @param {SubmitEvent & {target: HTMLFormElement}} event */
  function submit(event) {
    event.preventDefault();
    const form = new FormData(event.target);
    const typed = parseKey(`${form.get("key")}`);
    const wanted = event.submitter?.getAttribute("value") === "read" ? {prefix: folderOf(typed), key: typed} : {prefix: typed};
    const link = linkTo({keyspace: `${form.get("keyspace")}`.trim(), ...wanted});
    if (link === linkWith({})) reloadAll();
    else location.assign(link);
  }
  const create = () => createKey({keyspace, key: folderOf(prefix)});
  return html`<section class="browser" aria-labelledby="keys">
    <header>
      <h2 id="keys">Keys</h2>
      ${may("write", {...keysScope, keyspace}) && html`<button onClick=${create}>New key…</button>`}
    </header>
    <form class="ask" key=${`${keyspace}\n${prefix}`} onSubmit=${submit}>
      <${KeyspaceField} keyspace=${keyspace} names=${keyspaces} />
      <${Field} name="key" label="Key or prefix" defaultValue=${keyText(prefix)} />
      <button class="main" value="list">List</button>
      <button value="read">Read this key</button>
    </form>
    <${Path} place=${place} />
    <div class=${key ? "pair" : ""}>
      <${Listing} ...${{place, local}} />
      ${key && html`<${KeyDetails} target=${{keyspace, key}} local=${local} />`}
    </div>
  </section>`;
}
