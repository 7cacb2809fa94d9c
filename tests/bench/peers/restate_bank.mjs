// SPDX-License-Identifier: BSD-3-Clause
// The virtual object and the workflows that are compared with those of bank_node.cpp and queue_load.cpp.
// The argument is a port.
import { createServer } from "node:http2";
import process from "node:process";
import * as restate from "@restatedev/restate-sdk";

const account = restate.object({
  name: "account",
  handlers: {
    async deposit(context, amount) {
      const balance = ((await context.get("balance")) ?? 0) + amount;
      context.set("balance", balance);
      return balance;
    },
    balance: restate.handlers.object.shared(async (context) => (await context.get("balance")) ?? 0),
  },
});

const payout = restate.workflow({
  name: "payout",
  handlers: {
    async run(context, customer) {
      let sum = 0;
      for (const suffix of ["a", "b", "c"]) {
        sum += await context.objectClient(account, customer + suffix).deposit(1);
      }
      return sum;
    },
  },
});

const job = restate.workflow({
  name: "job",
  handlers: {
    async run(context) {
      let sum = 0;
      for (let step = 0; step < 3; ++step) {
        sum += await context.run("work", () => 1);
      }
      return sum;
    },
  },
});

createServer(restate.createEndpointHandler({ services: [account, payout, job] })).listen(
  Number(process.argv[2]),
  "127.0.0.1",
);
