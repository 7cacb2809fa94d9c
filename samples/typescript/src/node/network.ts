// SPDX-License-Identifier: BSD-3-Clause
// Gives `fetch` the TLS settings, and tells which of its failures have sent nothing.
import {
  checkServerIdentity,
  createSecureContext,
  type DetailedPeerCertificate,
  type PeerCertificate,
} from "node:tls";
import { Agent, buildConnector } from "undici";
import { messageOf } from "../errors.ts";
import type { Connection, Network, NetworkFailure } from "../platform.ts";
import { isRevoked } from "./revocation.ts";

/** Explains a failed TLS handshake that a retry would not mend. */
function tlsRejection(error: NodeJS.ErrnoException): string | undefined {
  const code = String(error.code ?? "");
  if (/ALERT.*(CERTIFICATE|UNKNOWN_CA)/.test(code))
    return `the node rejected the client's TLS certificate: ${code}`;
  if (/WRONG_VERSION_NUMBER|RECORD_LAYER_FAILURE|PACKET_LENGTH_TOO_LONG/.test(code))
    return "this port does not use TLS";
  if (/CERT|CRL|LEAF_SIGNATURE/.test(code))
    return `the node's TLS certificate is not accepted: ${error.message}`;
  return undefined;
}

export function networkFor({ tls: { revoked = [], ...files } = {} }: Connection): Network {
  const connector = buildConnector({
    allowH2: false,
    // The CA file may hold an intermediate CA. With a list that the options name, the chain must be whole, as in curl.
    secureContext: createSecureContext({ ...files, allowPartialTrustChain: !files.crl }),
    checkServerIdentity: (host: string, certificate: PeerCertificate) =>
      revoked.length > 0 && isRevoked(certificate as DetailedPeerCertificate, revoked)
        ? Object.assign(new Error("certificate revoked"), { code: "CERT_REVOKED" })
        : checkServerIdentity(host, certificate),
  });
  const failedConnects = new WeakSet<Error>();
  const dispatcher = new Agent({
    connect: (address, callback) =>
      connector(address, (...outcome) => {
        if (outcome[0]) failedConnects.add(outcome[0]);
        callback(...outcome);
      }),
  });
  const explain = (failure: unknown): NetworkFailure => {
    const error = failure instanceof Error && failure.cause instanceof Error ? failure.cause : failure;
    if (!(error instanceof Error)) return { kind: "unknown", reason: messageOf(error) };
    const rejection = tlsRejection(error);
    if (rejection) return { kind: "rejected", reason: rejection };
    const reason = error instanceof AggregateError ? error.errors.map(messageOf).join(", ") : error.message;
    return { kind: failedConnects.has(error) ? "unsent" : "unknown", reason };
  };
  return { init: { dispatcher }, explain };
}
