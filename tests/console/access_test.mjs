// SPDX-License-Identifier: BSD-3-Clause
// The tab "Access" of a real node, and the login with a certificate.
import {deepStrictEqual as same} from "node:assert";
import {once} from "node:events";
import {readFileSync} from "node:fs";
import https from "node:https";
import {password} from "./clusters.mjs";

const field = name => `dialog[open] [name="${name}"]`;

function accessTools({page, press, untilSeen, untilGone, loseResponse}, {ask}) {
  const named = async (list, name) => (await ask("GET", `/access/${list}`))[list].find(one => one.name === name);
  async function confirm(button) {
    await press(button, "dialog");
    await untilGone(30, "dialog");
  }
  return {
    confirm,
    user: name => named("users", name),
    role: name => named("roles", name),
    tick: (name, value) => page.locator(`${field(name)}[value="${value}"]`).click(),
    async confirmAfterLoss(button, method, part) {
      loseResponse(method, part);
      await press(button, "dialog");
      await untilSeen(30, "dialog .unknown");
      await press("Try again");
    },
  };
}

async function checkUsers({page, check, fill, press, untilSeen, untilGone}, {confirm, confirmAfterLoss, tick, user}, {ask}) {
  await check("adding a user does not replace an existing one", async () => {
    await press("Add a user…");
    await fill(field("name"), "alice");
    await tick("role", "observer");
    await press("Add", "dialog");
    await untilSeen(30, "dialog .failed", "The user alice already exists");
    same((await user("alice")).roles, ["admin"]);
  });
  await check("a user is created without the space after the name, also if the response is lost", async () => {
    await fill(field("name"), "carol ");
    await fill(field("password"), password);
    await confirmAfterLoss("Add", "PUT", "/access/users/carol");
    await untilSeen(30, "#notice", "The user carol was created.");
    await untilSeen(30, "[data-user=carol]", "observer");
  });
  await check("changing a user's roles keeps another administrator's change", async () => {
    await press("Roles of carol");
    await tick("role", "observer");
    await tick("role", "reader");
    await ask("PATCH", "/access/users/carol", {add_roles: ["backup"]});
    await confirm("Change");
    same((await user("carol")).roles.toSorted(), ["backup", "reader"]);
  });
  await check("a user is disabled and deleted", async () => {
    await ask("PUT", "/access/users/dave", {roles: []});
    await page.reload();
    await press("Disable dave");
    await confirm("Disable");
    await untilSeen(30, "[data-user=dave]", "disabled");
    await press("Delete dave");
    await fill(field("typed"), "dave");
    await confirmAfterLoss("Delete dave", "DELETE", "/access/users/dave");
    await untilSeen(30, "#notice", "dave is deleted.");
    await untilGone(30, "[data-user=dave]");
  });
}

async function checkRoles(tools, {confirm, confirmAfterLoss, tick, role}, {ask}) {
  const {page, check, expect, has, fill, press, untilSeen, untilGone, attack, snap, noFaults, fitsPhone} = tools;
  await check("a role is created from a form, and described", async () => {
    await press("Add a role…");
    await fill(field("name"), "shop");
    await tick("verbs.0", "write");
    await page.select(field("extent.0"), "prefix");
    await fill(field("prefix.0"), attack);
    await press("Add a grant");
    await fill(field("keyspace.1"), "carts");
    await page.select(field("extent.1"), "key");
    await fill(field("key.1"), "cart/alice");
    await fill(field("messages.1"), "GetCart, shop::Total");
    await snap("role");
    await noFaults("the form of a role");
    await confirm("Add");
    await untilSeen(30, "[data-role=shop]", `read and write: keys that begin with “${attack}” outside keyspaces`);
    await untilSeen(30, "[data-role=shop]", "read: the key “cart/alice” of actors in carts (only GetCart and shop::Total)");
    expect(!(await has("img")), "the prefix became an element");
    await fitsPhone();
    await snap("access");
  });
  await check("editing a role changes only the edited grants", async () => {
    // The end of the first prefix is not UTF-8.
    const grants = [{verbs: ["write", "read"], prefix: "ÿ"}, {verbs: ["read"], from: "a", to: "c"}, {verbs: ["read"], prefix: "¿"}];
    await ask("PUT", "/access/roles/mixed", {grants});
    const [first] = (await role("mixed")).grants;
    await page.reload();
    await press("Edit the role mixed");
    await fill(field("to.1"), "d");
    await press("Remove this grant", ".grant:nth-of-type(3)");
    await ask("PATCH", "/access/roles/mixed", {add_grants: [{verbs: ["observe"]}]});
    await confirmAfterLoss("Save", "PATCH", "/access/roles/mixed");
    await untilSeen(30, "#notice", "The role mixed was saved.");
    same((await role("mixed")).grants, [first, {verbs: ["observe"]}, {verbs: ["read"], from: "a", to: "d"}]);
    await press("Delete the role mixed");
    await confirm("Delete mixed");
    await untilGone(30, "[data-role=mixed]");
  });
}

async function checkTokens({page, check, expect, fill, press, untilSeen}, {confirm, confirmAfterLoss}, {ask}) {
  const labels = async () => (await ask("GET", "/access/tokens")).tokens.flatMap(({label}) => label ?? []);
  async function describe(label) {
    await press("Create a token…");
    await fill(field("label"), label);
    same(await page.$eval(field("user"), select => select.value), "");
    await page.select(field("user"), "carol");
  }
  await check("a token is for a user who has to be chosen, and is shown once", async () => {
    await describe("till");
    await press("Create", "dialog");
    await untilSeen(30, "dialog h2", "New token");
    expect((await page.$eval("dialog input", input => input.value)).startsWith("qt_"), "there is no token");
    await confirm("Close");
  });
  await check("a token whose response was lost is created once, and can be deleted", async () => {
    await describe("lost");
    await confirmAfterLoss("Create", "POST", "/access/tokens");
    await untilSeen(30, "dialog", "the response with its secret was lost");
    same((await labels()).toSorted(), ["lost", "till"]);
    await confirm("Delete");
    same(await labels(), ["till"]);
  });
}

async function checkOwnAccount({check, expect, has, enter, fill, logIn, press, untilSeen}, _access, cluster) {
  await check("a reader can change only the own password, and a wrong current one does not end the session", async () => {
    await enter(cluster, "carol", "access");
    await press("Password of carol");
    for (const name of ["Add a user", "Add a role", "Roles…", "Disable"]) expect(!(await has("button", name)), `${name} is offered`);
    await fill(field("old"), "not the password");
    await fill(field("password"), "another horse");
    await press("Change", "dialog");
    await untilSeen(30, "dialog[open] .failed", "password");
    await fill(field("old"), password);
    await press("Change", "dialog");
    await logIn("another horse", "carol");
    await untilSeen(30, "[data-user=carol]", "you");
  });
}

/**
 * Installing a certificate in Chromium needs further tools, so this proxy presents the administrator's. The Fetch standard
 * sends it only with cookies. Chromium sends it with every request, as the proxy does once `always` is set.
 */
async function startCertificateProxy({url, directory}) {
  const read = name => readFileSync(`${directory}/certs/${name}`);
  const identity = name => ({cert: read(`${name}.pem`), key: read(`${name}.key`)});
  const proxy = https.createServer(identity("n1"), (request, response) => {
    const {cookie, host, ...headers} = request.headers;
    const options = {method: request.method, headers, ca: read("ca.pem"), agent: false, ...((cookie || proxy.always) && identity("admin"))};
    const forwarded = https.request(url + request.url, options, answer => answer.pipe(response.writeHead(answer.statusCode, answer.headers)));
    request.pipe(forwarded.on("error", () => response.destroy()));
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  return proxy;
}

async function checkCertificate({page, check, press, untilSeen, untilGone}, {confirm}, cluster) {
  const proxy = await startCertificateProxy(cluster);
  const tokens = async () => (await cluster.ask("GET", "/access/tokens")).tokens.filter(({user}) => user === "admin");
  await page.goto(`https://127.0.0.1:${proxy.address().port}/console/#access`);
  await check("without a certificate, its button says what is missing", async () => {
    await press("Use this browser's certificate");
    await untilSeen(30, ".login .failed", "The browser has presented no certificate");
  });
  await check("a certificate logs in, only on request, and logging out revokes its token", async () => {
    await page.evaluate(() => cookieStore.set("certificate", "admin"));
    await page.reload();
    await press("Use this browser's certificate");
    await untilSeen(30, "[data-user=admin]", "you");
    same((await tokens()).length, 1);
    await press("Log out");
    await untilSeen(30, ".login");
    await untilGone(30, ".revocation");
    same(await tokens(), []);
  });
  await check("a browser that always presents its certificate needs no form, and can make changes", async () => {
    proxy.always = true;
    await page.reload();
    await press("Access");
    await press("Disable carol");
    await confirm("Disable");
    await untilSeen(30, "[data-user=carol]", "disabled");
  });
  proxy.close().closeAllConnections();
}

export default async function (tools) {
  const cluster = await tools.startCluster();
  await tools.enter(cluster, "alice", "access");
  for (const group of [checkUsers, checkRoles, checkTokens, checkOwnAccount, checkCertificate])
    await tools.refusing(() => group(tools, accessTools(tools, cluster), cluster));
}
