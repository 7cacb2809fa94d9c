// SPDX-License-Identifier: BSD-3-Clause
// Reads the files in which the `quorate` command keeps credentials.
import { existsSync, readFileSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import { messageOf } from "../errors.ts";
import { own } from "../json.ts";

/** The options of curl that concern credentials, by their long names. */
export type CurlOptions = Partial<
  Record<"cacert" | "cert" | "key" | "crlfile" | "user" | "oauth2-bearer", string>
>;

const LONG_NAMES: Record<string, string> = { E: "cert", u: "user", H: "header" };
const ESCAPES: Record<string, string> = { t: "\t", n: "\n", r: "\r", v: "\v" };

export function readText(path: string): string {
  let text: string;
  try {
    text = readFileSync(path, "utf8");
  } catch (cause) {
    throw new Error(`${path} cannot be read: ${messageOf(cause)}`, { cause });
  }
  if (/[\0\ufffd]/.test(text)) throw new Error(`${path} is not UTF-8 text; save it as UTF-8`);
  return text.replace(/^\ufeff/, "");
}

/** Removes quotes or a trailing comment. */
function unquoted(text: string): string {
  const escaped = /^"((?:\\.|[^"\\])*)"/.exec(text)?.[1];
  if (escaped !== undefined)
    return escaped.replace(/\\(.)/g, (_, letter: string) => ESCAPES[letter] ?? letter);
  return /^'([^']*)'/.exec(text)?.[1] ?? text.replace(/\s#.*/, "").trim();
}

/** A path in a config file may also be relative to that file. */
function located(path: string, config: string): string {
  const expanded = path.replace(/^~(?=\/)/, homedir);
  const beside = join(dirname(config), expanded);
  return !existsSync(expanded) && existsSync(beside) ? beside : expanded;
}

export function readCurlConfig(path: string): CurlOptions {
  const options = new Map<string, string>();
  for (const line of readText(path).split(/\r?\n/)) {
    if (line.startsWith("-----BEGIN")) {
      throw new Error(`${path} is a PEM file, not a curl config file such as certs/curl.conf`);
    }
    const [, given = "", text = ""] = /^\s*-{0,2}([\w-]+)[\s=:]+(\S.*)/.exec(line) ?? [];
    const [name, value] = [own(LONG_NAMES, given) ?? given, unquoted(text)];
    const token = name === "header" && /^authorization:\s*bearer\s+(\S+)/i.exec(value)?.[1];
    if (token) options.set("oauth2-bearer", token);
    else
      options.set(name, ["cacert", "cert", "key", "crlfile"].includes(name) ? located(value, path) : value);
  }
  return Object.fromEntries(options);
}

export function readToken(path: string): string {
  const lines = readText(path).split("\n");
  const first = lines.map((line) => line.trim()).find((line) => line && !line.startsWith("#"));
  if (!first) throw new Error(`${path} contains no token`);
  return unquoted(first).replace(/^bearer\s+/i, "");
}

/** With `hasToken`, it takes only the CA from the identity's folder. */
export function readIdentity(identity: string, hasToken: boolean): CurlOptions {
  const isStem = existsSync(`${identity}.pem`) || existsSync(`${identity}.token`);
  const stem = isStem ? identity : identity.replace(/\.(pem|key|token|)$/, "");
  const cacert = join(dirname(stem), "ca.pem");
  if (hasToken) return { cacert };
  if (existsSync(`${stem}.token`) && !existsSync(`${stem}.pem`)) {
    return { cacert, "oauth2-bearer": readToken(`${stem}.token`) };
  }
  return { cacert, cert: `${stem}.pem`, key: `${stem}.key` };
}
