// SPDX-License-Identifier: BSD-3-Clause
// Checks a run's timeline: of a real run, as an administrator and as a reader, and of a scripted one.
import {appTools, startShop} from "./app_tools.mjs";

const trace = "4bf92f3577b34da6a3ce929d0e0e4736";

function scriptedRun(attack) {
  const open = {step: "receive Pay", began_ms: 1, waited_ms: 72_000, outcomes: []};
  const asked = {step: "ask Take", began_ms: 1, waited_ms: 0, ended_ms: 1, outcomes: [{status: "ok", result: attack}]};
  const progress = [
    {item: 0, text: "half"},
    {item: 2, text_base64: "/w=="},
  ];
  const messages = [{item: 0, body: {box: "x".repeat(400), last: 1}, differs: true}];
  const tasks = {step: "perform Pack (3 times)", began_ms: 18_001, waited_ms: 36_000, progress, messages, outcomes: []};
  const race = {...asked, step: "wait for the first of step 1, step 2, ...", winner: 2, outcomes: []};
  const state = {status: "stopped", reason: attack, problem: `It throws: ${attack}`, attributes: {result: "kept"}};
  return {key_base64: "/yY=", ...state, started_ms: 1, waiting: open, steps: [asked, tasks, race, open]};
}

export default async function (tools) {
  const {page, check, expect, has, press, show, noFaults, snap, attack} = tools;
  const {seen, open, submit, done, script, unforbidden} = appTools(tools);
  const cluster = await startShop(tools, ["shelves"]);
  await tools.enter(cluster, "alice", "workflows?workflow=delivery");

  await check("a run has a bar, a question and a result for each step, and its trace ID", async () => {
    await page.evaluate(
      async (body, traceparent) => {
        const {ask} = await import("/console/node.js");
        await ask("/workflows/delivery", {method: "POST", body, headers: {traceparent}});
      },
      {shelf: "traced", title: attack},
      `00-${trace}-00f067aa0ba902b7-01`,
    );
    await press("traced", "#runs");
    await seen("#run h2", "completed");
    await seen("#run .facts div", `Trace ID${trace}`);
    await seen("#run tr:first-child .question", attack);
    await seen("#run tr:last-child .question", '{"shelf":"traced"}');
    await seen("#run tr:last-child td:last-child", `"00-${trace}`);
    const [first, second] = await page.$$eval("#run .bar.ok", bars => bars.map(bar => bar.getBoundingClientRect().left));
    expect(first <= second, `the bars begin at ${first} and ${second}`);
    expect(!(await has("img")), "a question became an element");
    await snap("timeline");
  });
  await check("a run with a binary key shows its steps to scale, and its texts stay text", async () => {
    const run = JSON.stringify(scriptedRun(attack));
    await script({"/runs": [200, `{"runs":[${run}],"next":null}`], "/(run|retry).key=%ff%26": [200, run]});
    await show("workflows?workflow=delivery&status=stopped");
    await press("\\xff&", "#runs");
    const steps = [
      "ask Take",
      "task 1: half; task 3: \\xff",
      "won by candidate 3",
      "1 min 12 s",
      "has sent something else",
    ];
    for (const part of ["\\xff&", `Reason${attack}`, `ProblemIt throws: ${attack}`, "result = kept", ...steps])
      await seen("#run", part);
    const bars = await page.$$eval("#run .bar", all => all.map(({style}) => `${style.left}+${style.width}`).join(" "));
    expect(bars === "0%+0% 25%+50% 0%+0% 0%+100%", `the bars are ${bars}`);
    await page.click("#run .question summary");
    expect(await has("#run details[open] pre", '"last":1}'), "the question's end is missing");
    expect(!(await has("img")), "a text became an element");
    await noFaults("a timeline");
  });
  await check("a retry that stops again says so", async () => {
    await open("Retry…", "#run");
    await page.click("dialog[open] [name=accept_changes]");
    await submit();
    await done("The run has stopped again.");
    const sent = `${await page.evaluate(() => window.sent)}`;
    expect(sent === "POST /workflows/delivery/retry?key=%ff%26&accept_changes=true", sent);
  });
  await check("a reader sees the timeline without its questions, and requests nothing that needs admin", () =>
    unforbidden(async () => {
      await cluster.addUser("rita", ["reader", "observer"]);
      await tools.enter(cluster, "rita", "workflows?workflow=delivery&run=traced");
      await seen("#run .bar");
      expect(!(await has("#run th", "Question")), "the questions have a column");
    }),
  );
}
