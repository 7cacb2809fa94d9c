// SPDX-License-Identifier: BSD-3-Clause
// The entry point of a worker's thread.
import { parentPort, workerData } from "node:worker_threads";
import { messageOf, Refused } from "../errors.ts";
import { Transport } from "../transport.ts";
import type { ClaimSettings, FromClaimer, ToClaimer } from "./claim_messages.ts";
import { Claimer } from "./claimer.ts";
import { networkFor } from "./network.ts";

const settings = workerData as ClaimSettings;
const transport = new Transport(settings.connection, networkFor(settings.connection), settings);
transport.pin.identity = settings.clusterIdentity;
const post = (message: FromClaimer) => parentPort?.postMessage(message);
const claimer = new Claimer(transport, settings, post);
parentPort?.on("message", (message: ToClaimer) => claimer.receive(message));
try {
  await claimer.run();
} catch (error) {
  const refused = error instanceof Refused ? error : undefined;
  post({
    kind: "failed",
    status: refused?.status,
    error: { error: refused?.code, message: messageOf(error) },
  });
}
// This ends only the thread, with its timers and its wait.
process.exit();
