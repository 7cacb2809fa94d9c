// SPDX-License-Identifier: BSD-3-Clause
// Browses and edits keys on real nodes. The keyspace "users" exists, and an administrator is logged in.
import {deepStrictEqual as same} from "node:assert";

const base64 = bytes => Buffer.from(bytes, "latin1").toString("base64");

function keyTools({page, ask, press, show, until, untilSeen, untilGone}) {
  const txn = async success => JSON.parse(await ask("POST", "/txn", JSON.stringify({success})));
  const tools = {
    put: (keys, value = "v") => txn(keys.map(key => ({put: {key_base64: base64(key), value_base64: base64(value)}}))),
    get: async key => (await txn([{get: {key_base64: base64(key)}}])).responses[0].get.entries[0],
    untilListed: names =>
      until(
        `the rows ${names}`,
        30,
        wanted => [...document.querySelectorAll(".keys tbody th")].map(cell => cell.textContent).join("|") === wanted,
        names.join("|"),
      ),
    follow: name => page.$$eval(".browser a", (links, n) => links.find(link => link.textContent === n).click(), name),
    untilOpen: key =>
      until(`the key ${key}`, 30, k => document.querySelector("article:has(pre) h3")?.textContent === k, key),
    async open(key, keyspace = "") {
      await show(`data?${new URLSearchParams({keyspace, key})}`);
      await tools.untilOpen(key);
    },
    type: (name, text) => page.$eval(`dialog [name=${name}]`, (field, value) => Object.assign(field, {value}), text),
    async confirm(button) {
      await press(button, "dialog");
      await untilGone(30, "dialog");
    },
    async refused(button, reason) {
      await press(button, "dialog");
      await untilSeen(30, "dialog [role=alert]", reason);
    },
  };
  return tools;
}

async function checkFolders({page, check, expect, press, show, untilSeen, snap}, keys) {
  await check("folders have pages, and the content of subfolders is skipped", async () => {
    const names = Array.from({length: 1000}, (_, i) => `${1000 + i}`);
    for (let i = 0; i < names.length; i += 100) await keys.put(names.slice(i, i + 100).map(name => `app/jobs/${name}`));
    await keys.put(["app/", "app//x", "app/jobs", "app/jobs.old", "app/jobs0"]);
    let requests = 0;
    page.on("request", request => {
      if (request.url().includes("/kv?prefix=app/")) ++requests;
    });
    await show("data?prefix=app/");
    const top = ["(the folder's own key)", "/", "jobs", "jobs.old", "jobs/", "jobs0"];
    await keys.untilListed(top);
    expect(requests === 2, `the listing took ${requests} requests`);
    await keys.follow("jobs/");
    await keys.untilListed(names.slice(0, 50));
    await press("Next page");
    await keys.untilListed(names.slice(50, 100));
    await page.goBack();
    await keys.untilListed(names.slice(0, 50));
    await keys.follow("app/");
    await keys.untilListed(top);
    await keys.follow("jobs");
    await keys.untilOpen("app/jobs");
    await snap("keys");
  });
  await check("binary, invisible and URL-like keys are told apart, and each opens", async () => {
    const long = "k".repeat(4092);
    const shown = [
      ["\0", "\\x00"],
      ["#?&+ %2F@", "#?&+ %2F@"],
      ["\\xff", "\\\\xff"],
      [long, `${long.slice(0, 200)}…`],
      ["\xc2\xa0", "\\xc2\\xa0"],
      ["\xc3\xa9", "é"],
      ["\xe2\x80\xaeab", "\\xe2\\x80\\xaeab"],
      ["\xff", "\\xff"],
    ];
    for (const [at, [key]] of shown.entries()) await keys.put([`\xfe\xff-/${key}`], `value ${at}`);
    await show("data?prefix=\\xfe\\xff-/");
    await keys.untilListed(shown.map(([, name]) => name));
    for (const [at, [, name]] of shown.entries()) {
      await keys.follow(name);
      await untilSeen(30, "article pre", `value ${at}`);
    }
  });
}

async function checkEdits({check, expect, ask, press}, keys) {
  await check("saving keeps a value's bytes, type, lease and expiry", async () => {
    const values = {"..": "\0\xff", crlf: "a\r\nb\r\n", mixed: "a\r\nb\n", bom: "\xef\xbb\xbf\n", empty: ""};
    for (const [key, value] of Object.entries(values)) await keys.put([key], value);
    const [, lease] = (await ask("POST", "/leases", '{"ttl_ms":3600000}')).match(/"id":"?(\d+)/);
    await ask("PUT", `/kv/leased?lease=${lease}`, '\n,"lease":1');
    await ask("PUT", "/kv/expiring?ttl_ms=3600000", "v");
    const lasting = ({version, mod_revision, ttl_ms, ...rest}) => ({...rest, expires: ttl_ms > 0});
    for (const key of [...Object.keys(values), "leased", "expiring"]) {
      const before = await keys.get(key);
      await keys.open(key);
      await press("Edit…");
      await keys.confirm("Save");
      const after = await keys.get(key);
      expect(after.version === 2, `${key} was not written`);
      same(lasting(after), lasting(before));
    }
  });
}

async function checkConflicts({page, check, ask, press, untilSeen, snap, noFaults}, keys) {
  const path = "/keyspaces/users/kv/eu/ada";
  await check("a key is created in a keyspace, but not over an existing one", async () => {
    await ask("PUT", "/keyspaces/users/kv/us/grace", "first");
    await page.select("select[name=keyspace]", "users");
    await keys.untilListed(["us/"]);
    await press("New key…");
    await keys.type("key", "us/grace");
    await keys.refused("Create", "already exists");
    await keys.type("key", "eu/ada");
    await keys.type("value", "née Byron");
    await page.select("dialog select", "hex");
    await keys.refused("Create", "not hexadecimal");
    await page.select("dialog select", "text");
    await keys.confirm("Create");
    await keys.untilListed(["eu/", "us/"]);
    same(await ask("GET", path), "née Byron");
  });
  await check("an edit or deletion does not overwrite a concurrent change", async () => {
    await keys.untilOpen("eu/ada");
    await press("Edit…");
    await keys.type("value", "mine");
    await ask("PUT", path, "theirs");
    await keys.refused("Save", "was changed in revision");
    await untilSeen(30, "dialog pre", "theirs");
    same(await ask("GET", path), "theirs");
    await snap("conflict");
    await noFaults("a conflict");
    await keys.confirm("Overwrite");
    same(await ask("GET", path), "mine");
    await untilSeen(30, "article pre", "mine");
    await press("Delete…");
    await ask("PUT", path, "newer");
    await keys.refused("Delete", "has changed");
    await keys.confirm("Cancel");
    await untilSeen(30, "article pre", "newer");
    await press("Delete…");
    await keys.confirm("Delete");
    await keys.untilListed(["us/"]);
  });
}

async function checkRestrictedUser({check, ask, press, show, untilSeen, logIn, refusing}, keys) {
  await check("a restricted user sees only the permitted keys, and cannot change them", async () => {
    const grants = ["app/jobs/", "crlf"].map(prefix => ({verbs: ["read"], service: "key_value", prefix}));
    await ask("PUT", "/access/roles/jobs", JSON.stringify({grants}));
    await ask("PUT", "/access/users/bob", JSON.stringify({password: "jobs only", roles: ["jobs"]}));
    await refusing(async () => {
      await press("Log out");
      await logIn("jobs only", "bob");
      await show("data");
      await keys.untilListed(["app/", "crlf"]);
      await keys.follow("app/");
      await keys.untilListed(["jobs/"]);
      await keys.open("crlf");
      await press("Edit…");
      await keys.refused("Save", "user/bob");
      await keys.confirm("Cancel");
      await show("data?keyspace=users");
      await untilSeen(30, ".browser [role=alert]", "user/bob");
      await press("Log out");
      await logIn();
      await keys.untilListed(["us/"]);
    });
  });
}

export async function checkKeys(tools) {
  for (const group of [checkFolders, checkEdits, checkConflicts, checkRestrictedUser]) await group(tools, keyTools(tools));
  await tools.show("cluster");
}
