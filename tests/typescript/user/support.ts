// SPDX-License-Identifier: BSD-3-Clause
// What the tests share. client_test.py sets the variables.
import assert from "node:assert/strict";
import { setTimeout } from "node:timers/promises";

export function variable(name: string): string {
  return process.env[name] ?? assert.fail(`${name} is not set`);
}

export async function control(verb: "kill" | "start" | "freeze" | "thaw", ...nodes: string[]): Promise<void> {
  for (const node of nodes) await fetch(`${variable("TEST_CONTROL")}/${verb}/${node}`, { method: "POST" });
}

/** Blocks the event loop. */
export function block(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

export async function until(goal: string, isReached: () => unknown): Promise<void> {
  for (const deadline = Date.now() + 60_000; !(await isReached()); await setTimeout(50)) {
    assert.ok(Date.now() < deadline, `timed out waiting for ${goal}`);
  }
}

export async function take<Item>(items: AsyncIterable<Item>, count: number): Promise<Item[]> {
  const taken: Item[] = [];
  for await (const item of items) if (taken.push(item) === count) break;
  return taken;
}

/** Returns the error with which a call rejects, which must be of this class. */
export async function thrown<Type>(
  call: Promise<unknown>,
  type: new (...parts: never[]) => Type,
): Promise<Type> {
  const outcome = await call.then(
    (value) => `no error, but ${value}`,
    (error: unknown) => error,
  );
  assert.ok(outcome instanceof type, String(outcome));
  return outcome;
}
