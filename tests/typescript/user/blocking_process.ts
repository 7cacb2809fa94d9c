// SPDX-License-Identifier: BSD-3-Clause
// A worker for blocking.ts. Its handler prints the task's number and blocks the event loop.
import { writeSync } from "node:fs";
import { Cluster } from "quorate";
import { block } from "./support.ts";
import { program } from "./trips.ts";

const blocksMs = Number(process.argv[2]);
const print = (line: string) => writeSync(process.stdout.fd, `${line}\n`);

await new Cluster({ program, onWarning: print }).workflow("trip").serve(
  "GetQuote",
  ({ body, attempt }) => {
    print(String(body.number));
    block(blocksMs);
    return { price: 100 * attempt };
  },
  { concurrency: 4 },
);
