// SPDX-License-Identifier: BSD-3-Clause
// Checks the addresses of nodes, and the credentials that are sent to them.
import type { Connection } from "./platform.ts";

function originOf(endpoint: string, hasTls: boolean): string {
  const hasScheme = endpoint.includes("://");
  const url = URL.parse(hasScheme ? endpoint : `${hasTls ? "https" : "http"}://${endpoint}`);
  const isOrigin = url && /^https?:$/.test(url.protocol) && url.href === `${url.origin}/`;
  if (!isOrigin || !(hasScheme || /:\d+$/.test(endpoint))) {
    throw new TypeError(
      `${JSON.stringify(endpoint)} is not a valid endpoint: use host:port or https://host:port`,
    );
  }
  return url.origin;
}

export function bearer(token: string): string {
  if (!/^[!-~]+$/.test(token.trim())) {
    throw new TypeError("the token is empty, or contains spaces or characters that are not ASCII");
  }
  return `Bearer ${token.trim()}`;
}

/** An endpoint without a scheme uses TLS if `hasTls`. */
export function connectionTo(
  endpoints: string | readonly string[],
  hasTls: boolean,
  authorization: string | undefined,
): Connection {
  const listed = [endpoints].flat().flatMap((text) => text.split(/[\s,]+/).filter(Boolean));
  if (listed.length === 0) throw new TypeError("the list of endpoints is empty");
  const nodes = [...new Set(listed.map((endpoint) => originOf(endpoint, hasTls)))];
  for (const { protocol, hostname } of nodes.map((node) => new URL(node))) {
    const isLoopback = /^(localhost|127(\.\d+){3}|\[::1\])$/.test(hostname);
    if (authorization && protocol === "http:" && !isLoopback) {
      throw new TypeError(
        `refusing to send a password or token to ${hostname} without TLS: use an https:// endpoint`,
      );
    }
  }
  return { nodes, authorization };
}
