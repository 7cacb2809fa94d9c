// SPDX-License-Identifier: BSD-3-Clause
// Checks a run's timeline, and what a user without `admin` sees and requests. It follows `checkEntities`, on its node.

const trace = "4bf92f3577b34da6a3ce929d0e0e4736";

export async function checkTimeline({page, check, expect, ask, logIn, has, untilSeen, noFaults, snap, attack}) {
  const seen = (selector, text) => untilSeen(15, selector, text);
  const click = (within, name) => page.locator(`${within} button::-p-text(${JSON.stringify(name)})`).click();
  const openTab = tab => page.locator(`nav a[href="#${tab}"]`).click();

  await check("a run has a bar, a question and a result for each step, and its trace ID", async () => {
    await page.evaluate(
      async (body, traceparent) => {
        const {ask} = await import("/console/node.js");
        await ask("/workflows/delivery", {method: "POST", body, headers: {traceparent}});
      },
      {shelf: "traced", title: attack},
      `00-${trace}-00f067aa0ba902b7-01`,
    );
    await openTab("workflows");
    await click("#runs", "traced");
    await seen("#run h2", "completed");
    await seen("#run p", `Trace ID: ${trace}`);
    await seen("#run tr:first-child .question", attack);
    await seen("#run tr:last-child .question", '{"shelf":"traced"}');
    await seen("#run tr:last-child td:last-child", `"00-${trace}`);
    const [first, second] = await page.$$eval("#run .bar.ok", bars => bars.map(bar => bar.getBoundingClientRect().left));
    expect(first <= second, `the bars begin at ${first} and ${second}`);
    expect(!(await has("img")), "a question became an element");
    await noFaults("a timeline");
    await snap("timeline");
  });
  await check("a reader sees keys and timelines, and requests nothing that needs admin", async () => {
    const password = "only reading";
    await ask("PUT", "/access/users/rita?wait=true", JSON.stringify({password, roles: ["reader", "observer"]}));
    await click("header", "Log out");
    const forbidden = [];
    page.on("response", response => {
      if (response.status() === 403 || /details=|\/entity\?/.test(response.url())) forbidden.push(response.url());
    });
    await logIn(password, "rita");
    await click("#runs", "traced");
    await seen("#run p", `Trace ID: ${trace}`);
    await seen("#run .bar");
    expect(!(await has("#run th", "Question")), "the questions have a column");
    await openTab("entities");
    await seen("main", "Only administrators");
    await page.select("select[name=root]", "/actors/delivery");
    await seen("#entities th", "traced");
    expect(!(await has("#entities th button")), "a key can be selected");
    expect(forbidden.length === 0, `it has requested ${forbidden}`);
  });
}
