// SPDX-License-Identifier: BSD-3-Clause
// The tab "Access": users, roles and tokens.
import {html} from "./preact-htm.js";
import {addToken, addUser, changePassword, changeRoles, deleteToken, deleteUser, toggleUser} from "./access_dialogs.js";
import {Failed, Quiet, Table, Whole} from "./controls.js";
import {openDialog} from "./dialogs.js";
import {duration} from "./format.js";
import {useLoaded} from "./loading.js";
import {addRole, deleteRole, describeGrant, editRole} from "./roles.js";

const every = 5000;
const builtIn = {
  admin: "everything",
  writer: "read and write all data",
  reader: "read all data",
  observer: "see the cluster's state, but no data",
  backup: "take backups, and see the cluster's state",
};

const Open = () =>
  html`<section class="glance warn">
    <div class="verdict">
      <i class="sign" aria-hidden="true">!</i>
      <div>
        <h2>Access is open</h2>
        <p>Any client that can reach this node has full access. To require authentication, set “users” with PUT /access/mode.</p>
      </div>
    </div>
  </section>`;

const opener = (text, label, dialog) => html`<${Quiet} label=${label} act=${() => openDialog(dialog())}>${text}…<//>`;

const List = ({title, add, head, children}) => html`<section aria-label=${title}>
  <header><h2>${title}</h2>${add}</header>
  <${Table} look="list access" head=${[...head, "Actions"]} none="There are none.">${children}<//>
</section>`;

async function load(read) {
  const lists = await Promise.all(["users", "roles", "tokens"].map(what => read("/access/" + what)));
  return Object.assign({}, ...lists);
}

export function Access({me, mayChange}) {
  const {data, failed} = useLoaded(load, [], every);
  const problem = failed && html`<section><${Failed} text=${failed} /></section>`;
  if (!data) return problem || html`<section><p class="dim">Loading…</p></section>`;
  const {users, tokens} = data;
  const custom = data.roles.map(r => ({...r, summary: r.grants.map(describeGrant).join("; ")}));
  const roles = [
    ...Object.entries(builtIn)
      .filter(([name]) => !custom.some(r => r.name === name))
      .map(([name, summary]) => ({name, summary})),
    ...custom,
  ];
  const own = name => "user/" + name === me.principal;
  const user = u => {
    const able = u.disabled ? "Enable" : "Disable";
    const state = u.disabled
      ? html`<b class="bad">disabled</b>`
      : u.password
        ? "may log in"
        : "certificate or token only";
    return html`<tr key=${u.name} data-user=${u.name}>
      <th scope="row" class="left"><${Whole} text=${u.name} />${own(u.name) && html` <small>you</small>`}</th>
      <td class="left">${u.roles.join(", ") || "no role"}</td>
      <td class="left">${state}</td>
      <td class="act">
        ${mayChange && opener("Roles", `Roles of ${u.name}`, () => changeRoles(u, roles))}
        ${(mayChange || own(u.name)) && opener("Password", `Password of ${u.name}`, () => changePassword(u, !mayChange))}
        ${mayChange && opener(able, `${able} ${u.name}`, () => toggleUser(u))}
        ${mayChange && opener("Delete", `Delete ${u.name}`, () => deleteUser(u))}
      </td>
    </tr>`;
  };
  const role = r => {
    const holders = users.filter(u => u.roles.includes(r.name)).map(u => u.name);
    return html`<tr key=${r.name} data-role=${r.name}>
      <th scope="row" class="left"><${Whole} text=${r.name} />${!r.grants && html` <small>built in</small>`}</th>
      <td class="left">
        ${r.grants ? r.grants.map(grant => html`<p>${describeGrant(grant)}</p>`) : r.summary}
        ${r.warning && html`<p class="warn">${r.warning}</p>`}
      </td>
      <td class="act">
        ${mayChange && r.grants && opener("Edit", `Edit the role ${r.name}`, () => editRole(r))}
        ${mayChange && r.grants && opener("Delete", `Delete the role ${r.name}`, () => deleteRole(r, holders))}
      </td>
    </tr>`;
  };
  const token = t =>
    html`<tr key=${t.number}>
      <th scope="row" class="left">${t.user}</th>
      <td class="left">${t.label ?? (t.login ? "login session" : "")}${t.number === me.token && html` <small>current</small>`}</td>
      <td class="left">${duration(t.expires_in_s * 1000)}</td>
      <td class="act">${opener("Delete", `Delete the token ${t.label ?? ""} of ${t.user}`, () => deleteToken(t))}</td>
    </tr>`;
  const adder = (offered, text, dialog) => offered && html`<button onClick=${() => openDialog(dialog())}>${text}…</button>`;
  const owners = users.map(u => u.name).filter(name => mayChange || own(name));
  return html`
    ${problem} ${!me.judged && html`<${Open} />`}
    <${List} title="Users" head=${["Name", "Roles", "State"]} add=${adder(mayChange, "Add a user", () => addUser(roles))}>
      ${users.map(user)}
    <//>
    <${List} title="Roles" head=${["Name", "Allows"]} add=${adder(mayChange, "Add a role", addRole)}>
      ${roles.filter(r => mayChange || me.roles?.includes(r.name)).map(role)}
    <//>
    <${List} title="Tokens" head=${["User", "Label", "Expires in"]} add=${adder(owners.length > 0, "Create a token", () => addToken(owners))}>
      ${tokens.map(token)}
    <//>
  `;
}
