// SPDX-License-Identifier: BSD-3-Clause
// Checks the forms that are made from schemas, with the actor of tests/scenarios/actor_node/kinds.cpp that returns its message.
import {appTools} from "./app_tools.mjs";

export default async function (tools) {
  const {page, expect, has, press, noFaults, fitsPhone, snap, attack} = tools;
  const {seen, step, open, choose, type, submit, input, valueIn, done} = appTools(tools);
  const cluster = await tools.startCluster({program: "tests/scenarios/actor_node/kinds_node"});
  await tools.enter(cluster, "alice", "actors");

  const inDialog = name => press(name, "dialog[open]");
  const tick = name => page.click(input(name));
  const problemOf = name => page.$eval(input(name), field => field.validationMessage);
  async function compose(message) {
    await open("Send a message to mirror");
    await choose("type", message);
    await seen("dialog[open] .typed legend", message.replace("::", "."));
  }
  /** Sends the query, and checks that its response has these parts. */
  async function returns(...parts) {
    await submit();
    await seen("dialog[open] pre");
    const response = await page.$eval("dialog[open] pre", pre =>
      pre.textContent.replace(/\n */g, "").replaceAll('": ', '":'),
    );
    for (const part of parts) expect(response.includes(part), `${part} is not in ${response}`);
  }

  await step("a form names each field and its type, and what is left alone keeps its default", async () => {
    await compose("kinds::Everything");
    const labels = [
      "tiny int8",
      "larger uint64",
      "paint enum",
      "by_name map from string to kinds.Credit",
      "limit optional int32",
    ];
    for (const label of labels) await seen("dialog[open] .part > div", label);
    await noFaults("a form with every kind of field");
    await fitsPhone();
    await returns('"flag":true', '"text":"none"', '"paint":"green"', '"numbers":[1,2]', '"limit":10', '"delay":900');
  });
  await step("each kind of a struct's field arrives as it was entered", async () => {
    await compose("kinds::Everything");
    await type({large: "-9223372036854775807", larger: "18446744073709551615", real: "2.5e-3", text: `${attack}\n"`});
    await choose("paint", "red");
    for (const name of ["flag", "Set limit", "Set credit", "Set pair", "Set choice", "Set root"]) await tick(name);
    for (const name of [
      "Remove numbers[0]",
      "Add to numbers",
      "Add to by_name",
      "Add to root.folders",
      "base64 for pair[1]",
    ])
      await inDialog(name);
    await choose("type of choice", "3");
    await type({
      "numbers[1]": 5,
      "by_name[0][0]": "a",
      "by_name[0][1].amount": 3,
      "pair[0]": 4,
      "pair[1]": "/w==",
      "choice.amount": 8,
    });
    await type({"root.folders[0].name": "inner"});
    await snap("form");
    await returns(
      '"flag":false',
      '"large":-9223372036854775807,"larger":18446744073709551615',
      `"real":0.0025,"text":${JSON.stringify(`${attack}\n"`)}`,
      '"paint":"red"',
      '"numbers":[2,5]',
      '"pair":[4,{"base64":"/w=="}],"by_name":[["a",{"amount":3}]]',
      '"limit":null,"credit":{"amount":7}',
      '"@choice-type":"kinds::Debit"',
      '"choice":{"amount":8}',
      '"folders":[{"name":"inner"',
    );
    expect(!(await has("img")), "a text became an element");
    expect((await valueIn("larger")) === "18446744073709551615", "the form of a query is lost");
  });
  await step("so does each kind of a Protobuf message's field", async () => {
    await compose("kinds.Record");
    await seen("dialog[open] .part > div", "at most one of mail, phone");
    for (const name of ["Add to children", "Add to totals", "Add to totals", "Add to extra"]) await inDialog(name);
    await type({larger: "18446744073709551614", real: "NaN", data: "AP8=", "children[0].phone": 5, delay: "1.5s"});
    await type({
      "key of totals[0]": "__proto__",
      "totals[0]": "9007199254740993",
      "key of totals[1]": "__proto__",
      "totals[1]": 1,
    });
    expect((await problemOf("key of totals[1]")).includes("Another entry"), "two entries may have one key");
    await inDialog("Remove totals[1]");
    await type({"key of extra[0]": "a", "extra[0]": "[true]"});
    await choose("state", "DONE");
    const parts = ['"larger":"18446744073709551614"', '"real":"NaN"', '"data":"AP8="', '"state":"DONE"', '"phone":5'];
    await returns(...parts, '"totals":{"__proto__":"9007199254740993"}', '"delay":"1.500s"', '"extra":{"a":[true]}');
  });
  await step("a number that is malformed or out of range is not sent", async () => {
    await compose("kinds::Everything");
    for (const [name, text, problem] of [
      ["tiny", "128", "from -128 to 127"],
      ["larger", "18446744073709551616", "from 0 to 18446744073709551615"],
      ["count", "1.5", "Enter an integer"],
      ["real", "1,5", "Enter a number"],
    ]) {
      await type({[name]: text});
      expect((await problemOf(name)).includes(problem), `${text} is accepted for ${name}`);
    }
  });
  await step("the switch to JSON and back loses nothing, and refuses what the fields cannot show", async () => {
    await compose("kinds::Everything");
    await type({larger: "18446744073709551615"});
    await inDialog("Edit as JSON");
    expect((await valueIn("message")).includes('"larger": 18446744073709551615'), "the JSON has lost digits");
    for (const [message, problem] of [
      ["{large", "not valid JSON"],
      ['{"root":{"folders":[{"nmae":"x"}]}}', "message.root.folders[0].nmae"],
    ]) {
      await type({message});
      await inDialog("Edit as fields");
      await seen("dialog[open] .failed", problem);
    }
    await type({message: '{"large":9007199254740993,"choice":{"amount":1},"@choice-type":"kinds::Debit"}'});
    await inDialog("Edit as fields");
    expect((await valueIn("type of choice")) === "3", "the variant has another alternative");
    await returns('"large":9007199254740993', '"@choice-type":"kinds::Debit"');
  });
  await step("a draft survives Escape, and Enter sends it", async () => {
    await compose("kinds::Debit");
    await type({amount: 12});
    await page.keyboard.press("Escape");
    await open("Send a message to mirror");
    expect((await valueIn("amount")) === "12", "the draft is lost");
    await page.focus(input("amount"));
    await page.keyboard.press("Enter");
    await done("kinds::Debit was executed.");
  });
  await step("a message with an odd name is sent", async () => {
    await open("Send a message to mirror");
    await choose("type", '<b>{name}?#% "*\\');
    await seen("dialog[open]", "It has no fields.");
    await returns('"odd"');
  });
  await step("a pool is called, and a lost response is not said to be safe to repeat", async () => {
    await tools.show("pools");
    await open("Call converter");
    tools.loseResponse("POST", "/pools/converter");
    await submit({amount: 4});
    await seen("dialog[open] .unknown", "The outcome is unknown");
    expect(!(await has("dialog[open] .unknown", "safe")), "it promises a single execution");
    await inDialog("Try again");
    await seen("dialog[open] pre", '"amount": -4');
  });
  await step("without the description, a message is sent as JSON", async () => {
    tools.failRequests("/openapi.json");
    await tools.enter(cluster, "alice", "actors");
    await open("Send a message to mirror");
    await type({message: '{"tiny": 3}'});
    await returns('"tiny":3');
  });
}
