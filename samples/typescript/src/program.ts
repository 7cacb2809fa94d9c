// SPDX-License-Identifier: BSD-3-Clause
// What the client knows of the nodes' program. `quorate-types` generates a `Program`.
import { Decoder } from "./decoder.ts";
import { own } from "./json.ts";
import type { Schema } from "./schema.ts";

export type Calls = Record<string, { request: unknown; response: unknown }>;

export interface WorkflowTypes {
  input: unknown;
  /** The input as the cluster returns it, with all defaults. */
  storedInput: unknown;
  result: unknown;
  signals: Calls;
}

/** The types of a program by name. A client without a `program` uses these, which allow everything. */
export interface ProgramTypes {
  actors: Record<string, Calls>;
  workflows: Record<string, WorkflowTypes>;
  events: Record<string, unknown>;
  tasks: Record<string, { body: unknown; result: unknown }>;
}

/** The full name of a message, event or task, and the schema of what the client receives for it. */
export interface Described {
  type: string;
  schema?: Schema;
}

export interface Program<Types extends ProgramTypes = ProgramTypes> {
  schemas: Record<string, Schema>;
  actors: Record<string, Record<string, Described>>;
  workflows: Record<string, { input?: Schema; result?: Schema; signals: Record<string, Described> }>;
  events: Record<string, Described>;
  tasks: Record<string, Described>;
  /** Exists only for the compiler. */
  types?: Types;
}

export type NameIn<Table> = keyof Table & string;

/** Drops the namespace or package. */
export function shortName(type: string): string {
  return type.split(/[.:]/).at(-1) ?? type;
}

export function described(table: Record<string, Described> | undefined, name: string): Described {
  return own(table, name) ?? { type: name };
}

/** A program with its decoder. */
export class Catalog {
  readonly program: Program;
  readonly #decoder: Decoder;

  constructor(program: Program = { schemas: {}, actors: {}, workflows: {}, events: {}, tasks: {} }) {
    this.program = program;
    this.#decoder = new Decoder(program.schemas);
  }

  decode<Value>(value: unknown, schema: Schema | undefined): Value {
    return this.#decoder.decode(value, schema) as Value;
  }
}
