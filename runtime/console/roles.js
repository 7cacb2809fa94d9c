// SPDX-License-Identifier: BSD-3-Clause
// Describes grants, and has the dialogs that create, edit and delete roles.
// @ts-expect-error The build fetches this module.
import {html, useState} from "./preact-htm.js";
import {change, create} from "./access_dialogs.js";
import {arrayOf, encode, keyText} from "./bytes.js";
import {Field, Quiet, Select, Tick} from "./controls.js";
import {listed} from "./format.js";

/**
 * @typedef {import("./dialogs.js").Dialog} Dialog
 * @typedef {import("./rights.js").Grant & {prefix?: string, key?: string}} Grant
 * @typedef {{name: string, grants: Grant[], warning?: string}} Role
 */

const verbs = ["read", "write", "observe", "backup", "admin"];
const services = ["key_value", "actors", "append_log"];
const extents = [
  ["all", "All keys"],
  ["prefix", "Keys with a prefix"],
  ["key", "One key"],
  ["range", "A range"],
];

/**
 * The node reports a prefix or a key as a range; this undoes that.
 * @type {(grant: Grant) => Grant}
 */
function simplified(grant) {
  const {from, to, ...rest} = grant;
  if (!from) return {...rest, to};
  const end = arrayOf(encode(from));
  end[end.length - 1] += 1;
  if (to === new TextDecoder().decode(end)) return {...rest, prefix: from};
  return to === `${from}\0` ? {...rest, key: from} : grant;
}

/** @param {Grant} grant */
export function describeGrant(grant) {
  const {verbs = [], keyspace, service, messages, prefix, key, from, to} = simplified(grant);
  const allowed = listed(verbs);
  if (!verbs.includes("read") && !verbs.includes("write")) return allowed;
  const quoted = (/** @type {string} */ text) => `“${keyText(encode(text))}”`;
  const range = [from && `from ${quoted(from)}`, to && `before ${quoted(to)}`].filter(Boolean).join(" ");
  return [
    `${allowed}:`,
    prefix ? `keys that begin with ${quoted(prefix)}` : key ? `the key ${quoted(key)}` : range ? `keys ${range}` : "all keys",
    service && `of ${service}`,
    keyspace === "*" ? "in all keyspaces" : keyspace ? `in ${keyspace}` : "outside keyspaces",
    messages && `(only ${listed(messages)})`,
  ]
    .filter(Boolean)
    .join(" ");
}

/** @param {{id: number, grant: Grant, remove: () => void}} props */
function GrantFields({id, grant, remove}) {
  const [extent, setExtent] = useState(grant.prefix ? "prefix" : grant.key ? "key" : grant.from || grant.to ? "range" : "all");
  /** @type {(name: "keyspace" | "prefix" | "key" | "from" | "to", label: string, more?: object) => unknown} */
  const field = (name, label, more) =>
    html`<${Field} key=${name} name="${name}.${id}" label=${label} defaultValue=${grant[name]} ...${more} />`;
  const options = [["", "All"], ...[...new Set([...services, grant.service ?? services[0]])].map(name => [name])];
  const choose = (/** @type {{target: HTMLSelectElement}} */ {target}) => setExtent(target.value);
  return html`<fieldset class="grant">
    <legend>Grant</legend>
    <input type="hidden" name="grant" value=${id} />
    <div class="verbs">
      ${verbs.map(verb => html`<${Tick} name="verbs.${id}" value=${verb} title=${verb} checked=${grant.verbs?.includes(verb)} />`)}
    </div>
    ${field("keyspace", "Keyspace, or * for all", {placeholder: "outside keyspaces"})}
    <${Select} name="service.${id}" label="Service" options=${options} now=${grant.service ?? ""} />
    <${Select} name="extent.${id}" label="Keys" options=${extents} now=${extent} onChange=${choose} />
    ${extent === "prefix" && field("prefix", "Prefix", {required: true})}
    ${extent === "key" && field("key", "Key", {required: true})}
    ${extent === "range" && [field("from", "From"), field("to", "Before")]}
    <${Field} name="messages.${id}" label="Only these messages to actors" placeholder="all" defaultValue=${grant.messages?.join(", ")} />
    <${Quiet} act=${remove}>Remove this grant<//>
  </fieldset>`;
}

/** @param {{initial: Grant[]}} props a grant's ID is its place in `initial`, or beyond it */
function Grants({initial}) {
  const [{ids, next}, setRows] = useState({ids: [...initial.keys()], next: initial.length});
  /** @param {number} id */
  const remove = id => setRows({ids: ids.filter((/** @type {number} */ other) => other !== id), next});
  /** @param {number} id */
  const row = id => html`<${GrantFields} key=${id} id=${id} grant=${initial[id] ?? {verbs: ["read"]}} remove=${() => remove(id)} />`;
  return html`${ids.map(row)}<p><${Quiet} act=${() => setRows({ids: [...ids, next], next: next + 1})}>Add a grant<//></p>`;
}

/** @type {(form: FormData) => Grant[]} */
const grantsIn = form =>
  form.getAll("grant").map(id => {
    const verbs = form.getAll(`verbs.${id}`).map(String);
    if (verbs.length === 0) throw new Error("Each grant needs at least one verb, such as read.");
    const texts = ["keyspace", "service", "prefix", "key", "from", "to"].map(name => [name, form.get(`${name}.${id}`)]);
    const messages = `${form.get(`messages.${id}`)}`.match(/[^\s,]+/g);
    return {verbs, ...Object.fromEntries(texts.filter(([, text]) => text)), ...(messages && {messages})};
  });

/** @type {() => Dialog} */
export const addRole = () => ({
  title: "Add a role",
  button: "Add",
  children: html`<${Field} name="name" label="Name" required autofocus /><${Grants} initial=${[{verbs: ["read"]}]} />`,
  run: (form, request) => create(request, "role", `${form.get("name")}`.trim(), {grants: grantsIn(form)}),
});

/** @type {(grant: Grant) => string} */
const identityOf = ({verbs = [], keyspace, service, prefix, key, from, to, messages}) =>
  JSON.stringify([verbs.toSorted(), keyspace, service, prefix, key, from, to, messages]);

/** @type {(grants: Grant[], others: Grant[]) => Grant[]} */
const without = (grants, others) => grants.filter(grant => !others.some(other => identityOf(other) === identityOf(grant)));

/**
 * Sends only the differences, so that it does not undo another administrator's change.
 * @type {(role: Role) => Dialog}
 */
export function editRole({name, grants}) {
  const before = grants.map(simplified);
  return {
    title: `Edit the role ${name}`,
    button: "Save",
    children: html`<p>The change applies at once to all users with this role.</p><${Grants} initial=${before} />`,
    async run(form, request) {
      const after = grantsIn(form);
      const body = {add_grants: without(after, before), remove_grants: without(before, after)};
      if (body.add_grants.length + body.remove_grants.length === 0) return "Nothing was changed.";
      await change(request, "PATCH", "roles", name, body);
      return `The role ${name} was saved.`;
    },
  };
}

/** @type {(role: Role, holders: string[]) => Dialog} */
export const deleteRole = ({name}, holders) => ({
  title: `Delete the role ${name}`,
  button: `Delete ${name}`,
  danger: true,
  typed: holders.length > 0 ? name : undefined,
  children: html`<p>${holders.length > 0 ? `It is taken from ${listed(holders)}.` : "No user has this role."}</p>`,
  async run(_form, request) {
    await change(request, "DELETE", "roles", name);
    return `The role ${name} is deleted.`;
  },
});
