// SPDX-License-Identifier: BSD-3-Clause
// Checks the dialogs that start, signal and control one run, and that report its tasks.
import {appTools, startShop} from "./app_tools.mjs";

const haggle = "/keyspaces/trips/workflows/haggle";
const purchase = "/keyspaces/trips/workflows/purchase";

export default async function (tools) {
  const {page, expect, has, press, show, untilGone, noFaults, fitsPhone, snap, attack} = tools;
  const {seen, step, open, choose, type, submit, done, input, valueIn, closeDialogs} = appTools(tools);
  const cluster = await startShop(tools);
  const showRun = (workflow, key) =>
    show(`workflows?workflow=${workflow}&keyspace=trips&run=${key}`).then(() => seen("#run h2", `${key} `));
  const start = trip => cluster.ask("POST", haggle, {trip});
  async function signal(kind, fields) {
    await open("Signal…", "#run");
    await choose("type", kind);
    await submit(fields);
  }
  async function report(kind, fields) {
    await open("Report task 1 of step 1");
    await choose("kind", kind);
    await submit(fields);
  }
  async function repeat() {
    await seen("dialog[open] .unknown", "The outcome is unknown");
    await press("Try again", "dialog[open]");
  }
  await tools.enter(cluster, "alice", "workflows?workflow=haggle&keyspace=trips");

  await step("a start whose response is lost starts one run, and opens it", async () => {
    await open("Start a run…");
    await seen("dialog[open] .part", "quotes int64");
    await snap("start");
    tools.loseResponse("POST", haggle);
    await submit({trip: "a"});
    await repeat();
    await done("The run a has started.");
    await seen("#run h2", "a running");
  });
  await step("a second start is told from the first, and does not suggest another key", async () => {
    await open("Start a run…");
    await submit({trip: "a", quotes: 5});
    await seen("dialog[open] .failed", "input");
    await submit({quotes: ""});
    await done("The run a had already started with this input.");
  });
  await step("a rejected signal is corrected, and the run shows the wait's winner and its status value", async () => {
    await signal("Offer", {price: 0});
    await seen("dialog[open] .failed", "Rejected: The price is too low.");
    expect((await valueIn("trip")) === "a", "the run's key is not filled in");
    await noFaults("the signal's dialog");
    await submit({price: 4});
    await seen("dialog[open] pre", '"price": 4');
    await seen("#run .facts div", 'Status value{"price":4}');
    await seen("#run tr", "won by Offer");
  });
  await step("an open task shows its token, and a heartbeat's progress is shown as text", async () => {
    const [{task}] = (await cluster.ask("GET", `${haggle}/run?key=a`)).steps[0].tasks;
    await seen("#run .token", task);
    await report("heartbeat", {text: attack});
    await done("The heartbeat is recorded.");
    await seen("#run td", `Progress: ${attack}`);
    expect(!(await has("img")), "the progress became an element");
    await noFaults("a run with an open task");
    await snap("run");
    await fitsPhone();
  });
  const token = await page.$eval("#run .token", cell => cell.textContent);
  await step("a token with one character changed is refused", async () => {
    await open("Report a task…");
    await submit({task: token.slice(0, 9) + (token[9] === "0" ? "1" : "0") + token.slice(10), result: '{"price": 1}'});
    await seen("dialog[open] .failed", "token");
  });
  await step("a signal arrives once, although its answer is lost and it is awaited again", async () => {
    tools.loseResponse("POST", "/signals/Offer");
    await signal("Offer", {price: 5});
    await repeat();
    await seen("dialog[open] h2", "The response to Offer is pending");
    await cluster.ask("POST", `${haggle}/tasks`, {task: token, result: {price: 9}});
    await submit();
    await seen("dialog[open] pre", '"price": 9');
    const offers = (await cluster.ask("GET", `${haggle}/run?key=a`)).steps.filter(one => one.step.startsWith("receive"));
    expect(offers.length === 3, `the run has received ${offers.length} offers`);
  });
  await step("a report for an ended run says that it has no effect", async () => {
    for (const kind of ["heartbeat", "failure"]) {
      await open("Report a task…");
      await choose("kind", kind);
      await submit({task: token});
      await seen("dialog[open] .failed", "no longer waits");
      await closeDialogs();
    }
  });
  await step("an ended run is erased, and a lost response does not turn that into an error", async () => {
    await open("Erase…", "#run");
    tools.loseResponse("POST", "/erase");
    await submit();
    await repeat();
    await done("The run is erased.");
    await untilGone(30, "#run");
    await seen("#runs", "No run matches.");
  });
  await step("a signal starts its run, and a task's typed result keeps all 64 bits", async () => {
    await open("Send a signal…");
    await type({trip: "b", price: 2});
    await page.click(input("start"));
    await page.locator("dialog[open] [data-form=input] [aria-label=trip]").fill("b");
    await submit();
    await seen("dialog[open] pre", '"price": 2');
    await closeDialogs();
    await press("b", "#runs");
    tools.loseResponse("POST", "/tasks");
    await report("result", {price: "9007199254740993"});
    await repeat();
    await done("The result is reported.");
    await seen("#run .facts div", "Result9007199254740993");
    await seen("#run td", '{"price":9007199254740993}');
  });
  await step("a task's failure is shown, and a rejection ends the task", async () => {
    await Promise.all(["c", "d"].map(start));
    await showRun("haggle", "c");
    await report("failure", {text: attack});
    await done("The failure is reported.");
    await seen("#run td", `last failure: ${attack}`);
    await showRun("haggle", "d");
    await report("rejection", {text: "sold out"});
    await done("The rejection is reported.");
    await seen("#run td", "rejected: sold out");
  });
  await step("a step that is being cancelled is marked, and the heartbeat learns of it", async () => {
    await start("e");
    // A task that no worker has would be cancelled at once.
    for (let number = 1, task; !task; ++number) {
      const {tasks} = await cluster.ask("POST", `${haggle}/claim`, {type: "GetQuote", worker: "w", number, slots: 8});
      task = tasks.find(one => one.key === "e")?.task;
      if (task) await cluster.ask("POST", `${haggle}/tasks`, {task, deferred: true});
      expect(number < 1000, "the queue has no task of the run");
    }
    await showRun("haggle", "e");
    await report("heartbeat", {text: "3 of 7"});
    await done("The heartbeat is recorded.");
    await signal("Confirm");
    await done("The run e has the signal.");
    await seen("#run td", "being cancelled");
    await report("heartbeat", {text: "4 of 7"});
    await done("has cancelled the task");
  });
  await step("a stopped run continues once its data is corrected, and shows its status text", async () => {
    await cluster.ask("POST", purchase, {order: "o1", item: "lamp"});
    await showRun("purchase", "o1");
    await seen("#run h2", "stopped");
    await cluster.ask("POST", "/keyspaces/trips/actors/stock/Restock", {item: "lamp", amount: 1});
    await open("Retry…", "#run");
    await submit();
    await done("The run was retried. It stops again if the cause remains.");
    await seen("#run .facts div", "Status textunpaid");
  });
  await step("a cancelled run that is stopped says so, warns before a retry, and can be terminated", async () => {
    await cluster.ask("POST", purchase, {order: "o2", item: "desk"});
    await showRun("purchase", "o2");
    await seen("#run h2", "stopped");
    await open("Cancel…", "#run");
    await submit();
    await done("“stopped, cancel requested”");
    for (const where of ["#runs td", "#run h2"]) await seen(where, "stopped, cancel requested");
    await open("Retry…", "#run");
    await seen("dialog[open] .warn", "end as cancelled");
    await closeDialogs();
    await open("Terminate…", "#run");
    await submit({reason: "sold & gone"});
    await done("“terminated”");
    await seen("#run .facts div", "sold & gone");
  });
  await step("a start that is left while the node is frozen does not disturb the next dialog", async () => {
    await open("Start a run…");
    await type({order: "frozen"});
    await cluster.control("freeze");
    try {
      await submit();
      await press("Cancel", "dialog[open]");
      await seen("#notice", "may still take effect");
      await open("Send a signal…");
      await type({order: "draft"});
    } finally {
      await cluster.control("resume");
    }
    await seen("#runs th", "frozen");
    expect((await valueIn("order")) === "draft" && (await has("#run h2", "o2")), "the draft or the selection is lost");
  });
  await step("a schedule is created, changed from its present rule, and cancelled", async () => {
    await show("workflows?workflow=timetable");
    await seen("#runs", "No run matches.");
    await open("Start a run…");
    await submit({argument: "first"});
    await done("The run daily has started.");
    await seen("#run .facts", '"next_ms"');
    await signal("quorate::change_schedule", {"rule.cron": "0 7 * * *"});
    for (const part of ['"cron": "0 7 * * *"', '"argument": "first"']) await seen("dialog[open] pre", part);
    await closeDialogs();
    await open("Cancel…", "#run");
    await submit();
    await done("“cancelled”");
    // A schedule is not retained, so that its name is free at once.
    await seen("#runs", "No run matches.");
    await press("Close", "#run");
    await untilGone(30, "#run");
  });
}
