// SPDX-License-Identifier: BSD-3-Clause
// The console of real nodes while a non-voting node, the majority and a disk are lost. It leaves n3 empty.

async function checkNonVoter({check, control, untilSeen, untilState}) {
  await check("a non-voting node has figures, and looks different once it is dead", async () => {
    await control("start", "n4");
    await untilState(60, "n4", "up");
    for (const [column, text] of Object.entries({Zone: "west", Version: ".", Uptime: " s", "Disk used": "% of"}))
      await untilSeen(30, `[data-node=n4] [data-name="${column}"]`, text);
    await control("kill", "n4");
    await untilState(30, "n4", "unreachable");
    await untilSeen(30, "[data-node=n4] [data-name=Uptime]", "–");
    await untilSeen(30, "#verdict", "n4 is unreachable");
  });
}

async function checkLostMajority({page, check, expect, control, press, show, until, untilSeen, logIn, snap}) {
  await check("without a majority, only the right password logs in, and keys can be read", async () => {
    await control("kill", "n2");
    await control("kill", "n3");
    await untilSeen(30, "#verdict", "No majority");
    await press("Log out");
    await logIn("not the password");
    await untilSeen(30, ".login [role=alert]", "Invalid user name or password");
    await logIn();
    await untilSeen(30, "#verdict", "No majority");
    expect(await page.evaluate(() => sessionStorage.length + localStorage.length === 0), "credentials were stored");
    await snap("no-majority");
    await show("data?key=app/jobs");
    await untilSeen(30, "article pre", "v");
    await untilSeen(30, ".keys th", "app/");
    await untilSeen(30, "#local", "There is no majority");
    await show("cluster");
  });
  await check("a token replaces the password when the majority is back", async () => {
    await control("start", "n2");
    await until("a token", 60, () => sessionStorage.getItem("quorate-login")?.includes("token"));
  });
}

export async function checkOutages(tools) {
  const {check, control, untilSeen, untilState, refusing, snap} = tools;
  await checkNonVoter(tools);
  await refusing(() => checkLostMajority(tools));
  await check("a node with an empty disk is shown as waiting, with the remedy", async () => {
    await control("wipe", "n3");
    await control("start", "n3");
    await untilState(60, "n3", "awaits replacement");
    await untilSeen(30, ".activity", "quorate member replace n3");
    await snap("empty-disk");
  });
}
