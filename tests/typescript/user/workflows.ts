// SPDX-License-Identifier: BSD-3-Clause
// Runs, their signals and their controls, with the workflows of actor_node.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster, Pending, Refused, RunFailed } from "quorate";
import { take, thrown } from "./support.ts";
import { program } from "./trips.ts";

const cluster = new Cluster({ program });
const trip = cluster.workflow("trip");
const haggle = cluster.workflow("haggle");

test("a run starts once, gets a signal and has a result", async () => {
  assert.deepEqual(await trip.start({ trip: "a b" }), { key: "a b", started: true });
  assert.equal((await trip.start({ trip: "a b" })).started, false);
  await thrown(trip.start({ trip: "a b", quotes: 1 }), Refused);
  assert.equal((await trip.start({ trip: "a b", quotes: 1 }, { joinExisting: true })).started, false);
  const run = await trip.show("a b");
  assert.deepEqual(
    [run.status, run.statusText, run.input],
    ["running", "unconfirmed", { trip: "a b", quotes: 0n }],
  );
  const pending = await thrown(trip.result("a b", { timeoutMs: 0 }), Pending);
  const events = await trip.events("a b");
  assert.equal(await trip.signal("Confirm", { trip: "a b" }), undefined);
  assert.deepEqual([await pending.wait(), await trip.result("a b", { timeoutMs: Infinity })], [0n, 0n]);
  assert.partialDeepStrictEqual(await take(events, 1), [{ name: "Ended", body: { status: "completed" } }]);
  assert.equal((await thrown(trip.result("unknown"), Refused)).status, 404);
});

test("a signal gets its response at once, later or never", async () => {
  const price = 2n ** 62n + 2n;
  assert.deepEqual(await haggle.signal("Offer", { trip: "h", price }, { start: { trip: "h" } }), { price });
  assert.match((await thrown(haggle.signal("Offer", { trip: "h", price: 0 }), Refused)).message, /too low/);
  const pending = await thrown(haggle.signal("Offer", { trip: "h", price: 1 }, { timeoutMs: 0 }), Pending);
  const { idempotencyKey } = pending;
  await thrown(pending.wait({ timeoutMs: 0 }), Pending);
  await haggle.signal("Confirm", { trip: "h" });
  assert.deepEqual(await pending.wait(), { price: -1n });
  assert.deepEqual(await haggle.signal("Offer", { trip: "h", price: 1 }, { idempotencyKey }), { price: -1n });
});

test("runs are listed, cancelled, terminated and erased", async () => {
  for (const key of ["c1", "c2", "c3"]) await trip.start({ trip: key });
  await trip.cancel("c1", { reason: "no time" });
  assert.equal((await thrown(trip.result("c1"), RunFailed)).status, "cancelled");
  assert.partialDeepStrictEqual(await trip.terminate("c2", { reason: "stop" }), {
    status: "terminated",
    reason: "stop",
  });
  assert.equal((await trip.retry("c3", { resend: true })).status, "running");
  const keys = (status: "running" | ("cancelled" | "terminated")[]) =>
    Array.fromAsync(trip.runs({ prefix: "c", status }), ({ key }) => key);
  assert.deepEqual([await keys("running"), await keys(["cancelled", "terminated"])], [["c3"], ["c1", "c2"]]);
  await trip.erase("c1");
  assert.equal((await trip.start({ trip: "c1" })).started, true);
});

test("a workflow without a keyspace of its own runs where the handle says", async () => {
  await cluster.workflow("errand").start({ trip: "e" });
  assert.equal((await cluster.workflow("errand").show("e")).key, "e");
  await thrown(new Cluster().workflow("erand").start({ trip: "e" }), Refused);
});
