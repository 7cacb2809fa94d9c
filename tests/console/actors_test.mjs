// SPDX-License-Identifier: BSD-3-Clause
// Checks the tab "Actors": its figures with scripted responses, and its messages, lists and repairs with the shop program.
import {appTools, startShop} from "./app_tools.mjs";

const stock = "/keyspaces/trips/actors/stock";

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
    workflows: [{name: "trip", stopped_runs: 0, tasks: [{overdue: 2}]}],
  });
  return {
    at: 1000 * seconds,
    actors: [actor("orders", 1200), actor("stock", 0)],
    groups: [group(90_000), group(5)],
    keyspace_faults: [{keyspace: "sales", message: "the keyspace sales does not exist", remedy: "Create it."}],
    silent_nodes: ["n3"],
  };
}

const programs = key => ({
  program: "b2",
  queries: [],
  slow_queries: [{actor: "orders", message: "Find", key: "o2", running_s: 7, node: "n2"}],
  groups: [
    {
      keyspace: "shop",
      shard: 1,
      members: [
        {name: "n1", program: "b2"},
        {name: "n2", program: "a1"},
      ],
      programs_differ: true,
      suspensions: [{actor: "orders", message: "Place", key}],
      disputes: [],
      crashes: [{actor: "orders", message: "Pay", key: "o1", node: "n2"}],
      undecided: true,
      possible_winners: ["n2"],
      waits_for: [],
    },
  ],
});

async function checkFigures(tools) {
  const {page, expect, has, show, noFaults, attack} = tools;
  const {seen, step, open, submit, done, lists, script} = appTools(tools);
  await script({
    "^/actors/status": [200, JSON.stringify(sample(15, attack))],
    "^/programs/winner": [200, '{"silent_nodes":["n3"]}'],
    "^/programs": [200, JSON.stringify(programs(attack))],
    "/actors/consumers": [200, '{"shards":[]}'],
  });
  await step("the counts add up all groups, and name the nodes that are missing in them", async () => {
    await show("workflows");
    await seen("#troubles a[href*='status=overdue']", "trip in shop: 4 overdue tasks");
    await show("actors?list=consumers");
    await lists("#lists b", ["4", "2", "1 late"]);
    await seen("[data-silent]", "n3 did not respond");
    await lists("[data-consumer] > *", [attack, "orders shop", "1 min 30 s"]);
    expect(!(await has("img")), "the name became an element");
  });
  await step("differing programs and the faults of handlers are named, each with its remedy", async () => {
    await show("actors?list=faults");
    await seen("[data-programs]", "n1 runs b2, n2 runs a1");
    const faults = [`suspended after a crash,orders,Place,${attack}`, "crashed only on n2,orders,Pay,o1"];
    await lists("[data-handler-fault] td", [
      ...faults,
      "replicas differ without a majority,,,",
      "query running for 7 s,orders,Find,o2",
    ]);
    await lists("#faults header button", ["Resume all handlers…", "Choose whose state to keep…", "Abort slow calls…"]);
    await noFaults("the faults of handlers");
    await open("Choose whose state to keep…");
    await submit();
    await done("n3 did not respond");
    expect(
      `${await page.evaluate(() => window.sent)}` === "POST /programs/winner?all_nodes=true&node=n2",
      "it has sent something else",
    );
  });
  await step("an actor's row has its rate, handler time and lag, and a keyspace that cannot run it is named", async () => {
    await page.evaluate(
      async samples => {
        const {html, render} = await import("/console/preact-htm.js");
        const {ActorTables} = await import("/console/actor_figures.js");
        render(
          html`<${ActorTables} ...${samples} view=${{keyspaces: []}} />`,
          document.body.appendChild(document.createElement("div")),
        );
      },
      {first: sample(10, attack), last: sample(15, attack)},
    );
    await lists("[data-actor=orders] td", ["1,200.0", "0.0", "25", "4.0", "3", "0", "–", "1 min 30 s"]);
    await lists("[data-actor=stock] td", ["0.0", "0.0", "–", "4.0", "3", "0", "7 s", "–"]);
    await lists("[data-backlog=shop] td", ["1,200", "4", "20", "2", "–", "–", "Pause…"]);
    await seen("[data-keyspace-fault=sales]", "does not exist. Create it.");
  });
}

async function checkWholeCluster(tools) {
  const {seen, step, open, submit, done, lists} = appTools(tools);
  const cluster = await startShop(tools, ["trips"], 3);
  await step("counts and lists cover the shards of other nodes, and name a frozen node", async () => {
    await Promise.all(
      Array.from({length: 12}, (_, number) => cluster.ask("POST", `${stock}/TakeLater`, {item: `i${number}`})),
    );
    await tools.enter(cluster, "alice", "actors?list=dead_letters");
    await lists("#lists b", ["12"]);
    await cluster.control("freeze", "n3");
    await seen("[data-silent]", "n3 did not respond").finally(() => cluster.control("resume", "n3"));
    await tools.untilGone(60, "[data-silent]");
    await open("Discard all…");
    await seen("dialog[open] [data-count]", "12 dead letters");
    await submit();
    await done("12 dead letters were discarded.");
  });
}

export default async function (tools) {
  const {page, expect, has, press, show, untilGone, noFaults, fitsPhone, snap, attack} = tools;
  const {seen, step, open, choose, submit, done, lists, texts, closeDialogs, unforbidden} = appTools(tools);
  const cluster = await startShop(tools);
  const send = (message, body) => cluster.ask("POST", `${stock}/${message}`, body);
  const counted = (list, count) => lists(`#lists [data-list=${list}] b`, count ? [count] : []);
  async function compose(type, fields) {
    await open("Send a message to stock in trips");
    await choose("type", type);
    await submit(fields);
  }
  await tools.enter(cluster, "alice", "actors");

  await step("a command is corrected after a rejection, and runs once although its response is lost", async () => {
    await compose("Restock", {item: "pen", amount: 0});
    await seen("dialog[open] .failed", "Rejected: The amount must be positive.");
    tools.loseResponse("POST", "/Restock");
    await submit({amount: "9007199254740993"});
    await press("Try again", "dialog[open]");
    await lists("dialog[open] pre", ["9007199254740993"]);
    await closeDialogs();
    await compose("GetStock", {item: "pen"});
    await lists("dialog[open] pre", ["9007199254740993"]);
  });
  await step(
    "a count of dead letters leads to the letter with its key and reason, which runs once its data is corrected",
    async () => {
      await send("TakeLater", {item: attack});
      await counted("dead_letters", 1);
      await noFaults("the overview of actors");
      await snap("actors");
      await fitsPhone();
      await press("1", "[data-backlog=trips] .warn");
      for (const part of [attack, "timer take", "The handler threw an exception."]) await seen("#backlog td", part);
      expect(!(await has("img")), "the key became an element");
      await noFaults("the dead letters");
      await snap("dead-letters");
      await fitsPhone();
      await send("Restock", {item: attack, amount: 2});
      await open(`Retry Take for ${attack} of stock`);
      await submit();
      await done("The dead letter was sent again.");
      await counted("dead_letters", 0);
      await press("Overview");
      await compose("GetStock", {item: attack});
      await lists("dialog[open] pre", ["1"]);
    },
  );
  await step("the dead letters of all shards come in pages, and are discarded singly or all at once", async () => {
    const items = Array.from({length: 70}, (_, number) => `i${number + 10}`);
    await Promise.all(items.map(item => send("TakeLater", {item})));
    await counted("dead_letters", 70);
    await show("actors?list=dead_letters");
    const found = [];
    for (let more = true; more;) {
      await tools.until(
        "another page",
        30,
        last => ![undefined, last].includes(document.querySelector("#backlog td a")?.textContent),
        found[0],
      );
      found.unshift(...(await texts("#backlog td a")));
      more = await has("#backlog a", "Next page");
      if (more) await press("Next page");
    }
    expect(`${found.toSorted()}` === `${items}`, `the pages have ${found}`);
    await open(`Discard Take for ${found[0]} of stock`);
    await submit();
    await done("The dead letter was discarded.");
    await open("Discard all…");
    await seen("dialog[open] [data-count]", "69 dead letters");
    await submit();
    await done("69 dead letters were discarded.");
    await counted("dead_letters", 0);
  });
  await step("a keyspace is paused, its timer is discarded, and it is resumed", async () => {
    await show("actors");
    await open("Pause trips");
    await submit();
    await done("2 groups are paused.");
    await send("TakeLater", {item: "late"});
    await press("Timers");
    await open("Discard Take for late of stock");
    await submit();
    await done("The timer was discarded.");
    await press("Overview");
    await open("Resume trips");
    await submit();
    await done("resumed.");
  });
  await step("a consumer shows its worker and its lag, skips an event, and is deleted", async () => {
    const lease = shard => `${stock}/lease?consumer=mailer&types=Restock&worker=w&shards=2&shard=${shard}&start=newest`;
    const epochs = await Promise.all([0, 1].map(async shard => (await cluster.ask("PUT", lease(shard))).epoch));
    const leases = method =>
      Promise.all(epochs.map((epoch, shard) => cluster.ask(method, `${lease(shard)}&epoch=${epoch}`)));
    const worker = setInterval(() => leases("PUT").catch(console.log), 1000);
    try {
      await send("Restock", {item: "pen", amount: 1});
      await show("actors?list=consumers");
      await lists("#backlog td:nth-of-type(3)", ["active", "active"]);
      await seen("[data-consumer] td:last-child", " s");
      await noFaults("the consumers");
      await snap("consumers");
    } finally {
      clearInterval(worker);
    }
    await page.click("#backlog [aria-label^=Skip]");
    await submit();
    await done("The event was skipped.");
    await untilGone(30, "#backlog [aria-label^=Skip]");
    await leases("DELETE");
    await lists("#backlog td:nth-of-type(3)", ["none", "none"]);
    await open("Delete mailer of stock");
    await seen("dialog[open] [data-count]", "2 groups");
    await submit();
    await done("2 cursors were deleted.");
  });
  await step("a message that crashes the node has an unknown outcome, is then suspended, and is resumed", async () => {
    await show("actors");
    await compose("Smash", {item: "vase"});
    await seen("dialog[open] .unknown", "The outcome is unknown");
    await counted("faults", 1);
    await closeDialogs();
    await page.click("#lists [data-list=faults]");
    await lists("[data-handler-fault] td", ["suspended after a crash", "stock", "Smash", "vase"]);
    await snap("faults");
    await send("Restock", {item: "vase", amount: 1});
    await open("Resume all handlers…");
    await submit();
    await done("All nodes have the request.");
    await seen("#faults", "No handler has a fault.");
    await send("Smash", {item: "vase"});
  });
  await step("an observer sees the counts, and a user with one message can send it, without a refused request", () =>
    unforbidden(async () => {
      await send("TakeLater", {item: "none"});
      await cluster.addUser("olga", ["observer"]);
      await tools.enter(cluster, "olga", "actors?list=dead_letters");
      await counted("dead_letters", 1);
      await seen("main", "Only administrators");
      await press("Overview");
      await seen("[data-backlog=trips]");
      expect(!(await has("main button")), "an observer has a button");
      await cluster.addUser("paul", [{verbs: ["write"], keyspace: "trips", prefix: "stock/p", messages: ["Take"]}]);
      await tools.enter(cluster, "paul", "actors");
      await lists("#actors tbody th", ["stock in trips"]);
      await open("Send a message to stock in trips");
      await lists("dialog[open] option", ["Take (command)"]);
      await submit({item: "pen"});
      await done("Take was executed.");
    }),
  );
  await tools.enter(cluster, "alice", "access");
  await checkFigures(tools);
  await checkWholeCluster(tools);
}
