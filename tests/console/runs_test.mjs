// SPDX-License-Identifier: BSD-3-Clause
// Checks the search for runs, its URL, the actions on all that it finds, and what users with fewer rights see.
import {appTools, startShop} from "./app_tools.mjs";

const purchase = "/keyspaces/trips/workflows/purchase";
const view = "workflows?workflow=purchase&keyspace=trips";

export default async function (tools) {
  const {page, expect, has, press, show, fill, until, noFaults, fitsPhone, snap, attack} = tools;
  const {seen, step, open, submit, done, lists, texts, inView, script, unforbidden} = appTools(tools);
  const cluster = await startShop(tools);
  const shows = keys => lists("#runs tbody th", keys);
  const counts = (status, count) => lists(`#statuses [data-status="${status}"] b`, [count]);
  const countOf = async query => (await cluster.ask("GET", `${purchase}/count?${query}`)).count;
  const buttons = () => texts("main button");

  // Runs of the same millisecond have no defined order, so the tests take the order from the node.
  const numbered = Array.from({length: 56}, (_, number) => `o${number + 10}`);
  for (const [at, order] of numbered.entries())
    await cluster.ask("POST", purchase, {order, tenant: at % 8 === 0 ? attack : "other"});
  const runs = (await cluster.ask("GET", `${purchase}/runs?order=started`)).runs;
  const newest = runs.map(run => run.key);
  await tools.enter(cluster, "alice", view);

  await step("runs are listed newest first and counted, in pages that lead both ways", async () => {
    expect(runs[0].started_ms > runs.at(-1).started_ms, "the oldest run is first");
    await shows(newest.slice(0, 25));
    await counts("running", 56);
    for (const [link, first] of [
      ["Next page", 25],
      ["Next page", 50],
      ["Previous page", 25],
    ]) {
      await press(link, "#runs");
      await shows(newest.slice(first, first + 25));
    }
    await page.reload();
    await shows(newest.slice(25, 50));
  });
  await step("a run in a full list comes into view and is marked, also after a reload and after Back", async () => {
    await page.setViewport({width: 1440, height: 600});
    await press(newest[25], "#runs");
    await inView("#run h2");
    await page.reload();
    await lists("#runs tr[aria-current] th", [newest[25]]);
    await inView("#run h2");
    await press(newest[26], "#runs");
    await seen("#run h2", newest[26]);
    await page.goBack();
    await seen("#run h2", newest[25]);
  });
  await page.setViewport({width: 1440, height: 1000});
  await step("an attribute, a prefix and a status narrow the list and its counts", async () => {
    await show(view);
    await cluster.ask("POST", `${purchase}/signals/Pay`, {order: "o18"});
    await fill("[name=attribute]", "tenant");
    await fill("[name=equals]", `${attack}\n`);
    await shows(newest.filter(key => numbered.indexOf(key) % 8 === 0));
    await fill("[name=prefix]", "o1");
    await counts("", 2);
    await page.click("#statuses [data-status=completed]");
    await page.reload();
    await shows(["o18"]);
    await counts("running", 1);
    expect(!(await has("img")), "an attribute became an element");
    await noFaults("the search for runs");
    await snap("search");
    await fitsPhone();
    await show(`${view}&order=ended`);
    await shows(["o18"]);
    await counts("running", 0);
  });
  await step("no action on all runs begins while a filter is typed but not applied, or is unreadable", async () => {
    await show(`${view}&status=running`);
    await page.locator("[name=attribute]").fill("tenant");
    await tools.press("Cancel all…");
    await seen("dialog[open]", "A filter is not applied yet");
    await tools.press("Close");
    await tools.refusing(async () => {
      await show(`${view}&since=junk`);
      await seen("#runs", "must be a time");
      await show(view);
      await seen("#runs tbody", "o");
    });
    await page.locator("[name=attribute]").fill("");
  });
  await step("a time range is typed in the local time zone, and is in the URL as UTC", async () => {
    await page.emulateTimezone("Asia/Tokyo");
    await show(view);
    await page.locator("[name=until]").fill("2020-01-01T09:00");
    await seen("#runs", "No run matches.");
    expect(decodeURIComponent(page.url()).includes("until=2020-01-01T00:00:00Z"), page.url());
    const [since, before] = [runs[40].started_ms, runs[30].started_ms];
    await show(`${view}&since=${new Date(since).toISOString()}&until=${new Date(before).toISOString()}`);
    await shows(runs.filter(run => run.started_ms >= since && run.started_ms < before).map(run => run.key));
  });
  await step("a key is found as it is shown, and a click right after typing is not lost", async () => {
    await cluster.ask("POST", purchase, {order: "dom\\user"});
    await show(view);
    await seen("#runs th", "dom");
    await fill("[name=prefix]", "dom\\\\u");
    await page.click("#runs tbody th a");
    await shows(["dom\\\\user"]);
    await seen("#run h2", "dom\\\\user");
  });
  await step("long keys and inputs can be read to their end", async () => {
    const order = `${"k".repeat(192)}1`;
    await cluster.ask("POST", purchase, {order, item: `${"x".repeat(1500)}!`});
    await show(`${view}&prefix=k&run=${order}`);
    await shows([order]);
    await seen("#run .facts pre", `${"x".repeat(1500)}!`);
    await open("Terminate…", "#run");
    await seen("dialog[open] h2", order);
    await fitsPhone();
    await submit();
    await done("terminated");
  });
  await step("the counts of stopped runs lead to their list, where all are retried", async () => {
    for (const order of ["s1", "s2"]) await cluster.ask("POST", purchase, {order, item: "lamp"});
    await show("workflows?workflow=trip");
    await seen("#troubles a", "purchase in trips: 2 stopped runs");
    await show("workflows?status=stopped");
    await counts("stopped", 2);
    await cluster.ask("POST", "/keyspaces/trips/actors/stock/Restock", {item: "lamp", amount: 2});
    await open("Retry all…");
    await seen("dialog[open] [data-count]", "2 runs");
    await submit();
    await done("2 runs were retried.");
    await seen("#runs", "No run matches.");
  });
  await step("the runs with an overdue task are listed", async () => {
    for (const trip of ["idle", "waits"]) await cluster.ask("POST", "/keyspaces/trips/workflows/trip", {trip, quotes: 1});
    await cluster.ask("POST", "/keyspaces/trips/workflows/trip/signals/Confirm", {trip: "waits"});
    await show("workflows?workflow=trip&status=overdue");
    await fill("[name=waited_s]", "0");
    await shows(["waits"]);
  });
  await step("“Cancel all” counts first, stops when asked, and says how many it has changed", async () => {
    await show(`${view}&status=running&prefix=o`);
    await open("Cancel all…");
    await seen("dialog[open] [data-count]", "55 runs");
    // The fourth response is held back until the user has pressed Stop.
    await page.evaluate(() => {
      const usual = window.fetch;
      let count = 0;
      window.fetch = async (path, options) => {
        const response = await usual(path, options);
        if (path.includes("/cancel?") && ++count === 4)
          await new Promise(release => Object.assign(window, {release, fetch: usual}));
        return response;
      };
    });
    await submit();
    await until("the fourth response", 30, () => window.release);
    await seen("dialog[open] .progress", "3 of 55");
    await press("Stop", "dialog[open]");
    await page.evaluate(() => window.release());
    await done("Stopped. 4 runs were asked to cancel.");
    expect((await countOf("status=cancelled")) === 4, "more runs are cancelled");
  });
  await step("it says so also after an unknown outcome, and leaves the runs alone that began after the count", async () => {
    await show(`${view}&status=running&prefix=o1`);
    await open("Cancel all…");
    await seen("dialog[open] [data-count]", "9 runs");
    await cluster.ask("POST", purchase, {order: "o1-late"});
    await submit();
    await done("9 runs were asked to cancel.");
    await shows(["o1-late"]);
    await show(`${view}&status=running&prefix=o2&order=key`);
    await open("Terminate all…");
    await seen("dialog[open] [data-count]", "10 runs");
    tools.loseResponse("POST", "terminate?key=o22");
    await submit();
    await press("Give up", "dialog[open]");
    await seen(
      "dialog[open] .failed",
      "It is unknown whether the last request took effect. Before that: 2 runs were terminated.",
    );
  });
  await step("while an upgrade is unfinished, runs are listed by key", async () => {
    await show("cluster");
    await script({"/count|order=started": [400, '{"error":"not_spoken","message":"Finish the upgrade."}']});
    await show(`${view}&prefix=o3`);
    await shows(numbered.filter(key => key.startsWith("o3")));
    await seen("#no-counts", "Finish the upgrade.");
    await show(`${view}&prefix=o4&attribute.tenant=other`);
    await press("List the runs by key");
    await shows(numbered.filter(key => key.startsWith("o4")));
  });
  await step("a reader searches and opens runs, and is offered no change", () =>
    unforbidden(async () => {
      await cluster.addUser("rita", ["reader"]);
      await tools.enter(cluster, "rita", "workflows?workflow=trip&keyspace=trips&status=running&run=waits");
      await counts("running", 2);
      await seen("#run .token");
      await seen("#queues th", "GetQuote");
      expect(`${await buttons()}` === "Add", `the buttons are ${await buttons()}`);
    }),
  );
  await step("a user with one prefix begins at its runs, and may start and cancel them", () =>
    unforbidden(async () => {
      await cluster.addUser("paul", [
        {verbs: ["read", "write"], keyspace: "trips", service: "actors", prefix: "purchase/p/"},
      ]);
      await tools.enter(cluster, "paul");
      await lists("select[name=workflow] option", ["purchase in trips"]);
      await open("Start a run…");
      await submit({order: "p/1"});
      await done("The run p/1 has started.");
      await shows(["p/1"]);
      await counts("", 1);
      await seen("#run", "need the right to read all keys");
      expect(`${await texts("#run header button")}` === "Signal…,Cancel…", `the buttons are ${await buttons()}`);
      expect(!(await has("main button", "Report a task")), "it offers to report tasks");
      await open("Cancel…", "#run");
      await submit();
      await done("“cancelled”");
      await fill("[name=prefix]", "o");
      await seen("#unlisted");
    }),
  );
}
