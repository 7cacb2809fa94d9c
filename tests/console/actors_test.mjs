// SPDX-License-Identifier: BSD-3-Clause
// Checks the tab "Actors" with two samples of a node that has load and a backlog.

function sample(seconds, consumer) {
  const actor = (name, rate) => ({
    name,
    keyspace: "shop",
    commands: rate * seconds,
    queries: 0,
    rejections: 3,
    exceptions: 0,
    handler_ms: rate * seconds * 0.025,
    timers_run: seconds,
    timer_lateness_ms: 4 * seconds,
  });
  const group = lag => ({
    keyspace: "shop",
    timers: 600,
    messages: 2,
    events: 10,
    dead_letters: 1,
    timer_overdue_ms: 0,
    time_ahead_ms: 0,
    oldest_messages: [{actor: "stock", age_ms: 7000}],
    consumers: [{actor: "orders", name: consumer, lag_ms: lag}],
  });
  return {
    at: 1000 * seconds,
    actors: [actor("orders", 1200), actor("stock", 0)],
    groups: [group(90_000), group(5)],
    keyspace_faults: [{keyspace: "sales", message: "the keyspace sales does not exist", remedy: "Create it."}],
    programs: {
      program: "b2",
      queries: [],
      slow_queries: [{actor: "orders", message: "Find", key: "o2", running_s: 7}],
      groups: [
        {
          keyspace: "shop",
          shard: 1,
          members: [
            {name: "n1", program: "b2"},
            {name: "n2", program: "a1"},
          ],
          programs_differ: true,
          suspensions: [{actor: "orders", message: "Place", key: consumer}],
          disputes: [],
          crashes: [{actor: "orders", message: "Pay", key: "o1", node: "n2"}],
          undecided: false,
          waits_for: [],
        },
      ],
    },
  };
}

export async function checkTroubles({page, check, expect}) {
  await check("the verdict counts the program's troubles instead of saying “Healthy”", async () => {
    const all = {stopped_runs: 5, overdue_tasks: 1, dead_letters: 2, suspensions: 1};
    for (const [troubles, isUp, isOk, expected] of [
      [{stopped_runs: 0}, true, true, /^ok: Healthy: All 3/],
      [{stopped_runs: 1}, true, true, /^warn: 1 stopped run: .* tab Workflows\. All 3/],
      [all, true, true, /^warn: 5 stopped runs, 1 overdue task, 2 dead letters and 1 suspended call: /],
      [{dead_letters: 2}, false, true, /^warn: 2 dead letters: .* tab Actors\. Also, n3 is unreachable\. Since/],
      [{dead_letters: 2}, true, false, /^bad: Not healthy: .* also have 2 dead letters\.$/],
    ]) {
      const members = ["n1", "n2", "n3"].map(name => ({name, reachable: isUp || name !== "n3"}));
      const answer = {now_ms: 0, health: {ok: isOk}, cluster: {members}, troubles};
      const shown = await page.evaluate(async state => {
        const {emptyView, membersOf, takeIn, verdict} = await import("/console/state.js");
        const view = emptyView();
        takeIn(view, state);
        const {level, title, text} = verdict(view, membersOf(view));
        return `${level}: ${title}: ${text}`;
      }, answer);
      expect(expected.test(shown), shown);
    }
  });
}

export async function checkActorTables({page, check, expect, has, noFaults, attack, picture}) {
  await page.evaluate(
    async samples => {
      const {html, render} = await import("/console/preact-htm.js");
      const {ActorTables} = await import("/console/actors.js");
      render(html`<${ActorTables} ...${samples} />`, document.querySelector("body > main"));
    },
    {first: sample(10, attack), last: sample(15, attack)},
  );
  const cells = row => page.$$eval(`${row} td`, all => all.map(cell => cell.textContent).join("|"));

  await check("an actor's row has its rate, handler time and lag", async () => {
    for (const [row, expected] of [
      ["[data-actor=orders]", "1,200.0|0.0|25|4.0|3|0|–|1 min 30 s"],
      ["[data-actor=stock]", "0.0|0.0|–|4.0|3|0|7 s|–"],
      ["[data-backlog=shop]", "1,200|4|20|2|–|–"],
      ["[data-consumer]", "orders|1 min 30 s"],
    ])
      expect((await cells(row)) === expected, `${row} is ${await cells(row)}`);
  });
  await check("a keyspace that cannot run its actors is named", async () => {
    expect(await has("[data-keyspace-fault=sales]", "does not exist. Create it."), "the warning is missing");
  });
  await check("differing programs and the faults of handlers are named", async () => {
    expect(await has("[data-programs]", "n1 runs b2, n2 runs a1"), "the programs are missing");
    const fault = await cells("[data-handler-fault]");
    const others = "crashed only on n2|orders|Pay|o1|query running for 7 s|orders|Find|o2";
    expect(fault === `suspended after a crash|orders|Place|${attack}|${others}`, `the faults are ${fault}`);
  });
  await check("a consumer's name stays text", async () => {
    expect(await has("[data-consumer]", attack), "the name is missing");
    expect(!(await has("img")), "the name became an element");
  });
  await check("axe finds nothing serious in the actors' tables", () => noFaults("the actors' tables"));
  if (picture) await page.screenshot({path: picture.replace(/(\.png)?$/, "-actors.png"), fullPage: true});
}
