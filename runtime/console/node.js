// SPDX-License-Identifier: BSD-3-Clause
// Asks the node that has served this page.
import {encode} from "./bytes.js";

const place = "quorate-login";
let login = JSON.parse(sessionStorage.getItem(place) ?? "null");
let whenEnded = () => {};

/** What the node has refused, with its sentence. `status` is 0 where it has not answered at all. */
export class Refused extends Error {
  constructor(status, code, message) {
    super(message);
    this.status = status;
    this.code = code;
  }
}

/** `then` hears a sentence when the node takes our token no longer. */
export const onLoginEnded = then => (whenEnded = then);

export const loggedIn = () => login !== null;

const authorizationOf = ({token, user, password}) =>
  token ? `Bearer ${token}` : `Basic ${btoa(encode(`${user}:${password}`))}`;

function keep(made) {
  login = made;
  // A password is never stored.
  if (made?.token) sessionStorage.setItem(place, JSON.stringify(made));
  else sessionStorage.removeItem(place);
}

/**
 * \returns the response's text as `parse` reads it, by default as JSON
 * \throws Refused
 *
 * The token goes in a header, never in a cookie, so no other site can use it. `credentials: "omit"` also keeps the
 * browser's own password window away, which a 401 with "Basic" would open.
 */
export async function ask(path, options = {}) {
  const {method = "GET", body, parse = JSON.parse, timeout = 10_000, credentials = "omit", as: sent = login} = options;
  let response;
  try {
    response = await fetch(path, {
      method,
      credentials,
      cache: "no-store",
      headers: {
        // This also shows that the page is the node's own, where a proxy has rewritten Host.
        "X-Quorate-Endpoint": "built-in",
        ...(sent && {Authorization: authorizationOf(sent)}),
        ...(body && {"Content-Type": "application/json"}),
        ...options.headers,
      },
      body: typeof body === "object" ? JSON.stringify(body) : body,
      signal: AbortSignal.timeout(timeout),
    });
    if (response.ok) return parse(await response.text());
  } catch {
    throw new Refused(0, "silent", "The node is not responding.");
  }
  const told = await response.json().catch(() => ({}));
  // A wrong current password in the form that changes it says nothing about the token.
  if (response.status === 401 && sent && sent === login && !(sent.token && told.error === "wrong_credentials")) {
    keep(null);
    whenEnded("Your session has expired or was revoked. Log in again.");
  }
  throw new Refused(response.status, told.error, told.message ?? `The node returned HTTP status ${response.status}.`);
}

async function tokenFor(credentials) {
  const {token, number} = await ask("/access/login", {method: "POST", body: credentials, as: null});
  return {token, number};
}

/** Creating a token needs a majority. Without one, each request carries the password, which the node checks itself. */
export async function logIn(user, password) {
  try {
    keep(await tokenFor({user, password}));
  } catch (error) {
    if (error.status > 0 && error.status < 500) throw error;
    await ask("/access/me", {as: {user, password}});
    keep({user, password});
  }
}

let nextExchangeAt = 0;

/** Tries to replace a remembered password with a token, at most every 10 s. */
export async function exchangePassword() {
  const held = login;
  if (!held?.password || performance.now() < nextExchangeAt) return;
  nextExchangeAt = performance.now() + 10_000;
  const made = await tokenFor(held).catch(() => null);
  if (made && login === held) keep(made);
}

/** The browser shows its certificate for this one request only; from then on there is a token. */
export async function logInByCertificate() {
  const wanted = {label: "console", expires_in_s: 12 * 3600};
  const {token, number} = await ask("/access/tokens", {method: "POST", body: wanted, credentials: "same-origin"}).catch(error => {
    if (error.status !== 401) throw error;
    throw new Error(`The browser has presented no certificate of a known user. ${error.message}`);
  });
  keep({token, number});
}

/** Forgets all that the browser has of this session. \returns the login, whose token remains valid until `revoke` */
export function forgetLogin() {
  const held = login;
  keep(null);
  sessionStorage.clear();
  return held;
}

/** \throws Refused unless the token is now invalid */
export async function revoke(held) {
  await ask(`/access/tokens/${held.number}`, {method: "DELETE", as: held}).catch(error => {
    if (error.status !== 401 && error.code !== "no_such_token") throw error;
  });
}
