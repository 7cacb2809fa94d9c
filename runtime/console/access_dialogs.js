// SPDX-License-Identifier: BSD-3-Clause
// The dialogs that change users and tokens.
// @ts-expect-error The build fetches this module.
import {html} from "./preact-htm.js";
import {Field, Select, Tick} from "./controls.js";
import {plural} from "./format.js";

/**
 * @typedef {import("./dialogs.js").Dialog} Dialog
 * @typedef {import("./request.js").Request} Request
 * @typedef {{name: string, roles: string[], disabled: boolean, password: boolean}} User
 * @typedef {{number: number, user: string, label?: string, login?: boolean, expires_in_s?: number}} Token
 */

/** A change that takes a right away waits up to 10 s for a node that is down. */
const timeout = 25_000;
const passwordLabel = "Password, 8 characters or more";

/** @type {(request: Request, method: string, list: string, name: string | number, body?: object) => Promise<unknown>} */
export const change = (request, method, list, name, body) =>
  request.write(`/access/${list}/${encodeURIComponent(name)}`, {method, body, timeout});

/** @type {(request: Request, kind: "user" | "role", name: string, body: object) => Promise<string>} */
export async function create(request, kind, name, body) {
  // A browser would remove these from the path.
  if (name === "." || name === "..") throw new Error(`The console cannot create a ${kind} named “${name}”.`);
  const options = {method: "PUT", headers: {"If-None-Match": "*"}, body, timeout};
  await request.write(`/access/${kind}s/${encodeURIComponent(name)}`, options).catch(error => {
    throw error.status === 412 ? new Error(`The ${kind} ${name} already exists, and was not changed.`) : error;
  });
  return `The ${kind} ${name} was created.`;
}

/**
 * Fails if the user was deleted meanwhile. Unlike PATCH, this also works during an upgrade.
 * @type {(request: Request, name: string, body: object) => Promise<unknown>}
 */
const changeUser = (request, name, body) =>
  request.write(`/access/users/${encodeURIComponent(name)}`, {method: "PUT", headers: {"If-Match": "*"}, body, timeout});

/** @typedef {{name: string, summary: string}} RoleChoice */

/** @type {(roles: RoleChoice[], held: string[]) => unknown} */
const roleChoices = (roles, held) => html`<fieldset>
  <legend>Roles</legend>
  ${roles.map(({name, summary}) => html`<${Tick} name="role" value=${name} title=${name} text=${summary} checked=${held.includes(name)} />`)}
</fieldset>`;

/** @type {(roles: RoleChoice[]) => Dialog} */
export const addUser = roles => ({
  title: "Add a user",
  button: "Add",
  children: html`<${Field} name="name" label="Name" required />
    <${Field} name="password" label=${passwordLabel} type="password" minlength="8" autocomplete="new-password" />
    ${roleChoices(roles, [])}`,
  run(form, request) {
    const password = form.get("password");
    return create(request, "user", `${form.get("name")}`.trim(), {roles: form.getAll("role"), ...(password && {password})});
  },
});

/**
 * Sends only the differences, so that it does not undo another administrator's change.
 * @type {(user: User, roles: RoleChoice[]) => Dialog}
 */
export const changeRoles = ({name, roles: held}, roles) => ({
  title: `Change the roles of ${name}`,
  button: "Change",
  children: roleChoices(roles, held),
  async run(form, request) {
    const wanted = form.getAll("role").map(String);
    const add_roles = wanted.filter(role => !held.includes(role));
    const remove_roles = held.filter(role => !wanted.includes(role));
    if (add_roles.length + remove_roles.length === 0) return "Nothing was changed.";
    await change(request, "PATCH", "users", name, {add_roles, remove_roles});
    return `The roles of ${name} were changed.`;
  },
});

/** @type {(user: User, needsOld: boolean) => Dialog} */
export const changePassword = ({name}, needsOld) => ({
  title: `Change the password of ${name}`,
  button: "Change",
  children: html`<p>All sessions of ${name} are logged out. API tokens remain valid.</p>
    ${needsOld && html`<${Field} name="old" label="Current password" type="password" required autocomplete="current-password" />`}
    <${Field} name="password" label=${passwordLabel} type="password" required minlength="8" autocomplete="new-password" />`,
  async run(form, request) {
    await changeUser(request, name, {password: form.get("password"), ...(needsOld && {old_password: form.get("old")})});
    return `The password of ${name} was changed.`;
  },
});

/** @type {(user: User) => Dialog} */
export const toggleUser = ({name, disabled}) => ({
  title: `${disabled ? "Enable" : "Disable"} ${name}`,
  button: disabled ? "Enable" : "Disable",
  danger: !disabled,
  children: html`<p>
    ${disabled ? `${name} may log in again.` : `${name} will be denied access on every node. All sessions of ${name} are logged out.`}
  </p>`,
  async run(_form, request) {
    await changeUser(request, name, {disabled: !disabled});
    return `${name} is ${disabled ? "enabled" : "disabled"}.`;
  },
});

/** @type {(user: User) => Dialog} */
export const deleteUser = ({name}) => ({
  title: `Delete the user ${name}`,
  button: `Delete ${name}`,
  danger: true,
  typed: name,
  children: html`<p>The user and all tokens of ${name} will be deleted. Clients that use them lose access.</p>`,
  async run(_form, request) {
    await change(request, "DELETE", "users", name);
    return `${name} is deleted.`;
  },
});

/** @type {(token: Token, reason?: string) => Dialog} */
export const deleteToken = ({number, label, user}, reason) => ({
  id: `delete token ${number}`,
  title: `Delete a token of ${user}`,
  button: "Delete",
  danger: true,
  children: html`<p>${reason ?? `Clients that use ${label ? `“${label}”` : "this token"} will be denied access on every node.`}</p>`,
  async run(_form, request) {
    await change(request, "DELETE", "tokens", number);
    return "The token is deleted.";
  },
});

/** @type {(names: string[]) => Dialog} */
export const addToken = names => ({
  title: "Create a token",
  button: "Create",
  children: html`<p>A token grants the permissions of its user.</p>
    <${Select} name="user" label="User" required options=${[...(names.length > 1 ? [["", "Choose…"]] : []), ...names.map(name => [name])]} />
    <${Field} name="label" label="Label" required />
    <${Select} name="days" label="Valid for" options=${[1, 30, 90, 365].map(days => [days, plural(days, "day")])} now=${30} />`,
  async run(form, request) {
    const user = `${form.get("user")}`;
    const body = {user, label: form.get("label"), expires_in_s: Number(form.get("days")) * 86_400};
    try {
      const {token} = await request.write("/access/tokens", {body});
      const select = (/** @type {{target: HTMLInputElement}} */ {target}) => target.select();
      return {
        title: "New token",
        children: html`<p>Copy it now: it is shown only once.</p>
          <${Field} label="Token" class="code" readonly value=${token} onFocus=${select} />`,
      };
    } catch (error) {
      const {code, message} = /** @type {import("./node.js").Refused} */ (error);
      const [, number] = /token (\d+)/.exec(message) ?? [];
      if (code !== "idempotency_mismatch" || !number) throw error;
      const reason = "The token was created, but the response with its secret was lost. Delete it, and create another.";
      return deleteToken({number: Number(number), user}, reason);
    }
  },
});
