// SPDX-License-Identifier: BSD-3-Clause
// Places an order at the nodes of samples/checkout. `npm run generate` writes their types to program.ts.
import { Cluster } from "quorate";
import { program } from "./program.ts";

const endpoints = process.env.STORE_URL ?? process.env.QUORATE_ENDPOINTS ?? "127.0.0.1:8701";
const cluster = new Cluster({ endpoints, program });

const stock: bigint = await cluster.actor("stock").call("Add", { name: "lamp", amount: 1 });
console.log(`lamps in stock: ${stock}`);

// `seconds_to_pay` keeps its default.
const checkout = cluster.workflow("checkout");
const order = `order-${Date.now()}`;
const { started } = await checkout.start({ order, customer: "ada", item: "lamp", price: 30 });
console.log(`started: ${started}`);

await checkout.signal("Pay", { order });

// Ada has no money, so the run ends without a mail.
console.log(`result: ${await checkout.result(order)}`);
