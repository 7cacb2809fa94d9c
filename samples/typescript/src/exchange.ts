// SPDX-License-Identifier: BSD-3-Clause
// One request to one node.
import { isObject } from "./json.ts";
import { percentEncoded } from "./text.ts";
import { anySignal } from "./time.ts";

/** Silence is counted in ticks, so that a blocked event loop, which reads no response, uses up only one. */
const SILENCE_TICKS = 4;

/** An undefined value is left out. */
export type Query = Record<string, string | number | bigint | boolean | undefined>;

export interface NodeError {
  /** Missing if a proxy has responded. */
  error?: string;
  message: string;
  shards?: number;
}

export function target(path: string, query: Query = {}): string {
  const given = Object.entries(query).filter(([, value]) => value !== undefined);
  const text = given.map(([name, value]) => `${name}=${percentEncoded(String(value))}`).join("&");
  return text ? `${path}?${text}` : path;
}

export function errorIn(status: number, text: string): NodeError {
  try {
    const error: unknown = JSON.parse(text);
    if (isObject(error) && typeof error.error === "string" && typeof error.message === "string") {
      const advice = error.error === "tls_required" ? " Use an https:// endpoint and the cluster's CA." : "";
      return { ...error, message: error.message + advice };
    }
  } catch {
    // A proxy's error is not JSON.
  }
  return { message: `HTTP status ${status}` };
}

/** A request that fails when its node is silent for too long. A large response may take longer as a whole. */
export class Exchange {
  readonly #stop = new AbortController();
  readonly #signal: AbortSignal;

  constructor(signal: AbortSignal | undefined) {
    this.#signal = signal ? anySignal(signal, this.#stop.signal) : this.#stop.signal;
  }

  send(url: string, init: RequestInit, silenceMs: number): Promise<Response> {
    return this.#within(silenceMs, fetch(url, { ...init, redirect: "manual", signal: this.#signal }));
  }

  /** Yields the text as it arrives. The connection is closed if the iteration ends early. */
  async *read(response: Response, silenceMs: number): AsyncGenerator<string, void> {
    if (!response.body) return;
    const reader = response.body.getReader();
    const decoder = new TextDecoder();
    let isComplete = false;
    try {
      while (!isComplete) {
        const { done, value } = await this.#within(silenceMs, reader.read());
        isComplete = done;
        yield decoder.decode(value, { stream: !done });
      }
    } finally {
      if (!isComplete) this.#stop.abort();
    }
  }

  async text(response: Response, silenceMs: number): Promise<string> {
    return (await Array.fromAsync(this.read(response, silenceMs))).join("");
  }

  async #within<Value>(ms: number, step: Promise<Value>): Promise<Value> {
    let ticks = 0;
    const timer = setInterval(() => {
      if (++ticks === SILENCE_TICKS) this.#stop.abort(new Error(`no response within ${ms} ms`));
    }, ms / SILENCE_TICKS);
    try {
      return await step;
    } finally {
      clearInterval(timer);
    }
  }
}
