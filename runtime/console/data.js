// SPDX-License-Identifier: BSD-3-Clause
// The tab "Data": looks at keys and at the log, and changes nothing.
import {html, useEffect, useState} from "./preact-htm.js";
import {Failed, Field, Quiet, Table, Tick} from "./controls.js";
import {bytes, number, plural} from "./format.js";
import {ask} from "./node.js";

const page = 50;
const shownBytesMax = 64 * 1024;

/** A key as it stands in an answer, and as a path wants it: keys are bytes, and those that are no text come in base64. */
const textOf = e => e.key ?? "base64:" + e.key_base64;
const pathOf = e =>
  e.key !== undefined
    ? encodeURIComponent(e.key)
    : [...atob(e.key_base64)].map(c => "%" + c.charCodeAt(0).toString(16).padStart(2, "0")).join("");
const cut = (text, most) => (text.length > most ? text.slice(0, most) + "…" : text);

/** Bytes as a text where they are one, else in hexadecimal digits. */
function readable(buffer) {
  const part = new Uint8Array(buffer, 0, Math.min(buffer.byteLength, shownBytesMax));
  const more = buffer.byteLength > part.length ? `\n… ${bytes(buffer.byteLength - part.length)} more` : "";
  try {
    // Where it is cut, the last letter may be half there.
    const text = new TextDecoder("utf-8", {fatal: true}).decode(part, {stream: more !== ""});
    if (!/[\0-\x08\x0e-\x1f]/.test(text)) return text + more;
  } catch {}
  const lines = [];
  for (let i = 0; i < Math.min(part.length, 1024); i += 16)
    lines.push([...part.slice(i, i + 16)].map(b => b.toString(16).padStart(2, "0")).join(" "));
  return lines.join("\n") + (buffer.byteLength > 1024 ? "\n…" : "");
}

/** The log's values to the letter: JavaScript alone would turn 1.0 into 1, and round long numbers. */
function entriesOf(text) {
  const answer = JSON.parse(text);
  const exact = JSON.rawJSON
    ? JSON.parse(text, (name, value, at) => (typeof value === "number" && at?.source ? JSON.rawJSON(at.source) : value))
    : answer;
  return {...answer, entries: answer.entries.map((e, i) => ({...e, value: JSON.stringify(exact.entries[i].value)}))};
}

/** Asks, and keeps what was answered or what was wrong. */
function useAnswer() {
  const [answer, setAnswer] = useState({});
  const load = async made => {
    try {
      setAnswer(await made());
    } catch (error) {
      setAnswer({failed: error.message});
    }
  };
  return [answer, load];
}

const Local = () =>
  html`<${Tick} name="local" title="Local read" text="may be stale; works without a majority" />`;
const consistency = form => (form.get("local") ? {consistency: "local"} : {});
const query = fields => "?" + new URLSearchParams(fields);

const Value = ({name, size, type, revision, version, text}) =>
  html`<article aria-label="Value">
    <h3>${name}</h3>
    <p class="dim">${bytes(size)}, ${type}, revision ${revision}, version ${version}</p>
    <pre tabindex="0">${text}</pre>
  </article>`;

function Keys() {
  const [list, load] = useAnswer();
  const [one, read] = useAnswer();
  const search = (prefix, how, after) =>
    load(async () => ({
      ...(await ask("/kv" + query({prefix, limit: page, ...how, ...(after && {after})}))),
      prefix,
      how,
    }));
  const open = (entry, how) =>
    read(async () => {
      const response = await ask(`/kv/${pathOf(entry)}${query(how)}`, {raw: true});
      const buffer = await response.arrayBuffer();
      const field = name => response.headers.get(name);
      return {
        name: textOf(entry),
        text: readable(buffer),
        size: buffer.byteLength,
        type: field("Content-Type"),
        revision: field("ETag")?.replaceAll('"', ""),
        version: field("X-Quorate-Version"),
      };
    });
  function submit(event) {
    event.preventDefault();
    const form = new FormData(event.target);
    if (event.submitter?.value === "read") open({key: form.get("key")}, consistency(form));
    else search(form.get("key"), consistency(form));
  }
  useEffect(() => void search("", {}), []);
  const row = e =>
    html`<tr key=${textOf(e)}>
      <th scope="row" class="left"><${Quiet} act=${() => open(e, list.how)}>${cut(textOf(e), 200)}<//></th>
      <td class="left value">${e.value === undefined ? "(bytes)" : cut(e.value, 200)}</td>
      <td>${number(e.mod_revision)}</td>
      <td>${number(e.version)}</td>
    </tr>`;
  return html`<section aria-labelledby="keys">
    <h2 id="keys">Keys</h2>
    <form class="ask" onSubmit=${submit}>
      <${Field} name="key" label="Key or prefix" />
      <button class="main" value="list">List</button>
      <button value="read">Read this key</button>
      <${Local} />
    </form>
    <${Failed} text=${list.failed} />
    <${Failed} text=${one.failed} />
    ${one.name !== undefined && html`<${Value} ...${one} />`}
    ${
      list.entries &&
      html`<${Table} look="data" head=${["Key", "Value", "#Revision", "#Version"]} none="There is no such key.">
        ${list.entries.map(row)}
      <//>`
    }
    ${list.next && html`<button onClick=${() => search(list.prefix, list.how, list.next)}>Next ${page}</button>`}
  </section>`;
}

function Entries() {
  const [list, load] = useAnswer();
  const get = async fields => entriesOf(await (await ask("/log" + query(fields), {raw: true})).text());
  const show = (from, how) =>
    load(async () => {
      if (from === "") {
        const {first, end} = await get({limit: 1, ...how});
        from = Math.max(first, end - page);
      }
      return {...(await get({from, limit: page, ...how})), from: Number(from), how};
    });
  function submit(event) {
    event.preventDefault();
    const form = new FormData(event.target);
    show(form.get("from").trim(), consistency(form));
  }
  useEffect(() => void show("", {}), []);
  const row = e =>
    html`<tr key=${e.index}>
      <th scope="row">${number(e.index)}</th>
      <td class="left">${cut(e.key, 200)}</td>
      <td class="left value">${cut(e.value, 2000)}</td>
    </tr>`;
  const {entries, first, end, next, from, how} = list;
  return html`<section aria-labelledby="entries">
    <h2 id="entries">Log</h2>
    <form class="ask" onSubmit=${submit}>
      <${Field} name="from" label="From index" inputmode="numeric" pattern="[0-9]*" placeholder="latest" />
      <button class="main">Show</button>
      <${Local} />
    </form>
    <${Failed} text=${list.failed} />
    ${end > first && html`<p class="dim">The log contains entries ${number(first)} to ${number(end - 1)}.</p>`}
    ${
      entries &&
      html`<${Table} look="data numbered" head=${["#Index", "Key", "Value"]} none="There are no entries here.">
        ${entries.map(row)}
      <//>`
    }
    ${from > first && html`<button onClick=${() => show(Math.max(first, from - page), how)}>Older</button>`}
    ${next < end && html`<button onClick=${() => show(next, how)}>Newer</button>`}
  </section>`;
}

export const Data = () => html`<div class="pair"><${Keys}/><${Entries}/></div>`;
