// SPDX-License-Identifier: BSD-3-Clause
// Finds out where an actor or a workflow runs, and sends its requests there.
import type { Query } from "./exchange.ts";
import type { Platform } from "./platform.ts";
import { type Catalog, shortName } from "./program.ts";
import { percentEncoded } from "./text.ts";
import type { Reply, Request, RequestOptions, Transport, WriteOptions } from "./transport.ts";
import { fromWire } from "./wire.ts";

interface ListedActor {
  name: string;
  keyspace?: string;
  messages: { name: string; kind: "command" | "query" }[];
}

/** What all handles of a client share. */
export interface Client {
  transport: Transport;
  catalog: Catalog;
  platform: Platform;
  /** From GET /actors. */
  actors: Map<string, ListedActor>;
}

/** Throws for a name that a URL would drop from its path. */
export function pathSegment(what: string, name: string): string {
  if (/^\.{0,2}$/.test(name)) throw new TypeError(`${what} must not be ${JSON.stringify(name)}`);
  return percentEncoded(name);
}

export function keyspacePath(keyspace: string): string {
  return `/keyspaces/${pathSegment("the name of a keyspace", keyspace)}`;
}

export class Route {
  readonly client: Client;
  readonly name: string;
  readonly #collection: "actors" | "workflows";
  readonly #keyspace: string | undefined;

  /** Without a keyspace, it uses that of the actor's class. */
  constructor(
    client: Client,
    collection: "actors" | "workflows",
    name: string,
    keyspace: string | undefined,
  ) {
    this.client = client;
    this.name = name;
    this.#collection = collection;
    this.#keyspace = keyspace;
  }

  async path(options: RequestOptions, collection = this.#collection): Promise<string> {
    const name = pathSegment("the name of an actor or workflow", this.name);
    const listed = await this.#lookUp(options);
    const keyspace = this.#keyspace ?? listed?.keyspace;
    return `${keyspace ? keyspacePath(keyspace) : ""}/${collection}/${name}`;
  }

  async isQuery(message: string, options: RequestOptions): Promise<boolean> {
    const messages = (await this.#lookUp(options))?.messages ?? [];
    const found =
      messages.find(({ name }) => name === message) ??
      messages.find(({ name }) => shortName(name) === message);
    return found?.kind === "query";
  }

  /** The request's path continues that of the actor or workflow. */
  async send(request: Request, options: WriteOptions): Promise<Reply> {
    return this.client.transport.send(
      { ...request, path: (await this.path(options)) + request.path },
      options,
    );
  }

  /** The same for a response that is a built-in object. */
  async ask<Result>(request: Request, options: WriteOptions): Promise<Result> {
    return fromWire((await this.send(request, options)).json);
  }

  /** Yields the items in the field `list` of all pages. */
  async *items<Item>(
    path: string,
    list: string,
    query: Query,
    options: RequestOptions & { limit?: number },
  ): AsyncGenerator<Item, void> {
    let from: string | undefined;
    for (let left = options.limit ?? Infinity; left > 0; ) {
      const request = { method: "GET", path, query: { ...query, limit: Math.min(left, 1000), from } } as const;
      const page = await this.ask<Record<string, Item[]> & { next: string | null }>(request, options);
      const items = page[list] ?? [];
      yield* items;
      if (page.next === null) return;
      from = page.next;
      left -= items.length;
    }
  }

  /** The next request reports an unknown actor. */
  async #lookUp({ signal }: RequestOptions): Promise<ListedActor | undefined> {
    const { actors, transport } = this.client;
    if (!actors.has(this.name)) {
      const { json } = await transport.send({ method: "GET", path: "/actors", isUntimed: true }, { signal });
      for (const actor of (json as { actors: ListedActor[] }).actors) actors.set(actor.name, actor);
    }
    return actors.get(this.name);
  }
}
