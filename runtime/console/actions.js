// SPDX-License-Identifier: BSD-3-Clause
// What an administrator can change. Each action is a dialog that says what will happen before it does.
import {html, useLayoutEffect, useRef, useState} from "./preact-htm.js";
import {Failed, Field, Select, Tick} from "./controls.js";
import {duration, listed, plural} from "./format.js";
import {ask} from "./node.js";

let open = () => {};
/** `show` is given a dialog's properties, or null. */
export const onDialog = show => (open = show);
export const openDialog = dialog => open(dialog);

const put = (path, body) => ask(path, {method: "PUT", body});
const remove = path => ask(path, {method: "DELETE", timeout: 25_000});
const named = encodeURIComponent;
/** Fails if somebody has removed the user meanwhile. A revocation waits up to 10 s for a node that is down. */
const changeUser = (name, body) =>
  ask(`/access/users/${named(name)}`, {method: "PUT", headers: {"If-Match": "*"}, body, timeout: 25_000});

/**
 * \param run hears what the form has, and returns a sentence about what has been done
 * \param typed a name that has to be typed first, where the action can hurt
 */
export function Dialog({title, button, danger, typed, run, children, close}) {
  const dialog = useRef(null);
  const [busy, setBusy] = useState(false);
  const [failed, setFailed] = useState("");
  const [name, setName] = useState("");
  useLayoutEffect(() => dialog.current.showModal(), []);
  async function submit(event) {
    event.preventDefault();
    const form = new FormData(event.target);
    setBusy(true);
    setFailed("");
    try {
      close(await run(form));
    } catch (error) {
      setFailed(error.message);
      setBusy(false);
    }
  }
  const wait = busy || (typed && name !== typed);
  return html`<dialog ref=${dialog} aria-labelledby="dialog-title" onClose=${() => close()}>
    <form onSubmit=${submit}>
      <h2 id="dialog-title">${title}</h2>
      ${children}
      ${typed && html`<${Field} name="typed" label="Type “${typed}” to confirm" onInput=${e => setName(e.target.value)} />`}
      <${Failed} text=${failed} />
      <footer>
        <button type="button" onClick=${() => close()}>${button ? "Cancel" : "Close"}</button>
        ${button && html`<button class=${danger ? "danger" : "main"} disabled=${wait}>${busy ? "Wait…" : button}</button>`}
      </footer>
    </form>
  </dialog>`;
}

const policies = {
  local: "to the node that received it",
  random: "to a random node",
  round_robin: "to each node in turn",
  least_connections: "to the node with the fewest outstanding commands",
  power_of_two: "to the less busy of two random nodes",
  consistent_hash: "to the same node for the same key, unless that one is much busier",
  rendezvous: "to the same node for the same key, however busy",
  adaptive: "away from slow or failing nodes until they recover",
};
const protocols = {
  mencius: "no leader; each node orders its own clients' commands",
  paxos: "no leader; the simple reference implementation",
  raft: "one node leads; when it fails, writes wait for an election",
};

function Choice({name, legend, options, now}) {
  const all = Object.entries(now in options ? options : {[now]: "", ...options});
  const one = ([value, text]) => {
    const current = value === now;
    const title = current ? `${value} (current)` : value;
    return html`<${Tick} type="radio" ...${{name, value, title, text}} checked=${current} />`;
  };
  return html`<fieldset><legend>${legend}</legend>${all.map(one)}</fieldset>`;
}

/** "explore_percent=10 other=x" → {explore_percent: 10, other: "x"} */
function readOptions(text) {
  const pairs = (text.match(/[^\s,]+/g) ?? []).map(pair => pair.split("="));
  if (pairs.some(pair => pair.length !== 2)) throw new Error("Options are written as name=value.");
  return Object.fromEntries(pairs.map(([name, value]) => [name, value === "" || isNaN(value) ? value : Number(value)]));
}
const optionsText = options =>
  Object.entries(options ?? {})
    .map(pair => pair.join("="))
    .join(" ");

const levels = ["trace", "debug", "info", "warn", "error", "off"];
const times = [60, 600, 3600, 86_400];
const passwordLabel = "Password, 8 characters or more";

const changed = ({status, state, detail}) =>
  status === "accepted" ? `Accepted and in progress: ${[state, detail].filter(Boolean).join(", ")}.` : "";

export const actions = {
  balancer: ({node, balancer, balancer_options: options}) =>
    open({
      title: `Change the balancer of ${node}`,
      button: "Change",
      children: html`
        <p>The balancer decides which node orders the commands that clients send to ${node}.</p>
        <p>The change takes effect immediately, on ${node} only, and lasts until it restarts.</p>
        <${Choice} name="policy" legend="Route each command" options=${policies} now=${balancer} />
        <${Field} name="options" label="Options, such as explore_percent=10" value=${optionsText(options)} />
      `,
      async run(form) {
        const wanted = readOptions(form.get("options"));
        const {policy} = await put("/balancer", {
          policy: form.get("policy"),
          ...(Object.keys(wanted).length && {options: wanted}),
        });
        return `The balancer of ${node} is now ${policy}.`;
      },
    }),

  async logLevel({node}) {
    const told = await ask("/log_level").catch(error => ({problem: error.message}));
    open({
      title: `Change the log level of ${node}`,
      button: "Change",
      children: html`
        <p>${told.problem ?? `The current level is ${told.level}.`} The change reverts automatically. Debug and trace are very verbose.</p>
        <${Select} name="level" label="Level" options=${levels.map(l => [l])} now=${told.level ?? "info"} />
        <${Select} name="for_s" label="Duration" options=${times.map(s => [s, duration(s * 1000)])} now=${600} />
      `,
      async run(form) {
        const level = form.get("level");
        const seconds = Number(form.get("for_s"));
        await put("/log_level", {level, for_s: seconds});
        return `The log level of ${node} is ${level} for ${duration(seconds * 1000)}.`;
      },
    });
  },

  remove({epoch, members}, member, holdsShards) {
    const rest = members.filter(m => m.name !== member.name);
    const spare = Math.floor((rest.length - 1) / 2);
    open({
      title: `Remove ${member.name} from the cluster`,
      button: `Remove ${member.name}`,
      danger: true,
      typed: member.name,
      children: html`<ul>
        ${rest.length > 0 && html`<li>The cluster continues with ${listed(rest.map(m => m.name))}.</li>`}
        <li>${spare > 0 ? `It then survives the failure of ${plural(spare, "node")}.` : "If one more node then fails, writes stop."}</li>
        ${holdsShards && html`<li>Its shard replicas first move to other nodes. Keep it running until it has left the list.</li>`}
        <li>${member.name} stops serving clients. Its process may be stopped afterwards.</li>
      </ul>`,
      run: async () =>
        changed(await remove(`/cluster/nodes/${named(member.name)}?expect=${epoch}`)) ||
        `${member.name} is no longer a member.`,
    });
  },

  protocol: ({name, epoch, protocol}) =>
    open({
      title: "Change the protocol",
      button: "Change",
      danger: true,
      typed: name,
      children: html`
        <p>Epoch ${epoch} ends and the next one begins, on all members. Writes pause briefly; none is lost.</p>
        <${Choice} name="protocol" legend="Protocol" options=${protocols} now=${protocol} />
      `,
      async run(form) {
        const answer = await put(`/cluster/protocol?expect=${epoch}`, {name: form.get("protocol")});
        return changed(answer) || `The protocol is now ${answer.protocol}, in epoch ${answer.epoch}.`;
      },
    }),

  addUser: (roles, done) =>
    open({
      title: "Add a user",
      button: "Add",
      children: html`
        <${Field} name="name" label="Name" required />
        <${Field} name="password" label=${passwordLabel} type="password" minlength="8" autocomplete="new-password" />
        <fieldset>
          <legend>Roles</legend>
          ${roles.map(role => html`<${Tick} name="role" value=${role} title=${role} />`)}
        </fieldset>
      `,
      async run(form) {
        const password = form.get("password");
        await ask(`/access/users/${named(form.get("name"))}`, {
          method: "PUT",
          headers: {"If-None-Match": "*"},
          body: {roles: form.getAll("role"), ...(password && {password})},
        });
        done();
        return `User ${form.get("name")} was created.`;
      },
    }),

  password: ({name}, done, confirm = false) =>
    open({
      title: `Change the password of ${name}`,
      button: "Change",
      children: html`
        <p>All sessions of ${name} are logged out. API tokens remain valid.</p>
        ${confirm && html`<${Field} name="old" label="Current password" type="password" required autocomplete="current-password" />`}
        <${Field} name="password" label=${passwordLabel} type="password" required minlength="8" autocomplete="new-password" />
      `,
      async run(form) {
        const old = confirm && {old_password: form.get("old")};
        await changeUser(name, {password: form.get("password"), ...old});
        done();
        return `The password of ${name} was changed.`;
      },
    }),

  disable: ({name, disabled}, done) =>
    open({
      title: `${disabled ? "Enable" : "Disable"} ${name}`,
      button: disabled ? "Enable" : "Disable",
      danger: !disabled,
      children: html`<p>
        ${disabled ? `${name} may log in again.` : `${name} will be denied access on every node. All sessions of ${name} are logged out.`}
      </p>`,
      async run() {
        await changeUser(name, {disabled: !disabled});
        done();
        return `${name} is ${disabled ? "enabled" : "disabled"}.`;
      },
    }),

  deleteUser: ({name}, done) =>
    open({
      title: `Delete ${name}`,
      button: `Delete ${name}`,
      danger: true,
      typed: name,
      children: html`<p>The user and all tokens of ${name} will be deleted. Clients that use them lose access.</p>`,
      async run() {
        await remove(`/access/users/${named(name)}`);
        done();
        return `${name} is deleted.`;
      },
    }),

  addToken: (users, done) =>
    open({
      title: "Create a token",
      button: "Create",
      children: html`
        <p>A token grants the permissions of its user.</p>
        <${Select} name="user" label="User" options=${users.map(u => [u.name])} />
        <${Field} name="label" label="Label" required />
        <${Select} name="days" label="Valid for" options=${[1, 30, 90, 365].map(d => [d, plural(d, "day")])} now=${30} />
      `,
      async run(form) {
        const {token} = await ask("/access/tokens", {
          method: "POST",
          body: {user: form.get("user"), label: form.get("label"), expires_in_s: form.get("days") * 86400},
        });
        done();
        // Nobody can be shown it again.
        return {
          title: "New token",
          children: html`
            <p>Copy it now: it is shown only once.</p>
            <${Field} label="Token" class="code" readonly value=${token} onFocus=${e => e.target.select()} />
          `,
        };
      },
    }),

  deleteToken: ({number, label, user}, done) =>
    open({
      title: `Delete a token of ${user}`,
      button: "Delete",
      danger: true,
      children: html`<p>Clients that use ${label ? `“${label}”` : "this token"} will be denied access on every node.</p>`,
      async run() {
        await remove(`/access/tokens/${number}`);
        done();
        return "The token is deleted.";
      },
    }),
};
