// SPDX-License-Identifier: BSD-3-Clause
// Checks the task queues in the tab "Workflows".
import {appTools, startShop} from "./app_tools.mjs";

const trip = "/keyspaces/trips/workflows/trip";
const queue = `${trip}/queue?queue=GetQuote`;

export default async function (tools) {
  const {page, expect, has, press, untilGone, noFaults, fitsPhone, snap, attack} = tools;
  const {seen, step, open, submit, texts} = appTools(tools);
  const cluster = await startShop(tools);
  await tools.enter(cluster, "alice", "workflows?workflow=trip&keyspace=trips");

  await step("a queue shows its waiting tasks, and that it has no worker", async () => {
    await seen("#queues", "No queue has tasks");
    await cluster.ask("POST", `${trip}/signals/Confirm?start=true`, {input: {trip: attack, quotes: 3}, signal: {trip: attack}});
    await seen("#queues tbody th", "no worker");
    await press("GetQuote", "#queues");
    await page.reload();
    await seen("#queue .tasks tr:nth-child(3) th", attack);
    await seen("#queue .workers", "It has no worker.");
  });
  await step("an administrator changes a queue's limits, and keeps another's change", async () => {
    await open("Change…", "#queues");
    await submit({concurrency: "0", group_rate: "often"});
    await seen("dialog[open] .failed", "rate");
    await noFaults("the dialog of a queue's limits");
    await snap("limits");
    await cluster.ask("PATCH", queue, {group_concurrency: 2});
    await submit({group_rate: "100/min"});
    await seen("#queues td", "0 at once; each group: 2 at once, 100/min");
    await seen("#queues tbody th", "paused");
    await untilGone(30, "dialog");
    await open("Change…", "#queues");
    await submit({concurrency: ""});
    await untilGone(30, "dialog");
    const {limits} = (await cluster.ask("GET", queue)).queue;
    expect(limits.concurrency === null && limits.group_rate === "100/min", `the limits are ${JSON.stringify(limits)}`);
  });
  await step("a group's own limits are changed, and its name stays text", async () => {
    await cluster.ask("PATCH", `${queue}&group=${encodeURIComponent(attack)}`, {concurrency: 1});
    await seen("#queue .groups th", attack);
    await open("Change…", "#queue .groups tbody tr:last-child");
    await submit({concurrency: "5", rate: "3/s"});
    await seen("#queue .groups tbody tr:last-child", "5 at once, 3/s");
  });
  await step("a worker is shown with its tasks, and its name stays text", async () => {
    await cluster.ask("POST", `${trip}/claim`, {type: "GetQuote", worker: "w1", name: attack, number: 1, slots: 1});
    await seen("#queue .workers th", attack);
    await seen("#queues tbody td:nth-of-type(2)", "1");
    const [name, waiting, , , workers] = await texts("#queues tbody tr > *");
    expect(`${name} ${waiting} ${workers}` === "GetQuote 2 1", `the row has ${name} ${waiting} ${workers}`);
    expect(!(await has("img")), "a name became an element");
    await noFaults("the tables of a queue");
    await snap("queues");
    await fitsPhone();
    await press(attack, "#queue .tasks");
    await seen("#run h2", attack);
  });
}
