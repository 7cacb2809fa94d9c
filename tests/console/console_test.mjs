// SPDX-License-Identifier: BSD-3-Clause
// Uses the web console as people do, in a headless Chromium, while nodes are killed and started. One line per check; exit code 1 where one has failed.
//
//   QUORATE_CONSOLE_NODES     addresses of three nodes, n1 to n3: https://127.0.0.1:8101,…
//   QUORATE_CONSOLE_CONTROL   a URL that takes POST /kill/n2, /start/n2, /stop/n1, /wipe/n3, /start/n4 (non-voting), and responds when that is done
//   QUORATE_CONSOLE_WORKFLOWS the address of a node of another cluster, with workflows, which POST /start/workflows starts
//   QUORATE_CONSOLE_ENTITIES  likewise, with entities, for POST /start/entities
//   QUORATE_CONSOLE_USER, QUORATE_CONSOLE_PASSWORD   an administrator
//   QUORATE_CONSOLE_PICTURE   a file for a picture of the page (PNG)
//   QUORATE_CHROMIUM          the browser (/usr/bin/chromium)
import {readFileSync} from "node:fs";
import {createRequire} from "node:module";
import {checkActorTables, checkTroubles} from "./actors_test.mjs";
import {checkEntities, checkExactEntities} from "./entities_test.mjs";
import {checkKeys} from "./keys_test.mjs";
import {checkPlacementView, checkTolerance} from "./keyspaces_test.mjs";
import {checkOutages} from "./outages_test.mjs";
import {checkPoolTables} from "./pools_test.mjs";
import {checkQueues} from "./queues_test.mjs";
import {checkTimeline} from "./timeline_test.mjs";
import {checkWorkflowDialogs, checkWorkflows} from "./workflows_test.mjs";

// Not `import`: that does not look into NODE_PATH, where run.sh has put the packages.
const require = createRequire(import.meta.url);
const puppeteer = require("puppeteer-core");
const axe = readFileSync(require.resolve("axe-core/axe.min.js"), "utf8");

const {
  QUORATE_CONSOLE_NODES: given,
  QUORATE_CONSOLE_CONTROL: controlUrl,
  QUORATE_CONSOLE_PICTURE: picture,
  QUORATE_CHROMIUM: browserPath = "/usr/bin/chromium",
} = process.env;
const {QUORATE_CONSOLE_USER: user = "alice", QUORATE_CONSOLE_PASSWORD: password = "correct horse"} = process.env;
if (!given || !controlUrl) {
  console.log("FAILED: there are no nodes; run tests/console/nodes.py BUILD_DIR tests/console/run.sh");
  process.exit(1);
}
const [home] = given.split(",");
async function control(what, node) {
  const response = await fetch(`${controlUrl}/${what}/${node}`, {method: "POST"});
  expect(response.ok, `${what} ${node}: status ${response.status}`);
}
const fullRun = process.env.QUORATE_FULL === "1";
const attack = "<img src=x onerror=alert(1)>";
const sleep = ms => new Promise(done => setTimeout(done, ms));

// --- checks ---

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
function expect(holds, otherwise) {
  if (!holds) throw new Error(otherwise);
}

// --- the browser ---

const browser = await puppeteer.launch({
  executablePath: browserPath,
  headless: true,
  acceptInsecureCerts: true,
  args: ["--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--hide-scrollbars"],
});
const page = await browser.newPage();
await page.setViewport({width: 1440, height: 1000});
await page.evaluateOnNewDocument(() =>
  document.addEventListener("securitypolicyviolation", e =>
    console.error(`CSP report: ${e.violatedDirective} ${e.blockedURI}`),
  ),
);

const complaints = [];
const foreign = new Set();
let asked = 0; // questions for the state of the cluster
let mayFail = false; // while the serving node is stopped
page.on("console", message => {
  if (message.type() !== "error") return;
  const text = message.text();
  // The browser writes down each 401; that is how the page learns that it has to log in.
  if (text.startsWith("Failed to load resource") && (mayFail || text.includes("401"))) return;
  complaints.push(`${text} (${message.location().url ?? ""})`);
});
page.on("pageerror", error => complaints.push(error.message));
page.on("dialog", dialog => (complaints.push(`a script of a stranger ran: ${dialog.message()}`), dialog.dismiss()));
page.on("request", request => {
  const url = new URL(request.url());
  if (url.protocol !== "data:" && url.origin !== new URL(home).origin) foreign.add(url.origin);
  if (url.pathname === "/console/state") ++asked;
});

/** Waits until this is true in the page. */
async function until(what, seconds, holds, ...values) {
  const found = await page.waitForFunction(holds, {timeout: seconds * 1000, polling: 50}, ...values).catch(() => null);
  if (found) return;
  const shown = await page.evaluate(() => document.body.innerText.slice(0, 400).replace(/\s+/g, " "));
  throw new Error(`${what} did not come within ${seconds} s; the page shows: ${shown}`);
}
const has = (selector, text = "") =>
  page.evaluate((s, t) => [...document.querySelectorAll(s)].some(e => e.textContent.includes(t)), selector, text);
const untilSeen = (seconds, selector, text = "") =>
  until(
    `${selector} ${text && `with “${text}”`}`,
    seconds,
    (s, t) => [...document.querySelectorAll(s)].some(e => e.textContent.includes(t)),
    selector,
    text,
  );
const untilGone = (seconds, selector) =>
  until(`the end of ${selector}`, seconds, s => !document.querySelector(s), selector);
const untilState = (seconds, node, state) => untilSeen(seconds, `tr[data-node=${node}][data-state="${state}"]`);
const show = tab => page.evaluate(t => (location.hash = t), tab);
/** Presses the button that is called so, in what the selector names. */
async function press(name, within = "body") {
  const pressed = await page.evaluate(
    (n, w) => {
      const button = [...document.querySelectorAll(`${w} button`)].find(
        b => (b.getAttribute("aria-label") ?? b.textContent) === n,
      );
      button?.click();
      return !!button;
    },
    name,
    within,
  );
  expect(pressed, `there is no button “${name}” in ${within}`);
}
async function fill(selector, text) {
  await page.$eval(selector, field => (field.value = ""));
  await page.type(selector, text);
}
async function logIn(secret = password, name = user) {
  await page.waitForSelector("input[name=user]", {timeout: 15_000});
  await fill("input[name=user]", name);
  await fill("input[name=password]", secret);
  await page.keyboard.press("Enter");
}
/** Asks the node what the page itself has no button for, with the page's token. */
const ask = (method, path, body) =>
  page.evaluate(
    async (m, p, b) => {
      const {token} = JSON.parse(sessionStorage.getItem("quorate-login"));
      const answer = await fetch(p, {
        method: m,
        body: b,
        credentials: "omit",
        headers: {Authorization: `Bearer ${token}`},
      });
      if (!answer.ok) throw new Error(`${m} ${p}: ${answer.status} ${await answer.text()}`);
      return answer.text();
    },
    method,
    path,
    body,
  );
async function noFaults(where) {
  if (!(await page.evaluate(() => "axe" in globalThis))) await page.evaluate(axe);
  for (const scheme of ["light", "dark"]) {
    await page.emulateMediaFeatures([{name: "prefers-color-scheme", value: scheme}]);
    // The scheme changes only colors, so the default run does not repeat the other rules.
    const rules = scheme === "dark" && !fullRun ? {runOnly: ["color-contrast", "link-in-text-block"]} : {};
    const found = await page.evaluate(r => globalThis.axe.run(document, {resultTypes: ["violations"], ...r}), rules);
    const bad = found.violations.filter(v => ["serious", "critical"].includes(v.impact));
    expect(
      !bad.length,
      `${where}, ${scheme}: ${bad
        .map(
          v =>
            `${v.help}: ${v.nodes
              .map(n => n.target.join(" "))
              .slice(0, 3)
              .join(", ")}`,
        )
        .join("; ")}`,
    );
  }
}

/** Runs steps in which the node is expected to refuse requests. */
async function refusing(steps) {
  mayFail = true;
  await steps().finally(() => (mayFail = false));
}
async function snap(name) {
  if (!picture) return;
  for (const width of [390, 1440]) {
    await page.setViewport({width, height: 1000});
    await page.screenshot({path: picture.replace(/(\.png)?$/, `-${name}-${width}.png`), fullPage: true});
  }
}
const waits = {until, untilSeen, untilGone, untilState};
const tools = {page, check, expect, ask, control, press, show, logIn, refusing, snap, noFaults, ...waits};

// --- what is checked ---

try {
  await page.goto(home);
  await check("a wrong password is answered with a sentence", async () => {
    await logIn("not the password");
    await untilSeen(15, ".login [role=alert]", "Invalid user name or password");
  });
  const inside = await check("the right one shows three members that are up", async () => {
    await logIn(password);
    for (const node of ["n1", "n2", "n3"]) await untilState(20, node, "up");
    expect(await has("#verdict", "Healthy"), "it does not say “Healthy”");
  });
  if (!inside) throw new Error("nothing else can be checked without a login");

  await check("the matrix has a round trip for each pair of members, and each member's limit", async () => {
    await until("the round trips", 30, () => {
      const cells = [...document.querySelectorAll(".round-trips td[data-to], .round-trips .limit")];
      const number = cell => Number(cell.textContent.replaceAll(",", ""));
      const isNearest = row =>
        number(row.querySelector(".limit")) === Math.min(...[...row.querySelectorAll("td[data-to]")].map(number));
      const rows = [...document.querySelectorAll(".round-trips tr[data-from]")];
      return cells.length === 9 && cells.every(cell => number(cell) > 0) && rows.every(isNearest);
    });
  });
  await check("keys and log entries are text, whatever is in them", async () => {
    await ask("PUT", `/kv/${encodeURIComponent(attack)}`, attack);
    await ask("POST", "/append_log", JSON.stringify({key: attack, value: attack}));
    await show("data");
    await untilSeen(30, "section[aria-labelledby=entries] td", attack);
    await fill("input[name=key]", "<img");
    await press("List");
    await untilSeen(30, "section[aria-labelledby=keys] th", attack);
    await press("Read this key");
    await untilSeen(30, "article", "no such key");
    await untilSeen(30, ".keys th", attack);
    await page.click(".keys th a");
    await untilSeen(30, "article pre", attack);
    expect(!(await has("img")), "an element was made of it");
    await show("cluster");
  });
  await check("a new keyspace appears with its replicas", async () => {
    await show("keyspaces");
    await untilSeen(30, "h2", "No keyspaces");
    await ask("PUT", "/keyspaces/users?timeout_ms=60000", JSON.stringify({shards: 2}));
    await untilSeen(15, "[data-keyspace=users] .summary", "stable");
    for (const node of ["n1", "n2", "n3"]) await untilSeen(30, `[data-holder=${node}] td`, "2");
    await press("List all shards of users");
    await untilSeen(30, '[data-shard="1"]', "n3");
    await show("cluster");
  });
  await check("the timeline says who dropped which keyspace", async () => {
    await ask("PUT", "/keyspaces/brief?timeout_ms=60000", JSON.stringify({shards: 1}));
    await ask("DELETE", "/keyspaces/brief?timeout_ms=60000");
    await untilSeen(30, ".events", "keyspace brief dropped");
    await untilSeen(30, ".events", ": DELETE /keyspaces/brief");
  });
  await checkKeys(tools);
  await check("keys, leases and the missing backup are counted, and idle latency is not zero", async () => {
    await untilSeen(30, "#stored", "1,022");
    await untilSeen(30, "#watches", "1 lease");
    await untilSeen(30, "#backup", "never");
    await untilSeen(30, "#latency b", "–");
  });
  await check("a node that is killed is shown as unreachable within 15 s, and on its time line", async () => {
    await control("kill", "n2");
    await untilState(15, "n2", "unreachable");
    await untilSeen(30, ".lane[data-node=n2] .bar");
    await untilSeen(15, ".round-trips tr[data-from=n2] .limit", "–");
    await untilSeen(30, "#verdict", "n2 is unreachable");
    await show("keyspaces");
    await untilSeen(30, "[data-keyspace=users] .summary", "2 degraded");
    await untilSeen(30, "[data-holder=n2] path[data-state=down]");
    await show("cluster");
  });
  await check("it is up again once it is started", async () => {
    await control("start", "n2");
    await untilState(60, "n2", "up");
    await untilSeen(30, "#verdict", "Healthy");
  });
  await check("the balancer is changed through the dialog, and back", async () => {
    const now = () => page.$eval("#balancer b", e => e.textContent);
    const before = await now();
    for (const policy of [before === "round_robin" ? "random" : "round_robin", before]) {
      await press("Change…", "section[aria-labelledby=balancer]");
      await page.click(`dialog input[value=${policy}]`);
      await press("Change", "dialog");
      await untilSeen(30, "#balancer b", policy);
      await untilGone(30, "dialog");
    }
  });
  await check("nothing is asked while the tab is hidden", async () => {
    const hide = hidden =>
      page.evaluate(
        h => (
          Object.defineProperty(document, "hidden", {value: h, configurable: true}),
          document.dispatchEvent(new Event("visibilitychange"))
        ),
        hidden,
      );
    await hide(true);
    await sleep(500);
    const before = asked;
    await sleep(2500);
    expect(asked === before, `it was asked ${asked - before} times`);
    await hide(false);
    await page.waitForRequest(request => new URL(request.url()).pathname === "/console/state");
  });
  if (picture) await page.screenshot({path: picture, fullPage: true});
  await check("a banner says that the serving node is silent, and goes when it is back", async () => {
    mayFail = true;
    await control("stop", "n1");
    await untilSeen(15, "#banner", "is not responding");
    await control("start", "n1");
    await untilGone(60, "#banner");
    for (const node of ["n1", "n2", "n3"]) await untilState(30, node, "up");
    mayFail = false;
  });
  await check("what the page keeps is bounded, after a day of answers", async () => {
    const kept = await page.evaluate(async () => {
      const {emptyView, takeIn, limits} = await import("/console/state.js");
      const view = emptyView();
      const answer = t => ({
        seq: t,
        boot: 1,
        now_ms: t * 1000,
        health: {ok: true},
        cluster: {members: []},
        samples: [{t: t * 1000}],
        events: [{t}, {t}],
        log: [{t}, {t}],
      });
      for (let t = 1; t <= 86_400; ++t) takeIn(view, answer(t));
      return Object.keys(limits).filter(kind => view[kind].length !== limits[kind]);
    });
    expect(!kept.length, `too much or too little is kept of: ${kept}`);
  });
  await check("nothing is wider than a telephone", async () => {
    await page.setViewport({width: 390, height: 844});
    for (const tab of ["cluster", "keyspaces", "actors", "data", "access"]) {
      await show(tab);
      await sleep(700);
      const more = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
      expect(more <= 0, `the tab ${tab} is ${more} pixels too wide`);
    }
    await page.setViewport({width: 1440, height: 1000});
  });
  await check("a token that is taken back while the page is open brings the form back", async () => {
    const {number} = await page.evaluate(() => JSON.parse(sessionStorage.getItem("quorate-login")));
    await ask("DELETE", `/access/tokens/${number}`);
    await untilSeen(15, ".login [role=alert]", "Your session has expired or was revoked");
    await logIn(password);
    await untilSeen(15, "main section");
  });
  await show("cluster");
  await checkOutages(tools);
  await check("the browser has complained of nothing", async () => expect(!complaints.length, complaints.join("; ")));
  await check("no other host was asked", async () => expect(!foreign.size, [...foreign].join(", ")));
  await check("axe finds nothing serious", async () => {
    for (const tab of ["cluster", "keyspaces", "actors", "data", "access"]) {
      await show(tab);
      await sleep(700);
      await noFaults(`the tab ${tab}`);
    }
    await show("cluster");
    await untilSeen(30, "#balancer");
    await press("Remove n2");
    await noFaults("a dialog");
    await press("Cancel", "dialog");
    await press("Log out");
    await untilSeen(30, ".login");
    await noFaults("the form to log in");
  });
  await checkPlacementView({page, check, expect, press, has, noFaults, attack, picture});
  await checkTolerance(tools);
  await checkTroubles(tools);
  await checkActorTables({page, check, expect, has, noFaults, attack, picture});
  await checkPoolTables({page, check, expect, has, noFaults, attack});
  await checkExactEntities({...tools, has});
  await checkWorkflows({page, check, expect, has, noFaults, attack});
  await checkWorkflowDialogs({...tools, has, attack, address: process.env.QUORATE_CONSOLE_WORKFLOWS});
  await checkQueues({...tools, has, attack});
  await checkEntities({...tools, has, attack, address: process.env.QUORATE_CONSOLE_ENTITIES});
  await checkTimeline({...tools, has, attack});
} catch (error) {
  ++failures;
  console.log(`FAILED  ${error.message}`);
} finally {
  await browser.close();
}
console.log(failures ? `${failures} failed` : "all passed");
process.exit(failures ? 1 : 0);
