// SPDX-License-Identifier: BSD-3-Clause
// The tab "Data": keys and the log.
import {html, useState} from "./preact-htm.js";
import {Failed, Field, Table} from "./controls.js";
import {cut, number} from "./format.js";
import {Keys} from "./keys.js";
import {useLoaded} from "./loading.js";
import {ask} from "./node.js";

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
  const [wanted, setWanted] = useState({from: "", reloads: 0});
  const show = from => setWanted({from, reloads: wanted.reloads + 1});
  async function get(fields) {
    const query = new URLSearchParams({...fields, ...(local && {consistency: "local"})});
    return entriesOf(await (await ask(`/log?${query}`, {raw: true})).text());
  }
  const list = useLoaded(async () => {
    let {from} = wanted;
    if (from === "") {
      const {first, end} = await get({limit: 1});
      from = Math.max(first, end - page);
    }
    return {...(await get({from, limit: page})), from: Number(from)};
  }, [wanted.reloads, local]);
  function submit(event) {
    event.preventDefault();
    show(new FormData(event.target).get("from").trim());
  }
  const row = e =>
    html`<tr key=${e.index}>
      <th scope="row">${number(e.index)}</th>
      <td class="left">${cut(e.key, 200)}</td>
      <td class="left value">${cut(e.value, 2000)}</td>
    </tr>`;
  const {entries, first, end, next, from} = list.data ?? {};
  return html`<section aria-labelledby="entries">
    <h2 id="entries">Log</h2>
    <form class="ask" onSubmit=${submit}>
      <${Field} name="from" label="From index" inputmode="numeric" pattern="[0-9]*" placeholder="latest" />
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

export function Data({view, grants}) {
  const [chosen, choose] = useState(false);
  const forced = view.cluster?.majority === false;
  const local = chosen || forced;
  const keyspaces = view.cluster && view.keyspaces.filter(k => k.machine !== "append_log").map(k => k.name);
  const note = forced ? "There is no majority, so the data may be stale." : "may be stale; work without a majority";
  return html`<label class="choice" id="local">
      <input type="checkbox" checked=${local} disabled=${forced} onChange=${e => choose(e.target.checked)} />
      <span><b>Local reads</b> <small class=${forced ? "bad" : ""}>${note}</small></span>
    </label>
    <${Keys} ...${{keyspaces, grants, local}} /><${Entries} local=${local} />`;
}
