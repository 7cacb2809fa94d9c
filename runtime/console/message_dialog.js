// SPDX-License-Identifier: BSD-3-Clause
// The dialogs that send a command or a query to an actor, and that call a pool.
// @ts-expect-error The build fetches this module.
import {html} from "./preact-htm.js";
import {decode, percentEncoded} from "./bytes.js";
import {indented} from "./exact_json.js";
import {ask, Refused} from "./node.js";
import {Opener} from "./opener.js";
import {bodyOf} from "./program_types.js";
import {Choice, jsonIn, SchemaForm} from "./schema_form.js";
import {actorPath, keyInUrl, mayAt, targetText} from "./targets.js";

/**
 * @typedef {import("./bytes.js").Bytes} Bytes
 * @typedef {import("./dialogs.js").Dialog} Dialog
 * @typedef {{name: string, kind?: string, response: string, json: boolean, enabled?: boolean, idempotent?: boolean}} Message
 * @typedef {import("./targets.js").Target & {messages: Message[]}} Actor
 * @typedef {{type: string, body: string, response: string}} Exchange
 */

/** A pool's call has a deadline of 30 s. */
const poolTimeoutMs = 35_000;

/** @param {string} text */
const asText = text => text;

/** @param {unknown} error */
const rethrow = error =>
  Promise.reject(error instanceof Refused && error.status === 412 ? new Error(`Rejected: ${error.message}`) : error);

/** @param {string} json */
const responseText = json => html`<pre tabindex="0" aria-label="Response" role="region">${indented(json)}</pre>`;

/** @type {(message: Message, response: string) => string | Dialog} */
const outcomeOf = ({name, response: type}, response) =>
  type === "void" ? `${name} was executed.` : {title: `The response to ${name}`, children: responseText(response)};

/** @type {(messages: Message[], form: FormData) => Message} */
const chosenIn = (messages, form) => messages.find(({name}) => name === form.get("type")) ?? messages[0];

/** @type {(actor: Actor, key?: Bytes) => Message[]} */
const messagesOf = (actor, key) =>
  actor.messages.filter(
    ({name, kind, json, enabled}) =>
      json && enabled && mayAt(kind === "query" ? "read" : "write", actor, {key, message: name}),
  );

/**
 * Guesses that the first field is the key. The node refuses the message if its key is another.
 * @type {(key: Bytes, type: import("./schema_types.js").Type) => Record<string, string>}
 */
function keyFieldOf(key, type) {
  const [first] = type.kind === "struct" ? type.fields() : [];
  const text = decode(key);
  return first?.type.kind === "text" && text !== null ? {[first.name]: text} : {};
}

/**
 * With a key, it sends only to that entity. After a query it stays open with the `last` exchange, for the next one.
 * @type {(actor: Actor, key?: Bytes, last?: Exchange) => Dialog}
 */
function messageDialog(actor, key, last) {
  const messages = messagesOf(actor, key);
  const options = messages.map(({name, kind}) => [name, `${name} (${kind})`]);
  /** @param {string} type */
  const fields =
    type => html`<${SchemaForm} name="message" label="Message" lookup=${bodyOf(`/actors/${actor.name}/${type}`)}
    initial=${type === last?.type ? last.body : undefined} suggest=${key === undefined ? undefined : keyFieldOf.bind(null, key)} />`;
  return {
    title: `Send a message to ${key === undefined ? "" : `${keyInUrl(key)} of `}${targetText(actor)}`,
    button: "Send",
    children: html`${last && html`<div><b>The last response to ${last.type}</b>${responseText(last.response)}</div>`}
      <${Choice} name="type" label="Type" options=${options} initial=${last?.type}>${fields}<//>`,
    async run(form, request) {
      const [message, body] = [chosenIn(messages, form), jsonIn(form, "message")];
      const path = `${actorPath(actor)}/${encodeURIComponent(message.name)}${key === undefined ? "" : `?key=${percentEncoded(key)}`}`;
      if (message.kind !== "query")
        return outcomeOf(message, await request.write(path, {body, parse: asText}).catch(rethrow));
      const response = await ask(path, {method: "POST", body, parse: asText}).catch(rethrow);
      return messageDialog(actor, key, {type: message.name, body, response});
    },
  };
}

/** @param {{actor: Actor, entityKey?: Bytes}} props */
export const SendButton = ({actor, entityKey: key}) =>
  messagesOf(actor, key).length > 0 &&
  html`<${Opener} text="Send a message" label="Send a message to ${key === undefined ? targetText(actor) : "this entity"}"
    dialog=${() => messageDialog(actor, key)} />`;

/** @type {(pool: string, messages: Message[]) => Dialog} */
function callDialog(pool, messages) {
  const idempotent = messages.filter(one => one.idempotent).map(({name}) => name);
  /** @param {string} type */
  const fields = type => html`<${SchemaForm} name="message" label="Message" lookup=${bodyOf(`/pools/${pool}/${type}`)} />
    ${!idempotent.includes(type) && html`<small>A pool does not remember calls, so a repeated call runs again.</small>`}`;
  return {
    title: `Call the pool ${pool}`,
    button: "Call",
    children: html`<${Choice} name="type" label="Type" options=${messages.map(({name}) => [name])}>${fields}<//>`,
    async run(form, request) {
      const message = chosenIn(messages, form);
      const path = `/pools/${encodeURIComponent(pool)}/${encodeURIComponent(message.name)}`;
      const options = {body: jsonIn(form, "message"), parse: asText, key: null, timeout: poolTimeoutMs};
      return outcomeOf(message, await request.write(path, options).catch(rethrow));
    },
  };
}

/** @param {{pool: {name: string, messages?: Message[]}}} props */
export function CallButton({pool: {name, messages = []}}) {
  const allowed = messages.filter(one => one.json && mayAt("write", {name, keyspace: ""}, {message: one.name}));
  return (
    allowed.length > 0 && html`<${Opener} text="Call" label="Call ${name}" dialog=${() => callDialog(name, allowed)} />`
  );
}
