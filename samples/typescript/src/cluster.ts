// SPDX-License-Identifier: BSD-3-Clause
import { browser } from "./browser.ts";
import { stringify } from "./json.ts";
import { Keyspace, type KeyspaceInfo, type KeyspaceSettings, Scope } from "./keyspace.ts";
import type { ClusterOptions, Platform } from "./platform.ts";
import { Catalog, type ProgramTypes } from "./program.ts";
import { type Client, keyspacePath } from "./route.ts";
import { type RequestOptions, Transport } from "./transport.ts";
import { fromWire } from "./wire.ts";

/**
 * A client of one cluster. Share it within a process; it needs no closing. A request that fails at one node is
 * retried at the next. Writes carry an idempotency key, so none is executed twice.
 */
export class Cluster<Types extends ProgramTypes = ProgramTypes> extends Scope<Types> {
  readonly #client: Client;

  /** Throws if an option or a file is unusable. It connects on first use. */
  constructor(options: ClusterOptions<Types> = {}, platform: Platform = browser) {
    if (typeof options !== "object" || Array.isArray(options)) {
      throw new TypeError('the argument must be options, such as { endpoints: "127.0.0.1:8101" }');
    }
    const connection = platform.connection(options);
    const transport = new Transport(connection, platform.network(connection), options);
    const client = { transport, platform, catalog: new Catalog(options.program), actors: new Map() };
    super(client);
    this.#client = client;
  }

  keyspace(name: string): Keyspace<Types> {
    return new Keyspace(this.#client, name);
  }

  /** Describes all keyspaces. Needs the permission `observe`. */
  async keyspaces(options: RequestOptions = {}): Promise<KeyspaceInfo[]> {
    const { json } = await this.#client.transport.send({ method: "GET", path: "/keyspaces" }, options);
    return fromWire<{ keyspaces: KeyspaceInfo[] }>(json).keyspaces;
  }

  /** Creates a keyspace, or changes the `replicas` or `protocol` of an existing one. Needs `admin`. */
  async createKeyspace(
    name: string,
    settings: KeyspaceSettings = {},
    options: RequestOptions = {},
  ): Promise<Keyspace<Types>> {
    const request = {
      method: "PUT",
      path: keyspacePath(name),
      body: stringify(settings),
      effect: "write",
    } as const;
    await this.#client.transport.send(request, options);
    return this.keyspace(name);
  }
}
