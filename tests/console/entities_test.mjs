// SPDX-License-Identifier: BSD-3-Clause
// Checks the tab "Entities" with the actor of tests/scenarios/actor_node/inspection.hpp.
import {appTools, startShop} from "./app_tools.mjs";

const shelves = "/keyspaces/shelves/actors/shelves";
const view = "entities?actor=shelves&keyspace=shelves";

export default async function (tools) {
  const {page, expect, has, press, show, fill, noFaults, fitsPhone, snap, attack} = tools;
  const {seen, step, open, choose, submit, done, lists, texts, valueIn, inView, script, unforbidden} = appTools(tools);
  const cluster = await startShop(tools, ["shelves"]);
  const send = (message, body) => cluster.ask("POST", `${shelves}/${message}`, body);
  const rowOf = async (name, key = "a") =>
    (await cluster.ask("GET", `${shelves}/entity?key=${key}`)).rows.find(row => row.name === name);
  const shows = keys => lists("#entities tbody th", keys);
  await tools.enter(cluster, "alice", view);

  await step("a value is added on an empty cluster, once although the response is lost", async () => {
    await seen("#entities", "No entity matches.");
    await open("Add a value…");
    await choose("collection", "1");
    tools.loseResponse("PUT", "/entity");
    await submit({key: "new", amount: 5});
    await press("Try again", "dialog[open]");
    await done("The value was added.");
    await seen("#entity td", '"amount":5');
    await shows(["new"]);
  });
  await step("adding does not replace a value", async () => {
    await open("Add a value…");
    await choose("collection", "1");
    await submit({amount: 6});
    await seen("dialog[open] .failed", "already has this value");
    expect((await rowOf("fees", "new")).value.amount === 5, "it was replaced");
  });
  await step("a map's entry is added with its typed key, and the actor sees it", async () => {
    await open("Add a value…");
    await seen("dialog[open] legend", "(string, int16)");
    await noFaults("the dialog that adds an entry");
    await snap("add");
    await submit({"entry[0]": "Emma", "entry[1]": -2, title: "Emma"});
    await done("The value was added.");
    await seen("#entity td", '["Emma",-2]');
    await open("Send a message to this entity");
    await choose("type", "Browse");
    expect((await valueIn("shelf")) === "new", "the key is not filled in");
    await submit({shelf: "other"});
    await seen("dialog[open] .failed", "does not have the key");
    await submit({shelf: "new"});
    await lists("dialog[open] pre", ["1"]);
  });

  const numbered = Array.from({length: 55}, (_, number) => `k${number + 10}`);
  await Promise.all(numbered.flatMap(name => [send("Dust", {shelf: name}), send("Shelve", {shelf: "many", title: name})]));
  await send("Shelve", {shelf: attack, title: attack});
  await send("Shelve", {shelf: "a", title: "Emma", place: -2});
  await send("Dust", {shelf: "a"});

  await step(
    "the keys of a prefix are listed in pages across shards, and a reload keeps the page and the entity",
    async () => {
      await fill("[name=prefix]", "k");
      await shows(numbered.slice(0, 25));
      for (const [link, first] of [
        ["Next page", 25],
        ["Next page", 50],
        ["Previous page", 25],
      ]) {
        await press(link, "#entities");
        await shows(numbered.slice(first, first + 25));
      }
      await page.setViewport({width: 390, height: 600});
      await press("k36", "#entities");
      await inView("#entity h2");
      await page.reload();
      await lists("#entities tr[aria-current]", ["k36"]);
      await seen("#entity th", "dusted");
    },
  );
  await page.setViewport({width: 1440, height: 1000});
  await step("an entity's rows come in pages", async () => {
    await show(`${view}&key=many`);
    await seen("#entity td", '["k10",0]');
    await press("Next page", "#entity");
    await seen("#entity td", '["k64",0]');
  });
  await step("an entity's key, entries, values and timers stay text", async () => {
    await press(attack, "#entities");
    await seen("#entity h2", attack);
    for (const table of ["rows", "timers"]) await seen(`#entity .${table} td`, attack);
    await open(`Correct books ${JSON.stringify([attack, 0])}`);
    expect((await valueIn("title")) === attack && !(await has("img")), "a text became an element");
  });
  await step("a value is corrected, after the node has refused a wrong field", async () => {
    await show(`${view}&prefix=a&key=a`);
    await seen("#entity .timers td", '{"shelf":"a"}');
    await noFaults("an entity");
    await snap("entity");
    await open("Correct fees");
    await press("Edit as JSON", "dialog[open]");
    await submit({value: '{"amuont": 7}'});
    await seen("dialog[open] .failed", "amuont");
    await submit({value: '{"amount": 7}'});
    await done("The row was corrected.");
    await seen("#entity td", '"amount":7');
  });
  await step("a value that has changed meanwhile is shown, and overwritten only on request", async () => {
    await open("Correct dusted");
    await send("Dust", {shelf: "a"});
    await submit({value: 40});
    await seen("dialog[open] .failed", "Not saved: the row has changed since you opened it.");
    await seen("dialog[open] pre", "2");
    expect(
      (await valueIn("value")) === "40" && (await rowOf("dusted")).value === 2,
      "the input or the other value is lost",
    );
    await noFaults("a correction's conflict");
    await press("Overwrite", "dialog[open]");
    await done("The row was corrected.");
    await lists("#entity .rows tr:nth-child(2) td:nth-of-type(2)", ["40"]);
  });
  await step("a row without a declared type is corrected as bytes", async () => {
    await open("Correct undeclared");
    await choose("format", "hex");
    await submit({value: "02 ff 41"});
    await seen("#entity td", "\\x02\\xffA");
  });
  await step("a map's entry is erased and restored", async () => {
    const before = await rowOf("books");
    await open('Erase books ["Emma",-2]');
    await submit();
    await done("The row was erased.");
    expect(!(await rowOf("books")), "the entry is still there");
    await open('Restore books ["Emma",-2]');
    await submit();
    await done("The row was restored.");
    expect(JSON.stringify(await rowOf("books")) === JSON.stringify(before), "the entry is another");
  });
  await step("a changed row is erased only on request", async () => {
    await open("Erase dusted");
    await send("Dust", {shelf: "a"});
    await submit();
    await seen("dialog[open] .failed", "Not erased: the row has changed");
    await seen("dialog[open] pre", "41");
    await press("Erase anyway", "dialog[open]");
    await done("The row was erased.");
    await seen("#entity td", "erased");
    expect(!(await rowOf("dusted")), "the value is still there");
  });
  await step("a row that was erased meanwhile is created again only on request", async () => {
    await open("Correct fees");
    const {name, version} = await rowOf("fees");
    await cluster.ask("PUT", `${shelves}/entity?key=a`, {name, version, erase: true});
    await submit({amount: 8});
    await seen("dialog[open] .failed", "the row was erased");
    expect(!(await rowOf("fees")), "the row is back");
    await press("Create again", "dialog[open]");
    await seen("#entity td", '"amount":8');
  });
  await step("a workflow's rows have no buttons, and fit a telephone", async () => {
    await cluster.ask("POST", "/workflows/delivery", {shelf: "a", title: "Emma"});
    await page.select("select[name=actor]", "#entities?actor=delivery");
    await shows(["a"]);
    await press("a", "#entities");
    await seen("#entity", "cannot be corrected");
    await seen("#entity td", "bytes");
    expect(!(await has("#entity button")), "it has a button");
    await fitsPhone();
  });
  await step("an entity with a binary key is shown and corrected with all 64 bits of its integers", async () => {
    const value = String.raw`{"value":[18446744073709551615,1.0,{},[]],"text":"\"value\": {,\\"}`;
    const row = `{"name":"value","entry":-9007199254740993,"entry_base64":"AQ==","version":"01","value":${value}}`;
    await script({
      "/entities": [200, '{"entities":[{"key_base64":"/yY="}],"next":null}'],
      "/entity.key=%ff%26": [200, `{"rows":[${row}],"timers":[],"next":null}`],
    });
    await show(view);
    await press("\\xff&", "#entities");
    await seen("#entity td", value);
    await open("Correct value -9007199254740993");
    await submit({value: (await valueIn("value")).replace("615", "613")});
    await done("The row was corrected.");
    const [sent] = (await page.evaluate(() => window.sent)).map(text =>
      text.replace(/\n */g, "").replaceAll(/(?<!\\)": /g, '":'),
    );
    expect(
      sent.endsWith(` {"name":"value","entry_base64":"AQ==","version":"01","value":${value.replace("615", "613")}}`),
      sent,
    );
  });
  await step("a reader with one prefix sees its keys, and may only query them", () =>
    unforbidden(async () => {
      await cluster.addUser("paul", [{verbs: ["read"], keyspace: "shelves", service: "actors", prefix: "shelves/k6"}]);
      await tools.enter(cluster, "paul", "entities");
      await shows(numbered.slice(50));
      await seen("main", "Only administrators");
      expect(!(await has("#entities tbody a")) && !(await has("main button", "Add a value")), "it offers what needs admin");
      await open("Send a message to shelves in shelves");
      expect(`${await texts("dialog[open] option")}` === "Browse (query)", "it offers commands");
      await submit({shelf: "k60"});
      await lists("dialog[open] pre", ["0"]);
    }),
  );
}
