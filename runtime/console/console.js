// SPDX-License-Identifier: BSD-3-Clause
// The page as a whole: who is logged in, which tab is shown, and one question a second to the node.
import {html, render, useState} from "./preact-htm.js";
import {Access} from "./access.js";
import {Dialog, onDialog} from "./actions.js";
import {Activity} from "./activity.js";
import {Actors} from "./actors.js";
import {Failed, Field, Quiet} from "./controls.js";
import {Data} from "./data.js";
import {Entities} from "./entities.js";
import {duration} from "./format.js";
import {Keyspaces} from "./keyspaces.js";
import {RoundTrips} from "./latency.js";
import {ask, exchangePassword, loggedIn, logIn, logInByCertificate, logOut, onLoginEnded} from "./node.js";
import {Balancer, Glance, History, Log, Members} from "./panels.js";
import {Pools} from "./pools.js";
import {emptyView, membersOf, takeIn, verdict} from "./state.js";
import {Workflows} from "./workflows.js";

const every = 1000;
const silentAfter = 3000;
const noticeFor = 8000;
const allTabs = {
  cluster: "Cluster",
  keyspaces: "Keyspaces",
  actors: "Actors",
  entities: "Entities",
  workflows: "Workflows",
  pools: "Pools",
  data: "Data",
  access: "Access",
};

const view = emptyView();
const page = {
  me: null, // what GET /access/me says; null: log in first
  admin: false,
  grants: [], // of the user's custom roles
  actors: [], // of the node's program
  workflows: [], // likewise
  started: false,
  problem: "", // why there is a form to log in, or no figures
  askedAt: 0, // since when the node owes an answer; 0: it owes none
  heardAt: 0,
  pausedUntil: 0,
  dialog: null,
  notice: "",
};

const isOffered = id =>
  ({pools: view.hasPools, entities: page.actors.length > 0, workflows: page.workflows.length > 0})[id] ?? true;
const tabs = () => Object.entries(allTabs).filter(([id]) => isOffered(id));
const tab = () => tabs().find(([id]) => location.hash.split("?")[0] === `#${id}`)?.[0] ?? "cluster";

function say(notice) {
  page.notice = notice;
  clearTimeout(say.timer);
  say.timer = setTimeout(() => say(""), noticeFor);
  draw();
}

onDialog(dialog => {
  page.dialog = dialog;
  draw();
});
function closeDialog(result) {
  page.dialog = typeof result === "object" ? result : null;
  if (typeof result === "string") say(result);
  draw();
}

onLoginEnded(sentence => {
  Object.assign(page, {me: null, problem: sentence, dialog: null});
  Object.assign(view, emptyView());
  draw();
});

/** Finds out who we are; without an answer it is asked again. */
async function enter() {
  try {
    const me = await ask("/access/me", {timeout: silentAfter});
    const unlimited = !me.judged || me.roles?.includes("admin");
    const grants = unlimited ? [] : await grantsOf(me.roles ?? []);
    const admin = unlimited || grants.some(g => g.verbs?.includes("admin"));
    Object.assign(page, {me, admin, grants, pausedUntil: 0, problem: ""});
    for (const list of ["actors", "workflows"])
      ask(`/${list}`).then(
        answer => Object.assign(page, {[list]: answer[list]}),
        () => {},
      );
  } catch (error) {
    if (error.status !== 401) throw error;
    page.me = null;
  }
  page.started = true;
}

/** Hides what would be refused anyway; who may do what is the node's decision. */
async function grantsOf(mine) {
  const {roles} = await ask("/access/roles", {timeout: silentAfter}).catch(() => ({roles: []}));
  return roles.filter(r => mine.includes(r.name)).flatMap(r => r.grants);
}

async function refresh() {
  page.askedAt ||= Date.now();
  try {
    if (!page.me) await enter();
    // Not awaited, so that it cannot delay the figures. Roles could not be read without a majority either.
    if (view.cluster?.majority !== false) exchangePassword().then(done => done && enter().catch(() => {}));
    if (page.me && Date.now() < page.pausedUntil) {
      page.askedAt = 0;
      return;
    }
    if (page.me && !takeIn(view, await ask(`/console/state?since=${view.seq}`, {timeout: silentAfter})))
      takeIn(view, await ask("/console/state?since=0", {timeout: silentAfter}));
    if (page.me) page.problem = "";
    Object.assign(page, {askedAt: 0, heardAt: Date.now()});
  } catch (error) {
    if (error.status === 0) return;
    // It answers, but not what we want.
    page.askedAt = 0;
    // Each refusal is a line in the audit log, and a user who may only read keys would cause one per second.
    if (error.status === 403) page.pausedUntil = Date.now() + 60_000;
    if (error.status !== 401) page.problem = error.message;
    // Nobody had to log in until now.
    else if (page.me) Object.assign(page, {me: null, problem: "Log in to continue."});
  }
}

/** One question at a time, and none while nobody looks. */
async function run() {
  for (;;) {
    const begun = Date.now();
    if (!document.hidden && (page.me || !page.started || page.askedAt)) await refresh();
    draw();
    await new Promise(done => {
      setTimeout(done, Math.max(100, every - (Date.now() - begun)));
      run.now = done;
    });
  }
}

document.addEventListener("visibilitychange", () => {
  // What was not asked was not left unanswered.
  page.askedAt = 0;
  if (!document.hidden) run.now?.();
});
addEventListener("hashchange", () => draw());
// A question that hangs must not keep the banner away.
setInterval(() => page.askedAt && draw(), every);

function Login() {
  const [failed, setFailed] = useState("");
  const [busy, setBusy] = useState(false);
  async function attempt(how) {
    setBusy(true);
    setFailed("");
    page.problem = "";
    try {
      await how();
      await enter();
      if (!page.me) throw new Error("The login has not reached this node yet. Try again.");
      run.now?.();
    } catch (error) {
      setFailed(error.message);
      setBusy(false);
    }
    draw();
  }
  function submit(event) {
    event.preventDefault();
    const form = new FormData(event.target);
    attempt(() => logIn(form.get("user"), form.get("password")));
  }
  const certificate = () => attempt(logInByCertificate);
  return html`<main class="login">
    <form onSubmit=${submit}>
      <h1>Quorate</h1>
      <p class="dim">Log in to ${location.host}</p>
      <${Field} name="user" label="User" required autofocus autocomplete="username" autocapitalize="none" />
      <${Field} name="password" label="Password" type="password" required autocomplete="current-password" />
      <${Failed} text=${failed || page.problem} />
      <button class="main" disabled=${busy}>${busy ? "Wait…" : "Log in"}</button>
      ${location.protocol === "https:" && html`<${Quiet} disabled=${busy} act=${certificate}>Use this browser's certificate<//>`}
    </form>
  </main>`;
}

async function leave() {
  await logOut();
  Object.assign(page, {me: null, problem: "", dialog: null});
  Object.assign(view, emptyView());
  draw();
}

function Cluster() {
  if (!view.cluster) {
    const look = page.problem ? "failed" : "dim";
    return html`<section><p class=${look} role="status">${page.problem || "Loading…"}</p></section>`;
  }
  const members = membersOf(view);
  const props = {view, members, mayChange: page.admin};
  return html`<${Glance} ...${props} judged=${verdict(view, members)}/><${Activity} ...${props}/>
    <${Members} ...${props}/><${History} ...${props}/><${RoundTrips} view=${view}/>
    <div class="pair narrow"><${Balancer} ...${props}/><${Log} ...${props}/></div>`;
}

const silent = () => page.askedAt > 0 && Date.now() - page.askedAt > silentAfter;

function Banner() {
  const node = view.cluster?.node ?? location.host;
  if (silent()) {
    const age = page.heardAt ? ` The data shown is ${duration(Date.now() - page.heardAt)} old.` : "";
    const more = " Retrying every second. The other members also serve this console.";
    return html`<p id="banner" role="alert">${node} is not responding.${age}${more}</p>`;
  }
  if (page.problem && view.cluster)
    return html`<p id="banner" role="alert">${node} returned no new data: ${page.problem}</p>`;
  return null;
}

function App() {
  if (!page.started) return html`<${Banner}/><main><${Cluster}/></main>`;
  if (!page.me) return html`<${Banner}/><${Login}/>`;
  const {me, admin, dialog} = page;
  const link = ([id, name]) => html`<a href="#${id}" aria-current=${id === tab() ? "page" : undefined}>${name}</a>`;
  const keyspaces = view.cluster ? Keyspaces : Cluster;
  const pages = {actors: Actors, entities: Entities, workflows: Workflows, pools: Pools, data: Data, access: Access};
  const shown = {cluster: Cluster, keyspaces, ...pages}[tab()];
  return html`
    <header class="top">
      <h1>${view.cluster?.name ?? "Quorate"}</h1>
      <nav aria-label="Pages">${tabs().map(link)}</nav>
      <p>
        ${me.judged ? me.principal.replace("user/", "") : "open access"}
        ${loggedIn() && html` <${Quiet} act=${leave}>Log out<//>`}
      </p>
    </header>
    <${Banner} />
    <main class=${silent() ? "stale" : ""}>
      <${shown} view=${view} me=${me} grants=${page.grants} mayChange=${admin} actors=${page.actors} workflows=${page.workflows} />
    </main>
    <p id="notice" role="status">${page.notice}</p>
    ${dialog && html`<${Dialog} key=${dialog.id ?? dialog.title} ...${dialog} close=${closeDialog} />`}
  `;
}

/** The tab of the browser says it, too. */
function drawTitle() {
  const level = silent() ? "bad" : view.cluster ? verdict(view, membersOf(view)).level : "";
  const colour = {ok: "1a7f4b", warn: "c27803", bad: "c81e1e"}[level] ?? "808080";
  const circle = `<circle cx='4' cy='4' r='4' fill='%23${colour}'/>`;
  const icon = `data:image/svg+xml,<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 8 8'>${circle}</svg>`;
  const link = document.querySelector("link[rel=icon]");
  if (link.getAttribute("href") !== icon) link.href = icon;
  document.title = view.cluster ? `${view.cluster.name} – Quorate` : "Quorate";
}

function draw() {
  drawTitle();
  render(html`<${App}/>`, document.getElementById("app"));
}

run();
