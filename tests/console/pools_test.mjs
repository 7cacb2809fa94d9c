// SPDX-License-Identifier: BSD-3-Clause
// Checks the tab "Pools" with a pool and a singleton.

export default async function (tools) {
  const {page, check, expect, has, noFaults, attack} = tools;
  await tools.enter(await tools.startCluster());
  await check("a node without pools, actors and workflows has no tabs for pools, entities and workflows", async () => {
    await tools.untilSeen(30, 'nav a[href="#actors"]');
    for (const tab of ["pools", "entities", "workflows"]) expect(!(await has(`nav a[href="#${tab}"]`)), `the tab ${tab} is shown`);
  });
  const idle = {reachable: true, instances: 0, running: 0, concurrency: 2, load: 0, completed: 0, restarts: 0};
  const busy = {...idle, instances: 4, running: 3, load: 5, restarts: 2, failures_in_a_row: 2, last_failure: attack};
  const hosts = [{...busy, name: "n1"}, {name: "n2"}];
  await page.evaluate(
    async pools => {
      const {html, render} = await import("/console/preact-htm.js");
      const {PoolTables} = await import("/console/pools.js");
      render(html`<${PoolTables} pools=${pools} />`, document.body.appendChild(document.createElement("div")));
    },
    [
      {name: "renderer", singleton: false, balancer: "local", waiting: 7, nodes: hosts},
      {name: "billing", singleton: true, balancer: "local", waiting: 0, nodes: [{...idle, name: "n1"}]},
      {name: "limiter", partitions: 32, waiting: 0, nodes: [{...idle, name: "n1", instances: 8, running: 8, keys: 70}]},
    ],
  );
  await check("a pool's rows have instances and load, and a failure stays text", async () => {
    for (const [host, expected] of [
      ["renderer/n1", `failing|3 of 4|5|6|0|2|${attack}`],
      ["renderer/n2", "unreachable|–|–|–|–|–|–"],
      ["billing/n1", "standby|0 of 0|0|0|0|0|–"],
      ["limiter/n1", "running|70 in 8 of 32 partitions|0|140|0|0|–"],
    ]) {
      const cells = await page.$$eval(`[data-host="${host}"] td`, all => all.map(cell => cell.textContent).join("|"));
      expect(cells === expected, `${host} is ${cells}`);
    }
    expect(!(await has("img")), "the failure became an element");
  });
  await check("axe finds nothing serious in the pools' tables", () => noFaults("the pools' tables"));
}
