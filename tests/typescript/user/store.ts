// SPDX-License-Identifier: BSD-3-Clause
// The key-value store and keyspaces.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster, Refused, toText } from "quorate";
import { take, thrown, until } from "./support.ts";

const cluster = new Cluster();
const { kv } = cluster;

test("keys and values come back as they were put", async () => {
  const bytes = Uint8Array.from({ length: 1_400_000 }, (_, index) => index);
  for (const key of ["a/../b?c=%2F#+ é", toText(Uint8Array.of(0xff, 0))]) {
    const { revision } = await kv.put(key, bytes, { ttlMs: 600_000 });
    const entry = await kv.get(key);
    assert.deepEqual([entry?.key, entry?.value, entry?.modRevision], [key, bytes, revision]);
    assert.deepEqual(
      [await kv.delete(key), await kv.delete(key), await kv.get(key)],
      [true, false, undefined],
    );
    assert.equal((await kv.get(key, { revision, local: true }))?.version, 1);
  }
  await kv.put("json", '{"id":9007199254740993}');
  assert.deepEqual((await kv.get("json"))?.json(), { id: 2n ** 53n + 1n });
  await assert.rejects(kv.put("..", "lost"), /must not be "\.\."/);
  await assert.rejects(kv.delete(""), /must not be ""/);
});

test("a conditional write and a repeated one change nothing", async () => {
  const { revision } = await kv.put("once", "1", { ifRevision: 0, idempotencyKey: "first" });
  assert.equal((await kv.put("once", "1", { ifRevision: 0, idempotencyKey: "first" })).revision, revision);
  assert.equal((await thrown(kv.put("once", "2", { ifRevision: 0 }), Refused)).status, 412);
  await thrown(kv.delete("once", { ifRevision: revision + 1n }), Refused);
  assert.equal((await kv.put("once", "2", { ifRevision: revision })).version, 2);
});

test("a transaction takes one of its branches", async () => {
  const claim = () =>
    kv.txn({
      compare: [{ key: "..", is: "=", createRevision: 0n }],
      success: [{ put: { key: "..", value: Uint8Array.of(0xff), contentType: "x/y" } }],
      failure: [{ txn: { success: [{ get: { key: ".." } }] } }],
    });
  assert.equal((await claim()).succeeded, true);
  const { succeeded, responses } = await claim();
  const entry = responses[0].txn?.responses[0].get?.entries[0];
  assert.deepEqual([succeeded, entry?.text, entry?.contentType], [false, "\udcff", "x/y"]);
});

test("a list of several pages shows one revision", async () => {
  for (const key of ["list/1", "list/2", "list/3"]) await kv.put(key, "x".repeat(700_000));
  const keys: string[] = [];
  for await (const { key } of kv.list("list/")) {
    keys.push(key);
    await kv.delete("list/3");
  }
  assert.deepEqual(keys, ["list/1", "list/2", "list/3"]);
});

test("a watch begins when its call resolves, and ends with its signal", async () => {
  const stop = new AbortController();
  const watch = await kv.watch({ prefix: "w/" }, { previous: true, signal: stop.signal });
  const { revision } = await kv.put("w/1", "one");
  await kv.delete("w/1");
  assert.equal((await watch.next()).value?.revision, revision);
  const [deletion] = (await watch.next()).value?.changes ?? [];
  assert.deepEqual([deletion.type, deletion.key, deletion.previous?.text], ["delete", "w/1", "one"]);
  const next = watch.next();
  stop.abort();
  await assert.rejects(next, { name: "AbortError" });
  assert.equal((await take(await kv.watch({ key: "w/1" }, { from: revision }), 1))[0].changes[0].type, "put");
});

test("a keyspace has keys of its own", async () => {
  const users = await cluster.createKeyspace("users", { shards: 2, replicas: 1 });
  await until("the keyspace", async () => (await users.describe()).stable);
  assert.deepEqual((await cluster.keyspaces()).map(({ name }) => name).sort(), ["sales", "users"]);
  const watch = await users.kv.watch({ prefix: "{ada}/" });
  const keys = ["{ada}/cart", "{bob}/cart", "{cy}/cart", "{dee}/cart"];
  for (const key of keys) await users.kv.put(key, "3");
  assert.equal(await kv.get("{ada}/cart"), undefined);
  assert.equal((await take(watch, 1))[0].changes[0].key, "{ada}/cart");
  assert.deepEqual(await Array.fromAsync(users.kv.list("", { keysOnly: true }), ({ key }) => key), keys);
  const shards = await Promise.all([0, 1].map((shard) => Array.fromAsync(users.shard(shard, 2).list())));
  assert.equal(shards.flat().length, keys.length);
  assert.equal((await thrown(users.shard(0, 4).list().next(), Refused)).shards, 2);
  const whole = users.kv.watch({ prefix: "" }).then((revisions) => revisions.next());
  assert.equal((await thrown(whole, Refused)).code, "cross_shard");
});
