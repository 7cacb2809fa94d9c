// SPDX-License-Identifier: BSD-3-Clause
// Browses keys by folder. The place is in the URL, so links and the browser's history work.
// @ts-expect-error The build fetches this module.
import {html, useState} from "./preact-htm.js";
import {keyText, parseKey} from "./bytes.js";
import {Failed, Field, Table} from "./controls.js";
import {createKey, KeyDetails} from "./editor.js";
import {cut, number} from "./format.js";
import {useLoaded} from "./loading.js";
import {listFolder, readableRanges} from "./store.js";

/** @typedef {import("./bytes.js").Bytes} Bytes */
/** @typedef {import("./store.js").Grant} Grant */
/** @typedef {{keyspace: string, prefix: Bytes, from: Bytes, key: Bytes}} Place */

/** @param {Partial<Place>} place */
export function linkTo(place) {
  const fields = Object.entries(place).filter(([, value]) => value);
  return `#data?${new URLSearchParams(fields.map(([name, value]) => [name, keyText(value)]))}`;
}

/** @returns {Place} */
function currentPlace() {
  const fields = new URLSearchParams(location.hash.replace(/^[^?]*/, ""));
  const [keyspace, prefix, from, key] = ["keyspace", "prefix", "from", "key"].map(name => parseKey(fields.get(name) ?? ""));
  return {keyspace, prefix, from, key};
}

/** @param {Partial<Place>} place */
const goTo = place => location.assign(linkTo(place));

/** @param {Bytes} key */
const folderOf = key => key.slice(0, key.lastIndexOf("/") + 1);

/** @param {{place: Place}} props */
function Path({place: {keyspace, prefix}}) {
  const links = [...prefix.matchAll(/[^/]*\/|[^/]+$/g)].map(part => {
    const href = linkTo({keyspace, prefix: prefix.slice(0, part.index + part[0].length)});
    return html`<a href=${href}>${cut(keyText(part[0]), 60)}</a>`;
  });
  return html`<nav class="path" aria-label="Folders"><a href=${linkTo({keyspace})}>${keyspace || "All keys"}</a>${links}</nav>`;
}

/** @param {{place: Place, local: boolean, grants: Grant[], reloads: number}} props */
function Listing({place, local, grants, reloads}) {
  const {keyspace, prefix, from} = place;
  const {data, failed} = useLoaded(
    () =>
      listFolder({keyspace, local}, prefix, from).then(
        page => ({...page, partial: false}),
        async error => {
          const ranges = readableRanges(grants, keyspace);
          if (error.status !== 403 || ranges.length === 0) throw error;
          return {...(await listFolder({keyspace, local}, prefix, from, ranges)), partial: true};
        },
      ),
    [keyspace, prefix, from, local, reloads],
  );
  if (!data) return failed ? html`<${Failed} text=${failed} />` : html`<p class="dim">Loading…</p>`;
  /** @param {import("./store.js").Row} row */
  function row({key, entry}) {
    const name = cut(keyText(key.slice(folderOf(prefix).length)), 200) || html`<i>(the folder's own key)</i>`;
    const href = linkTo(entry ? {...place, key} : {keyspace, prefix: key});
    return html`<tr key=${key} class=${entry ? "" : "folder"} aria-current=${entry && key === place.key ? "true" : undefined}>
      <th scope="row" class="left"><a href=${href}>${name}</a></th>
      <td class="left preview">${entry ? cut(entry.value ?? "(binary)", 200) : "folder"}</td>
      <td>${entry?.mod_revision}</td>
      <td>${entry && number(entry.version)}</td>
    </tr>`;
  }
  return html`<div>
    ${data.partial && html`<p class="dim">Only the keys that you may read are listed.</p>`}
    <${Table} look="keys" head=${["Key", "Value", "#Revision", "#Version"]} none="There are no keys here.">
      ${data.rows.map(row)}
    <//>
    <footer>
      ${from && html`<button onClick=${() => goTo({keyspace, prefix})}>First page</button>`}
      ${data.next && html`<button onClick=${() => goTo({keyspace, prefix, from: data.next})}>Next page</button>`}
    </footer>
  </div>`;
}

/**
 * `names` is null for a user who may not list the keyspaces, and has to type the name.
 * @param {{keyspace: string, names: string[] | null, grants: Grant[]}} props
 */
function KeyspaceField({keyspace, names, grants}) {
  const granted = grants
    .filter(grant => !grant.messages)
    .map(grant => grant.keyspace ?? "")
    .filter(name => name !== "*");
  const options = [...new Set(["", ...(names ?? granted), keyspace])].map(
    name => html`<option value=${name}>${name || "(none)"}</option>`,
  );
  if (!names)
    return html`<${Field} name="keyspace" label="Keyspace" list="granted" placeholder="(none)" defaultValue=${keyspace} />
      <datalist id="granted">${options}</datalist>`;
  /** @param {{target: HTMLSelectElement}} event */
  const choose = ({target}) => goTo({keyspace: target.value});
  return html`<label><span>Keyspace</span><select name="keyspace" value=${keyspace} onChange=${choose}>${options}</select></label>`;
}

/** @param {{keyspaces: string[] | null, grants: Grant[], local: boolean}} props */
export function Keys({keyspaces, grants, local}) {
  const [reloads, setReloads] = useState(0);
  const place = currentPlace();
  const {keyspace, prefix, key} = place;
  /** @param {Partial<Place>} next */
  function reload(next) {
    goTo(next);
    setReloads((/** @type {number} */ count) => count + 1);
  }
  /** @param {SubmitEvent & {target: HTMLFormElement}} event */
  function submit(event) {
    event.preventDefault();
    const form = new FormData(event.target);
    const typed = parseKey(`${form.get("key")}`);
    const wanted = event.submitter?.getAttribute("value") === "read" ? {prefix: folderOf(typed), key: typed} : {prefix: typed};
    reload({keyspace: parseKey(`${form.get("keyspace")}`.trim()), ...wanted});
  }
  /** @param {Bytes} shown */
  const changed = shown => reload({...place, key: shown});
  return html`<section class="browser" aria-labelledby="keys">
    <header>
      <h2 id="keys">Keys</h2>
      <button onClick=${() => createKey({keyspace, key: folderOf(prefix), changed})}>New key…</button>
    </header>
    <form class="ask" key=${linkTo({keyspace, prefix})} onSubmit=${submit}>
      <${KeyspaceField} keyspace=${keyspace} names=${keyspaces} grants=${grants} />
      <${Field} name="key" label="Key or prefix" defaultValue=${keyText(prefix)} />
      <button class="main" value="list">List</button>
      <button value="read">Read this key</button>
    </form>
    <${Path} place=${place} />
    <div class=${key ? "pair" : ""}>
      <${Listing} ...${{place, local, grants, reloads}} />
      ${key && html`<${KeyDetails} target=${{keyspace, key, changed}} local=${local} reloads=${reloads} />`}
    </div>
  </section>`;
}
