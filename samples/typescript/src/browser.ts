// SPDX-License-Identifier: BSD-3-Clause
// The platform of web pages, where the browser checks certificates and hides why a request has failed.
import { bearer, connectionTo } from "./endpoints.ts";
import { messageOf } from "./errors.ts";
import type { Platform } from "./platform.ts";

export const browser: Platform = {
  connection({ endpoints, token, identity, config, tokenFile }) {
    if (identity || config || tokenFile) {
      throw new TypeError("identity, config and tokenFile need Node.js; in a browser, pass a token");
    }
    if (endpoints === undefined) throw new TypeError("in a browser, the option endpoints is required");
    const authorization = token === undefined ? undefined : bearer(token);
    return connectionTo(endpoints, globalThis.location?.protocol === "https:", authorization);
  },

  network: () => ({
    // A browser makes equal requests wait for each other if it may cache their response.
    init: { cache: "no-store" },
    explain: (error) => ({
      kind: "unknown",
      reason: `${messageOf(error)} (the node is down or not trusted, or does not allow this origin)`,
    }),
  }),

  serve: () => Promise.reject(new TypeError("a worker needs Node.js")),
};
