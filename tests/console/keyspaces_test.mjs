// SPDX-License-Identifier: BSD-3-Clause
// Checks the tab "Keyspaces" with placements that three real nodes cannot have: 1,024 shards, moves and outages.

/** Returns a keyspace of /console/state whose shards have up to three replicas, spread evenly over `nodes`. */
function stableKeyspace(name, count, nodes) {
  const replicas = Math.min(3, nodes.length);
  const shards = Array.from({length: count}, (_, shard) => {
    const members = Array.from({length: replicas}, (_, i) => nodes[(shard * 7 + i) % nodes.length].name);
    const serving = members.map(node => ({node, member: true, state: "serving"}));
    return {shard, members, target: members, replicas: serving, moving: false, available: true, why: ""};
  });
  return {name, machine: "key_value", protocol: "mencius", replicas, stable: true, dropping: false, shards};
}

/** Twelve nodes in three zones. n11 and n12 are down, and the first zone and a machine are named `markup`. */
function troubledView(markup) {
  const zones = [markup, "eu-west-1b", "eu-west-1c"];
  const nodes = Array.from({length: 12}, (_, i) => ({
    name: `n${i + 1}`,
    zone: zones[i % 3],
    holds_shards: true,
    reachable: i < 10,
  }));
  const large = stableKeyspace("large", 1024, nodes.slice(0, 10));
  const lost = ["n1", "n11", "n12"];
  Object.assign(large.shards[1023], {members: lost, target: lost, available: false, why: markup});
  for (const shard of large.shards.slice(100, 120)) {
    const destination = nodes.find(node => !shard.members.includes(node.name)).name;
    const target = [...shard.members.slice(1), destination];
    Object.assign(shard, {target, moving: true, why: `copying to ${destination}`});
  }
  const single = {...stableKeyspace("single", 1, nodes.slice(0, 1)), machine: markup};
  const shards = [{keyspace: "single", shard: 0, asleep: true, copying_from: "", received_bytes: 0}];
  for (const shard of large.shards) Object.assign(shard, {bytes: 2 ** 20, keys: 2, writes_per_second: 0});
  large.shards[7].writes_per_second = 900;
  const copy = {keyspace: "large", shard: 100, from: "n2", done_bytes: 1024, total_bytes: 4096, remaining_s: 3};
  return {
    nodes: {n4: {age_ms: 0, transfers: [copy]}, n12: {age_ms: 60_000, transfers: [{...copy, shard: 101}]}},
    health: {ok: true},
    cluster: {node: "n1", members: nodes.slice(0, 3), observers: nodes.slice(3), shards},
    keyspaces: [large, single, stableKeyspace("users", 12, nodes.slice(0, 11))],
  };
}

async function checkTolerance({page, check, expect}) {
  await check("the verdict says what the weakest keyspace survives", async () => {
    for (const [voters, replicas, dead, ending] of [
      [3, 3, 0, "If one fails, writes continue."],
      [3, 2, 0, "If one fails, some keys of k may become unavailable."],
      [5, 1, 0, "If one fails, some keys of k may become unavailable."],
      [5, 3, 0, "If 2 fail, some keys of k may become unavailable."],
      [5, 3, 1, "If one more fails, some keys of k may become unavailable."],
      [3, 3, 1, "If one more fails, writes stop."],
    ]) {
      const members = Array.from({length: voters}, (_, i) => ({name: `n${i}`, reachable: i >= dead}));
      const keyspace = stableKeyspace("k", 1, members.slice(0, replicas));
      keyspace.shards[0].replicas = members.slice(0, dead).map(({name}) => ({node: name, member: true, state: "unreachable"}));
      const answer = {now_ms: 0, health: {ok: true}, cluster: {members}, keyspaces: [keyspace]};
      const text = await page.evaluate(async state => {
        const {emptyView, membersOf, takeIn, verdict} = await import("/console/state.js");
        const view = emptyView();
        takeIn(view, state);
        return verdict(view, membersOf(view)).text;
      }, answer);
      expect(text.endsWith(ending), `${voters} voters, ${replicas} replicas, ${dead} dead: ${text}`);
    }
  });
}

async function checkPlacementView({page, check, expect, press, has, noFaults, attack, fitsPhone, snap}) {
  const view = troubledView(attack);
  const title = await page.evaluate(async shown => {
    const {html, render} = await import("/console/preact-htm.js");
    const {Keyspaces} = await import("/console/keyspaces.js");
    const {verdict} = await import("/console/state.js");
    document.getElementById("app").hidden = true;
    const main = document.body.appendChild(document.createElement("main"));
    const draw = () => render(html`<${Keyspaces} view=${shown} />`, main);
    addEventListener("hashchange", draw);
    draw();
    return verdict(shown, []).title;
  }, view);
  const large = "[data-keyspace=large]";
  const listedShards = () => page.$$eval(`${large} [data-shard]`, rows => rows.map(row => row.dataset.shard).join());
  const untilListed = shard => page.waitForSelector(`${large} tbody [data-shard="${shard}"]:first-child`);

  await check("unavailable, moving and sleeping shards are marked", async () => {
    expect(title === "1 shard is unavailable", `the verdict is "${title}"`);
    expect(await has(`${large} .summary`, "1 unavailable, 20 moving"), "the summary is wrong");
    for (const selector of [
      `${large} [data-holder=n12] path[data-state=down]`,
      `${large} path[data-state=joining]`,
      `${large} path[data-state=leaving]`,
      "[data-keyspace=single] [data-holder=n1] path[data-state=asleep]",
      "[data-keyspace=users] .states path[data-state=degraded]",
    ])
      expect(await has(selector), `there is no ${selector}`);
    expect((await listedShards()).startsWith("1023,100,101,"), "the unavailable shard is not listed first");
    expect(await has('[data-shard="100"]', "n1, n2, n3 → n2, n3, n4"), "a move does not show its target");
  });
  await check("a keyspace shows its size, its busiest shard and the progress of live copies", async () => {
    for (const text of ["1.0 GiB per copy", "2,048 keys", "up to 900, shard 7", "n2 → n4, 1.0 KiB of about 4.0 KiB, 3 s left"])
      expect(await has(large, text), `"${text}" is missing`);
    expect(!(await has('[data-shard="101"] progress')), "a dead node's copy is shown");
  });
  await check("names and reasons in a placement stay text", async () => {
    for (const selector of ['[data-shard="1023"]', "[data-holder=n1]", "[data-keyspace=single] h2"])
      expect(await has(selector, attack), `${selector} lacks the text`);
    expect(!(await has("img")), "the text became an element");
  });
  await check("1,024 shards take few elements and fit a phone", async () => {
    const elements = await page.$$eval(`${large} *`, all => all.length);
    expect(elements < 500, `there are ${elements} elements`);
    await fitsPhone();
    await snap("shards");
  });
  await check("axe finds nothing serious in a placement", () => noFaults("a large placement"));
  await check("the list has pages, and a click selects a shard", async () => {
    await press("Next", large);
    await untilListed(115);
    await press("List all shards of large");
    await untilListed(0);
    await page.click(`${large} [data-holder=n1] svg`);
    await page.waitForSelector(`${large} rect`);
    expect(/^51[0-3]$/.test(await listedShards()), `the middle is shard ${await listedShards()}`);
  });
}

export default async function (tools) {
  // At the login form, the page has no placement of its own.
  await tools.page.goto((await tools.startCluster()).url);
  await tools.untilSeen(30, ".login");
  await checkTolerance(tools);
  await checkPlacementView(tools);
}
