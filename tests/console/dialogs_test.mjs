// SPDX-License-Identifier: BSD-3-Clause
// What all dialogs and views share, shown with keys: lost responses, a frozen node, drafts and recovery.
import {deepStrictEqual as same} from "node:assert";

const value = "dialog[open] [name=value]";

function dialogTools({page, press, fill, show, untilSeen}, {ask}) {
  return {
    async edit(key, text) {
      await ask("PUT", `/kv/${key}`, "old");
      await show(`data?key=${key}`);
      await untilSeen(30, "article:has(pre) h3", key);
      await press("Edit…");
      await fill(value, text);
    },
    async draft() {
      await untilSeen(30, value);
      return page.$eval(value, field => field.value);
    },
    async stored(key) {
      const [{value, version}] = (await ask("GET", `/kv?prefix=${key}`)).entries;
      return {value, version};
    },
  };
}

async function checkOutcomes(tools, {edit, draft, stored}, {control}) {
  const {check, expect, has, fill, press, untilSeen, untilGone, loseResponse, failRequests, snap, noFaults} = tools;
  await check("a lost response is an unknown outcome with a fresh read, and trying again writes once", async () => {
    await edit("lost", "new");
    loseResponse("POST", "/txn");
    await press("Save");
    await untilSeen(30, "dialog .unknown", "The outcome is unknown");
    await untilSeen(30, "article pre", "new");
    expect(await has(`${value}:disabled`), "the form can be changed while its outcome is unknown");
    await snap("unknown");
    await noFaults("an unknown outcome");
    await press("Try again");
    await untilSeen(30, "#notice", "The key was saved.");
    same(await stored("lost"), {value: "new", version: 2});
  });
  await check("a request that never arrived stays open after Close, and the same button leads back to it", async () => {
    await edit("unsent", "new");
    const mend = failRequests("/txn");
    await press("Save");
    await untilSeen(30, "dialog .unknown");
    await press("Close");
    await untilSeen(30, "#notice", "Edit unsent: The outcome is unknown");
    mend();
    await press("Edit…");
    await press("Try again");
    await untilGone(30, "dialog");
    same(await stored("unsent"), {value: "new", version: 2});
  });
  await check("Cancel at a frozen node says that the request may take effect, which then closes no other dialog", async () => {
    await edit("frozen", "cancelled");
    await control("freeze");
    try {
      await press("Save");
      await untilSeen(30, "dialog[open] button", "Wait…");
      await press("Cancel");
      await untilSeen(30, "#notice", "may still take effect");
      await press("New key…");
      await fill(value, "second");
    } finally {
      await control("resume");
    }
    // On a slow machine, the request may have timed out.
    await tools.until("the outcome", 30, () => /Edit frozen: The (key was saved|outcome is unknown)/.test(document.body.textContent));
    same(await draft(), "second");
    await press("Cancel");
    await untilGone(30, "dialog[open]");
  });
}

async function checkRepetitions({page, check, expect}) {
  await check("a refused repetition counts as the outcome only if the node has looked up its key", async () => {
    const outcomes = await page.evaluate(async () => {
      const {Request} = await import("/console/request.js");
      const {fetch} = globalThis;
      const outcomes = [];
      for (const [key, ...statuses] of [["k", 503], ["k", 504], ["k", 504, 412], ["k", 504, 503], ["k", 504, 403], [null, 504, 409]]) {
        globalThis.fetch = (path, options) =>
          path === "/probe" ? Promise.resolve(new Response("{}", {status: statuses.shift()})) : fetch(path, options);
        const outcome = new Promise(done => {
          const request = new Request(() => request.unknown && (statuses.length ? request.unknown.decide(true) : done("unknown")));
          request.write("/probe", {key}).catch(error => done(error.status));
        });
        outcomes.push(await outcome);
      }
      globalThis.fetch = fetch;
      return outcomes.join();
    });
    expect(outcomes === "503,unknown,412,unknown,unknown,unknown", outcomes);
  });
}

async function checkBatches({page, check, press, untilSeen, loseResponse}, _dialogs, {ask}) {
  /** Opens a dialog that writes five keys, and holds the third write until `release()` is called in the page. */
  const openBatch = (prefix, thirdBody) =>
    page.evaluate(
      async (prefix, thirdBody) => {
        const {openDialog} = await import("/console/dialogs.js");
        const released = new Promise(release => Object.assign(globalThis, {release}));
        const batch = {items: [1, 2, 3, 4, 5], total: 5, describe: count => `${count} written.`};
        const run = (_form, request) =>
          request.forEach(batch, async item => {
            const put = {success: [{put: {key: `${prefix}${item}`, value: "v"}}]};
            await request.write(`/txn?timeout_ms=3000${item}`, {body: (item === 3 && thirdBody) || put});
            if (item === 3) await released;
            return true;
          });
        openDialog({title: `Write ${prefix}`, button: "Write", run});
      },
      prefix,
      thirdBody,
    );
  const count = async prefix => (await ask("GET", `/kv?prefix=${prefix}`)).entries.length;
  await check("a batch shows its progress, survives a lost response, and stops with its count", async () => {
    await openBatch("stopped/");
    loseResponse("POST", "timeout_ms=30002");
    await press("Write");
    await untilSeen(30, "dialog:has(.unknown) .progress", "1 of 5");
    await press("Try again");
    await untilSeen(30, "dialog .progress", "2 of 5");
    await press("Stop");
    await page.evaluate(() => globalThis.release());
    await untilSeen(30, "#notice", "Stopped. 3 written.");
    same(await count("stopped/"), 3);
  });
  await check("a batch that fails says how far it got", async () => {
    await openBatch("failed/", "not JSON");
    await press("Write");
    await untilSeen(30, "dialog .failed", "Before that: 2 written.");
    same(await count("failed/"), 2);
    await press("Cancel");
  });
}

async function checkDrafts({page, check, expect, has, logIn, press, untilSeen, untilGone}, {edit, draft, stored}, {ask, addUser}) {
  async function endSession() {
    const {number} = await page.evaluate(() => JSON.parse(sessionStorage.getItem("quorate-login")));
    await ask("DELETE", `/access/tokens/${number}`);
    await untilSeen(15, ".login [role=alert]", "Your session has expired or was revoked");
    await untilGone(30, "dialog[open]");
  }
  await check("Escape keeps a draft, and Cancel discards it", async () => {
    await edit("draft", "kept");
    await page.keyboard.press("Escape");
    await untilSeen(30, "#notice", "Edit draft: The draft is kept.");
    await press("Edit…");
    same(await draft(), "kept");
    await press("Cancel");
    await press("Edit…");
    same(await draft(), "old");
    await press("Cancel");
  });
  await check("a draft survives the end of the session", async () => {
    await edit("session", "kept");
    await endSession();
    await logIn();
    same(await draft(), "kept");
    await press("Save");
    await untilGone(30, "dialog[open]");
    same(await stored("session"), {value: "kept", version: 2});
  });
  await check("another user does not get it, and also returns to the form when the token is revoked", async () => {
    await addUser("bob", [{verbs: ["read"], prefix: "private"}]);
    await edit("private", "secret");
    await endSession();
    await logIn(undefined, "bob");
    await untilSeen(30, "article pre", "old");
    expect(!(await has("dialog")), "the draft is still in the page");
    await endSession();
  });
}

async function checkRecovery({page, check, enter, untilSeen, failRequests, requests}, _dialogs, cluster) {
  await check("views and tabs try again after an error", async () => {
    await enter(cluster, "alice", "access");
    const mends = ["/actors", "/access/users"].map(failRequests);
    await page.reload();
    await untilSeen(30, "main .failed", "not responding");
    for (const mend of mends) mend();
    await untilSeen(30, "[data-user=alice]");
    await untilSeen(30, ".top nav a", "Actors");
  });
  await check("a forbidden request is sent once, and again when the user's rights change", async () => {
    await enter(cluster, "bob", "data?key=lost");
    await untilSeen(30, "article .failed", "user/bob");
    for (let polls = 0; polls < 2; ++polls) await page.waitForResponse(response => response.url().endsWith("/access/me"));
    same(requests.filter(({status}) => status === 403).length, 1);
    await cluster.ask("PATCH", "/access/users/bob", {add_roles: ["reader"]});
    await untilSeen(30, "article pre", "new");
  });
}

export default async function (tools) {
  const cluster = await tools.startCluster();
  await tools.enter(cluster);
  for (const group of [checkOutcomes, checkRepetitions, checkBatches, checkDrafts, checkRecovery])
    await tools.refusing(() => group(tools, dialogTools(tools, cluster), cluster));
}
