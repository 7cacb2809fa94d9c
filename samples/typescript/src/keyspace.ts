// SPDX-License-Identifier: BSD-3-Clause
import { Actor } from "./actor.ts";
import type { NameIn, ProgramTypes } from "./program.ts";
import { type Client, keyspacePath, Route } from "./route.ts";
import { Store } from "./store.ts";
import type { RequestOptions } from "./transport.ts";
import { fromWire } from "./wire.ts";
import { Workflow } from "./workflow.ts";

export interface KeyspaceSettings {
  /** The default is 12. With "auto", it begins with one for each node, and splits by itself. */
  shards?: number | "auto";
  /** The default is 3. */
  replicas?: number;
  /** The default is "key_value". Actors and workflows need "services". */
  machine?: string;
  protocol?: string;
}

export interface KeyspaceInfo {
  name: string;
  id: string;
  machine: string;
  protocol: string;
  replicas: number;
  /** No shard moves or lacks a replica. */
  stable: boolean;
  dropping?: boolean;
  shards: { shard: number; members: string[]; available?: boolean; why: string }[];
}

/** The keys, actors and workflows of a cluster or of one keyspace. Getting a handle sends no request. */
export class Scope<Types extends ProgramTypes> {
  readonly kv: Store;
  readonly #client: Client;
  readonly #keyspace: string | undefined;

  constructor(client: Client, keyspace?: string) {
    this.kv = new Store(client.transport, keyspace === undefined ? "" : keyspacePath(keyspace));
    this.#client = client;
    this.#keyspace = keyspace;
  }

  /** Outside a keyspace, the handle uses the keyspace of the actor's class. So does that of a workflow. */
  actor<Name extends NameIn<Types["actors"]>>(name: Name): Actor<Types["actors"][Name], Types["events"]> {
    return new Actor(new Route(this.#client, "actors", name, this.#keyspace));
  }

  workflow<Name extends NameIn<Types["workflows"]>>(name: Name): Workflow<Types["workflows"][Name], Types> {
    return new Workflow(new Route(this.#client, "workflows", name, this.#keyspace));
  }
}

export class Keyspace<Types extends ProgramTypes = ProgramTypes> extends Scope<Types> {
  readonly name: string;
  readonly #client: Client;

  constructor(client: Client, name: string) {
    super(client, name);
    this.name = name;
    this.#client = client;
  }

  /**
   * The keys of one whole shard, for lists and watches of any prefix. `shards` is the keyspace's number of shards.
   * After a split, requests throw `Refused` with the new number.
   */
  shard(shard: number, shards: number): Store {
    return new Store(this.#client.transport, keyspacePath(this.name), { shard, shards });
  }

  /** Returns the settings and the placement. Needs the permission `observe`. */
  async describe(options: RequestOptions = {}): Promise<KeyspaceInfo> {
    const { json } = await this.#client.transport.send(
      { method: "GET", path: keyspacePath(this.name) },
      options,
    );
    return fromWire(json);
  }
}
