// SPDX-License-Identifier: BSD-3-Clause
// A client's options, and what it needs from Node.js or a browser.
import type { Program, ProgramTypes } from "./program.ts";
import type { WorkerPlan } from "./task.ts";

/** The credentials in files. They need Node.js. */
export interface CredentialFiles {
  /**
   * "certs/alice" means alice.pem and alice.key, or alice.token, and ca.pem in that folder. The default is
   * QUORATE_IDENTITY. `null` ignores all credentials in the environment.
   */
  identity?: string | null;
  /** A curl config file, such as certs/curl.conf. The default is QUORATE_CURL_CONF. */
  config?: string;
  /** A file with a token. The default is QUORATE_TOKEN_FILE. */
  tokenFile?: string;
}

export interface ClusterOptions<Types extends ProgramTypes = ProgramTypes> extends CredentialFiles {
  /** The nodes, as URLs or host:port. In Node.js, the default is QUORATE_ENDPOINTS, or 127.0.0.1:8101. */
  endpoints?: string | readonly string[];
  /** The export of the file that `quorate-types` has written. */
  program?: Program<Types>;
  /** A bearer token, which replaces any certificate. */
  token?: string;
  /** The time that one node gets for a request. The default is 2 s. */
  timeoutMs?: number;
  /** After this time, a request is no longer retried. The default is 10 s. */
  patienceMs?: number;
  /** Gets the failures that the client waits out, and those of task handlers. The default is `console.warn`. */
  onWarning?: (message: string, cause?: unknown) => void;
}

/** The contents of PEM files. */
export interface TlsSettings {
  ca?: string;
  cert?: string;
  key?: string;
  crl?: string;
  /** The issuers and serial numbers of certificates to refuse. */
  revoked?: string[];
}

/** How to reach a cluster. It is plain data, so that it can be passed to a thread. */
export interface Connection {
  /** Origins, such as "https://127.0.0.1:8101". */
  nodes: string[];
  authorization?: string;
  tls?: TlsSettings;
}

export interface NetworkFailure {
  reason: string;
  /** "unsent" and "rejected" mean that the node has not got the request. A retry cannot mend the latter. */
  kind: "unknown" | "unsent" | "rejected";
}

export interface Network {
  /** Further options of `fetch`. */
  init: object;
  explain(error: unknown): NetworkFailure;
}

export interface Platform {
  connection(options: ClusterOptions): Connection;
  network(connection: Connection): Network;
  serve(plan: WorkerPlan): Promise<void>;
}
