// SPDX-License-Identifier: BSD-3-Clause
// Follows a stream of server-sent events across nodes.
import { Refused, Unreachable } from "./errors.ts";
import { Exchange, errorIn, type NodeError } from "./exchange.ts";
import { own, parse } from "./json.ts";
import type { Transport } from "./transport.ts";

/** A node writes to an idle stream at least every 15 s. */
const SILENCE_MS = 20_000;
/** The errors within a stream that another node would repeat, with their HTTP status. */
const FINAL_ERRORS: Record<string, number> = {
  bad_parameter: 400,
  cross_shard: 400,
  invalid_command: 400,
  unauthenticated: 401,
  forbidden: 403,
  no_such_keyspace: 404,
  compacted: 410,
  precondition_failed: 412,
  future_revision: 416,
};

/** A keep-alive comment has neither field. */
export interface ServerEvent {
  id?: bigint;
  data?: unknown;
}

export interface Stream {
  /** Returns the request that continues after the events that were taken. */
  request(): { path: string; headers?: Record<string, string> };
  signal: AbortSignal | undefined;
  /** The cluster has been reached for this stream before, so an outage is waited out from the start. */
  isEstablished?: boolean;
}

function eventOf(fields: Map<string, string>): ServerEvent {
  const [id, text] = [fields.get("id"), fields.get("data")];
  const data = text ? parse(text) : undefined;
  if (fields.get("event") !== "error") return { id: id ? BigInt(id) : undefined, data };
  const error = data as NodeError;
  const status = own(FINAL_ERRORS, error.error ?? "");
  throw status ? new Refused(status, error) : new Unreachable(error.message);
}

async function* eventsIn(chunks: AsyncIterable<string>): AsyncGenerator<ServerEvent, void> {
  const fields = new Map<string, string>();
  let rest = "";
  for await (const chunk of chunks) {
    const lines = chunk.split("\n");
    lines[0] = rest + lines[0];
    rest = lines.pop() ?? "";
    for (const line of lines) {
      const colon = line.indexOf(":");
      if (colon > 0) {
        const name = line.slice(0, colon);
        fields.set(name, (fields.get(name) ?? "") + line.slice(colon + 1).trim());
      } else if (line === "" || line === "\r") {
        yield eventOf(fields);
        fields.clear();
      }
    }
  }
}

async function* eventsAt(
  transport: Transport,
  node: string,
  stream: Stream,
): AsyncGenerator<ServerEvent, void> {
  const { path, headers } = stream.request();
  const exchange = new Exchange(stream.signal);
  // A node may take its default request timeout to find out that it cannot serve the stream.
  const response = await transport.open(exchange, node, path, { headers }, transport.timeoutMs + 4000);
  if (response.status === 200) return yield* eventsIn(exchange.read(response, SILENCE_MS));
  const { status } = response;
  const error = errorIn(status, await exchange.text(response, SILENCE_MS));
  if (transport.connection.nodes.every((one) => transport.pin.isForeign(one))) {
    throw new Refused(410, { ...error, error: "compacted" }); // What the stream waits for is gone.
  }
  throw status < 500 && ![408, 421, 429].includes(status)
    ? new Refused(status, error)
    : new Unreachable(error.message);
}

/** Waits out outages with a warning. Throws `Refused`, or `Unreachable` if no node serves it in the first place. */
export async function* follow(transport: Transport, stream: Stream): AsyncGenerator<ServerEvent, void> {
  let isEstablished = stream.isEstablished ?? false;
  let failingSince: number | undefined;
  let hasWarned = false;
  for await (const node of transport.turns(stream.signal)) {
    let reason = "the stream ended";
    try {
      for await (const event of eventsAt(transport, node, stream)) {
        stream.signal?.throwIfAborted();
        [isEstablished, failingSince, hasWarned] = [true, undefined, false];
        yield event;
      }
    } catch (error) {
      stream.signal?.throwIfAborted();
      if (error instanceof Refused || error instanceof RangeError) throw error;
      reason = error instanceof Unreachable ? error.message : transport.network.explain(error).reason;
    }
    failingSince ??= performance.now();
    if (performance.now() - failingSince < transport.patienceMs || hasWarned) continue;
    if (!isEstablished) throw new Unreachable(`no node served the stream; ${node}: ${reason}`);
    transport.warn(`a stream is interrupted and keeps trying; ${node}: ${reason}`);
    hasWarned = true;
  }
}
