// SPDX-License-Identifier: BSD-3-Clause
// Runs user/page.ts in Chromium. client_test.py starts the nodes, and passes the settings on the standard input.
import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { json } from "node:stream/consumers";

// Not `import`: that does not look into NODE_PATH, where run.sh has put the packages.
const puppeteer = createRequire(import.meta.url)("puppeteer-core");
const { page: url, endpoints, token, control } = await json(process.stdin);

const browser = await puppeteer.launch({
  executablePath: process.env.QUORATE_CHROMIUM,
  headless: true,
  acceptInsecureCerts: true,
  args: ["--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage"],
});
try {
  const page = await browser.newPage();
  await page.exposeFunction("killFirstNode", async () => {
    await fetch(`${control}/kill/n1`, { method: "POST" });
  });
  const call = (name) =>
    page.evaluate(async (name, options) => (await import("./page/page.js"))[name](options), name, {
      endpoints,
      token,
    });

  await page.goto(url.replace("127.0.0.1", "localhost"));
  assert.match(await call("failure"), /^Unreachable: .*does not allow this origin/);

  await page.goto(url);
  assert.deepEqual(await call("tour"), {
    larger: "18446744073709551615",
    response: 12,
    result: 12,
    watched: ["before", "after"],
    event: "Ended",
    worker: "TypeError: a worker needs Node.js",
  });
} finally {
  await browser.close();
}
