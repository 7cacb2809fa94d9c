// SPDX-License-Identifier: BSD-3-Clause
// The tab "Access": users and tokens.
import {html, useEffect, useState} from "./preact-htm.js";
import {actions} from "./actions.js";
import {Failed, Quiet, Table} from "./controls.js";
import {duration} from "./format.js";
import {ask} from "./node.js";

const builtIn = ["admin", "writer", "reader", "observer", "backup"];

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

export function Access({me, mayChange}) {
  const [lists, setLists] = useState({});
  async function load() {
    try {
      const [{users}, {roles}, {tokens}] = await Promise.all(
        ["users", "roles", "tokens"].map(what => ask("/access/" + what)),
      );
      setLists({users, roles, tokens});
    } catch (error) {
      setLists({failed: error.message});
    }
  }
  useEffect(() => void load(), []);
  const {users, roles, tokens, failed} = lists;
  if (failed) return html`<section><${Failed} text=${failed} /><button onClick=${load}>Try again</button></section>`;
  if (!users) return html`<section><p class="dim">Loading…</p></section>`;
  const allRoles = [...new Set([...builtIn, ...roles.map(r => r.name)])];
  const own = name => "user/" + name === me.principal;
  const user = u => {
    const able = u.disabled ? "Enable" : "Disable";
    const state = u.disabled
      ? html`<b class="bad">disabled</b>`
      : u.password
        ? "may log in"
        : "certificate or token only";
    return html`<tr key=${u.name} data-user=${u.name}>
      <th scope="row" class="left">${u.name}${own(u.name) && html` <small>you</small>`}</th>
      <td class="left">${u.roles.join(", ") || "no role"}</td>
      <td class="left">${state}</td>
      <td class="act">
        ${(mayChange || own(u.name)) && html`<${Quiet} label="Password of ${u.name}" act=${() => actions.password(u, load, !mayChange)}>Password…<//>`}
        ${mayChange && html`<${Quiet} label="${able} ${u.name}" act=${() => actions.disable(u, load)}>${able}…<//>`}
        ${mayChange && html`<${Quiet} label="Delete ${u.name}" act=${() => actions.deleteUser(u, load)}>Delete…<//>`}
      </td>
    </tr>`;
  };
  const token = t =>
    html`<tr key=${t.number}>
      <th scope="row" class="left">${t.user}</th>
      <td class="left">${t.label ?? (t.login ? "login session" : "")}${t.number === me.token && html` <small>current</small>`}</td>
      <td class="left">${duration(t.expires_in_s * 1000)}</td>
      <td class="act">
        <${Quiet} label="Delete the token ${t.label ?? ""} of ${t.user}" act=${() => actions.deleteToken(t, load)}>Delete…<//>
      </td>
    </tr>`;
  const makeToken = () => actions.addToken(mayChange ? users : users.filter(u => own(u.name)), load);
  return html`
    ${!me.judged && html`<${Open} />`}
    <section aria-labelledby="users">
      <header>
        <h2 id="users">Users</h2>
        ${mayChange && html`<button onClick=${() => actions.addUser(allRoles, load)}>Add a user…</button>`}
      </header>
      <${Table} look="list" head=${["Name", "Roles", "State", "Actions"]} none="There are no users.">${users.map(user)}<//>
    </section>
    <section aria-labelledby="tokens">
      <header>
        <h2 id="tokens">Tokens</h2>
        ${users.length > 0 && html`<button onClick=${makeToken}>Create a token…</button>`}
      </header>
      <${Table} look="list" head=${["User", "Label", "Expires in", "Actions"]} none="There are no tokens.">${tokens.map(token)}<//>
    </section>
  `;
}
