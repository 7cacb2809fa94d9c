// SPDX-License-Identifier: BSD-3-Clause
// The tab "Entities": a page of one actor's keys, and for an administrator the selected entity.
// @ts-expect-error The build fetches this module.
import {html, useState} from "./preact-htm.js";
import {keyText, parseKey, percentEncoded} from "./bytes.js";
import {Failed, Field, Pager, Quiet, Select, Table} from "./controls.js";
import {Entity} from "./entity.js";
import {cut} from "./format.js";
import {useLoaded} from "./loading.js";
import {ask} from "./node.js";
import {keyOf} from "./workflow_dialogs.js";

/** @typedef {import("./bytes.js").Bytes} Bytes */
/** @typedef {{name: string, keyspace?: string}} Actor */

const keysPerPage = 25;

/** @param {{root: string, prefix: Bytes, selected: Bytes | null, select?: (key: Bytes) => void}} props */
function KeyList({root, prefix, selected, select}) {
  const [from, setFrom] = useState("");
  const path = `${root}/entities?limit=${keysPerPage}&from=${from}&prefix=${percentEncoded(prefix)}`;
  const {data: page, failed} = useLoaded(() => ask(path), [path]);
  /** @param {Bytes} key */
  function row(key) {
    const text = cut(keyText(key), 200) || '""';
    return html`<tr key=${key} aria-current=${key === selected ? "true" : undefined}>
      <th scope="row" class="left">${select ? html`<${Quiet} act=${() => select(key)}>${text}<//>` : text}</th>
    </tr>`;
  }
  return html`<section id="entities">
    <${Failed} text=${failed} />
    ${page && html`<${Table} look="keys" head=${["Key"]} none="No entity matches.">${page.entities.map(keyOf).map(row)}<//>`}
    <${Pager} from=${from} next=${page?.next} go=${setFrom} />
  </section>`;
}

/**
 * @param {{actors: Actor[], workflows: Actor[], view: {keyspaces: {name: string, machine?: string}[]},
 *          grants: import("./store.js").Grant[], mayChange: boolean}} props
 */
export function Entities({actors, workflows, view, grants, mayChange}) {
  // An actor whose class names no keyspace can have entities in any. Only observers can list the keyspaces.
  const listed = view.keyspaces.filter(one => one.machine === "services").map(one => one.name);
  const granted = grants.map(grant => grant.keyspace ?? "").filter(name => name !== "*");
  const anywhere = [...new Set(["", ...listed, ...granted])];
  const places = actors.flatMap(({name, keyspace}) =>
    (keyspace === undefined ? anywhere : [keyspace]).map(place =>
      place ? [`/keyspaces/${place}/actors/${name}`, `${name} in ${place}`] : [`/actors/${name}`, name],
    ),
  );
  const [{root, prefix, lists}, setFilter] = useState({root: places[0][0], prefix: "", lists: 0});
  const [selected, select] = useState(null);
  /** @param {Event & {currentTarget: HTMLFormElement}} event */
  function list(event) {
    event.preventDefault();
    const form = new FormData(event.currentTarget);
    setFilter({root: form.get("root"), prefix: parseKey(`${form.get("prefix")}`), lists: lists + 1});
    select(null);
  }
  /** @param {Event & {currentTarget: HTMLFormElement, target: HTMLInputElement}} event */
  const listOtherActor = event => event.target.name === "root" && list(event);
  const isWorkflow = workflows.some(({name}) => root.endsWith(`/actors/${name}`));
  const hint = mayChange ? "Select a key to see its entity." : "Only administrators can see what an entity stores.";
  return html`<section>
      <form class="ask" onChange=${listOtherActor} onSubmit=${list}>
        <${Select} label="Actor" name="root" options=${places} now=${root} />
        <${Field} label="Key begins with" name="prefix" />
        <button class="main">List</button>
      </form>
    </section>
    <div class="pair entities">
      <${KeyList} key=${lists} ...${{root, prefix, selected}} select=${mayChange ? select : undefined} />
      ${
        mayChange && selected !== null
          ? html`<${Entity} key="of ${selected}" root=${root} entityKey=${selected} isWorkflow=${isWorkflow} />`
          : html`<section><p class="dim">${hint}</p></section>`
      }
    </div>`;
}
