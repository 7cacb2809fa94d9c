// SPDX-License-Identifier: BSD-3-Clause
// A worker that workers.ts ends with a signal. Its handler never returns by itself, or blocks the event loop.
import { once } from "node:events";
import { Cluster, stopSignal } from "quorate";
import { block } from "./support.ts";
import { program } from "./trips.ts";

const blocksMs = Number(process.argv[2]);

await new Cluster({ program, onWarning() {} }).workflow("haggle").serve(
  "GetQuote",
  async (task) => {
    await task.heartbeat("begun");
    console.log(task.attempt);
    if (blocksMs) block(blocksMs);
    else await once(task.signal, "abort").then(() => console.log(String(task.signal.reason)));
    task.signal.throwIfAborted();
    return { price: -BigInt(task.attempt) };
  },
  { concurrency: blocksMs ? 2 : 1, signal: stopSignal(), stopTimeoutMs: 100 },
);
