// SPDX-License-Identifier: BSD-3-Clause
// The tab "Entities": a page of one actor's keys, and for an administrator the selected entity.
// @ts-expect-error The build fetches this module.
import {html} from "./preact-htm.js";
import {addValueDialog} from "./add_value_dialog.js";
import {bytesOf, keyText, parseKey, percentEncoded} from "./bytes.js";
import {Failed, Table, Whole} from "./controls.js";
import {Entity} from "./entity.js";
import {usePolled} from "./loading.js";
import {SendButton} from "./message_dialog.js";
import {Opener} from "./opener.js";
import {Filter, linkWith, Pager, place} from "./place.js";
import {may} from "./rights.js";
import {actorPath, grantedKeys, keyFromUrl, keyInUrl, mayAt, TargetSelect, targetsOf, useTarget} from "./targets.js";

/** @typedef {import("./bytes.js").Bytes} Bytes */
/** @typedef {import("./message_dialog.js").Actor} Actor */

const keysPerPage = 25;

/**
 * Returns the prefixes that the user may list among the keys that begin with `wanted`: itself, or narrower ones.
 * @type {(actor: Actor, wanted: Bytes) => Bytes[]}
 */
function listablePrefixes(actor, wanted) {
  const ranges = grantedKeys("read", actor, null);
  /** @param {Bytes} prefix */
  const isListable = prefix =>
    ranges.some(({from, to}) => from <= prefix && (!to || (prefix < to && !to.startsWith(prefix))));
  if (isListable(wanted)) return [wanted];
  return [...new Set(ranges.map(({from}) => from))]
    .filter(prefix => prefix.startsWith(wanted) && isListable(prefix))
    .sort();
}

/** @param {{actor: Actor}} props */
function KeyList({actor}) {
  const {prefix: typed = "", from = "", key: selected} = place();
  const prefixes = listablePrefixes(actor, parseKey(typed));
  const query = `limit=${keysPerPage}&from=${encodeURIComponent(from)}&prefix=${percentEncoded(prefixes[0] ?? "")}`;
  /** @type {import("./loading.js").Loaded<{entities: object[], next: string | null}>} */
  const {data, previous, failed} = usePolled(prefixes.length > 0 ? `${actorPath(actor)}/entities?${query}` : null);
  const page = data ?? previous;
  /** @param {object} entity */
  function row(entity) {
    const key = keyInUrl(bytesOf(entity, "key"));
    const text = html`<${Whole} text=${key} />`;
    return html`<tr key=${key} aria-current=${key === selected ? "true" : undefined}>
      <th scope="row" class="left">${may("admin") ? html`<a href=${linkWith({key, rows_from: ""})}>${text}</a>` : text}</th>
    </tr>`;
  }
  const links = prefixes.map(
    one => html` <a href=${linkWith({prefix: keyText(one), from: ""})}><${Whole} text=${keyText(one)} /></a>`,
  );
  return html`<section id="entities" aria-busy=${!data && !failed}>
    ${prefixes.length === 0 && html`<p class="dim">You may not list these keys.</p>`}
    ${prefixes.length > 0 && prefixes[0] !== parseKey(typed) && html`<p class="dim">You may list the keys that begin with:${links}</p>`}
    <${Failed} text=${failed} />
    ${page && html`<${Table} look="keys" head=${["Key"]} none="No entity matches.">${page.entities.map(row)}<//>`}
    <${Pager} next=${data?.next} />
  </section>`;
}

/**
 * @param {{actors: (Omit<Actor, "keyspace"> & {keyspace?: string})[], workflows?: {name: string}[],
 *          view: import("./targets.js").View}} props
 */
export function Entities({actors, workflows = [], view}) {
  const targets = targetsOf(actors, view).filter(one => mayAt("read", one, {message: null}));
  const actor = useTarget("actor", targets, targets[0]);
  if (targets.length === 0) return html`<section><p class="dim">You may not list the entities of any actor.</p></section>`;
  const {actor: name, key} = place();
  const isWorkflow = workflows.some(one => one.name === name);
  const hint = may("admin") ? "Select a key to see its entity." : "Only administrators can see what an entity stores.";
  return html`<section>
      <div class="toolbar">
        <${TargetSelect} field="actor" label="Actor" targets=${targets} now=${actor} />
        <${Filter} name="prefix" label="Key begins with" />
        ${actor && !isWorkflow && html`<${SendButton} actor=${actor} />`}
        ${actor && !isWorkflow && may("admin") && html`<${Opener} text="Add a value" dialog=${() => addValueDialog(actor, key)} />`}
      </div>
      ${name !== undefined && !actor && html`<${Failed} text="There is no actor “${name}” whose entities you may list." />`}
    </section>
    ${
      actor &&
      html`<div class="pair entities" key=${actorPath(actor)}>
        <${KeyList} actor=${actor} />
        ${
          may("admin") && key !== undefined
            ? html`<${Entity} actor=${actor} entityKey=${keyFromUrl(key)} isWorkflow=${isWorkflow} />`
            : html`<section><p class="dim">${hint}</p></section>`
        }
      </div>`
    }`;
}
