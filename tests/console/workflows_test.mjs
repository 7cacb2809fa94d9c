// SPDX-License-Identifier: BSD-3-Clause
// Checks the tab "Workflows" with scripted responses.

export async function checkWorkflows({page, check, expect, has, noFaults, attack}) {
  await check("a node without workflows has no tab for them", async () => {
    expect((await page.$('nav a[href="#workflows"]')) === null, "the tab is shown");
  });
  const open = {step: "receive Pay", began_ms: 1, waited_ms: 72_000, outcomes: []};
  const asked = {step: "ask Take", began_ms: 1, waited_ms: 0, ended_ms: 1, outcomes: [{status: "ok", result: attack}]};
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
      const props = {workflows: [{name: "w", keyspace: "k"}], view: {keyspaces: []}, mayChange: true};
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
      "/keyspaces/k/workflows/w/run?key=%ff%26": {...run, steps: [asked, open]},
      "/keyspaces/k/workflows/w/retry?key=%ff%26": run,
      "/keyspaces/k/workflows/w/runs?limit=25&from=&status=stopped&prefix=": {runs: [run], next: "62"},
      "/keyspaces/k/workflows/w/runs?limit=1000&from=&status=stopped&prefix=": {runs: [run], next: "62"},
      "/keyspaces/k/workflows/w/runs?limit=1000&from=62&status=stopped&prefix=": {runs: [{...run, key: "b"}], next: null},
      "/keyspaces/k/workflows/w/retry?key=b": run,
    },
  );
  await check("a run with a binary key shows its steps, and its texts stay text", async () => {
    await (await page.waitForSelector("#runs tbody button")).click();
    await page.waitForSelector("#run");
    const text = await page.$eval("#run", section => section.textContent);
    for (const part of ["\\xff&", `Reason: ${attack}`, "ask Take", "1 min 12 s", "Cancel", "Retry"])
      expect(text.includes(part), `${part} is not in ${text}`);
    expect(!(await has("img")), "a text became an element");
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
