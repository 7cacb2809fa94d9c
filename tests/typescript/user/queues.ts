// SPDX-License-Identifier: BSD-3-Clause
// A worker for a named queue.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "quorate";
import { until } from "./support.ts";
import { program } from "./trips.ts";

test("a worker gets only its queue's tasks, by priority and however large", async (t) => {
  const batch = new Cluster({ program, patienceMs: 60_000 }).workflow("batch");
  await batch.start({ name: "other" });
  await batch.start({ name: "low", queue: "gpu 1", group: "acme", parts: 2, padding_bytes: 400_000 });
  await batch.start({ name: "high", queue: "gpu 1", group: "zenith", priority: 5 });
  await until("the tasks", async () => (await batch.queue("gpu 1").show()).queue.waiting === 3);

  const newest = await Array.fromAsync(batch.runs({ started: { from: new Date(0) }, limit: 2 }));
  assert.deepEqual(newest.map(({ attributes }) => attributes), [{ tenant_id: "zenith" }, { tenant_id: "acme" }]);
  assert.equal((await batch.countRuns({ attributes: { tenant_id: "acme" } })).statuses.running, 1);
  const mistakes = [{ statuses: ["failed"] }, { status: [] }, { started: { to: 1 } }, { started: new Date() }];
  for (const wrong of [...mistakes, { attributes: new Map() }, { attributes: { tenant_id: undefined } }])
    await assert.rejects(batch.countRuns(wrong as never), TypeError);

  const seen: unknown[] = [];
  const controller = new AbortController();
  t.after(() => controller.abort());
  const served = batch.serve(
    "Part",
    ({ key, group, priority, body }) => {
      seen.push([key, group, priority, body.padding.length]);
      return body.number;
    },
    { queue: "gpu 1", signal: controller.signal },
  );
  assert.equal(await batch.result("low"), 3n);
  controller.abort();
  await served;
  const low = ["low", "acme", 0, 400_000];
  assert.deepEqual(seen, [["high", "zenith", 5, 0], low, low]);
  assert.equal((await batch.show("other")).status, "running");
});
