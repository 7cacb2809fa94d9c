// SPDX-License-Identifier: BSD-3-Clause
// Certificates, tokens and the variables that name them.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Cluster, type ClusterOptions, Refused, Unreachable } from "quorate";
import { thrown, variable } from "./support.ts";

const certs = variable("TEST_CERTS");
const token = variable("TEST_TOKEN");
const put = (options: ClusterOptions) => new Cluster(options).kv.put("k", "v");

function runCert(folder: string, ...words: string[]): void {
  execFileSync(variable("TEST_CLI"), ["cert", ...words], { cwd: folder });
}

test("a token replaces the administrator's certificate", async () => {
  writeFileSync(join(certs, "nobody.token"), `# a comment\n${token}\n`);
  await put({ identity: join(certs, "admin.pem") });
  for (const options of [
    { token },
    { tokenFile: join(certs, "nobody.token") },
    { identity: join(certs, "nobody") },
  ]) {
    assert.equal((await thrown(put(options), Refused)).code, "forbidden");
  }
});

test("QUORATE_IDENTITY overrides the other variables, and must not be empty", async (t) => {
  t.after(() => delete process.env.QUORATE_IDENTITY);
  process.env.QUORATE_IDENTITY = join(certs, "nobody");
  await thrown(put({}), Refused);
  process.env.QUORATE_IDENTITY = "";
  assert.throws(() => new Cluster(), /QUORATE_IDENTITY is empty/);
});

test("a failed handshake is explained at once, and has executed nothing", async () => {
  const foreign = join(certs, "../foreign");
  mkdirSync(foreign);
  runCert(foreign, "init", "other", "n1");
  const reason = async (options: ClusterOptions) =>
    (await thrown(put({ ...options, patienceMs: Infinity }), Unreachable)).message;
  assert.match(
    await reason({ identity: join(foreign, "certs/admin") }),
    /node's TLS certificate is not accepted/,
  );
  cpSync(join(certs, "ca.pem"), join(foreign, "certs/ca.pem"));
  assert.match(
    await reason({ identity: join(foreign, "certs/admin") }),
    /rejected the client's TLS certificate/,
  );
  assert.equal((await thrown(put({ identity: null }), Refused)).code, "tls_required");

  const copy = join(certs, "../revoked");
  cpSync(certs, join(copy, "certs"), { recursive: true });
  runCert(copy, "revoke", "n1");
  assert.match(await reason({ identity: join(copy, "certs/admin") }), /certificate revoked/);
});
