// SPDX-License-Identifier: BSD-3-Clause
// What browser.mjs runs in a page. It is compiled without the types of Node.js.
import { Cluster } from "quorate";
import { program } from "./sales.ts";

declare function killFirstNode(): Promise<void>;
type Options = { endpoints: string[]; token: string };

export async function failure(options: Options): Promise<string> {
  return new Cluster({ ...options, patienceMs: 200 }).kv.get("k").then(String, String);
}

export async function tour(options: Options): Promise<object> {
  const cluster = new Cluster({ ...options, program, patienceMs: 60_000 });
  const { larger } = await cluster.actor("mirror").call("Everything", { larger: 2n ** 64n - 1n });
  const sale = cluster.workflow("sale");
  const watch = await cluster.kv.watch({ key: "k" });
  const end = (await sale.events("s")).next();
  const watched: string[] = [];
  const take = async () => {
    const [change] = (await watch.next()).value?.changes ?? [];
    if (change?.type === "put") watched.push(change.entry.text);
  };
  await cluster.kv.put("k", "before");
  await take();

  await killFirstNode();
  await cluster.kv.put("k", "after");
  await take();
  const response = await sale.signal("Offer", { id: "s", price: 12 }, { start: { id: "s" } });
  const untyped = new Cluster(options).workflow("sale");
  return {
    larger: String(larger),
    response: response.amount,
    result: (await sale.result("s")).amount,
    watched,
    event: (await end).value?.name,
    worker: await untyped.serve("Any", () => {}).catch(String),
  };
}
