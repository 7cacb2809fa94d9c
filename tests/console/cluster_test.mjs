// SPDX-License-Identifier: BSD-3-Clause
// The tabs "Cluster" and "Keyspaces" of three real nodes, while nodes are killed and started.

async function checkOverview({page, check, expect, has, logIn, press, show, until, untilSeen, untilState}, {url, ask}) {
  await page.goto(url);
  await check("a wrong password is answered with a sentence", async () => {
    await logIn("not the password");
    await untilSeen(15, ".login [role=alert]", "Invalid user name or password");
  });
  await check("the right one shows three members that are up", async () => {
    await logIn();
    for (const node of ["n1", "n2", "n3"]) await untilState(20, node, "up");
    await untilSeen(30, "#verdict", "Healthy");
    expect(!(await has("#banner")), "there is a banner");
  });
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
  await check("a new keyspace appears with its replicas", async () => {
    await show("keyspaces");
    await untilSeen(30, "h2", "No keyspaces");
    await ask("PUT", "/keyspaces/users?timeout_ms=60000", JSON.stringify({shards: 2}));
    await untilSeen(15, "[data-keyspace=users] .summary", "stable");
    for (const node of ["n1", "n2", "n3"]) await untilSeen(30, `[data-holder=${node}] td`, "2");
    await press("List all shards of users");
    await untilSeen(30, '[data-shard="1"]', "n3");
    await page.reload();
    await untilSeen(30, '[data-shard="1"]', "n3");
    await show("cluster");
  });
  await check("the timeline says who dropped which keyspace", async () => {
    await ask("PUT", "/keyspaces/brief?timeout_ms=60000", JSON.stringify({shards: 1}));
    await ask("DELETE", "/keyspaces/brief?timeout_ms=60000");
    await untilSeen(30, ".events", "keyspace brief dropped");
    await untilSeen(30, ".events", ": DELETE /keyspaces/brief");
  });
  await check("a split leaves events", async () => {
    await ask("POST", "/keyspaces/users/split?timeout_ms=60000", {shards: 4});
    await untilSeen(30, ".events", "split of users requested");
    await untilSeen(60, ".events li:has([title*='number of shards'])", "users");
  });
  await check("keys, leases and the missing backup are counted, and idle latency is not zero", async () => {
    await ask("POST", "/leases", {ttl_ms: 3_600_000});
    for (const path of ["/kv/a", "/kv/b", "/keyspaces/users/kv/c"]) await ask("PUT", path, "v");
    await until("three keys", 30, () => document.querySelector("#stored b").textContent === "3");
    await untilSeen(30, "#watches", "1 lease");
    await untilSeen(30, "#backup", "never");
    await untilSeen(30, "#latency b", "–");
  });
  await check("the columns and the node of the events survive a reload, and Back undoes them", async () => {
    await press("Replication");
    await press("n2", ".lanes");
    await page.reload();
    await untilSeen(30, ".members thead", "Batches behind");
    await untilSeen(30, "#events", "Events for n2");
    await page.goBack();
    await until("all events", 30, () => document.querySelector("#events").textContent.trim() === "Events");
    await show("cluster");
  });
}

async function checkFailures(tools, {control}) {
  const {page, check, expect, fill, press, show, untilSeen, untilGone, untilState, loseResponse, refusing, snap} = tools;
  await check("a node that is killed is shown as unreachable within 15 s, and on its time line", async () => {
    await control("kill", "n2");
    await untilState(15, "n2", "unreachable");
    await untilSeen(30, ".lane[data-node=n2] .bar");
    await untilSeen(15, ".round-trips tr[data-from=n2] .limit", "–");
    await untilSeen(30, "#verdict", "n2 is unreachable");
    await untilSeen(30, ".findings li:has(a[href='#cluster?node=n2']) .dim", "quorate member");
    await snap("dead-node");
    await show("keyspaces");
    await untilSeen(30, "[data-keyspace=users] .summary", "4 degraded");
    await untilSeen(30, "[data-holder=n2] path[data-state=down]");
    await show("cluster");
  });
  await check("it is up again once it is started", async () => {
    await control("start", "n2");
    await untilState(60, "n2", "up");
    await untilSeen(30, "#verdict", "Healthy");
    await untilGone(60, ".findings .bad");
  });
  await check("the balancer is changed through the dialog, although the response is lost", async () => {
    await press("Change…", "section[aria-labelledby=balancer]");
    await page.locator("dialog input[value=round_robin]").click();
    loseResponse("PUT", "/balancer");
    await refusing(async () => {
      await press("Change", "dialog");
      await untilSeen(30, "dialog .unknown", "The outcome is unknown");
    });
    await untilSeen(30, "#balancer b", "round_robin");
    await press("Try again");
    await untilSeen(30, "#notice", "is now round_robin");
  });
  await check("the log level is changed through its dialog", async () => {
    await press("Level…");
    await untilSeen(30, "dialog", "The current level is info.");
    await page.select("dialog [name=level]", "warn");
    await press("Change", "dialog");
    await untilSeen(30, "#notice", "The log level of n1 is warn");
  });
  await check("a change of the protocol whose response is lost can be repeated", () =>
    refusing(async () => {
      await press("Change protocol…");
      await page.locator("dialog input[value=raft]").click();
      await fill("dialog [name=typed]", "demo");
      loseResponse("PUT", "/cluster/protocol");
      await press("Change", "dialog");
      await untilSeen(60, ".verdict", "raft, epoch");
      await press("Try again");
      await untilSeen(30, "#notice", "The protocol is now raft, in epoch 1.");
    }),
  );
  await check("a banner says that the serving node is silent, and goes when it is back", () =>
    refusing(async () => {
      await control("stop", "n1");
      await untilSeen(15, "#banner", "is not responding");
      expect(await page.$("main.stale #verdict"), "the last figures are gone, or not marked as stale");
      await control("start", "n1");
      await untilGone(60, "#banner");
      for (const node of ["n1", "n2", "n3"]) await untilState(30, node, "up");
      await untilGone(60, ".findings .failed:not(:empty)");
    }),
  );
}

async function checkFrame({page, check, expect, press, show, untilSeen, fitsPhone, noFaults}) {
  await check("nothing is asked while the tab is hidden", async () => {
    const hide = hidden =>
      page.evaluate(value => {
        Object.defineProperty(document, "hidden", {value, configurable: true});
        document.dispatchEvent(new Event("visibilitychange"));
      }, hidden);
    await hide(true);
    await page.waitForNetworkIdle({idleTime: 2500, timeout: 30_000});
    await Promise.all([page.waitForResponse(response => response.url().includes("/console/state")), hide(false)]);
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
  await check("each tab fits a phone, and axe finds nothing serious", async () => {
    const contents = {keyspaces: ".placement", data: ".keys", access: "[data-user]", cluster: "#balancer"};
    for (const [tab, content] of Object.entries(contents)) {
      await show(tab);
      await untilSeen(30, content);
      await fitsPhone();
      await noFaults(`the tab ${tab}`);
    }
    await press("Remove n2");
    await noFaults("a dialog");
    await press("Cancel", "dialog");
    await press("Log out");
    await untilSeen(30, ".login");
    await noFaults("the form to log in");
  });
}

export default async function (tools) {
  const cluster = await tools.startCluster({size: 3});
  for (const group of [checkOverview, checkFailures, checkFrame]) await group(tools, cluster);
}
