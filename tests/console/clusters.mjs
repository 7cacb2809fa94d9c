// SPDX-License-Identifier: BSD-3-Clause
// Starts and disturbs real nodes, through the server of run.py.

export const password = "correct horse";

async function call(action, parameters) {
  const response = await fetch(`${process.env.QUORATE_CONSOLE_CONTROL}/${action}`, {method: "POST", body: JSON.stringify(parameters)});
  if (!response.ok) throw new Error(`${action}: ${await response.text()}`);
  return response.json();
}

/** Ends all nodes, and prints their logs if a check has failed. */
export const endClusters = failed => call("end", {failed});

/** Returns a ready cluster with the administrator "alice". `program` is a path in the build directory. */
export async function startCluster(options = {}) {
  const defaults = {size: 1, tls: true, settings: "", program: "runtime/node_runtime", environment: {}, keyspaces: {}};
  const {id, urls, directory} = await call("start", {...defaults, ...options});

  /** Sends a request to n1 as an administrator, and returns the response's text. */
  async function askText(method, path, body = null) {
    const content = body !== null && typeof body === "object" ? JSON.stringify(body) : body;
    const {status, text} = await call("request", {id, method, path, body: content});
    if (status >= 300) throw Object.assign(new Error(`${method} ${path}: ${status} ${text}`), {status});
    return text;
  }
  /** The same, but parses the response if it is JSON. */
  async function ask(...request) {
    const text = await askText(...request);
    try {
      return JSON.parse(text);
    } catch {
      return text;
    }
  }
  /** `rights` are names of roles, or the grants of a new role with the user's name. */
  async function addUser(name, rights) {
    const grants = rights.filter(right => typeof right === "object");
    if (grants.length > 0) await ask("PUT", `/access/roles/${name}`, {grants});
    const roles = [...rights.filter(right => typeof right === "string"), ...(grants.length > 0 ? [name] : [])];
    await ask("PUT", `/access/users/${name}?wait=true`, {password, roles});
  }
  /** `verb` is freeze, resume, stop, kill, wipe or start; or join, which adds a non-voting node. */
  const control = (verb, name = "n1") => call("control", {id, verb, name});

  await addUser("alice", ["admin"]);
  if (options.tls !== false) await ask("PUT", "/access/mode", {mode: "users"});
  return {url: urls[0], urls, directory, ask, askText, addUser, control};
}
