// SPDX-License-Identifier: BSD-3-Clause
// Uses each feature of npm's etcd3, before and after npm_suite.py kills the first node.
const assert = require("node:assert/strict");
const { once } = require("node:events");
const { readFileSync } = require("node:fs");
const { setTimeout: sleep } = require("node:timers/promises");

const [library, urls, ca, certificate, key] = process.argv.slice(2);
const { Etcd3, EtcdLockFailedError } = require(library);

async function checkKeys(client) {
  await client.put("a").value("1");
  await client.put("b").value("2");
  assert.deepEqual(await client.getAll().sort("Key", "Descend").keys(), ["b", "a"]);
  assert.equal(await client.getAll().count(), 2);
  const swap = () => client.if("a", "Value", "==", "1").then(client.put("a").value("3")).commit();
  assert.deepEqual([(await swap()).succeeded, (await swap()).succeeded], [true, false]);
  const increment = () =>
    client.stm({ retries: 20 }).transact(async (tx) => tx.put("b").value((await tx.get("b").number()) + 1));
  await Promise.all([increment(), increment(), increment()]);
  assert.equal(await client.get("b").number(), 5);
  assert.equal((await client.delete().key("a").getPrevious())[0].value.toString(), "3");
}

async function checkLeases(client) {
  const watcher = await client.watch().key("leased").create();
  const deleted = once(watcher, "delete");
  const lease = client.lease(2, { autoKeepAlive: false });
  await lease.put("leased").value("x");
  await deleted;
  await watcher.cancel();

  const lock = await client.lock("lock").acquire();
  await assert.rejects(client.lock("lock").acquire(), EtcdLockFailedError);
  await lock.release();

  const first = client.election("election").campaign("first");
  await first.wait();
  const second = client.election("election").campaign("second");
  const elected = second.wait();
  await first.resign();
  await elected;
  assert.equal(await client.election("election").leader(), "second");
  await second.resign();
}

async function main() {
  const credentials = {
    rootCertificate: readFileSync(ca),
    certChain: readFileSync(certificate),
    privateKey: readFileSync(key),
  };
  const client = new Etcd3({ hosts: urls.split(","), credentials });
  assert.equal((await client.cluster.memberList({})).members.length, 3);
  await checkKeys(client.namespace("before/"));
  await checkLeases(client.namespace("before/"));

  // A watcher and a lease have to outlive the node.
  const watcher = await client.watch().key("watched").create();
  const lease = client.lease(10);
  await lease.put("kept").value("x");
  console.log("ready for the kill");
  await once(process.stdin, "data");
  const changed = once(watcher, "put");
  await sleep(12_000);
  await client.put("watched").value("after");
  assert.equal((await changed)[0].value.toString(), "after");
  assert.equal(await client.get("kept").string(), "x");
  await checkKeys(client.namespace("after/"));
  await checkLeases(client.namespace("after/"));
  console.log("done");
  process.exit(0);
}

sleep(120_000).then(() => assert.fail("the check has timed out"));
main();
