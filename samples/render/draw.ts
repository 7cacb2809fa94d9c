// SPDX-License-Identifier: BSD-3-Clause
// Has the workers draw a picture for a tenant, and shows their progress.
import { parseArgs } from "node:util";
import { Cluster, Pending } from "quorate";
import { program } from "./program.ts";

const { values, positionals } = parseArgs({
  options: { urgent: { type: "boolean" } },
  allowPositionals: true,
});
const [tenant] = positionals;
if (positionals.length !== 1 || !tenant) {
  console.error("usage: node draw.ts [--urgent] TENANT");
  process.exit(2);
}

const [width, height] = [72, 24];
const job = new Cluster({ program }).workflow("job");
const { key } = await job.start({
  name: `${tenant}-${Date.now()}`,
  tenant,
  width,
  height,
  urgent: values.urgent,
});
for (let picture: string | undefined; picture === undefined;) {
  try {
    picture = await job.result(key, { timeoutMs: 500 });
    process.stdout.write(picture);
  } catch (error) {
    if (!(error instanceof Pending)) throw error;
    const step = (await job.show(key)).steps?.at(0);
    const bands = step?.progress?.map(
      ({ item, text }) => `band ${item} has ${text.length / (width + 1)} of 4 rows`,
    );
    if (step) console.error(`${key}: ${bands?.join(", ") || "waiting for a worker"}`);
  }
}
