// SPDX-License-Identifier: BSD-3-Clause
// Places an order at the nodes of samples/checkout, without our client. `npm run generate` writes their types to store.d.ts.
import createClient from "openapi-fetch";
import type { components, paths } from "./store.js";

type Schemas = components["schemas"];

const store = createClient<paths>({ baseUrl: process.env.STORE_URL ?? "http://127.0.0.1:8701" });

function checked<Data>(result: { data?: Data; error?: unknown }): Data {
  if (result.data === undefined) {
    throw new Error(JSON.stringify(result.error));
  }
  return result.data;
}

// Name the type of each body: otherwise openapi-fetch allows further fields beside the right ones.
const lamp: Schemas["store.Add-Input"] = { name: "lamp", amount: 1 };
const stock: number = checked(await store.POST("/keyspaces/amounts/actors/stock/store::Add", { body: lamp }));
console.log(`lamps in stock: ${stock}`);

// `seconds_to_pay` keeps its default.
const order = `order-${Date.now()}`;
const place: Schemas["store.Place-Input"] = { order, customer: "ada", item: "lamp", price: 30 };
const { started } = checked(await store.POST("/keyspaces/checkouts/workflows/checkout", { body: place }));
console.log(`started: ${started}`);

const pay: Schemas["store.Pay-Input"] = { order };
checked(
  await store.POST("/keyspaces/checkouts/workflows/checkout/signals/store::Pay", {
    body: pay,
    params: { header: { "Idempotency-Key": `pay-${order}` } },
  }),
);

// Ada has no money, so the run ends without a mail.
const end = checked(
  await store.GET("/keyspaces/checkouts/workflows/checkout/result", {
    params: { query: { key: order, timeout_ms: "30000" } },
  }),
);
console.log(`result: ${end.status === "completed" ? end.result : end.status}`);
