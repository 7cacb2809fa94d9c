// SPDX-License-Identifier: BSD-3-Clause
// The login form, and the revocation of a token after logging out.
// @ts-expect-error The build fetches this module.
import {html, useState} from "./preact-htm.js";
import {Failed, Field, Quiet} from "./controls.js";
import {useLoaded} from "./loading.js";
import {logIn, logInByCertificate, revoke} from "./node.js";

/** @param {{reason: string, entered: () => void}} props `reason` says why the last session has ended */
export function Login({reason, entered}) {
  const [failed, setFailed] = useState(reason);
  const [busy, setBusy] = useState(false);
  /** @param {() => Promise<void>} how */
  async function attempt(how) {
    setBusy(true);
    setFailed("");
    await how().then(entered, error => setFailed(error.message));
    setBusy(false);
  }
  /** @param {SubmitEvent & {currentTarget: HTMLFormElement}} event */
  function submit(event) {
    event.preventDefault();
    const form = new FormData(event.currentTarget);
    attempt(() => logIn(form.get("user"), form.get("password")));
  }
  const certificate = () => attempt(logInByCertificate);
  return html`<main class="login">
    <form onSubmit=${submit}>
      <h1>Quorate</h1>
      <p class="dim">Log in to ${location.host}</p>
      <${Field} name="user" label="User" required autofocus autocomplete="username" autocapitalize="none" />
      <${Field} name="password" label="Password" type="password" required autocomplete="current-password" />
      <${Failed} text=${failed} />
      <button class="main" disabled=${busy}>${busy ? "Wait…" : "Log in"}</button>
      ${location.protocol === "https:" && html`<${Quiet} disabled=${busy} act=${certificate}>Use this browser's certificate<//>`}
    </form>
  </main>`;
}

/**
 * Revokes the token of a user who has logged out, and says so until that has succeeded.
 * @param {{login: {token: string, number: number}, revoked: () => void}} props
 */
export function Revocation({login, revoked}) {
  const {failed} = useLoaded(() => revoke(login).then(revoked), [login.number]);
  if (!failed) return html`<p class="banner warn revocation" role="status">Logging out…</p>`;
  return html`<p class="banner warn revocation" role="alert">
    This page has forgotten your session, but its token may still be valid. Keep the page open; it tries again until the
    token is revoked. The last error was: ${failed}
  </p>`;
}
