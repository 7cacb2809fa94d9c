// SPDX-License-Identifier: BSD-3-Clause
// Uses the web console as people do, in a headless Chromium. One line per check; exit code 1 where one has failed.
// run.py starts it. The default export of each NAME_test.mjs gets the tools and a page of its own, and starts its nodes.
import {readdirSync} from "node:fs";
import {createRequire} from "node:module";
import {endClusters, startCluster} from "./clusters.mjs";
import {interceptNetwork} from "./network.mjs";
import {desktop, expect, pageTools} from "./page_tools.mjs";

// Not `import`: that does not look into NODE_PATH, where run.sh has put the packages.
const puppeteer = createRequire(import.meta.url)("puppeteer-core");

const attack = "<img src=x onerror=alert(1)>";
const all = readdirSync(import.meta.dirname)
  .map(file => /^(.*)_test\.mjs$/.exec(file)?.[1])
  .filter(name => name && name !== "console" && name !== "chat");
const names = process.argv.length > 2 ? process.argv.slice(2) : all;
if (!process.env.QUORATE_CONSOLE_CONTROL || names.some(name => !all.includes(name))) {
  console.log(`usage: tests/console/run.py BUILD_DIR [NAME…], where NAME is one of: ${all.join(", ")}`);
  process.exit(2);
}

let failures = 0;
async function check(what, how) {
  const begun = Date.now();
  try {
    await how();
    console.log(`ok      ${what} (${((Date.now() - begun) / 1000).toFixed(1)} s)`);
    return true;
  } catch (error) {
    ++failures;
    console.log(`FAILED  ${what}: ${error.message}`);
    return false;
  }
}

/** Collects what must never happen in a page. */
async function watch(page) {
  const complaints = [];
  let mayFail = 0;
  await page.evaluateOnNewDocument(() =>
    document.addEventListener("securitypolicyviolation", e =>
      console.error(`CSP report: ${e.violatedDirective} ${e.blockedURI}`),
    ),
  );
  page.on("console", message => {
    if (message.type() !== "error") return;
    const [text, url = ""] = [message.text(), message.location().url];
    // The browser writes down each 401; that is how the page learns that it has to log in.
    if (text.startsWith("Failed to load resource") && (mayFail || text.includes("401") || url.endsWith("/favicon.ico"))) return;
    complaints.push(`${text} (${url})`);
  });
  page.on("pageerror", error => complaints.push(error.stack));
  page.on("dialog", dialog => (complaints.push(`a script of a stranger ran: ${dialog.message()}`), dialog.dismiss()));
  page.on("request", request => {
    const {protocol, origin} = new URL(request.url());
    if (protocol !== "data:" && !request.isNavigationRequest() && origin !== new URL(page.url()).origin)
      complaints.push(`another host was asked: ${origin}`);
  });
  /** Runs steps in which requests are expected to fail. */
  async function refusing(steps) {
    ++mayFail;
    return steps().finally(() => --mayFail);
  }
  return {complaints, refusing};
}

async function runFile(browser, name) {
  console.log(`--- ${name}`);
  const failuresBefore = failures;
  const context = await browser.createBrowserContext();
  const page = await context.newPage();
  await page.setViewport(desktop);
  const {complaints, refusing} = await watch(page);
  try {
    const {default: run} = await import(`./${name}_test.mjs`);
    await run({check, attack, refusing, startCluster, ...pageTools(page), ...(await interceptNetwork(page))});
  } catch (error) {
    ++failures;
    console.log(`FAILED  ${error.stack}`);
  }
  await check("the browser has complained of nothing", () => expect(!complaints.length, [...new Set(complaints)].join("; ")));
  await context.close();
  await endClusters(failures > failuresBefore);
}

const browser = await puppeteer.launch({
  executablePath: process.env.QUORATE_CHROMIUM,
  headless: true,
  acceptInsecureCerts: true,
  args: ["--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--hide-scrollbars"],
});
try {
  for (const name of names) await runFile(browser, name);
} finally {
  await browser.close();
}
console.log(failures ? `${failures} failed` : "all passed");
process.exit(failures ? 1 : 0);
