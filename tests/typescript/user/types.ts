// SPDX-License-Identifier: BSD-3-Clause
// The generated types, and the values that have them, with the node of kinds.cpp.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster, Refused, toBytes, toText } from "quorate";
import { program, type Schemas } from "./sales.ts";
import { thrown } from "./support.ts";

const cluster = new Cluster({ program });
const mirror = cluster.actor("mirror");

test("64-bit integers are exact, and always bigints", async () => {
  for (const large of [0n, 2n ** 53n + 1n, -(2n ** 63n), 2n ** 63n - 1n]) {
    const all = await mirror.call("Everything", {
      large,
      larger: 2n ** 64n - 1n,
      record: { large, totals: { large } },
    });
    const exact: bigint[] = [all.large, all.record.large, all.record.totals.large, all.larger, all.delay];
    assert.deepEqual(exact, [large, large, large, 2n ** 64n - 1n, 900n]);
  }
  assert.equal((await mirror.call("Everything", { large: 2 ** 60 })).large, 2n ** 60n);
  await thrown(mirror.call("Everything", { large: 2n ** 63n }), Refused);
});

test("other numbers are numbers", async () => {
  for (const real of [0.1, 2 ** 53 + 2, -(2 ** 63) - 2048, 1e300]) {
    const all = await mirror.call("Everything", {
      real,
      count: 2 ** 32 - 1,
      record: { real, ratio: Number.NaN },
    });
    const numbers: number[] = [all.real, all.record.real, all.count, all.record.ratio];
    assert.deepEqual(numbers, [real, real, 2 ** 32 - 1, Number.NaN]);
  }
});

test("a string keeps bytes that are not UTF-8", async () => {
  const bytes = Uint8Array.of(
    0xef,
    0xbb,
    0xbf,
    0xff,
    0x61,
    0xf0,
    0x9f,
    0x92,
    0x80,
    0xed,
    0xb2,
    0x80,
    0xe2,
    0x82,
  );
  const { text } = await mirror.call("Everything", { text: toText(bytes) });
  assert.ok(text.includes("a💀"));
  assert.deepEqual(toBytes(text), bytes);
});

test("a response can be sent again", async () => {
  const sent: Schemas["kinds.Everything-Input"] = {
    choice: { amount: 3 },
    "@choice-type": "kinds::Debit",
    pair: [1, "one"],
    by_name: [["ada", {}]],
    limit: null,
    paint: "red",
    tree: { parts: [{ value: 1 }, { value: { parts: [] } }] },
  };
  const all = await mirror.call("Everything", sent);
  assert.deepEqual(
    [all.choice, all.pair, all.by_name, all.limit],
    [{ amount: 3 }, [1, "one"], [["ada", { amount: 7 }]], null],
  );
  assert.deepEqual(await mirror.call("Everything", all), all);
});

test("a void response is undefined, and any name can be called", async () => {
  assert.equal(await mirror.call("Debit", {}), undefined);
  assert.equal(await mirror.call('<b>{name}?#% "*\\', {}), "odd");
});

test("without a program, only a large integer is a bigint", async () => {
  const all = await new Cluster().actor("mirror").call("Everything", { large: 2n ** 53n + 1n, larger: 5n });
  assert.partialDeepStrictEqual(all, { large: 2n ** 53n + 1n, larger: 5 });
});

export async function mistakes(): Promise<void> {
  // @ts-expect-error: no such actor
  cluster.actor("miror");
  // @ts-expect-error: no such message
  await mirror.call("Credt", {});
  // @ts-expect-error: no such field
  await mirror.call("Credit", { amount: 1, amont: 1 });
  // @ts-expect-error: no such value
  await mirror.call("Everything", { paint: "blue" });
  // @ts-expect-error: the positions of a pair
  await mirror.call("Everything", { pair: ["one", 1] });
  // @ts-expect-error: no such event
  await mirror.callAndWait("Debit", {}, "Debt");
  // @ts-expect-error: a missing field
  await cluster.workflow("sale").signal("Offer", { id: "s" });
  // @ts-expect-error: a field of another type
  (await cluster.workflow("sale").result("s")).price;
}
