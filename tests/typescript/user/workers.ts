// SPDX-License-Identifier: BSD-3-Clause
// Workers and their queues, on three nodes.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { type TestContext, test } from "node:test";
import { setTimeout } from "node:timers/promises";
import {
  Cluster,
  Refused,
  RunFailed,
  type Task,
  TaskDeferred,
  TaskRejected,
  Unreachable,
  type WorkerOptions,
} from "quorate";
import { control, thrown, until } from "./support.ts";
import { program, type Types } from "./trips.ts";

type GetQuote = Types["tasks"]["GetQuote"];
type Handler = (task: Task<GetQuote["body"]>) => GetQuote["result"] | Promise<GetQuote["result"]>;

const warnings: string[] = [];
const cluster = new Cluster({ program, patienceMs: 60_000, onWarning: (message) => warnings.push(message) });
const trip = cluster.workflow("trip");
const haggle = cluster.workflow("haggle");

/** Returns a function that stops the worker, as the end of the test does. */
function serve(t: TestContext, name: "trip" | "haggle", handler: Handler, options: WorkerOptions = {}) {
  const controller = new AbortController();
  const served = cluster.workflow(name).serve("GetQuote", handler, { ...options, signal: controller.signal });
  const stop = () => {
    controller.abort();
    return served;
  };
  t.after(stop);
  return stop;
}

/** Resolves once the process has begun a task. */
async function workerProcess(t: TestContext, blocksMs: number) {
  const child = spawn(process.execPath, ["worker_process.ts", String(blocksMs)], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  t.after(() => child.kill("SIGKILL"));
  await once(child.stdout, "data", { signal: AbortSignal.timeout(60_000) });
  return child;
}

async function book(key: string, quotes: number): Promise<bigint> {
  await trip.signal("Confirm", { trip: key }, { start: { trip: key, quotes } });
  return trip.result(key, { timeoutMs: 90_000 });
}

const attemptAsPrice: Handler = ({ attempt }) => ({ price: BigInt(attempt) });

test("workers share a run's tasks, within their own and the queue's limits", async (t) => {
  const workers = new Set<string>();
  let [running, most] = [0, 0];
  const handler =
    (name: string): Handler =>
    async ({ body }) => {
      workers.add(name);
      most = Math.max(most, ++running);
      await setTimeout(200);
      --running;
      return { price: 2n ** 53n + body.number };
    };
  const queue = trip.queue("GetQuote");
  for (const name of ["one", "two"]) serve(t, "trip", handler(name), { name, concurrency: 2 });
  await until("the workers", async () => (await queue.show()).workers.length === 2);
  assert.equal(await book("shared", 12), 12n * 2n ** 53n + 78n);
  assert.deepEqual([workers.size, most], [2, 4]);

  most = 0;
  assert.partialDeepStrictEqual(await queue.set({ groupConcurrency: 1, rate: "100/s" }), {
    groupConcurrency: 1,
  });
  await book("limited", 3);
  assert.equal(most, 1);
  await queue.setGroup("acme", { concurrency: 5 });
  assert.partialDeepStrictEqual(await Array.fromAsync(queue.groups()), [
    { name: "acme", limits: { concurrency: 5 } },
  ]);
  await queue.set({ groupConcurrency: null, rate: null });
  assert.partialDeepStrictEqual(await Array.fromAsync(trip.queues()), [
    { name: "GetQuote", limits: { rate: null } },
  ]);
});

test("an exception and a wrong result use an attempt, and a rejection ends the step", async (t) => {
  const seen: Task[] = [];
  serve(t, "haggle", async (task) => {
    if (task.key === "rejected") throw new TaskRejected("sold out");
    seen.push(task);
    await task.heartbeat(`step ${seen.length}`);
    if (seen.length === 1) throw new Unreachable("this uses no attempt");
    if (seen.length === 2) throw new Error("a bug");
    return { price: seen.length === 3 ? 2n ** 63n : 7n };
  });
  await haggle.start({ trip: "retried" });
  assert.equal(await haggle.result("retried"), 7n);
  assert.deepEqual(
    seen.map(({ attempt }) => attempt),
    [1, 1, 2, 3],
  );
  assert.deepEqual([seen[0].progress, seen[3].progress, seen[3].id], ["", "step 3", seen[0].id]);
  assert.ok(
    warnings.some((text) => text.includes("has failed")) && warnings.some((text) => text.includes("refuses")),
  );
  await haggle.start({ trip: "rejected" });
  assert.match((await thrown(haggle.result("rejected"), RunFailed)).reason, /sold out/);
});

test("a deferred task frees its slot, and its token completes it", async (t) => {
  const tokens = new Map<string, string>();
  serve(t, "haggle", ({ key, token }) => {
    tokens.set(key, token);
    throw new TaskDeferred();
  });
  for (const key of ["done", "failed"]) await haggle.start({ trip: key });
  await until("both tasks", () => tokens.size === 2);
  const [done = "", failed = ""] = [tokens.get("done"), tokens.get("failed")];
  await haggle.heartbeat(done, "half");
  assert.equal((await haggle.show("done")).steps?.flatMap((step) => step.progress ?? [])[0]?.text, "half");
  await haggle.complete<"GetQuote">(done, { price: 8n });
  await haggle.fail(failed, "no answer", { final: true });
  assert.equal(await haggle.result("done"), 8n);
  await thrown(haggle.result("failed"), RunFailed);
  await assert.rejects(haggle.heartbeat(done), { name: "TaskCancelled" });
});

test("a cancellation reaches the handler's signal, with or without heartbeats", async (t) => {
  serve(t, "haggle", async ({ key, signal, heartbeat }) => {
    await haggle.signal("Confirm", { trip: key });
    if (key === "beating") await heartbeat();
    else await setTimeout(60_000, undefined, { signal });
    return { price: 1n };
  });
  for (const key of ["beating", "silent"]) {
    await haggle.start({ trip: key });
    assert.equal(await haggle.result(key), -1n);
  }
});

test("a clean stop finishes a short task, and returns a long one without using an attempt", async (t) => {
  const begun = Promise.withResolvers<void>();
  const stop = serve(t, "haggle", async () => {
    begun.resolve();
    return setTimeout(500, { price: 5n });
  });
  await haggle.start({ trip: "short" });
  await begun.promise;
  // This heartbeat timeout must not delay the next worker.
  await haggle.start({ trip: "long", quotes: 120_000 });
  await stop();
  assert.equal(await haggle.result("short", { timeoutMs: 2000 }), 5n);

  const child = await workerProcess(t, 0);
  child.kill("SIGTERM");
  assert.deepEqual(await once(child, "exit"), [0, null]);
  assert.partialDeepStrictEqual((await haggle.queue("GetQuote").show()).queue, {
    waiting: 1,
    running: 0,
    workers: 0,
  });
  serve(t, "haggle", attemptAsPrice);
  assert.equal(await haggle.result("long"), 1n);
});

test("a handler that blocks the event loop keeps its lease, and no other task", async (t) => {
  await haggle.start({ trip: "blocking" });
  await workerProcess(t, 14_000);
  await haggle.start({ trip: "other" });
  await setTimeout(1000);
  serve(t, "haggle", attemptAsPrice);
  assert.equal(await haggle.result("other", { timeoutMs: 8000 }), 1n);
  assert.equal(await haggle.result("blocking"), -1n);
  await until("the slots", async () => (await haggle.queue("GetQuote").show()).queue.running === 0);
});

test("a frozen worker loses its task with an attempt, and learns of that when it wakes", async (t) => {
  await haggle.start({ trip: "lost" });
  const child = await workerProcess(t, 0);
  child.kill("SIGSTOP");
  serve(t, "haggle", (task) => (task.progress === "begun" ? attemptAsPrice(task) : { price: 0n }));
  assert.equal(await haggle.result("lost"), 2n);
  child.kill("SIGCONT");
  const [printed] = await once(child.stdout, "data", { signal: AbortSignal.timeout(60_000) });
  assert.match(String(printed), /TaskCancelled/);
});

test("a handler that hangs is overdue, which uses no attempt", async (t) => {
  await trip.signal("Confirm", { trip: "hung" }, { start: { trip: "hung", quotes: 1 } });
  const reasons: unknown[] = [];
  const hangsOnce: Handler = async (task) => {
    if (reasons.length > 0) return attemptAsPrice(task);
    await once(task.signal, "abort");
    reasons.push(task.signal.reason);
    throw task.signal.reason;
  };
  serve(t, "trip", hangsOnce, { handlerTimeoutMs: 1000 });
  assert.equal(await trip.result("hung"), 1n);
  assert.match(String(reasons), /TaskCancelled: the handler has run for over 1000 ms/);
});

test("a worker keeps its task while its node is frozen, and goes on when that is killed", async (t) => {
  const attempts: number[] = [];
  const handler: Handler = async ({ key, attempt, signal }) => {
    attempts.push(attempt);
    if (key === "frozen") {
      await control("freeze", "n1");
      await setTimeout(13_000, undefined, { signal });
      await control("thaw", "n1");
    } else if (attempts.length === 5) {
      await control("kill", "n2");
    }
    return { price: 1n };
  };
  serve(t, "trip", handler, { concurrency: 2 });
  assert.equal(await book("frozen", 1), 1n);
  assert.equal(await book("killed", 20), 20n);
  assert.deepEqual(attempts, Array(21).fill(1));
});

test("a worker with wrong settings ends with an error", async () => {
  await thrown(new Cluster({ patienceMs: 60_000 }).workflow("trip").serve("GetQoute", String), Refused);
  await assert.rejects(trip.serve("GetQuote", attemptAsPrice, { concurrency: 0 }), /concurrency is 0/);
});

export async function mistakes(): Promise<void> {
  // @ts-expect-error: no such task
  await trip.serve("GetQoute", attemptAsPrice);
  // @ts-expect-error: no such field
  await trip.serve("GetQuote", ({ body }) => ({ price: body.numbr }));
  // @ts-expect-error: not the task's result
  await trip.serve("GetQuote", async () => ({ price: "cheap" }));
}
