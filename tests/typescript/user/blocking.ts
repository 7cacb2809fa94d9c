// SPDX-License-Identifier: BSD-3-Clause
// Programs that block the event loop.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { type TestContext, test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { Cluster, Unreachable } from "quorate";
import { block, until } from "./support.ts";
import { program } from "./trips.ts";

const trip = new Cluster({ program }).workflow("trip");
const summary = async () => (await trip.queue("GetQuote").show()).queue;

/** Queues three tasks and starts a worker. Returns the numbers of the tasks that it begins, and its warnings. */
async function blockingWorker(t: TestContext, key: string, blocksMs: number): Promise<string[]> {
  await trip.signal("Confirm", { trip: key }, { start: { trip: key, quotes: 3 } });
  await until("the tasks", async () => (await summary()).waiting === 3);
  const child = spawn(process.execPath, ["blocking_process.ts", String(blocksMs)], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  t.after(async () => {
    await until("the claims to end", async () => (await summary()).running === 0).finally(() => child.kill());
    await once(child, "exit");
  });
  const printed: string[] = [];
  createInterface(child.stdout).on("line", (line) => printed.push(line));
  await until("a handler", () => printed.length > 0);
  return printed;
}

test("a blocked worker returns the tasks that it has not begun, and never runs them", async (t) => {
  const printed = await blockingWorker(t, "shared", 6000);
  await setTimeout(2000);
  for (let sample = 0; sample < 20; ++sample, await setTimeout(50)) {
    assert.partialDeepStrictEqual(await summary(), { waiting: 2, running: 1 });
  }
  const stop = new AbortController();
  const served = trip.serve("GetQuote", ({ attempt }) => ({ price: attempt }), { signal: stop.signal });
  const result = await trip.result("shared").finally(() => stop.abort());
  await served;
  assert.equal(result, 102n);
  await setTimeout(500);
  assert.equal(printed.length, 1, String(printed));
});

test("a lone worker that blocks runs each task once, in its first attempt", async (t) => {
  const printed = await blockingWorker(t, "alone", 1000);
  assert.equal(await trip.result("alone"), 300n);
  assert.deepEqual(printed.toSorted(), ["1", "2", "3"]);
});

test("the heartbeat timeout runs for a handler that blocks before its first heartbeat", async () => {
  const haggle = new Cluster({ program, onWarning() {} }).workflow("haggle");
  const stop = new AbortController();
  await haggle.start({ trip: "silent", quotes: 1000 });
  const served = haggle.serve(
    "GetQuote",
    ({ attempt }) => {
      if (attempt > 1) return { price: attempt };
      block(3000);
      throw new Unreachable("this uses no attempt");
    },
    { signal: stop.signal },
  );
  assert.equal(await haggle.result("silent").finally(() => stop.abort()), 2n);
  await served;
});

test("a blocked event loop does not count as a node's silence", async () => {
  const queue = new Cluster({ program, timeoutMs: 1000, patienceMs: 0 }).workflow("trip").queue("GetQuote");
  await queue.show();
  const shown = queue.show();
  await new Promise(setImmediate);
  block(2000);
  assert.equal((await shown).queue.name, "GetQuote");
});
