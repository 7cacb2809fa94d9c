// SPDX-License-Identifier: BSD-3-Clause
// The page as a whole: who is logged in, which tabs that user gets, and which of them is shown.
import {html, render, useEffect, useState} from "./preact-htm.js";
import {Access} from "./access.js";
import {Activity} from "./activity.js";
import {Actors} from "./actors.js";
import {Failed, Quiet} from "./controls.js";
import {Data} from "./data.js";
import {Dialogs, discardDialogs} from "./dialogs.js";
import {Entities} from "./entities.js";
import {Findings} from "./findings.js";
import {duration} from "./format.js";
import {Keyspaces} from "./keyspaces.js";
import {RoundTrips} from "./latency.js";
import {pollMs, reloadAll, showsLocalReads, useLoaded} from "./loading.js";
import {Login, Revocation} from "./login.js";
import {exchangePassword, forgetLogin, loggedIn, onLoginEnded} from "./node.js";
import {Balancer, Glance, History, Log, Members} from "./panels.js";
import {currentTab} from "./place.js";
import {Pools} from "./pools.js";
import {may, setUser} from "./rights.js";
import {emptyView, membersOf, takeIn, verdict} from "./state.js";
import {Workflows} from "./workflows.js";

const every = 1000;
const silentAfter = 3000;
const findingsEvery = 5000;
const rarely = 30_000;

const page = {
  logins: 0, // changes when the user logs in or out
  reason: "", // why there is a form to log in
  principal: "", // whose drafts the dialogs hold
  unrevoked: [], // logins that have ended here, but not yet in the cluster
  heardAt: 0,
};

function changeLogin(reason = "") {
  Object.assign(page, {logins: page.logins + 1, reason});
  draw();
}

function leave() {
  const login = forgetLogin();
  if (login?.token) page.unrevoked.push(login);
  discardDialogs();
  changeLogin();
  // The next user may not be allowed to see this view.
  location.assign("#");
}

/** Every user may ask this, even without a majority, so it also notices a revoked token and a silent node. */
async function loadUser(read) {
  const me = await read("/access/me", {timeout: silentAfter});
  // Not awaited, so that it cannot delay the page.
  exchangePassword();
  page.heardAt = Date.now();
  return me;
}

async function loadState(read, view) {
  const {seq} = view;
  const answer = await read(`/console/state?since=${seq}`, {timeout: silentAfter});
  // Another request may have brought the same events meanwhile.
  if (view.seq === seq && !takeIn(view, answer)) await loadState(read, view);
}

function Cluster({view, doctor, mayChange}) {
  const members = membersOf(view);
  const props = {view, members, mayChange};
  return html`<${Glance} ...${props} judged=${verdict(view, members, doctor.data)}/><${Findings} ...${doctor}/>
    <${Activity} ...${props}/><${Members} ...${props}/><${History} ...${props}/><${RoundTrips} view=${view}/>
    <div class="pair narrow"><${Balancer} ...${props}/><${Log} ...${props}/></div>`;
}

/** Each has its component, and whether it is offered: undefined until that is known. The first is the default. */
function tabsFor(view, actors, workflows) {
  const uses = (service, keyspace) => ["read", "write"].some(verb => may(verb, {service, keyspace}));
  const usesSome = list => list?.some(({keyspace}) => uses("actors", keyspace));
  const observed = offered => may("observe") && (view.cluster ? offered : undefined);
  return [
    ["Cluster", Cluster, observed(true)],
    ["Keyspaces", Keyspaces, observed(true)],
    ["Workflows", Workflows, may("observe") ? workflows && workflows.length > 0 : usesSome(workflows)],
    ["Actors", Actors, may("observe") ? actors && true : usesSome(actors)],
    ["Entities", Entities, usesSome(actors)],
    ["Pools", Pools, observed(view.hasPools)],
    ["Data", Data, uses("key_value") || may("read", {service: "append_log"})],
    ["Access", Access, true],
  ].map(([name, component, offered]) => ({id: name.toLowerCase(), name, component, offered}));
}

function Banner({node = location.host, silent, failed}) {
  if (silent) {
    const age = page.heardAt ? ` The data shown is ${duration(Date.now() - page.heardAt)} old.` : "";
    const more = " This page keeps trying. The other members also serve this console.";
    return html`<p id="banner" class="banner" role="alert">${node} is not responding.${age}${more}</p>`;
  }
  if (failed) return html`<p id="banner" class="banner" role="alert">${node} returned no new data: ${failed}</p>`;
  if (!showsLocalReads()) return null;
  return html`<p id="banner" class="banner warn" role="alert">
    There is no majority. Any data shown is from the copy at ${node}, and may be stale.
  </p>`;
}

const Waiting = ({failed}) =>
  html`<section>${failed ? html`<${Failed} text=${failed} />` : html`<p class="dim" role="status">Loading…</p>`}</section>`;

/** The tab of the browser says it, too. */
function drawTitle(name, level) {
  const colour = {ok: "1a7f4b", warn: "c27803", bad: "c81e1e"}[level] ?? "808080";
  const circle = `<circle cx='4' cy='4' r='4' fill='%23${colour}'/>`;
  const icon = `data:image/svg+xml,<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 8 8'>${circle}</svg>`;
  document.querySelector("link[rel=icon]").href = icon;
  document.title = name ? `${name} – Quorate` : "Quorate";
}

function Console({user: {data: me, code, failed}}) {
  const [view] = useState(emptyView);
  const observes = may("observe");
  const state = useLoaded(async read => observes && loadState(read, view), [], observes ? every : 0);
  const [actors, workflows] = ["actors", "workflows"].map(list =>
    useLoaded(async read => (await read(`/${list}`))[list], [], rarely),
  );
  const lists = {actors: actors.data, workflows: workflows.data};
  const tabs = tabsFor(view, lists.actors, lists.workflows);
  const wanted = tabs.find(({id}) => id === currentTab());
  const tab = wanted ?? tabs.find(({offered}) => offered !== false);
  // Links within a tab are made from the URL, so it must name the tab.
  useEffect(() => void (!wanted && tab.offered && location.replace(`#${tab.id}`)));
  const pace = tab.id === "cluster" ? findingsEvery : rarely;
  const report = useLoaded(async read => (observes ? read("/doctor", {timeout: rarely}) : undefined), [pace], pace);
  const doctor = {...report, data: report.data ?? report.previous};

  const silent = code === "silent" || state.code === "silent";
  const level = silent ? "bad" : view.cluster && verdict(view, membersOf(view), doctor.data).level;
  useEffect(() => {
    drawTitle(view.cluster?.name, level);
    return () => drawTitle();
  }, [view.cluster?.name, level]);
  const link = ({id, name}) => html`<a href="#${id}" aria-current=${id === tab.id ? "page" : undefined}>${name}</a>`;
  const absent = `The tab ${tab.name} is not available: your roles do not allow it, or this program has nothing for it.`;
  const problem = tab.offered === false ? absent : (state.failed ?? actors.failed ?? workflows.failed);
  return html`
    <header class="top">
      <h1>${view.cluster?.name ?? "Quorate"}</h1>
      <nav aria-label="Pages">${tabs.filter(({offered}) => offered ?? (actors.failed || workflows.failed)).map(link)}</nav>
      <p>
        ${me.judged ? me.principal.replace("user/", "") : "open access"}
        ${loggedIn() && html` <${Quiet} act=${leave}>Log out<//>`}
      </p>
    </header>
    <${Banner} node=${view.cluster?.node} silent=${silent} failed=${failed ?? state.failed} />
    <main class=${silent ? "stale" : ""}>
      ${
        tab.offered && wanted
          ? html`<${tab.component} ...${{view, me, doctor, ...lists}} mayChange=${may("admin")} />`
          : html`<${Waiting} failed=${problem} />`
      }
    </main>
  `;
}

function App() {
  const user = useLoaded(loadUser, [page.logins], pollMs);
  const {data: me, code, failed} = user;
  setUser(me ?? null);
  if (me && me.principal !== page.principal) {
    page.principal = me.principal;
    discardDialogs();
  }
  const revocation = login => {
    const revoked = () => {
      page.unrevoked = page.unrevoked.filter(other => other !== login);
      draw();
    };
    return html`<${Revocation} key=${login.number} ...${{login, revoked}} />`;
  };
  const outside = ["unauthenticated", "wrong_credentials", "forbidden"].includes(code)
    ? html`<${Login} reason=${page.reason} entered=${() => changeLogin()} />`
    : html`<${Banner} silent=${code === "silent"} failed=${failed} /><main><${Waiting} /></main>`;
  // With other rights, every view starts again, including those that were refused.
  return html`${page.unrevoked.map(revocation)}
    <div>${me ? html`<${Console} key=${JSON.stringify([me.judged, me.roles, me.grants])} user=${user} />` : outside}</div>
    <${Dialogs} suspended=${!me} />`;
}

const draw = () => render(html`<${App}/>`, document.getElementById("app"));

onLoginEnded(changeLogin);
addEventListener("hashchange", draw);
document.addEventListener("visibilitychange", () => document.hidden || reloadAll());
draw();
