// SPDX-License-Identifier: BSD-3-Clause
// The Quorate client for Node.js.
import { Cluster as PortableCluster } from "../cluster.ts";
import type { ClusterOptions } from "../platform.ts";
import type { ProgramTypes } from "../program.ts";
import { connectionFrom } from "./credentials.ts";
import { networkFor } from "./network.ts";
import { serve } from "./worker.ts";

export * from "../index.ts";

/** A client of one cluster, which takes its defaults from the variables of the `quorate` command. */
export class Cluster<Types extends ProgramTypes = ProgramTypes> extends PortableCluster<Types> {
  constructor(options: ClusterOptions<Types> = {}) {
    super(options, { connection: connectionFrom, network: networkFor, serve });
  }
}

/** Returns a signal for `serve` that the first SIGINT or SIGTERM aborts. A second one ends the process as usual. */
export function stopSignal(): AbortSignal {
  const controller = new AbortController();
  const stop = () => {
    process.off("SIGINT", stop).off("SIGTERM", stop);
    controller.abort();
  };
  process.on("SIGINT", stop).on("SIGTERM", stop);
  return controller.signal;
}
