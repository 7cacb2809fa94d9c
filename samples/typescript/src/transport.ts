// SPDX-License-Identifier: BSD-3-Clause
// Sends a request to one node after another, and keeps track of whether a write may have been executed.
import { ClusterPin } from "./cluster_pin.ts";
import { Refused, UnknownOutcome, Unreachable } from "./errors.ts";
import { Exchange, errorIn, type Query, target } from "./exchange.ts";
import { parse } from "./json.ts";
import type { ClusterOptions, Connection, Network } from "./platform.ts";
import { checkedMs, sleep } from "./time.ts";

const TIMEOUT_MS_MAX = 60_000;
const RETRIED_STATUSES = new Set([408, 429, 500, 502, 503, 504]);
/** The cluster stores these results under the idempotency key, so they also hold for earlier attempts. */
const STORED_ERRORS = new Set([
  "invalid_command",
  "no_such_key",
  "no_such_lease",
  "lease_exists",
  "compacted",
  "precondition_failed",
  "future_revision",
  "idempotency_mismatch",
  "cross_shard",
]);

export interface RequestOptions {
  /** Ends the call with the signal's reason. A write may be executed all the same. */
  signal?: AbortSignal;
  /** The W3C headers of a trace that the call continues. */
  traceparent?: string;
  tracestate?: string;
}

export interface ReadOptions extends RequestOptions {
  /** Reads one node's state, which may be stale, and needs no majority. */
  local?: boolean;
}

export interface WriteOptions extends RequestOptions {
  /** Makes it safe to repeat the call, even from another process. The client's own retries need none. */
  idempotencyKey?: string;
}

export interface Request {
  method: "GET" | "POST" | "PUT" | "PATCH" | "DELETE";
  path: string;
  query?: Query;
  body?: string | Uint8Array<ArrayBuffer>;
  headers?: Record<string, string>;
  /** A "write" gets an idempotency key, which a "repeatable" write does not need. The default is a read. */
  effect?: "write" | "repeatable";
  timeoutMs?: number;
  patienceMs?: number;
  /** The route does not take `timeout_ms`. */
  isUntimed?: boolean;
}

export interface Reply {
  status: number;
  headers: Headers;
  json: unknown;
  idempotencyKey: string | undefined;
}

/** The cluster refuses a copy that is older than its memory. A time of 0 turns that check off. */
function automaticKey(madeMs: number): string {
  return `quorate-auto:${madeMs}:${crypto.getRandomValues(new Uint8Array(16)).toHex()}`;
}

function checkedKey(key: string | undefined): string | undefined {
  if (key !== undefined && !/^[!-~]{1,128}$/.test(key)) {
    throw new TypeError("an idempotencyKey must have 1 to 128 visible ASCII characters");
  }
  return key;
}

function retryPauseMs(rounds: number): number {
  return Math.min(20 * 2 ** rounds, 250) * (0.5 + Math.random() / 2);
}

export class Transport {
  readonly connection: Connection;
  readonly network: Network;
  readonly pin = new ClusterPin();
  readonly timeoutMs: number;
  readonly patienceMs: number;
  readonly warn: (message: string, cause?: unknown) => void;
  #preferred = 0;

  constructor(connection: Connection, network: Network, options: ClusterOptions) {
    this.connection = connection;
    this.network = network;
    this.timeoutMs = Math.min(checkedMs("timeoutMs", options.timeoutMs ?? 2000, 1), TIMEOUT_MS_MAX);
    this.patienceMs = checkedMs("patienceMs", options.patienceMs ?? 10_000);
    this.warn = options.onWarning ?? ((message, ...cause) => console.warn("quorate: %s", message, ...cause));
  }

  /** Yields the nodes in turn, for ever. Asking for the next one says that the last has failed. */
  async *turns(signal: AbortSignal | undefined): AsyncGenerator<string, never> {
    const { nodes } = this.connection;
    for (let at = this.#preferred, failures = 0; ; ++failures) {
      signal?.throwIfAborted();
      yield nodes[at] as string;
      // Requests that fail together move the preference only once.
      if (this.#preferred === at) this.preferNext();
      at = (at + 1) % nodes.length;
      await sleep(retryPauseMs(Math.floor(failures / nodes.length)), signal);
    }
  }

  /** The next request begins at another node. */
  preferNext(): void {
    this.#preferred = (this.#preferred + 1) % this.connection.nodes.length;
  }

  /** Sends one attempt with the client's credentials. */
  async open(exchange: Exchange, node: string, path: string, init: RequestInit, silenceMs: number) {
    const headers = new Headers(init.headers);
    headers.set("X-Quorate-Endpoint", "built-in");
    headers.set("X-Quorate-Cluster", this.pin.identity);
    if (this.connection.authorization) headers.set("Authorization", this.connection.authorization);
    const response = await exchange.send(node + path, { ...this.network.init, ...init, headers }, silenceMs);
    const identity = response.headers.get("X-Quorate-Cluster");
    if (identity) this.pin.note(node, identity);
    return response;
  }

  /** Returns a response with a status below 300. Throws `Refused`, `Unreachable` or `UnknownOutcome`. */
  async send(request: Request, options: WriteOptions = {}): Promise<Reply> {
    const { method, body, effect } = request;
    const timeoutMs = Math.ceil(request.timeoutMs ?? this.timeoutMs);
    // The node reports its own timeout first.
    const silenceMs = timeoutMs + Math.min(timeoutMs / 2, 1000);
    const path = target(request.path, {
      ...request.query,
      timeout_ms: request.isUntimed ? undefined : timeoutMs,
    });
    const headers = new Headers(request.headers);
    if (options.traceparent) headers.set("traceparent", options.traceparent);
    if (options.tracestate) headers.set("tracestate", options.tracestate);
    let key =
      effect === "write" ? (checkedKey(options.idempotencyKey) ?? automaticKey(Date.now())) : undefined;
    let isKeyNew = options.idempotencyKey === undefined;

    const deadline = performance.now() + (request.patienceMs ?? this.patienceMs);
    const reasons = new Map<string, string>();
    const rejectedBy = new Set<string>();
    let isInDoubt = false;
    let isLast = false;
    for await (const node of this.turns(options.signal)) {
      if (isLast) break;
      if (key) headers.set("Idempotency-Key", key);
      const exchange = new Exchange(options.signal);
      let response: Response | undefined;
      let text = "";
      try {
        response = await this.open(exchange, node, path, { method, body, headers }, silenceMs);
        text = await exchange.text(response, silenceMs);
      } catch (error) {
        options.signal?.throwIfAborted();
        const { reason, kind } = this.network.explain(error);
        response = undefined;
        reasons.set(node, reason);
        if (kind === "rejected") rejectedBy.add(node);
        isInDoubt ||= effect !== undefined && kind === "unknown";
      }
      if (response?.ok) {
        try {
          return {
            status: response.status,
            headers: response.headers,
            json: parse(text),
            idempotencyKey: key,
          };
        } catch (error) {
          if (!(error instanceof SyntaxError)) throw error;
          reasons.set(node, "the response is not JSON; is it a Quorate node?");
          rejectedBy.add(node);
          isInDoubt ||= effect !== undefined;
        }
      } else if (response) {
        const { status } = response;
        const error = errorIn(status, text);
        reasons.set(node, error.message);
        if (error.error === "idempotency_expired" && isKeyNew && !isInDoubt) {
          // This machine's clock is slow.
          key = automaticKey(0);
          isKeyNew = false;
          continue;
        }
        if (error.error === "wrong_cluster") {
          if (this.pin.isForeign(node)) rejectedBy.add(node);
        } else if (!RETRIED_STATUSES.has(status)) {
          if (!isInDoubt || STORED_ERRORS.has(error.error ?? "")) throw new Refused(status, error);
          break; // This attempt was rejected, but an earlier one may have been executed.
        }
        // Only a node can promise that a request was not executed; a proxy cannot.
        const isPromised = status === 429 || (status !== 500 && status !== 504 && error.error !== undefined);
        isInDoubt ||= effect !== undefined && !isPromised;
      }
      isLast = performance.now() >= deadline || rejectedBy.size === this.connection.nodes.length;
    }
    const details = [...reasons].map(([node, reason]) => `${node}: ${reason}`).join("; ");
    if (!isInDoubt) throw new Unreachable(`no node served the request; ${details}`);
    // A node's promise holds for one attempt only.
    const unpromised = details.replace(/; [^;:]*will not be executed/g, "");
    throw new UnknownOutcome(`the request may have been executed, or may be later; ${unpromised}`, key);
  }
}
