#!/usr/bin/env node
// SPDX-License-Identifier: BSD-3-Clause
// The command `quorate-types`.
import { writeFile } from "node:fs/promises";
import { parseArgs } from "node:util";
import { messageOf } from "../errors.ts";
import { parse } from "../json.ts";
import { Transport } from "../transport.ts";
import { readText } from "./credential_files.ts";
import { connectionFrom } from "./credentials.ts";
import { networkFor } from "./network.ts";
import { type Document, Outline } from "./openapi.ts";
import { programSource } from "./program_source.ts";

const USAGE = `usage: quorate-types [--endpoints=LIST | --document=FILE] OUTPUT.ts

Writes the types of a cluster's actors, workflows, events and tasks as a TypeScript module.
It connects with the variables of the quorate command, such as QUORATE_ENDPOINTS and QUORATE_IDENTITY.

  --endpoints=LIST  ask these nodes
  --document=FILE   read a saved copy of a node's /openapi.json instead`;

async function download(endpoints: string | undefined): Promise<unknown> {
  const connection = connectionFrom({ endpoints });
  const transport = new Transport(connection, networkFor(connection), { timeoutMs: 5000 });
  return (await transport.send({ method: "GET", path: "/openapi.json", isUntimed: true })).json;
}

async function main(): Promise<void> {
  const options = {
    endpoints: { type: "string" },
    document: { type: "string" },
    help: { type: "boolean" },
  } as const;
  const { values, positionals } = parseArgs({ options, allowPositionals: true });
  if (values.help) return console.log(USAGE);
  const [output = ""] = positionals;
  if (positionals.length !== 1 || !/\.m?ts$/.test(output)) {
    throw new Error("name one output file, such as program.ts; see --help");
  }
  const json =
    values.document === undefined ? await download(values.endpoints) : parse(readText(values.document));
  const document = json as Document | null;
  if (!document?.paths || !document.components?.schemas)
    throw new Error("this is not a node's OpenAPI document");
  await writeFile(output, programSource(new Outline(document)));
}

await main().catch((error: unknown) => {
  console.error(`quorate-types: ${messageOf(error)}`);
  process.exitCode = 1;
});
