// SPDX-License-Identifier: BSD-3-Clause
// Stands between a page and its node: records requests, loses some, and can serve the console from the source tree.
import {existsSync, readFileSync} from "node:fs";

const fromSource = process.env.QUORATE_CONSOLE_SOURCE === "1";
const types = {js: "text/javascript", css: "text/css"};

/** Returns the source of a URL of the console, or null if it is a library or no file. */
function sourceOf(url) {
  const [, name] = /^\/console\/([\w.]*)$/.exec(new URL(url).pathname) ?? [];
  const file = new URL(`../../runtime/console/${name || "index.html"}`, import.meta.url);
  return fromSource && name !== undefined && existsSync(file) ? readFileSync(file).toString("base64") : null;
}

export async function interceptNetwork(page) {
  const session = await page.createCDPSession();
  const requests = [];
  const rules = new Set();

  /** Returns the command that ends the pause of a request or response. */
  function decide({request: {method, url}, responseStatusCode, responseErrorReason, responseHeaders}) {
    const isResponse = responseStatusCode !== undefined || responseErrorReason !== undefined;
    const [body, type] = [sourceOf(url), types[url.split(".").at(-1)]];
    if (body && type)
      return ["fulfillRequest", {responseCode: 200, body, responseHeaders: [{name: "Content-Type", value: type}]}];
    // The page keeps the node's headers, with the security policy.
    if (body && responseStatusCode === 200) return ["fulfillRequest", {responseCode: 200, body, responseHeaders}];
    // A rule for "/actors" is not meant for the script actors.js.
    if (type) return ["continueRequest", {}];
    const rule = [...rules].find(one => one.isResponse === isResponse && url.includes(one.part) && (one.method ?? method) === method);
    if (rule?.once) rules.delete(rule);
    return rule ? ["failRequest", {errorReason: "ConnectionReset"}] : ["continueRequest", {}];
  }
  session.on("Fetch.requestPaused", event => {
    const [command, parameters] = decide(event);
    // The page may have abandoned the request.
    session.send(`Fetch.${command}`, {requestId: event.requestId, ...parameters}).catch(() => {});
  });
  page.on("response", response => {
    const request = response.request();
    requests.push({method: request.method(), url: request.url(), status: response.status()});
  });
  await session.send("Fetch.enable", {patterns: [{requestStage: "Request"}, {requestStage: "Response"}]});

  return {
    /** Those that got a response: {method, url, status}. */
    requests,
    /** Loses the response to the next request whose URL contains `part`, after the node has executed it. */
    loseResponse(method, part) {
      rules.add({method, part, isResponse: true, once: true});
    },
    /** Requests whose URL contains `part` do not reach the node, until the returned function is called. */
    failRequests(part) {
      const rule = {part, isResponse: false};
      rules.add(rule);
      return () => rules.delete(rule);
    },
  };
}
