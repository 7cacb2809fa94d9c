// SPDX-License-Identifier: BSD-3-Clause
// Chooses the endpoints and credentials from the options and the environment.
import { X509Certificate } from "node:crypto";
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { createSecureContext } from "node:tls";
import { bearer, connectionTo } from "../endpoints.ts";
import { messageOf } from "../errors.ts";
import type { ClusterOptions, Connection, TlsSettings } from "../platform.ts";
import { type CurlOptions, readCurlConfig, readIdentity, readText, readToken } from "./credential_files.ts";
import { revokedCertificates } from "./revocation.ts";

/** A setting that was made from an unset variable must not fall back to another credential. */
function given(name: string, value: string | undefined): string | undefined {
  if (value === "") throw new TypeError(`${name} is empty; give it a value, or leave it out`);
  return value;
}

function variable(name: string): string | undefined {
  return given(name, process.env[name]);
}

function curlOptionsFrom(options: ClusterOptions): CurlOptions {
  let identity = given("identity", options.identity ?? undefined);
  let config = given("config", options.config);
  let tokenFile = given("tokenFile", options.tokenFile);
  if (options.identity === undefined) {
    identity = config ? undefined : variable("QUORATE_IDENTITY");
    // The shell's other variables must not turn a program with an identity into another user.
    if (!identity) {
      config ??= variable("QUORATE_CURL_CONF");
      tokenFile ??= variable("QUORATE_TOKEN_FILE");
    }
  }
  const token = given("token", options.token) ?? (tokenFile && readToken(tokenFile));
  const found = identity ? readIdentity(identity, token !== undefined) : config ? readCurlConfig(config) : {};
  return { ...found, "oauth2-bearer": token ?? found["oauth2-bearer"] };
}

function checked<Result>(fault: string, check: () => Result): Result {
  try {
    return check();
  } catch (cause) {
    throw new Error(`${fault}: ${messageOf(cause)}`, { cause });
  }
}

function tlsFrom({ cacert, cert, key = cert, crlfile }: CurlOptions): TlsSettings {
  const tls: TlsSettings = {};
  if (cacert) {
    const ca = readText(cacert);
    checked(`${cacert} contains no CA certificate in PEM format`, () => new X509Certificate(ca));
    tls.ca = ca;
    const beside = join(dirname(cacert), "crl.pem");
    if (!crlfile && existsSync(beside)) {
      const lists = readText(beside);
      tls.revoked = checked(`${beside} cannot be used`, () => revokedCertificates(lists));
    }
  }
  if (cert && key) {
    const pair = { cert: readText(cert), key: readText(key) };
    const fault = `${cert} and ${key} are not a certificate and its unencrypted key in PEM format`;
    checked(fault, () => createSecureContext(pair));
    Object.assign(tls, pair);
  }
  if (crlfile) {
    const crl = readText(crlfile);
    checked(`${crlfile} contains no revocation list in PEM format`, () => createSecureContext({ crl }));
    tls.crl = crl;
  }
  return tls;
}

export function connectionFrom(options: ClusterOptions): Connection {
  const found = curlOptionsFrom(options);
  const token = found["oauth2-bearer"];
  const password = found.user && `Basic ${Buffer.from(found.user).toString("base64")}`;
  const tls = tlsFrom(token === undefined ? found : { ...found, cert: undefined });
  const endpoints = options.endpoints ?? variable("QUORATE_ENDPOINTS") ?? "127.0.0.1:8101";
  const authorization = token === undefined ? password : bearer(token);
  return { ...connectionTo(endpoints, Boolean(tls.ca ?? tls.cert), authorization), tls };
}
