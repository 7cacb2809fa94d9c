// SPDX-License-Identifier: BSD-3-Clause
// Actors and their events on three nodes, of which some are killed.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster, Pending, Refused, UnknownOutcome, Unreachable } from "quorate";
import { program } from "./orders.ts";
import { control, take, thrown } from "./support.ts";

const cluster = new Cluster({ program, patienceMs: 60_000 });
const bank = cluster.actor("bank");
const reminders = cluster.keyspace("orders").actor("reminders");

test("a command runs once, and a rejection changes nothing", async () => {
  const deposit = () => bank.call("Deposit", { account: "ada", amount: 5 }, { idempotencyKey: "ada-1" });
  assert.deepEqual([(await deposit()).amount, (await deposit()).amount], [5, 5]);
  const rejection = await thrown(bank.call("Deposit", { account: "ada", amount: -9 }), Refused);
  assert.deepEqual([rejection.status, rejection.message.includes("overdrawn")], [412, true]);
  assert.equal((await bank.call("GetBalance", { account: "ada" }, { local: true })).amount, 5);
});

test("a command waits for its own event, also for longer than a request", async () => {
  const soon = await reminders.callAndWait("Remind", { account: "bob" }, "Reminded");
  assert.deepEqual([soon.key, soon.body.history], ["bob", [["a\x01", [1, 2]]]]);
  const remind = reminders.callAndWait("Remind", { account: "bob", after_ms: 3000 }, ["Remind"], {
    timeoutMs: 0,
  });
  const pending = await thrown(remind, Pending);
  await reminders.call("Remind", { account: "bob", amount: 1 });
  assert.partialDeepStrictEqual(await pending.wait(), { name: "Remind", body: { amount: 0 } });
});

test("writes, events and a watch go on once each while their node is killed", async () => {
  const count = 60;
  const events = take(await reminders.events("cy"), 2 * count);
  const revisions = take(await cluster.kv.watch({ key: "k" }), count);
  let killed: Promise<void> | undefined;
  for (let amount = 1; amount <= count; ++amount) {
    if (amount === count / 2) killed = control("kill", "n1");
    await Promise.all([
      bank.call("Deposit", { account: "dee", amount: 1 }),
      reminders.call("Remind", { account: "cy", amount }),
      cluster.kv.put("k", String(amount)),
    ]);
  }
  await killed;
  const all = Array.from({ length: count }, (_, index) => index + 1);
  assert.equal((await bank.call("GetBalance", { account: "dee" })).amount, count);
  assert.deepEqual(
    (await events).flatMap((event) => (event.name === "Remind" ? event.body.amount : [])),
    all,
  );
  assert.deepEqual(
    (await revisions).map(({ changes: [one] }) => one.type === "put" && one.entry.version),
    all,
  );

  const [first, second] = await events;
  assert.equal((await take(await reminders.events("cy", { from: 0 }), 1))[0].id, first.id);
  assert.equal((await take(await reminders.events("cy", { from: first.position + 1n }), 1))[0].id, second.id);
});

test("without a majority, a write's error says whether it may be executed", async () => {
  const hasty = new Cluster({ program, patienceMs: 500 }).actor("bank");
  await hasty.call("GetBalance", { account: "eve" });
  await control("freeze", "n2");
  const deposit = { account: "eve", amount: 1 };
  const { idempotencyKey } = await thrown(hasty.call("Deposit", deposit), UnknownOutcome);
  await control("kill", "n2", "n3");
  await thrown(hasty.call("Deposit", { account: "eve", amount: 100 }), Unreachable);
  await control("start", "n1", "n2", "n3");
  assert.equal((await bank.call("Deposit", deposit, { idempotencyKey })).amount, 1);
});
