// SPDX-License-Identifier: BSD-3-Clause
// Writes the TypeScript module that describes a program.
import { type Described, type Program, shortName } from "../program.ts";
import type { Schema } from "../schema.ts";
import type { Message, Outline, WorkflowOutline } from "./openapi.ts";
import { memberSource, objectSource, typeSource } from "./type_source.ts";

/** The type of what is either void or has no JSON form; the document does not say which. */
const NO_JSON = "Uint8Array | undefined";

const sentType = (schema: Schema | undefined) => (schema ? typeSource(schema, "sent") : "unknown");
const receivedType = (schema: Schema | undefined) => (schema ? typeSource(schema, "received") : NO_JSON);

/** Names each message without its namespace, unless two would then have the same name. */
function named(messages: Iterable<Message>): [string, Message][] {
  const alike = Map.groupBy(messages, ({ type }) => shortName(type));
  return [...alike].flatMap(([short, all]) =>
    all.map((message): [string, Message] => [all.length === 1 ? short : message.type, message]),
  );
}

function tableSource<Item>(
  items: Iterable<[string, Item]>,
  source: (item: Item, name: string) => string,
): string {
  return objectSource([...items].map(([name, item]) => memberSource(name, source(item, name))));
}

function callsSource(messages: Map<string, Message>): string {
  return tableSource(
    named(messages.values()),
    ({ sent, received }) => `{ request: ${sentType(sent)}; response: ${receivedType(received)} }`,
  );
}

function workflowSource({ input, storedInput, result, signals }: WorkflowOutline): string {
  return objectSource([
    `input: ${input ? sentType(input) : "never"}`,
    `storedInput: ${receivedType(storedInput)}`,
    `result: ${receivedType(result)}`,
    `signals: ${callsSource(signals)}`,
  ]);
}

function typesSource({ actors, workflows, events, tasks }: Outline): string {
  const taskSource = ({ sent, received }: Message) =>
    `{ body: ${receivedType(received)}; result: ${sentType(sent)} }`;
  return objectSource([
    `actors: ${tableSource(actors, callsSource)}`,
    `workflows: ${tableSource(workflows, workflowSource)}`,
    `events: ${tableSource(named(events), ({ received }) => receivedType(received))}`,
    `tasks: ${tableSource(named(tasks), taskSource)}`,
  ]);
}

function describe(messages: Iterable<Message>): Record<string, Described> {
  return Object.fromEntries(
    named(messages).map(([name, { type, received }]) => [name, { type, schema: received }]),
  );
}

const isInput = (name: string) => name.endsWith("-Input");

function programOf({ schemas, actors, workflows, events, tasks }: Outline): Program {
  const flows = [...workflows].map(([name, { storedInput, result, signals }]) => [
    name,
    { input: storedInput, result, signals: describe(signals.values()) },
  ]);
  return {
    schemas: Object.fromEntries([...schemas].filter(([name]) => !isInput(name))),
    actors: Object.fromEntries([...actors].map(([name, messages]) => [name, describe(messages.values())])),
    workflows: Object.fromEntries(flows),
    events: describe(events),
    tasks: describe(tasks),
  };
}

export function programSource(outline: Outline): string {
  const schemas = tableSource(outline.schemas, (schema, name) =>
    (isInput(name) ? sentType : receivedType)(schema),
  );
  return `// Written by quorate-types from a node's /openapi.json. Run it again when the program changes.
import type { Program } from "quorate";

export type Schemas = ${schemas};

export type Types = ${typesSource(outline)};

export const program: Program<Types> = ${JSON.stringify(programOf(outline), undefined, 2)};
`;
}
