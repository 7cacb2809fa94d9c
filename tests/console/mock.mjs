// SPDX-License-Identifier: BSD-3-Clause
// Three made-up nodes that answer as real ones do, for trying the console without a cluster:
//
//   node tests/console/mock.mjs [PORT]      n1 at http://127.0.0.1:PORT/console/ (8101), n2 and n3 at the next ones; user alice, password "correct horse"
//
// Then lines like "kill n2", "start n2", "stop n1" disturb them. MOCK_ACCESS=open: nobody has to log in.
import {createServer} from "node:http";
import {execFileSync} from "node:child_process";
import {existsSync, readFileSync} from "node:fs";
import {createInterface} from "node:readline";
import {basename, dirname, extname, join} from "node:path";
import {fileURLToPath} from "node:url";

const pages = join(dirname(fileURLToPath(import.meta.url)), "../../runtime/console");
const libraries = execFileSync(join(pages, "../../cmake/setup.sh"), ["--console"], {encoding: "utf8"}).trim();
const policy =
  "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";
const types = {
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".css": "text/css; charset=utf-8",
};
const kept = {samples: 900, events: 600, log: 200};
const suspectAfter = 1000;

class Refusal extends Error {
  constructor(status, code, message) {
    super(message);
    Object.assign(this, {status, code});
  }
}
const done = {status: "success"};

/** Returns a keyspace of /console/state whose shards have up to three replicas, spread evenly over `nodes`. */
export function stableKeyspace(name, count, nodes) {
  const replicas = Math.min(3, nodes.length);
  const shards = Array.from({length: count}, (_, shard) => {
    const members = Array.from({length: replicas}, (_, i) => nodes[(shard * 7 + i) % nodes.length].name);
    return {shard, members, target: members, moving: false, available: true, why: ""};
  });
  return {name, machine: "key_value", protocol: "mencius", replicas, stable: true, dropping: false, shards};
}

export class MockCluster {
  constructor(port, {open = false, history = 900} = {}) {
    this.judged = !open;
    this.protocol = "mencius";
    this.epoch = 0;
    this.applied = 48_201_377;
    this.keys = new Map([
      ["greeting", "hello"],
      ["jobs/1", '{"state":"done"}'],
      ["jobs/2", '{"state":"waiting"}'],
    ]);
    this.revision = 3;
    this.keyspaces = new Map();
    this.entries = [
      {key: "k", value: '{"any":"JSON","n":1.0}'},
      {key: "k", value: "12345678901234567890"},
    ];
    this.users = new Map([
      ["alice", {password: "correct horse", roles: ["admin"]}],
      ["admin", {roles: ["admin"]}],
      ["shop", {password: "apples and pears", roles: ["shop"]}],
    ]);
    this.tokens = new Map();
    this.nodes = ["n1", "n2", "n3"].map((name, i) => ({
      name,
      port: port && port + i,
      boot: 7,
      up: false,
      applied: this.applied,
      balancer: "adaptive",
      level: "info",
      seq: 0,
      samples: [],
      events: [],
      log: [],
      diedAt: 0,
    }));
    this.past(history);
  }

  /** As if the cluster had run for a while, and n2 had been away. */
  past(seconds) {
    const now = Date.now();
    const ago = s => now - s * 1000;
    const [n1, n2, n3] = this.nodes;
    const [from, to] = [Math.round(seconds * 0.55), Math.round(seconds * 0.46)];
    for (let s = seconds; s > 0; --s) {
      const dead = s <= from && s > to;
      const sample = this.sample(ago(s), name => !(dead && name === "n2"));
      if (s === from) Object.assign(sample, {gap_ms: 27.4, p99_ms: 31.2, refused: 12});
      for (const n of this.nodes) this.keep(n, "samples", sample);
    }
    if (seconds < 300) return;
    const tell = (s, what, node, text, n = 1) =>
      [n1, n3].forEach(one => this.keep(one, "events", {t: ago(s), what, node, n, text}));
    tell(seconds * 0.9, "yield", "n3", "n3 was idle and gave up 1,024 slots", 4);
    tell(from, "lost", "n2", "n2 is unreachable");
    tell(from - 0.1, "revocation", "n2", "n3 decided n2's slots up to 2105275 (23 ms)", 3);
    tell(to + 1, "restart", "n2", "n2 has started, boot 7");
    tell(to, "back", "n2", "n2 is reachable");
    tell(to - 2, "snapshot", "n2", "n2 fetched 41 MiB from n1 in 7.1 s");
    tell(seconds * 0.2, "admin", "n1", "user/alice changed the balancer of n1 from local to adaptive");
    const say = (s, level, text) => this.keep(n1, "log", {t: ago(s), level, text});
    say(seconds * 0.9, "info", "node quorate 0.1.0 serves demo as n1, boot 7");
    say(from, "warn", "transport lost the connection to n2");
    say(from, "info", "membership n2 is unreachable");
    say(to, "info", "membership n2 is reachable");
    say(to - 7, "info", "sync n2 caught up: 41 MiB in 7.1 s");
    say(seconds * 0.2, "info", "node user/alice changes the balancer: adaptive");
  }

  sample(t, up) {
    const noise = i => (((Math.sin(t / 977 + i * 12.9898) * 43758.5453) % 1) + 1) % 1;
    const alive = this.nodes.filter(n => up(n.name));
    const writes = Object.fromEntries(
      alive.map((n, i) => [n.name, (33_000 / alive.length) * (0.92 + 0.16 * noise(i))]),
    );
    return {t, writes, p50_ms: 1.8 + 0.3 * noise(7), p99_ms: 4.4 + noise(3), gap_ms: 6 + 5 * noise(5), refused: 0};
  }

  keep(node, list, one) {
    node[list].push({...one, seq: ++node.seq});
    node[list].splice(0, node[list].length - kept[list]);
  }

  async start() {
    for (const n of this.nodes) await this.run(n, true);
    this.timer = setInterval(() => this.second(), 1000);
    return this.nodes.map(n => `http://127.0.0.1:${n.port}`);
  }

  async run(node, first = false) {
    node.server = createServer((request, response) => this.serve(node, request, response));
    await new Promise((ready, failed) => node.server.once("error", failed).listen(node.port, "127.0.0.1", ready));
    Object.assign(node, {up: true, port: node.server.address().port});
    if (first) return;
    ++node.boot;
    Object.assign(node, {seq: 0, samples: [], events: [], log: []});
    for (const other of this.nodes.filter(n => n.up && n !== node)) {
      this.keep(other, "events", {
        t: Date.now(),
        what: "back",
        node: node.name,
        n: 1,
        text: `${node.name} is reachable`,
      });
      this.keep(other, "log", {t: Date.now(), level: "info", text: `membership ${node.name} is reachable`});
    }
  }

  /** \param what "kill", "stop" or "start" */
  async control(what, name) {
    const node = this.nodes.find(n => n.name === name);
    if (what === "start") return node.up || this.run(node);
    node.up = false;
    node.diedAt = Date.now();
    node.server.closeAllConnections();
    await new Promise(closed => node.server.close(closed));
  }

  close() {
    clearInterval(this.timer);
    for (const n of this.nodes.filter(n => n.up)) (n.server.closeAllConnections(), n.server.close());
  }

  second() {
    const t = Date.now();
    const sample = this.sample(t, name => this.nodes.some(n => n.name === name && n.up));
    this.applied += 900;
    for (const n of this.nodes.filter(n => n.up)) {
      n.applied = Math.min(this.applied, n.applied + 20_000);
      this.keep(n, "samples", sample);
      for (const dead of this.nodes.filter(
        d => !d.up && d.diedAt && t - d.diedAt > suspectAfter && (d.told ??= new Map()).get(n.name) !== d.diedAt,
      )) {
        dead.told.set(n.name, dead.diedAt);
        this.keep(n, "events", {t, what: "lost", node: dead.name, n: 1, text: `${dead.name} is unreachable`});
        this.keep(n, "events", {
          t,
          what: "revocation",
          node: dead.name,
          n: 3,
          text: `${n.name} decided slots of ${dead.name} (23 ms)`,
        });
        this.keep(n, "log", {t, level: "warn", text: `transport lost the connection to ${dead.name}`});
      }
    }
  }

  // --- answers ---

  clusterOf(node) {
    const silent = n => !n.up && Date.now() - n.diedAt > suspectAfter;
    const member = (n, i) => ({
      name: n.name,
      disk: "00000000000000" + (10 + i),
      zone: n.name,
      holds_shards: true,
      commands: {
        share: [0.41, 0.22, 0.37][i],
        taken: 4100,
        outstanding: 3,
        latency_ms: 1.9 + i / 10,
        failed: 0,
        failing: 0,
        pickable: !silent(n),
      },
      ...(!silent(n) && {
        round_trips_ms: Object.fromEntries(this.nodes.filter(to => to !== n && !silent(to)).map(to => [to.name, 0.24])),
        quorum_round_trip_ms: 0.24,
      }),
      ...(n === node
        ? {self: true, reachable: true, applied: n.applied, room: "ok"}
        : {
            reachable: !silent(n),
            connected: n.up,
            silent_ms: n.up ? 12 : Date.now() - n.diedAt,
            phi: 0.1,
            room: "ok",
            applied: n.applied,
            quarantined: false,
            bytes_in_flight: 38_912,
            messages_dropped: n.name === "n2" ? 118 : 0,
          }),
    });
    const members = this.nodes.map(member);
    return {
      name: "demo",
      node: node.name,
      disk: members[this.nodes.indexOf(node)]?.disk,
      boot: node.boot,
      founded: true,
      protocol: this.protocol,
      epoch: this.epoch,
      balancer: node.balancer,
      balancer_options: node.options ?? {},
      sync: "snapshot",
      catching_up: {from: "", received_bytes: 0, sent_bytes: 0, wrong_parts: 0, serves: 0},
      machine: "services",
      majority: members.filter(m => m.reachable).length * 2 > members.length,
      members,
      level: 1,
      observers: [],
      changes: [],
      member: true,
      log: {
        applied: node.applied,
        durable: node.applied,
        first: 0,
        state_hash: "0",
        sessions: 12,
        thrown: 0,
        divergences: 0,
        quarantined: false,
      },
      storage: {
        journal_batches: 1000,
        journal_bytes: 1e8,
        state_bytes: 1e8,
        free_bytes: 1e11,
        reserve_bytes: 1e9,
        takes_writes: true,
      },
      clients: {connections: 24, in_flight: 20, requests: 1e6, refused: 0, waiting_commands: 20},
    };
  }

  state(node, since) {
    const cluster = this.clusterOf(node);
    const last = node.samples.at(-1);
    const figures = n => ({
      age_ms: n === node ? 0 : n.up ? 400 : Date.now() - n.diedAt,
      writes: last?.writes[n.name] ?? 0,
      p50_ms: 1.8,
      p99_ms: 4.9,
      refused: 0,
      gap_ms: 9,
      sync_p99_ms: 2.1,
      cpu: 0.41,
      memory_bytes: 73_400_320,
      certificate_days: 364,
      rtt_ms: n === node ? 0 : 0.24,
      version: "0.3.0",
      uptime_s: 93_600,
      disk_bytes: 2e11,
      free_bytes: 1e11,
      data_bytes: 2e8,
      boot: n.boot,
    });
    const ok = cluster.majority;
    const fresh = list => node[list].filter(one => one.seq > since).map(({seq, ...one}) => one);
    return {
      now_ms: Date.now(),
      seq: node.seq,
      boot: node.boot,
      health: {
        ok,
        reason: ok
          ? ""
          : `this node reaches no majority of the members: silent: ${cluster.members
              .filter(m => !m.reachable)
              .map(m => m.name)
              .join(", ")}`,
      },
      cluster,
      nodes: Object.fromEntries(this.nodes.map(n => [n.name, figures(n)])),
      keyspaces: [...this.keyspaces].map(([name, shards]) => stableKeyspace(name, shards, this.nodes)),
      samples: fresh("samples"),
      events: fresh("events"),
      log: fresh("log"),
    };
  }

  /** Who asks: {name, roles, token}, or a refusal. */
  who(request) {
    const text = request.headers.authorization?.replace("Bearer ", "");
    const token = [...this.tokens.values()].find(t => t.token === text);
    const user = token && this.users.get(token.user);
    if (user && !user.disabled) return {name: token.user, roles: user.roles, token: token.number};
    if (!this.judged) return {name: "anybody", roles: []};
    throw new Refusal(401, "unauthenticated", "Authentication required.");
  }

  makeToken(fields) {
    const number = Math.floor(Math.random() * 2 ** 52);
    const made = {
      number,
      token: `qt_${number}_${Math.random().toString(36).slice(2)}`,
      expires_in_s: 43_200,
      ...fields,
    };
    this.tokens.set(number, made);
    return {status: "success", token: made.token, number, expires_in_s: made.expires_in_s};
  }

  admin(node, text) {
    for (const n of this.nodes.filter(n => n.up))
      this.keep(n, "events", {t: Date.now(), what: "admin", node: node.name, n: 1, text});
  }

  answer(node, request, url, body) {
    const path = decodeURIComponent(url.pathname);
    const [, first, second, third] = url.pathname.split("/").map(decodeURIComponent);
    const asked = `${request.method} ${path}`;
    const read = () => JSON.parse(body || "{}");
    const parameter = (name, otherwise) => url.searchParams.get(name) ?? otherwise;
    if (asked === "POST /access/login") {
      const {user, password} = read();
      if (!password || this.users.get(user)?.password !== password || this.users.get(user).disabled)
        throw new Refusal(401, "wrong_credentials", "Invalid user name or password.");
      return this.makeToken({user, login: true});
    }
    const who = this.who(request);
    if (asked === "GET /access/me")
      return {
        status: "success",
        principal: who.token ? "user/" + who.name : "anybody",
        judged: this.judged,
        token: who.token,
        roles: who.roles,
      };
    if (asked === "GET /console/state") return this.state(node, Number(parameter("since", 0)));
    if (asked === "GET /actors/status") return {actors: [], groups: []};
    if (asked === "GET /cluster") return this.clusterOf(node);
    if (asked === "GET /kv") {
      const prefix = parameter("prefix", "");
      const keys = [...this.keys]
        .filter(([key]) => key.startsWith(prefix) && key >= parameter("from", ""))
        .sort()
        .slice(0, Number(parameter("limit", 1000)));
      return {
        revision: this.revision,
        entries: keys.map(([key, value]) => ({key, value, create_revision: 2, mod_revision: 2, version: 1})),
      };
    }
    if (first === "kv" && request.method === "PUT")
      return (this.keys.set(second, body), {revision: ++this.revision, version: 1});
    if (asked === "POST /txn") {
      const [{get, put, delete: removal}] = read().success;
      const text = base64 => Buffer.from(base64, "base64").toString();
      const key = text((get ?? put ?? removal).key_base64);
      if (put) this.keys.set(key, text(put.value_base64));
      if (removal) this.keys.delete(key);
      const entries = this.keys.has(key) ? [{key, value: this.keys.get(key), mod_revision: 2, version: 1}] : [];
      return {succeeded: true, responses: [{get: {entries}}]};
    }
    if (asked === "POST /append_log") {
      const {key, value} = read();
      return {status: "success", index: this.entries.push({key, value: JSON.stringify(value)}) - 1, node: node.name};
    }
    if (asked === "GET /log") {
      const from = Number(parameter("from", 0));
      const next = Math.min(this.entries.length, from + Number(parameter("limit", 100)));
      const entries = this.entries
        .slice(from, next)
        .map((e, i) => `{"index":${from + i},"key":${JSON.stringify(e.key)},"value":${e.value}}`);
      return {raw: `{"entries":[${entries}],"first":0,"next":${next},"end":${this.entries.length}}`};
    }
    if (asked === "GET /access/users")
      return {
        status: "success",
        users: [...this.users].map(([name, u]) => ({
          name,
          roles: u.roles,
          disabled: !!u.disabled,
          password: !!u.password,
        })),
      };
    if (asked === "GET /access/roles")
      return {
        status: "success",
        roles: [{name: "shop", grants: [{verbs: ["read", "write"], service: "key_value", from: "shop/", to: "shop0"}]}],
      };
    if (asked === "GET /access/tokens")
      return {status: "success", tokens: [...this.tokens.values()].map(({token, ...t}) => ({login: false, ...t}))};
    if (asked === "POST /access/tokens") return this.makeToken({user: who.name, ...read()});
    if (asked.startsWith("DELETE /access/tokens/")) return (this.tokens.delete(Number(third)), done);
    if (this.judged && !who.roles.includes("admin"))
      throw new Refusal(403, "forbidden", `user/${who.name} may not administer the cluster.`);
    if (asked.startsWith("PUT /keyspaces/")) return (this.keyspaces.set(second, read().shards ?? 12), done);
    if (asked.startsWith("PUT /access/users/"))
      return (this.users.set(third, {roles: [], ...this.users.get(third), ...read()}), done);
    if (asked.startsWith("DELETE /access/users/")) return (this.users.delete(third), done);
    if (asked === "PUT /balancer") {
      const {policy: name, options} = read();
      this.admin(node, `user/${who.name} changed the balancer of ${node.name} from ${node.balancer} to ${name}`);
      Object.assign(node, {balancer: name, options});
      return {status: "success", policy: name};
    }
    if (asked === "GET /log_level") return {status: "success", level: node.level};
    if (asked === "PUT /log_level") return ((node.level = read().level), done);
    if (
      asked === "PUT /cluster/protocol" ||
      (first === "cluster" && second === "nodes" && request.method === "DELETE")
    ) {
      if (request.method === "PUT") this.protocol = read().name;
      else this.nodes = this.nodes.filter(n => n.name !== third);
      return {
        status: "success",
        state: "closed",
        epoch: ++this.epoch,
        protocol: this.protocol,
        members: this.nodes.map(n => n.name),
      };
    }
    throw new Refusal(404, "not_found", "There is no such page.");
  }

  async serve(node, request, response) {
    const url = new URL(request.url, "http://node");
    const chunks = [];
    for await (const chunk of request) chunks.push(chunk);
    const file = url.pathname === "/console/" ? "index.html" : basename(url.pathname);
    const source = [join(pages, file), join(libraries, file)].find(existsSync);
    if (url.pathname === "/console/" + file.replace(/^index.html$/, "") && source) {
      response.writeHead(200, {
        "Content-Type": types[extname(file)] ?? "text/plain",
        "Content-Security-Policy": policy,
        "X-Content-Type-Options": "nosniff",
        "Cache-Control": "no-cache",
      });
      return response.end(readFileSync(source));
    }
    try {
      const answer = this.answer(node, request, url, Buffer.concat(chunks).toString());
      response.writeHead(200, {"Content-Type": "application/json", ...answer.headers});
      response.end(answer.raw ?? JSON.stringify(answer));
    } catch (error) {
      const challenge = error.status === 401 ? {"WWW-Authenticate": 'Basic realm="quorate", Bearer'} : {};
      response.writeHead(error.status ?? 500, {"Content-Type": "application/json", ...challenge});
      response.end(JSON.stringify({status: "error", error: error.code ?? "internal", message: error.message}));
    }
  }
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const cluster = new MockCluster(Number(process.argv[2] ?? 8101), {open: process.env.MOCK_ACCESS === "open"});
  for (const node of await cluster.start()) console.log(node + "/console/");
  for await (const line of createInterface({input: process.stdin}))
    await cluster.control(...line.trim().split(/\s+/)).catch(error => console.log(error.message));
}
