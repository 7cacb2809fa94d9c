// SPDX-License-Identifier: BSD-3-Clause
// The rules for retries, against servers that follow a script.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { type TestContext, test } from "node:test";
import { Cluster, Refused, UnknownOutcome, Unreachable } from "quorate";
import { take, thrown } from "./support.ts";

type Step = (response: ServerResponse) => void;

const success: Step = (response) => response.end('{"revision":9223372036854775807,"version":1}');
const hangUp: Step = (response) => response.destroy();
const silence: Step = () => {};
const proxyError: Step = (response) => response.writeHead(503).end("<html>");
const error =
  (status: number, code: string): Step =>
  (response) =>
    response.writeHead(status).end(JSON.stringify({ error: code, message: code }));
const from =
  (cluster: string, step: Step): Step =>
  (response) =>
    step(response.setHeader("X-Quorate-Cluster", cluster));

/** The last step is repeated. */
async function node(t: TestContext, ...steps: Step[]) {
  const requests: IncomingMessage[] = [];
  const server = createServer((request, response) =>
    steps[Math.min(requests.push(request), steps.length) - 1](response),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  const close = () => server.close().closeAllConnections();
  t.after(close);
  const sent = (header: string) => requests.map(({ headers }) => headers[header]);
  return { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, requests, sent, close };
}

function client(...nodes: { address: string }[]): Cluster {
  return new Cluster({ endpoints: nodes.map(({ address }) => address), timeoutMs: 400, patienceMs: 1000 });
}

const OUTCOMES: [string, Step[], typeof Refused | typeof Unreachable | typeof UnknownOutcome][] = [
  ["no majority", [error(503, "no_quorum")], Unreachable],
  ["overload", [error(429, "overloaded")], Unreachable],
  ["a refusal", [error(503, "no_quorum"), error(403, "forbidden")], Refused],
  ["a timeout of the node", [error(504, "unknown_outcome"), error(503, "no_quorum")], UnknownOutcome],
  ["a proxy's 503", [proxyError], UnknownOutcome],
  ["silence", [silence], UnknownOutcome],
  ["a refusal after a broken connection", [hangUp, error(403, "forbidden")], UnknownOutcome],
  ["a stored refusal after a broken connection", [hangUp, error(412, "precondition_failed")], Refused],
  [
    "an expired key after a broken connection",
    [hangUp, error(422, "idempotency_expired"), success],
    UnknownOutcome,
  ],
  ["a response that is not JSON", [(response) => response.end("<html>")], UnknownOutcome],
];
for (const [name, steps, type] of OUTCOMES) {
  test(`a write that meets ${name} ends as ${type.name}`, async (t) => {
    await assert.rejects(client(await node(t, ...steps)).kv.put("k", "v"), type);
  });
}

test("a closed port and a failed read have executed nothing", async (t) => {
  const closed = await node(t, success);
  closed.close();
  await thrown(client(closed).kv.put("k", "v"), Unreachable);
  await thrown(client(await node(t, hangUp)).kv.get("k"), Unreachable);
});

test("a write keeps its key at the next node, which the client then prefers", async (t) => {
  const [first, second] = [await node(t, hangUp), await node(t, success)];
  const { kv } = client(first, second);
  assert.equal((await kv.put("k", "v")).revision, 2n ** 63n - 1n);
  await kv.put("k", "v");
  const [key, next] = second.sent("idempotency-key");
  assert.match(String(key), /^quorate-auto:\d{13}:\w{32}$/);
  assert.deepEqual(first.sent("idempotency-key"), [key]);
  assert.notEqual(next, key);
});

test("an unknown outcome has the key with which to repeat it", async (t) => {
  const only = await node(t, hangUp);
  const { idempotencyKey } = await thrown(client(only).kv.put("k", "v"), UnknownOutcome);
  assert.equal(idempotencyKey, only.sent("idempotency-key")[0]);
});

test("a slow clock renews only a key that the call has made", async (t) => {
  const expired = error(422, "idempotency_expired");
  const only = await node(t, expired, success, expired);
  await client(only).kv.put("k", "v");
  assert.match(String(only.sent("idempotency-key")[1]), /^quorate-auto:0:/);
  await thrown(client(only).kv.put("k", "v", { idempotencyKey: "quorate-auto:1:a" }), Refused);
});

test("a client stays with its cluster, unless that is recovered in place", async (t) => {
  const recovered = from("a-2", error(421, "wrong_cluster"));
  // `fetch` itself repeats a request once after the status 421.
  const own = await node(
    t,
    from("a-1", success),
    recovered,
    recovered,
    from("a-2", success),
    error(503, "no_quorum"),
  );
  const other = await node(t, from("b-1", error(421, "wrong_cluster")));
  const { kv } = client(own, other);
  await kv.put("k", "v");
  await kv.put("k", "v");
  await thrown(kv.put("k", "v"), Unreachable);
  assert.deepEqual(own.sent("x-quorate-cluster").slice(0, 4), ["*", "a-1", "a-1", "a-2"]);
  assert.deepEqual(new Set(other.sent("x-quorate-cluster")), new Set(["a-2"]));
});

test("a signal ends a call", async (t) => {
  const put = client(await node(t, silence)).kv.put("k", "v", { signal: AbortSignal.timeout(50) });
  await assert.rejects(put, { name: "TimeoutError" });
});

test("a watch yields a revision whole, even if its stream breaks between the parts", async (t) => {
  const part = (key: string) => `data: {"revision":5,"events":[{"type":"delete","key":"${key}"}]}\n\n`;
  const only = await node(
    t,
    (response) => response.end(`id: 4\n\n${part("a")}id: 5\ndata: {"revi`),
    (response) => response.write(`: alive\n\n${part("a")}id: 5\n${part("b")}`),
  );
  const [first] = await take(await client(only).kv.watch({ prefix: "" }, { from: 3 }), 1);
  assert.deepEqual([first.revision, first.changes.map(({ key }) => key)], [5n, ["a", "b"]]);
  assert.deepEqual(only.sent("last-event-id"), [undefined, "4"]);
});

test("a worker says what a cluster without queues lacks", async (t) => {
  const actors: Step = (response) => response.end('{"actors":[{"name":"job","messages":[]}]}');
  for (const refusal of [error(400, "not_spoken"), error(404, "not_found")]) {
    const job = client(await node(t, actors, refusal)).workflow("job");
    assert.match((await thrown(job.serve("Render", String), Refused)).message, /upgrade all nodes/);
  }
});

test("unusable options are refused at once", async () => {
  for (const endpoints of ["", "host", "ftp://host:1", "host:1/path", "http://ada@host:1", "host:99999"]) {
    assert.throws(() => new Cluster({ endpoints }), /endpoint/, endpoints);
  }
  // The constructor sends nothing.
  assert.throws(() => new Cluster({ endpoints: "db.example:8101", token: "t" }), /without TLS/);
  assert.throws(() => new Cluster({ endpoints: "127.0.0.1.example:8101", token: "t" }), /without TLS/);
  assert.throws(() => new Cluster({ token: "" }), /token is empty/);
  assert.throws(() => new Cluster({ timeoutMs: Number.NaN }), /timeoutMs is NaN/);
  assert.throws(() => new Cluster({ identity: "missing/ada" }), /missing\/ca.pem cannot be read/);
});
