// SPDX-License-Identifier: BSD-3-Clause
// The summary and doctor's findings in the tab "Cluster", and where their links lead.
import {deepStrictEqual as same} from "node:assert";
import {startShop} from "./app_tools.mjs";

async function checkVerdict({page, check}) {
  await check("the verdict is not “Healthy” beside a count or a problem, and trouble of the nodes keeps the title", async () => {
    const all = {stopped_runs: 5, overdue_tasks: 1, dead_letters: 2, suspensions: 1, late_consumers: 1};
    for (const [report, isUp, isOk, expected] of [
      [{troubles: {stopped_runs: 0}, warnings: [{}]}, true, true, "ok|Healthy"],
      [{problems: [{}]}, true, true, "warn|Needs attention"],
      [{troubles: all}, true, true, "warn|Needs attention|5 stopped runs|1 overdue task|2 dead letters|1 suspended call|1 late consumer"],
      [{troubles: {dead_letters: 2}}, false, true, "warn|Healthy, but n3 is unreachable|2 dead letters"],
      [{troubles: {dead_letters: 2}}, true, false, "bad|Not healthy|2 dead letters"],
    ]) {
      const members = ["n1", "n2", "n3"].map(name => ({name, reachable: isUp || name !== "n3"}));
      const shown = await page.evaluate(
        async (state, report) => {
          const {emptyView, membersOf, takeIn, verdict} = await import("/console/state.js");
          const view = emptyView();
          takeIn(view, state);
          const {level, title, counts} = verdict(view, membersOf(view), report);
          return [level, title, ...counts.map(({text}) => text)].join("|");
        },
        {now_ms: 0, health: {ok: isOk}, cluster: {members}},
        report,
      );
      same(shown, expected);
    }
  });
}

async function checkLinks({page, check, expect, has, enter, press, untilSeen, attack, fitsPhone, noFaults, snap}, cluster) {
  await check("a finding has doctor's message and remedy as text, and leads to its run", async () => {
    await untilSeen(60, ".findings [data-check=workflow_stopped]", attack);
    const {problems, warnings} = await cluster.ask("GET", "/doctor");
    const {remedy} = [...problems, ...warnings].find(({check}) => check === "workflow_stopped");
    await untilSeen(30, ".findings .dim", remedy);
    await untilSeen(30, "#verdict", "Needs attention");
    expect(!(await has("img")), "the key became an element");
    await fitsPhone();
    await noFaults("findings");
    await snap("findings");
    await press("Show the run");
    await untilSeen(30, "#run h2", attack);
    await page.goBack();
  });
  await check("counts and findings lead to their lists", async () => {
    for (const [link, list, text] of [
      ["1 stopped run", "#runs", attack],
      ["1 dead letter", "#backlog", "vase"],
      ["Show the dead letters", "#backlog", "vase"],
    ]) {
      await press(link);
      await untilSeen(30, list, text);
      await page.goBack();
    }
  });
  await check("an observer sees them too, and no action", async () => {
    await cluster.addUser("olga", ["observer"]);
    await enter(cluster, "olga", "cluster?findings=all");
    await untilSeen(30, ".counts a", "1 stopped run");
    await untilSeen(30, ".findings [data-check=actor_dead_letters]");
    expect(!(await has("main button", "…")), "an action is offered");
  });
}

async function checkOpenAccess({page, check, press, untilSeen, startCluster}) {
  await check("a cluster without TLS needs no login, and a finding says that it is open", async () => {
    await page.goto((await startCluster({tls: false})).url);
    await press("Show users and roles", ".findings");
    await untilSeen(30, "main h2", "Access is open");
    await untilSeen(30, "button", "Add a user");
  });
}

export default async function (tools) {
  const cluster = await startShop(tools);
  await cluster.ask("POST", "/keyspaces/trips/workflows/purchase", {order: tools.attack, item: "lamp"});
  await cluster.ask("POST", "/keyspaces/trips/actors/stock/TakeLater", {item: "vase"});
  await tools.enter(cluster, "alice", "cluster?findings=all");
  for (const group of [checkVerdict, checkLinks, checkOpenAccess]) await group(tools, cluster);
}
