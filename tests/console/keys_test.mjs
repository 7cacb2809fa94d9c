// SPDX-License-Identifier: BSD-3-Clause
// Browses and edits keys on a real node.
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
    async type(name, text) {
      await untilSeen(30, "dialog[open]");
      await page.$eval(`dialog[open] [name=${name}]`, (field, value) => Object.assign(field, {value}), text);
    },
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

async function checkText({check, expect, ask, has, fill, press, show, untilSeen, attack, page}) {
  await check("keys and log entries are text, whatever is in them", async () => {
    await ask("PUT", `/kv/${encodeURIComponent(attack)}`, attack);
    await ask("POST", "/append_log", JSON.stringify({key: attack, value: attack}));
    await show("data");
    await untilSeen(30, "section[aria-labelledby=entries] td", attack);
    await fill("input[name=key]", "<img");
    await press("List");
    await untilSeen(30, "section[aria-labelledby=keys] th", attack);
    await press("Read this key");
    await untilSeen(30, "article", "no such key");
    await untilSeen(30, ".keys th", attack);
    await page.click(".keys th a");
    await untilSeen(30, "article pre", attack);
    expect(!(await has("img")), "an element was made of it");
  });
  await check("the log's page is in the URL, and a long value can be seen whole", async () => {
    await ask("POST", "/append_log", {key: "long", value: `${"x".repeat(3000)}middle${"x".repeat(3000)}`});
    await fill("input[name=from]", "1");
    await press("Show");
    await page.reload();
    await untilSeen(30, "section[aria-labelledby=entries] details pre", "middle");
    expect(!(await has("section[aria-labelledby=entries] td", attack)), "the log starts at the first entry");
  });
}

async function checkFolders({page, check, expect, ask, press, show, until, untilSeen, snap, fitsPhone}, keys) {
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
    await page.reload();
    await press("Previous page");
    await keys.untilListed(names.slice(0, 50));
    await page.goBack();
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
      [long, long],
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
    await keys.follow(long);
    await untilSeen(30, "article pre", "value 3");
    await fitsPhone();
    await press("Delete…");
    await untilSeen(30, "dialog h2", long);
    await keys.confirm("Cancel");
  });
  await check("on a phone, the value of a key at the end of a page comes into view, and its row is marked", async () => {
    const viewport = page.viewport();
    await page.setViewport({width: 390, height: 700});
    await show("data?prefix=app/jobs/");
    await page.locator(".keys a[href$='key=app/jobs/1049']").click();
    await untilSeen(30, ".keys [aria-current]", "1049");
    await until("the value in view", 30, () => {
      const box = document.querySelector("article pre")?.getBoundingClientRect();
      return box?.top >= 0 && box.bottom <= innerHeight;
    });
    await page.setViewport(viewport);
  });
  await check("a folder of large values does not download them", async () => {
    for (const name of ["a", "b"]) await ask("PUT", `/kv/large/${name}`, "x".repeat(512 * 1024));
    const [response] = await Promise.all([page.waitForResponse(one => one.url().includes("prefix=large/")), show("data?prefix=large/")]);
    await untilSeen(30, ".keys .preview", "512 KiB");
    const {length} = await response.text();
    expect(length < 10_000, `the listing has ${length} bytes`);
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
    await page.select("dialog[open] select", "hex");
    await keys.refused("Create", "not hexadecimal");
    await page.select("dialog[open] select", "text");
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

async function checkRestrictedUsers(tools, keys, cluster) {
  const {check, expect, has, enter, press, show, untilSeen, loseResponse, refusing, requests, snap} = tools;
  const tabs = async (...names) => {
    for (const name of ["Cluster", "Keyspaces", "Data", "Access"])
      expect((await has(".top nav a", name)) === names.includes(name), `the tab ${name} is wrongly offered or hidden`);
  };
  await check("a user with prefixes starts at the permitted keys, and is offered only permitted changes", async () => {
    const grant = (prefix, ...verbs) => ({verbs, service: "key_value", prefix});
    await cluster.addUser("bob", [grant("app/jobs/", "read", "write"), grant("crlf", "read")]);
    await enter(cluster, "bob");
    await keys.untilListed(["app/", "crlf"]);
    await tabs("Data", "Access");
    await snap("prefix-user");
    await keys.follow("app/");
    await keys.untilListed(["jobs/"]);
    await keys.open("crlf");
    expect(!(await has("article button", "Edit")), "a key that can only be read has a button to edit it");
    await keys.open("app/jobs/1000");
    await press("Edit…");
    loseResponse("POST", "/txn");
    await refusing(() => keys.refused("Save", "The outcome is unknown"));
    await keys.confirm("Try again");
    same((await keys.get("app/jobs/1000")).version, 2);
    await show("data?keyspace=users");
    await untilSeen(30, ".browser", "Your roles allow reading no keys in users");
    await show("cluster");
    await untilSeen(30, "main", "The tab Cluster is not available");
  });
  await check("a user with a grant in one keyspace starts there", async () => {
    await cluster.addUser("carol", [{verbs: ["read"], keyspace: "users", prefix: "us/"}]);
    await enter(cluster, "carol");
    await keys.untilListed(["us/"]);
  });
  await check("a reader sees all keys and the log, and no way to change them", async () => {
    await cluster.addUser("rita", ["reader"]);
    await enter(cluster, "rita", "data?key=crlf");
    await keys.untilOpen("crlf");
    await untilSeen(30, "section[aria-labelledby=entries] td", "long");
    await tabs("Data", "Access");
    for (const name of ["New key", "Edit", "Delete"]) expect(!(await has("button", name)), `${name} is offered`);
  });
  await check("none of them has sent a forbidden request", () => same(requests.filter(({status}) => status === 403), []));
}

export default async function (pageTools) {
  const cluster = await pageTools.startCluster({keyspaces: {users: {shards: 2, replicas: 1}}});
  const tools = {...pageTools, ask: cluster.askText};
  await tools.enter(cluster);
  for (const group of [checkText, checkFolders, checkEdits, checkConflicts, checkRestrictedUsers])
    await group(tools, keyTools(tools), cluster);
}
