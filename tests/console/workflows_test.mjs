// SPDX-License-Identifier: BSD-3-Clause
// Checks the tab "Workflows" with scripted responses, and then on a node with the workflows of
// tests/scenarios/actor_node/workflows.hpp.

export async function checkWorkflows({page, check, expect, has, noFaults, attack}) {
  await check("a node without workflows has no tab for them", async () => {
    expect((await page.$('nav a[href="#workflows"]')) === null, "the tab is shown");
  });
  const open = {step: "receive Pay", began_ms: 1, waited_ms: 72_000, outcomes: []};
  const asked = {step: "ask Take", began_ms: 1, waited_ms: 0, ended_ms: 1, outcomes: [{status: "ok", result: attack}]};
  const progress = [
    {item: 0, text: "half"},
    {item: 2, text_base64: "/w=="},
  ];
  const messages = [{item: 0, body: {box: "x".repeat(400), last: 1}, differs: true}];
  const tasks = {step: "perform Pack (3 times)", began_ms: 18_001, waited_ms: 36_000, progress, messages, outcomes: []};
  const problem = `The workflow throws an exception: ${attack}`;
  const race = {...asked, step: "wait for the first of step 1, step 2, ...", winner: 2, outcomes: []};
  const run = {key_base64: "/yY=", status: "stopped", reason: attack, started_ms: 1, waiting: open};
  await page.evaluate(
    async responses => {
      const usual = window.fetch;
      window.posted = [];
      window.fetch = async (path, options) => {
        if (options?.method === "POST") window.posted.push(path);
        return path in responses ? Response.json(responses[path]) : usual(path, options);
      };
      const {html, render} = await import("/console/preact-htm.js");
      const {Workflows} = await import("/console/workflows.js");
      const props = {workflows: [{name: "w", keyspace: "k", signals: []}], view: {keyspaces: []}, mayChange: true};
      const {Dialog, onDialog} = await import("/console/actions.js");
      const show = dialog =>
        render(
          html`<${Workflows} ...${props} />${dialog && html`<${Dialog} ...${dialog} close=${() => show(null)} />`}`,
          document.querySelector("body > main"),
        );
      onDialog(show);
      show(null);
    },
    {
      "/keyspaces/k/workflows/w/runs?limit=25&from=&status=&prefix=": {runs: [run], next: null},
      "/keyspaces/k/workflows/w/run?key=%ff%26&details=true": {...run, problem, steps: [asked, tasks, race, open]},
      "/keyspaces/k/workflows/w/retry?key=%ff%26": run,
      "/keyspaces/k/workflows/w/runs?limit=25&from=&status=stopped&prefix=": {runs: [run], next: "62"},
      "/keyspaces/k/workflows/w/runs?limit=1000&from=&status=stopped&prefix=": {runs: [run], next: "62"},
      "/keyspaces/k/workflows/w/runs?limit=1000&from=62&status=stopped&prefix=": {runs: [{...run, key: "b"}], next: null},
      "/keyspaces/k/workflows/w/retry?key=b": run,
      "/keyspaces/k/workflows/w/queues?limit=25&from=": {queues: [], next: null},
    },
  );
  await check("a run with a binary key shows its steps, and its texts stay text", async () => {
    await (await page.waitForSelector("#runs tbody button")).click();
    await page.waitForSelector("#run");
    const text = await page.$eval("#run", section => section.textContent);
    const steps = ["ask Take", "task 1: half; task 3: \\xff", "won by candidate 3", "1 min 12 s"];
    for (const part of ["\\xff&", `Reason: ${attack}`, ...steps, "Cancel", "Retry"])
      expect(text.includes(part), `${part} is not in ${text}`);
    expect(!(await has("img")), "a text became an element");
  });
  await check("the bars are to scale, and the exception and a long, changed question are shown", async () => {
    const bars = await page.$$eval("#run .bar", all => all.map(({style}) => `${style.left}+${style.width}`).join(" "));
    expect(bars === "0%+0% 25%+50% 0%+0% 0%+100%", `the bars are ${bars}`);
    expect(await has("#run p", `Problem: ${problem}`), "the exception is missing");
    expect(await has("#run .question .warn", "has sent something else"), "the question is not marked");
    await page.click("#run .question summary");
    expect(await has("#run details[open] pre", '"last":1}'), "the question's end is missing");
  });
  await check("axe finds nothing serious in the runs' tables", () => noFaults("the runs' tables"));
  /** Presses a button and confirms its dialog. Returns the keys that were sent. */
  async function confirm(button) {
    await (await page.waitForSelector(button)).click();
    await (await page.waitForSelector("dialog footer button.main")).click();
    await page.waitForSelector("dialog", {hidden: true});
    return page.evaluate(() => window.posted.splice(0).map(path => path.split("/retry?key=")[1]).join(" "));
  }
  await check("a run is retried from its dialog", async () => {
    const keys = await confirm("#run p button:last-child");
    expect(keys === "%ff%26", `it has retried ${keys}`);
  });
  await check("the stopped runs of all pages are retried at once", async () => {
    await page.select("select[name=status]", "stopped");
    const keys = await confirm("#all-runs button:last-child");
    expect(keys === "%ff%26 b", `it has retried ${keys}`);
  });
}

export async function checkWorkflowDialogs(tools) {
  const {page, check, expect, ask, control, logIn, has, untilSeen, untilGone, noFaults, snap, attack, address} = tools;
  const haggle = "/keyspaces/trips/workflows/haggle";
  const seen = (selector, text) => untilSeen(15, selector, text);
  const click = (within, name) => page.locator(`${within} button::-p-text(${JSON.stringify(name)})`).click();
  const submit = () => page.locator("dialog footer button:not([type=button])").click();
  const runOf = async key => JSON.parse(await ask("GET", `${haggle}/run?key=${key}`));
  const start = trip => ask("POST", haggle, JSON.stringify({trip, quotes: 0}));

  const tokens = new Map();
  let claims = 0;
  const claim = async fields =>
    JSON.parse(await ask("POST", `${haggle}/claim`, JSON.stringify({type: "GetQuote", worker: "w", number: ++claims, ...fields})));
  /** Returns the token of a run's first task. It takes tasks as a worker does, and defers them, so that no lease ends. */
  async function tokenOf(key) {
    for (const deadline = Date.now() + 15_000; !tokens.has(key); ) {
      expect(Date.now() < deadline, `the queue has no task of the run ${key}`);
      for (const task of (await claim({slots: 1})).tasks) {
        await ask("POST", `${haggle}/tasks`, JSON.stringify({task: task.task, deferred: true}));
        await claim({finished: [task.claim]});
        if (!tokens.has(task.key)) tokens.set(task.key, task.task);
      }
    }
    return tokens.get(key);
  }
  async function closeDialog() {
    await page.keyboard.press("Escape");
    await untilGone(15, "dialog");
  }
  /** A failed check must not leave its dialog in the way of the next one. */
  async function step(what, how) {
    await check(what, how);
    await closeDialog();
  }
  /** Pastes texts, or objects as JSON, into the dialog's fields, and submits it. */
  async function enter(fields) {
    for (const [name, value] of Object.entries(fields)) {
      await page.$eval(`dialog [name=${name}]`, field => field.select());
      await page.focus(`dialog [name=${name}]`);
      await page.keyboard.sendCharacter(typeof value === "string" ? value : JSON.stringify(value));
    }
    await submit();
  }
  async function open(button) {
    await click("main", button);
    await page.waitForSelector("dialog[open]");
  }
  async function signal(type, fields) {
    await open("Send a signal");
    await page.select("dialog [name=type]", type);
    await enter(fields);
  }
  async function report(key, kind, text) {
    const task = await tokenOf(key);
    await open("Report a task");
    await page.click(`dialog [value=${kind}]`);
    await enter({task, text});
  }

  await control("start", "workflows");
  await page.goto(`${address}/console/#workflows`);
  await logIn();
  await page.waitForSelector(`option[value="${haggle}"]`);
  await page.select("select[name=root]", haggle);

  await step("a run is started from JSON, and only once", async () => {
    await open("Start a run");
    await enter({input: "{trip"});
    await seen("dialog .failed", "The input is not valid JSON");
    await enter({input: {trip: "a", quotes: 0}});
    await seen("#notice", "The run a has started.");
    await open("Start a run");
    await enter({input: {trip: "a", quotes: 0}});
    await seen("dialog .failed", "already has a run");
  });
  await step("a rejected signal is corrected, and the run shows the wait's winner and its status value", async () => {
    await signal("Offer", {signal: {trip: "a", price: 0}});
    await seen("dialog .failed", "Rejected: The price is too low.");
    await noFaults("the signal's dialog");
    await snap("signal");
    await enter({signal: {trip: "a", price: 4}});
    await seen("dialog pre", '"price": 4');
    await closeDialog();
    await click("#runs", "a");
    await seen("#run p", 'Status value: {"price":4}');
    await seen("#run tr", "won by Offer");
    const first = await page.$$eval("#run tbody tr:first-child > *", cells => cells.map(cell => cell.textContent));
    expect(first[0] === "1" && first[1].startsWith("start perform"), `the first step is ${first}`);
  });
  await step("a heartbeat's progress is shown as text", async () => {
    await report("a", "heartbeat", attack);
    await seen("#notice", "The heartbeat is recorded.");
    await seen("#run td", `Progress: ${attack}`);
    expect(!(await has("img")), "the progress became an element");
  });
  await step("a signal arrives once, although its answer is lost and it is awaited again", async () => {
    await page.evaluate(() => {
      const usual = window.fetch;
      window.fetch = async (path, options) => {
        const response = await usual(path, options);
        if (options.method !== "POST") return response;
        window.fetch = usual;
        throw new TypeError("The response was lost.");
      };
    });
    await signal("Offer", {signal: {trip: "a", price: 5}});
    await seen("dialog .failed", "not responding");
    await submit();
    await seen("dialog h2", "The response to Offer is pending");
    await submit();
    await seen("dialog button", "Wait…");
    await seen("dialog button", "Wait again");
    await ask("POST", `${haggle}/tasks`, JSON.stringify({task: await tokenOf("a"), result: {price: 9}}));
    await submit();
    await seen("dialog pre", '"price": 9');
    const offers = (await runOf("a")).steps.filter(one => one.step.startsWith("receive"));
    expect(offers.length === 3, `the run has received ${offers.length} offers`);
    await seen("#run tr", "won by step 1");
  });
  await step("a heartbeat for an ended run says so", async () => {
    await report("a", "heartbeat", "late");
    await seen("dialog .failed", "no longer waits");
    await noFaults("the task's dialog");
    await snap("task");
  });
  await step("an ended run is erased", async () => {
    await click("#run", "Erase");
    await submit();
    await seen("#notice", "The run is erased.");
    await untilGone(15, "#run");
    await seen("#runs", "No run on this page matches.");
  });
  await step("a signal starts its run, and a task's result keeps all 64 bits", async () => {
    await signal("Offer", {signal: {trip: "b", price: 2}, input: {trip: "b", quotes: 0}});
    await seen("dialog pre", '"price": 2');
    await closeDialog();
    await report("b", "result", '{"price": 9007199254740993}');
    await seen("#notice", "The result is reported.");
    const end = await ask("GET", `${haggle}/result?key=b`);
    expect(end.includes("9007199254740993"), `the run has ended with ${end}`);
    await click("#runs", "b");
    await seen("#run p", "Result: 9007199254740993");
    await seen("#run td", '{"price":9007199254740993}');
  });
  await step("a task's failure is shown, and a rejection ends the task", async () => {
    await Promise.all(["c", "d"].map(start));
    await report("c", "failure", attack);
    await seen("#notice", "The failure is reported.");
    await click("#runs", "c");
    await seen("#run td", `last failure: ${attack}`);
    await report("d", "rejection", "sold out");
    await seen("#notice", "The rejection is reported.");
    await click("#runs", "d");
    await seen("#run td", "rejected: sold out");
  });
  await step("a step that is being cancelled is marked, and the heartbeat learns of it", async () => {
    await start("e");
    await report("e", "heartbeat", "3 of 7");
    await seen("#notice", "The heartbeat is recorded.");
    await signal("Confirm", {signal: {trip: "e"}});
    await seen("#notice", "The run e has the signal.");
    await click("#runs", "e");
    await seen("#run td", "being cancelled");
    await snap("run");
    await report("e", "heartbeat", "4 of 7");
    await seen("#notice", "has cancelled the task");
  });
  await step("the running runs of a prefix are cancelled at once", async () => {
    await Promise.all(["x1", "x2", "y"].map(start));
    await page.select("select[name=status]", "running");
    await page.type("input[name=prefix]", "x\n");
    await open("Cancel all");
    await submit();
    await seen("#notice", "Runs that have accepted it: 2.");
    const statuses = (await Promise.all(["x1", "x2", "y"].map(runOf))).map(run => run.status).join();
    expect(statuses === "cancelled,cancelled,running", `the runs are ${statuses}`);
  });
  await step("a schedule is created and changed from the templates, and cancelled", async () => {
    await page.reload();
    await page.waitForSelector(`option[value="${haggle}"]`);
    await page.select("select[name=root]", await page.$eval("option[value$=timetable]", option => option.value));
    await open("Start a run");
    await submit();
    await click("#runs", "daily");
    await seen("#run p", '"next_ms"');
    await open("Send a signal");
    await snap("schedule");
    const template = await page.$eval("dialog [name=signal]", field => field.value);
    await enter({signal: template.replace("0 6 * * *", "0 7 * * *")});
    await seen("dialog pre", '"cron": "0 7 * * *"');
    await closeDialog();
    await click("#run", "Cancel");
    await submit();
    await seen("#notice", 'The status of the run is now "cancelled".');
    // A schedule is not retained, so that its name is free at once.
    await seen("#runs", "No run on this page matches.");
  });
}
