// SPDX-License-Identifier: BSD-3-Clause
// Checks the task queues in the tab "Workflows". The page is logged in at the node that checkWorkflowDialogs has started.

export async function checkQueues({page, check, expect, ask, has, untilSeen, untilGone, noFaults, snap, attack}) {
  const trip = "/keyspaces/trips/workflows/trip";
  const queue = `${trip}/queue?queue=GetQuote`;
  const seen = (selector, text) => untilSeen(15, selector, text);
  const send = async (method, path, body) => JSON.parse(await ask(method, path, body && JSON.stringify(body)));
  const cells = row => page.$$eval(`${row} > *`, all => all.map(cell => cell.textContent.trim()));

  async function open(row) {
    await page.locator(`${row} td button`).click();
    await page.waitForSelector("dialog[open]");
  }
  async function enter(fields) {
    for (const [name, text] of Object.entries(fields)) {
      await page.$eval(`dialog [name=${name}]`, field => field.select());
      await page.focus(`dialog [name=${name}]`);
      await page.keyboard.press("Backspace");
      await page.keyboard.type(text);
    }
    await page.locator("dialog footer button.main").click();
  }

  await page.select("select[name=root]", trip);
  await check("a queue shows its waiting tasks, and that it has no worker", async () => {
    await seen("#queues", "No queue has tasks");
    await send("POST", `${trip}/signals/Confirm?start=true`, {input: {trip: attack, quotes: 3}, signal: {trip: attack}});
    await seen("#queues tbody th", "no worker");
    await page.locator("#queues tbody th button").click();
    await seen("#queue .tasks tr:nth-child(3) th", attack);
    await seen("#queue .workers", "It has no worker.");
  });
  await check("an administrator changes a queue's limits, and keeps another's change", async () => {
    await open("#queues tbody");
    await enter({concurrency: "0", group_rate: "often"});
    await seen("dialog .failed", "rate");
    await noFaults("the dialog of a queue's limits");
    await snap("limits");
    await send("PATCH", queue, {group_concurrency: 2});
    await enter({group_rate: "100/min"});
    await seen("#queues td", "0 at once; each group: 2 at once, 100/min");
    await seen("#queues tbody th", "paused");
    await untilGone(15, "dialog");
    await open("#queues tbody");
    await enter({concurrency: ""});
    await untilGone(15, "dialog");
    const {limits} = (await send("GET", queue)).queue;
    expect(limits.concurrency === null && limits.group_rate === "100/min", `the limits are ${JSON.stringify(limits)}`);
  });
  await check("a group's own limits are changed, and its name stays text", async () => {
    await send("PATCH", `${queue}&group=${encodeURIComponent(attack)}`, {concurrency: 1});
    await seen("#queue .groups th", attack);
    await open("#queue .groups tbody tr:last-child");
    await enter({concurrency: "5", rate: "3/s"});
    await seen("#queue .groups tbody tr:last-child", "5 at once, 3/s");
  });
  await check("a worker is shown with its tasks, and its name stays text", async () => {
    await send("POST", `${trip}/claim`, {type: "GetQuote", worker: "w1", name: attack, number: 1, slots: 1});
    await seen("#queue .workers th", attack);
    await seen("#queues tbody td:nth-of-type(2)", "1");
    const [name, waiting, , , workers] = await cells("#queues tbody tr");
    expect(`${name} ${waiting} ${workers}` === "GetQuote 2 1", `the row has ${name} ${waiting} ${workers}`);
    expect(!(await has("img")), "a name became an element");
    await noFaults("the tables of a queue");
    await snap("queues");
  });
}
