// SPDX-License-Identifier: BSD-3-Clause
// The console of real nodes while a non-voting node, the majority and a disk are lost.

async function checkNonVoter({check, control, fill, press, untilSeen, untilGone, untilState}) {
  await check("a non-voting node has figures, and looks different once it is dead", async () => {
    await control("join");
    await untilState(60, "n4", "up");
    for (const [column, text] of Object.entries({Zone: "west", Version: ".", Uptime: " s", "Disk used": "% of"}))
      await untilSeen(30, `[data-node=n4] [data-name="${column}"]`, text);
    await control("kill", "n4");
    await untilState(30, "n4", "unreachable");
    await untilSeen(30, "[data-node=n4] [data-name=Uptime]", "–");
    await untilSeen(30, "#verdict", "n4 is unreachable");
  });
  await check("it is removed through the dialog", async () => {
    await press("Remove n4");
    await fill("dialog [name=typed]", "n4");
    await press("Remove n4", "dialog");
    await untilGone(60, "dialog, [data-node=n4]");
  });
}

async function checkLostMajority(tools, cluster) {
  const {page, check, expect, control, press, show, until, untilSeen, untilGone, logIn, snap} = tools;
  const {token} = await page.evaluate(() => JSON.parse(sessionStorage.getItem("quorate-login")));
  await check("without a majority, the findings have the remedy", async () => {
    await control("kill", "n2");
    await control("kill", "n3");
    await untilSeen(30, "#verdict", "No majority");
    await untilSeen(60, ".findings li", "Start the missing members");
    await snap("no-majority");
  });
  await check("logging out says that the token is still valid", async () => {
    await press("Log out");
    await untilSeen(30, ".revocation", "its token may still be valid");
    await snap("logged-out");
  });
  await check("only the right password logs in, and it is not stored", async () => {
    await logIn("not the password");
    await untilSeen(30, ".login [role=alert]", "Invalid user name or password");
    await logIn();
    await untilSeen(30, "#verdict", "No majority");
    expect(await page.evaluate(() => sessionStorage.length + localStorage.length === 0), "credentials were stored");
  });
  await check("an administrator and a user with a prefix get local reads, and a write is refused", async () => {
    for (const user of ["alice", "bob"]) {
      await press("Log out");
      await logIn(undefined, user);
      await untilSeen(30, ".top p", user);
      await show("data?key=app/jobs");
      await untilSeen(30, "article pre", "v");
      await untilSeen(30, ".keys th", "app/");
      await untilSeen(30, "#banner", "There is no majority");
    }
    await press("Delete…");
    await press("Delete", "dialog");
    await untilSeen(30, "dialog .failed", "majority");
    await press("Cancel", "dialog");
    await show("access");
    await untilSeen(30, "main .failed", "majority");
  });
  await check("with the majority, the view recovers, a token replaces the password, and the old one is revoked", async () => {
    await control("start", "n2");
    await untilSeen(60, "[data-user=bob]");
    await until("a token", 60, () => sessionStorage.getItem("quorate-login")?.includes("token"));
    await untilGone(60, ".banner");
    const status = await page.evaluate(
      async old => (await fetch("/access/me", {credentials: "omit", headers: {Authorization: `Bearer ${old}`}})).status,
      token,
    );
    expect(status === 401, `the old token gets ${status}`);
  });
  await tools.enter(cluster);
}

export default async function (pageTools) {
  const cluster = await pageTools.startCluster({size: 3});
  const tools = {...pageTools, control: cluster.control};
  await cluster.ask("PUT", "/kv/app/jobs", "v");
  await cluster.addUser("bob", [{verbs: ["read", "write"], prefix: "app/"}]);
  await tools.enter(cluster);
  const {check, control, untilSeen, untilState, refusing, snap} = tools;
  await checkNonVoter(tools);
  await refusing(() => checkLostMajority(tools, cluster));
  await check("a node with an empty disk is shown as waiting, with the remedy", async () => {
    await control("wipe", "n3");
    await control("start", "n3");
    await untilState(60, "n3", "awaits replacement");
    await untilSeen(30, ".activity", "quorate member replace n3");
    await snap("empty-disk");
  });
}
