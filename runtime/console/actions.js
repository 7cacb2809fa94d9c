// SPDX-License-Identifier: BSD-3-Clause
// What an administrator can change in the cluster. Each action is a dialog that says what will happen before it does.
import {html} from "./preact-htm.js";
import {Field, Select, Tick} from "./controls.js";
import {openDialog as open} from "./dialogs.js";
import {duration, listed, plural} from "./format.js";
import {useLoaded} from "./loading.js";

// These routes take no idempotency key. They set a state, so repeating them is safe.
const put = (request, path, body) => request.write(path, {method: "PUT", body, key: null});
const remove = (request, path) => request.write(path, {method: "DELETE", timeout: 25_000, key: null});
const named = encodeURIComponent;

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

function CurrentLevel() {
  const {data, failed} = useLoaded(read => read("/log_level"), []);
  return html`<p>${failed ?? (data ? `The current level is ${data.level}.` : "Loading…")}</p>`;
}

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
      async run(form, request) {
        const wanted = readOptions(form.get("options"));
        const {policy} = await put(request, "/balancer", {
          policy: form.get("policy"),
          ...(Object.keys(wanted).length && {options: wanted}),
        });
        return `The balancer of ${node} is now ${policy}.`;
      },
    }),

  logLevel({node}) {
    open({
      title: `Change the log level of ${node}`,
      button: "Change",
      children: html`
        <${CurrentLevel} />
        <p>The change reverts automatically. Debug and trace are very verbose.</p>
        <${Select} name="level" label="Level" options=${levels.map(l => [l])} now="debug" />
        <${Select} name="for_s" label="Duration" options=${times.map(s => [s, duration(s * 1000)])} now=${600} />
      `,
      async run(form, request) {
        const level = form.get("level");
        const seconds = Number(form.get("for_s"));
        await put(request, "/log_level", {level, for_s: seconds});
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
      run: async (_form, request) =>
        changed(await remove(request, `/cluster/nodes/${named(member.name)}?expect=${epoch}`)) ||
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
      async run(form, request) {
        const answer = await put(request, `/cluster/protocol?expect=${epoch}`, {name: form.get("protocol")});
        return changed(answer) || `The protocol is now ${answer.protocol}, in epoch ${answer.epoch}.`;
      },
    }),
};
