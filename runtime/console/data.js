// SPDX-License-Identifier: BSD-3-Clause
// The tab "Data": keys and the log.
import {html} from "./preact-htm.js";
import {Failed, Field, Folded, Table} from "./controls.js";
import {number} from "./format.js";
import {Keys} from "./keys.js";
import {reloadAll, useLoaded} from "./loading.js";
import {go, place} from "./place.js";
import {may} from "./rights.js";

const page = 50;

/** The log's values to the letter: JavaScript alone would turn 1.0 into 1, and round long numbers. */
function entriesOf(text) {
  const answer = JSON.parse(text);
  const exact = JSON.rawJSON
    ? JSON.parse(text, (name, value, at) => (typeof value === "number" && at?.source ? JSON.rawJSON(at.source) : value))
    : answer;
  return {...answer, entries: answer.entries.map((e, i) => ({...e, value: JSON.stringify(exact.entries[i].value)}))};
}

function Entries({local}) {
  const wanted = place().index ?? "";
  const show = index => (`${index}` === wanted ? reloadAll() : go({index}));
  const list = useLoaded(async read => {
    const get = fields =>
      read(`/log?${new URLSearchParams({...fields, ...(local && {consistency: "local"})})}`, {parse: entriesOf});
    let from = wanted;
    if (from === "") {
      const {first, end} = await get({limit: 1});
      from = Math.max(first, end - page);
    }
    return {...(await get({from, limit: page})), from: Number(from)};
  }, [wanted, local]);
  function submit(event) {
    event.preventDefault();
    show(new FormData(event.target).get("from").trim());
  }
  const row = e =>
    html`<tr key=${e.index}>
      <th scope="row">${number(e.index)}</th>
      <td class="left"><${Folded} text=${e.key} /></td>
      <td class="left value"><${Folded} text=${e.value} /></td>
    </tr>`;
  const {entries, first, end, next, from} = list.data ?? {};
  return html`<section aria-labelledby="entries">
    <h2 id="entries">Log</h2>
    <form class="ask" onSubmit=${submit}>
      <${Field} key=${wanted} defaultValue=${wanted} name="from" label="From index" inputmode="numeric" pattern="[0-9]*" placeholder="latest" />
      <button class="main">Show</button>
    </form>
    <${Failed} text=${list.failed} />
    ${end > first && html`<p class="dim">The log contains entries ${number(first)} to ${number(end - 1)}.</p>`}
    ${
      entries &&
      html`<${Table} look="data numbered" head=${["#Index", "Key", "Value"]} none="There are no entries here.">
        ${entries.map(row)}
      <//>`
    }
    ${from > first && html`<button onClick=${() => show(Math.max(first, from - page))}>Older</button>`}
    ${next < end && html`<button onClick=${() => show(next)}>Newer</button>`}
  </section>`;
}

export function Data({view}) {
  const local = place().reads === "local";
  const keyspaces = view.cluster && view.keyspaces.filter(k => k.machine !== "append_log").map(k => k.name);
  const hasKeys = ["read", "write"].some(verb => may(verb, {service: "key_value"}));
  const hasLog = may("read", {keyspace: "", service: "append_log", allKeys: true});
  return html`<label class="choice" id="local">
      <input type="checkbox" checked=${local} onChange=${e => go({reads: e.target.checked && "local"})} />
      <span><b>Local reads</b> <small>from this node's copy, which may be stale</small></span>
    </label>
    ${hasKeys && html`<${Keys} ...${{keyspaces, local}} />`} ${hasLog && html`<${Entries} local=${local} />`}`;
}
