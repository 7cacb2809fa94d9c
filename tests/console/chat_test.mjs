// SPDX-License-Identifier: BSD-3-Clause
// Two users of samples/chat talk in a browser while their node is killed. chat.py starts the nodes.
import assert from "node:assert/strict";
import {createRequire} from "node:module";

// Not `import`: that does not look into NODE_PATH, where run.sh has put the packages.
const puppeteer = createRequire(import.meta.url)("puppeteer-core");
const {page: pageUrl, tokens, nodes, control} = JSON.parse(process.env.QUORATE_CHAT ?? "");
const PATIENT = {timeout: 60_000, polling: 50};
const MARKUP = `<img src=x onerror="document.title='run'"><b>&amp;</b> id: 7`;

const browser = await puppeteer.launch({
  executablePath: process.env.QUORATE_CHROMIUM,
  headless: true,
  acceptInsecureCerts: true,
  args: ["--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage"],
});
const requested = [];

function submit(page, form, values) {
  return page.evaluate(
    (form, values) => {
      for (const [id, value] of Object.entries(values)) document.getElementById(id).value = value;
      document.getElementById(form).requestSubmit();
    },
    form,
    values,
  );
}

async function join(token, room = "lobby") {
  const page = await browser.newPage();
  page.on("request", request => requested.push(request.url()));
  await page.goto(pageUrl);
  await submit(page, "join", {nodes: nodes.join(" "), room, token});
  return page;
}

const waitForStatus = (page, text) =>
  page.waitForFunction(text => document.getElementById("status").textContent.includes(text), PATIENT, text);

async function messagesOf(page, count) {
  await page.waitForFunction(count => document.querySelectorAll("li").length >= count, PATIENT, count);
  return page.$$eval("li", items => items.map(item => [item.value, item.textContent]));
}

try {
  const members = [];
  for (const [name, token] of Object.entries(tokens)) {
    const page = await join(token);
    await waitForStatus(page, `Connected to ${nodes[0]}`);
    members.push({name, page, sent: []});
  }
  const say = (member, text) => {
    member.sent.push(`${member.name} ${text}`);
    return submit(member.page, "say", {text});
  };
  const [ada, bob] = members;
  await say(ada, MARKUP);
  await messagesOf(bob.page, 1);

  // The response to Ada's next post is lost after the room has taken it, so the page sends it again.
  await ada.page.evaluate(() => {
    const real = window.fetch;
    window.fetch = async (url, options) => {
      const response = await real(url, options);
      if (options.method !== "POST") return response;
      window.fetch = real;
      throw new TypeError("The response was lost.");
    };
  });
  for (let i = 0; i < 10; ++i) {
    await Promise.all(members.map(member => say(member, `message ${i}`)));
    if (i === 4) await fetch(`${control}/kill/n1`, {method: "POST"});
  }
  const count = ada.sent.length + bob.sent.length;
  await messagesOf(ada.page, count);
  await say(ada, "the end");

  const seen = await messagesOf(ada.page, count + 1);
  assert.deepEqual(seen.map(([number]) => number), Array.from({length: count + 1}, (_, i) => i + 1));
  for (const {name, page, sent} of members) {
    assert.deepEqual(seen.map(([, line]) => line).filter(line => line.startsWith(name)), sent);
    assert.deepEqual(await messagesOf(page, count + 1), seen);
    assert.equal(await page.$("li img, li i"), null);
  }

  // A latecomer gets the history, and the page can read the errors.
  assert.deepEqual(await messagesOf(await join(tokens.ada), count + 1), seen);
  await waitForStatus(await join(tokens.ada, "elsewhere"), "may not read");

  const post = fields =>
    ada.page.evaluate(
      async (url, token, body) =>
        (await fetch(url, {method: "POST", body, headers: {Authorization: `Bearer ${token}`}})).status,
      `${nodes[1]}/keyspaces/chat/actors/rooms/Post`,
      tokens.ada,
      JSON.stringify({room: "lobby", id: "forged", text: "hello", ...fields}),
    );
  assert.equal(await post({author: bob.name}), 400);
  assert.equal(await post({room: "elsewhere"}), 403);
  assert.ok(requested.every(url => Object.values(tokens).every(token => !url.includes(token))));
  console.log(`ok: ${seen.length} messages`);
} finally {
  await browser.close();
}
