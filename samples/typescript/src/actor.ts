// SPDX-License-Identifier: BSD-3-Clause
import { Pending, Refused, type WaitOptions } from "./errors.ts";
import {
  type ActorEvent,
  type EventOptions,
  type EventSelection,
  eventFrom,
  followEvents,
  readEvents,
} from "./events.ts";
import { own, stringify } from "./json.ts";
import { type Calls, type Described, described, type NameIn } from "./program.ts";
import { pathSegment, type Route } from "./route.ts";
import { anySignal, Deadline, TIMER_MS_MAX } from "./time.ts";
import type { ReadOptions, Reply, Request, WriteOptions } from "./transport.ts";
import { fromWire } from "./wire.ts";

const RUN_ENDED = "quorate.workflow_wire.Ended";

export interface CallAndWaitOptions extends WriteOptions, WaitOptions {
  /** Also accepts an event that another command causes, such as a worker's. */
  anyCause?: boolean;
}

/** A replicated actor. */
export class Actor<Messages extends Calls = Calls, Events = Record<string, unknown>> {
  readonly #route: Route;

  constructor(route: Route) {
    this.#route = route;
  }

  /** Sends a command or a query, and returns the response. A handler's rejection is `Refused` with the status 412. */
  async call<Name extends NameIn<Messages>>(
    message: Name,
    body: Messages[Name]["request"],
    options: ReadOptions & WriteOptions = {},
  ): Promise<Messages[Name]["response"]> {
    const { type, schema } = this.#described(message);
    const effect = (await this.#route.isQuery(type, options)) ? undefined : "write";
    const query = { consistency: options.local ? "local" : undefined };
    const { json } = await this.#route.send({ ...this.#request(type, body), effect, query }, options);
    return this.#route.client.catalog.decode(json, schema);
  }

  /**
   * Sends a command, and returns the first event of the types `waitFor` that it causes in its entity.
   * Throws `Pending` if the command was executed, but no event has come in time.
   */
  async callAndWait<Name extends NameIn<Messages>, Awaited extends NameIn<Events>>(
    message: Name,
    body: Messages[Name]["request"],
    waitFor: Awaited | readonly Awaited[],
    options: CallAndWaitOptions = {},
  ): Promise<ActorEvent<Events, Awaited>> {
    const { catalog, transport } = this.#route.client;
    const types = [waitFor].flat().map((name) => described(catalog.program.events, name as string).type);
    const deadline = new Deadline(options);
    const request: Request = {
      ...this.#request(this.#described(message).type, body),
      effect: "write",
      query: { wait_for: types.join(), any_cause: options.anyCause || undefined },
      timeoutMs: deadline.share(transport.timeoutMs),
    };
    let reply: Reply;
    try {
      reply = await this.#route.send(request, options);
    } catch (error) {
      if (!(error instanceof Refused && error.code === "compacted")) throw error;
      throw new Pending(`${message} was executed, but its result was erased`, () => Promise.reject(error));
    }
    const event =
      reply.status === 200
        ? eventFrom(catalog, reply.json)
        : await this.#waitOn(message, types, reply)({ ...options, timeoutMs: deadline.share(Infinity) });
    return event as ActorEvent<Events, Awaited>;
  }

  /**
   * Follows one entity's events. Each comes once and in order, across failures of nodes and moves of shards.
   * The iteration throws `Refused` if access is denied or the events were erased.
   */
  events(key: string, options: EventOptions = {}): Promise<AsyncGenerator<ActorEvent<Events>, void>> {
    return followEvents(this.#route, key, options);
  }

  #described(message: string): Described {
    return described(own(this.#route.client.catalog.program.actors, this.#route.name), message);
  }

  #request(type: string, body: unknown): Request {
    return {
      method: "POST",
      path: `/${pathSegment("the name of a message", type)}`,
      body: stringify(body ?? {}),
    };
  }

  /** Returns a function that waits for the event of a command that has got the status 202. */
  #waitOn(message: string, types: string[], reply: Reply): (options?: WaitOptions) => Promise<ActorEvent> {
    const { key, from, cause } = fromWire<{ key?: string; from: bigint; cause?: string }>(reply.json);
    const shard = key === undefined ? (reply.headers.get("X-Quorate-Shard") ?? undefined) : undefined;
    const isAwaited = (event: ActorEvent) =>
      (!cause || cause === event.cause || event.type === RUN_ENDED) &&
      event.key === key &&
      (types.includes(event.type) || types.includes(event.name));
    let searched = from;
    const wait = async (options: WaitOptions = {}): Promise<ActorEvent> => {
      const timeout = AbortSignal.timeout(new Deadline(options).share(TIMER_MS_MAX));
      const selection: EventSelection = { key, shard, from: searched };
      let outcome = `${types.join(" or ")} has not followed yet`;
      try {
        for await (const event of readEvents(
          this.#route,
          selection,
          anySignal(timeout, options.signal),
          true,
        )) {
          if (event && isAwaited(event)) return event;
          searched = selection.from ?? searched;
        }
      } catch (error) {
        if (error instanceof Refused) outcome = `its result cannot be read: ${error.message}`;
        else if (!timeout.aborted) throw error;
      }
      throw new Pending(`${message} was executed, but ${outcome}`, wait, reply.idempotencyKey);
    };
    return wait;
  }
}
