// SPDX-License-Identifier: BSD-3-Clause
// The events that an actor or a workflow publishes.
import { target } from "./exchange.ts";
import { type Catalog, type NameIn, shortName } from "./program.ts";
import type { Route } from "./route.ts";
import { follow } from "./server_events.ts";
import { fromWire } from "./wire.ts";

/** Test its `name` to learn the type of its `body`. */
export type ActorEvent<Events = Record<string, unknown>, Name extends NameIn<Events> = NameIn<Events>> = {
  [One in Name]: {
    /** The type without its namespace or package, unless the program has two of that name. */
    name: One;
    /** The full name, such as "shop::Paid". */
    type: string;
    body: Events[One];
    /** The same each time that the event is delivered. */
    id: string;
    key?: string;
    position: bigint;
    timeMs: number;
    /** Names the waiting command that has caused it. */
    cause?: string;
    traceparent?: string;
    tracestate?: string;
  };
}[Name];

export interface EventOptions {
  /** 0 for the oldest retained event; to continue after an event, its `position` + 1. The default is the next. */
  from?: bigint | number;
  signal?: AbortSignal;
}

export interface EventSelection {
  key: string | undefined;
  /** For the events without a key in a keyspace. */
  shard?: string;
  /** Moves on as the stream is read. */
  from: bigint | undefined;
}

export function eventFrom(catalog: Catalog, json: unknown): ActorEvent {
  const event = fromWire<ActorEvent>(json);
  const known = Object.entries(catalog.program.events).find(([, { type }]) => type === event.type);
  return {
    ...event,
    name: known?.[0] ?? shortName(event.type),
    body: catalog.decode(event.body, known?.[1].schema),
  };
}

/** Yields `undefined` where the stream only reports progress. */
export async function* readEvents(
  route: Route,
  selection: EventSelection,
  signal: AbortSignal | undefined,
  isEstablished: boolean,
): AsyncGenerator<ActorEvent | undefined, void> {
  const path = `${await route.path({ signal }, "actors")}/events`;
  const request = () => ({ path: target(path, { ...selection }) });
  for await (const { id, data } of follow(route.client.transport, { request, signal, isEstablished })) {
    if (id === undefined) continue;
    // The position 0 of a group without events must not turn into a fixed start.
    if (selection.from === undefined || (id > 0n && id >= selection.from)) selection.from = id + 1n;
    yield data === undefined ? undefined : eventFrom(route.client.catalog, data);
  }
}

/** Resolves once the first position is fixed. */
export async function followEvents<Events>(
  route: Route,
  key: string,
  { from, signal }: EventOptions,
): Promise<AsyncGenerator<ActorEvent<Events>, void>> {
  if (typeof key !== "string") throw new TypeError(`the key must be a string, not ${key}`);
  const selection = { key, from: from === undefined ? undefined : BigInt(from) };
  if (from === undefined) {
    for await (const first of readEvents(route, selection, signal, false)) {
      selection.from = first?.position ?? selection.from;
      break;
    }
  }
  return (async function* () {
    for await (const event of readEvents(route, selection, signal, from === undefined)) {
      if (event) yield event as ActorEvent<Events>;
    }
  })();
}
