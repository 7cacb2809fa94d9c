// SPDX-License-Identifier: BSD-3-Clause
// Checks the tab "Entities" with scripted responses, and then on a node with the program of
// tests/scenarios/actor_node/inspection.hpp.

const shelves = "/keyspaces/shelves/actors/shelves";

/** Returns the steps that both checks take, with the mouse and the keyboard. */
function stepsOf({page, untilSeen}) {
  const seen = (selector, text) => untilSeen(15, selector, text);
  const submit = () => page.locator("dialog footer button:not([type=button])").click();
  return {
    seen,
    submit,
    click: (within, name) => page.locator(`${within} button::-p-text(${JSON.stringify(name)})`).click(),
    draft: () => page.$eval("dialog textarea", field => field.value),
    async open(label) {
      await page.locator(`#entity button[aria-label^="${label}"]`).click();
      await page.waitForSelector("dialog[open]");
    },
    async save(text) {
      await page.$eval("dialog textarea", field => field.select());
      await page.focus("dialog textarea");
      await page.keyboard.sendCharacter(text);
      await submit();
    },
  };
}

export async function checkExactEntities(tools) {
  const {page, check, expect, has, untilGone} = tools;
  const {seen, click, open, draft, save} = stepsOf(tools);
  await check("a node without actors has no tab for entities", async () => {
    expect(!(await has('nav a[href="#entities"]')), "the tab is shown");
  });
  const value = String.raw`{"value":[18446744073709551615,1.0,{},[]],"text":"\"value\": {,\\"}`;
  const row = `{"name":"value","entry":-9007199254740993,"entry_base64":"AQ==","version":"01","value":${value}}`;
  await page.evaluate(
    async responses => {
      const usual = window.fetch;
      window.fetch = async (path, options) => {
        if (options?.method === "PUT") window.sent = options.body;
        return path in responses ? new Response(responses[path]) : usual(path, options);
      };
      const {html, render} = await import("/console/preact-htm.js");
      const {Entities} = await import("/console/entities.js");
      const {Dialog, onDialog} = await import("/console/actions.js");
      const props = {actors: [{name: "a"}], workflows: [], view: {keyspaces: []}, grants: [], mayChange: true};
      const show = dialog =>
        render(
          html`<${Entities} ...${props} />${dialog && html`<${Dialog} ...${dialog} close=${() => show(null)} />`}`,
          document.querySelector("body > main"),
        );
      onDialog(show);
      show(null);
    },
    {
      "/actors/a/entities?limit=25&from=&prefix=": '{"entities":[{"key_base64":"/yY="}],"next":null}',
      "/actors/a/entity?key=%ff%26&limit=50&from=": `{"rows":[${row}],"timers":[],"next":null}`,
      "/actors/a/entity?key=%ff%26": "{}",
    },
  );
  await check("an entity with a binary key is shown and corrected with all 64 bits of its integers", async () => {
    await click("#entities", "&");
    await seen("#entity td", value);
    await seen("#entity td", "-9007199254740993");
    await open("Correct");
    await save((await draft()).replace("615", "613"));
    await untilGone(15, "dialog");
    const sent = (await page.evaluate(() => window.sent)).replace(/\n */g, "").replaceAll(/(?<!\\)": /g, '":');
    expect(sent === `{"name":"value","entry_base64":"AQ==","version":"01","value":${value.replace("615", "613")}}`, sent);
  });
}

export async function checkEntities(tools) {
  const {page, check, expect, ask, control, logIn, has, untilGone, noFaults, snap, attack, address} = tools;
  const {seen, submit, click, open, draft, save} = stepsOf(tools);
  const send = (message, body) => ask("POST", `${shelves}/${message}`, JSON.stringify(body));
  const rowOf = async name => JSON.parse(await ask("GET", `${shelves}/entity?key=a`)).rows.find(row => row.name === name);
  const keys = () => page.$$eval("#entities tbody th", cells => cells.map(cell => cell.textContent));
  /** A failed check must not leave its dialog in the way of the next one. */
  async function step(what, how) {
    await check(what, how);
    await page.keyboard.press("Escape");
    await untilGone(15, "dialog");
  }
  async function list(prefix) {
    await page.$eval("input[name=prefix]", field => field.select());
    await page.type("input[name=prefix]", prefix);
    await click("main", "List");
  }

  await control("start", "entities");
  await page.goto(`${address}/console/`);
  await logIn();
  await page.locator('nav a[href="#entities"]').click();
  const numbered = Array.from({length: 55}, (_, number) => `k${number + 10}`);
  await Promise.all(numbered.map(shelf => send("Dust", {shelf})));
  await Promise.all(numbered.map(title => send("Shelve", {shelf: "many", title})));
  await send("Shelve", {shelf: attack, title: attack});
  await send("Shelve", {shelf: "a", title: "Emma", place: -2});
  await send("Dust", {shelf: "a"});
  await page.select("select[name=root]", shelves);

  await step("the keys of a prefix are listed in pages, across shards", async () => {
    await list("k");
    await untilGone(15, "#entities tr:nth-child(26)");
    await seen("#entities", "k34");
    const listed = await keys();
    for (const last of ["k59", "k64"]) {
      await click("#entities", "Next page");
      await seen("#entities", last);
      listed.push(...(await keys()));
    }
    expect(`${listed}` === `${numbered}`, `the keys are ${listed}`);
    expect(!(await has("#entities button", "Next page")), "the last page has a next one");
    await click("#entities", "First page");
    await seen("#entities", "k10");
  });
  await step("an entity's rows come in pages", async () => {
    await list("m");
    await click("#entities", "many");
    await seen("#entity td", '["k10",0]');
    await click("#entity", "Next page");
    await seen("#entity td", '["k64",0]');
  });
  await step("an entity's key, entries, values and timers stay text", async () => {
    await list("<");
    await click("#entities", "<img");
    await seen("#entity h2", attack);
    for (const table of ["rows", "timers"]) await seen(`#entity .${table} td`, attack);
    await open("Correct books");
    expect(!(await has("img")), "a text became an element");
  });
  await step("a value is corrected, after the node has refused a wrong field", async () => {
    await list("a");
    await seen("#entities tr:only-child th button", "a");
    await click("#entities", "a");
    await seen("#entity .timers td", '{"shelf":"a"}');
    await noFaults("an entity");
    await snap("entity");
    await open("Correct fees");
    await save("{amount");
    await seen("dialog .failed", "not valid JSON");
    await save('{"amuont": 7}');
    await seen("dialog .failed", "amuont");
    await save('{"amount": 7}');
    await seen("#notice", "The row was corrected.");
    await seen("#entity td", '"amount":7');
  });
  await step("a value that has changed meanwhile is shown, and overwritten only on request", async () => {
    await open("Correct dusted");
    await send("Dust", {shelf: "a"});
    await save("40");
    await seen("dialog .failed", "Not saved: the row has changed since you opened it.");
    await seen("dialog pre", "2");
    expect((await draft()) === "40" && (await rowOf("dusted")).value === 2, "the input or the other value is lost");
    await noFaults("a correction's conflict");
    await click("dialog", "Overwrite");
    await untilGone(15, "dialog");
    expect((await rowOf("dusted")).value === 40, "it was not overwritten");
  });
  await step("a row without a declared type is corrected as bytes", async () => {
    await open("Correct undeclared");
    await page.select("dialog [name=format]", "hex");
    await save("02 ff 41");
    await seen("#entity td", "\\x02\\xffA");
  });
  await step("a map's entry is erased, and a changed row only on request", async () => {
    await open("Erase books");
    await submit();
    await seen("#notice", "The row was erased.");
    expect(!(await rowOf("books")), "the entry is still there");
    await open("Erase dusted");
    await send("Dust", {shelf: "a"});
    await submit();
    await seen("dialog .failed", "Not erased: the row has changed");
    await seen("dialog pre", "41");
    await click("dialog", "Erase anyway");
    await untilGone(15, "dialog");
    expect(!(await rowOf("dusted")), "the value is still there");
  });
  await step("a row that was erased meanwhile is not created again", async () => {
    await open("Correct fees");
    const {name, version} = await rowOf("fees");
    await ask("PUT", `${shelves}/entity?key=a`, JSON.stringify({name, version, erase: true}));
    await submit();
    await seen("dialog .failed", "the row was erased");
    expect(!(await rowOf("fees")), "the row is back");
  });
  await step("a workflow's rows have no buttons, and fit a telephone", async () => {
    await ask("POST", "/workflows/delivery", JSON.stringify({shelf: "a", title: "Emma"}));
    await page.select("select[name=root]", "/actors/delivery");
    await untilGone(15, "#entity");
    await click("#entities", "a");
    await seen("#entity", "cannot be corrected");
    await seen("#entity td", "bytes");
    expect(!(await has("#entity td button")), "a row has a button");
    await page.setViewport({width: 390, height: 844});
    const more = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
    await page.setViewport({width: 1440, height: 1000});
    expect(more <= 0, `the tab is ${more} pixels too wide`);
  });
}
