// SPDX-License-Identifier: BSD-3-Clause
// Finds the types of a program in its node's OpenAPI document.
import { own } from "../json.ts";
import { referencedName, type Schema } from "../schema.ts";

interface DocumentSchema extends Schema {
  maximum?: number | bigint;
  oneOf?: DocumentSchema[];
  "x-result"?: Schema;
}

interface Content {
  content?: { "application/json"?: { schema?: Schema } };
}

interface Operation {
  parameters?: { name?: string }[];
  requestBody?: Content;
  responses: { "200"?: Content };
}

export interface Document {
  paths: Record<string, Record<string, Operation | undefined>>;
  components: { schemas: Record<string, DocumentSchema> };
}

/** A missing schema means that there is no value, or none with a JSON form. */
export interface Message {
  /** The full name. */
  type: string;
  /** What the client sends: a request, or a task's result. */
  sent?: Schema;
  /** What it gets: a response, or the body of an event or a task. */
  received?: Schema;
}

export interface WorkflowOutline {
  input?: Schema;
  storedInput?: Schema;
  result?: Schema;
  signals: Map<string, Message>;
}

/** The part of a document that concerns one program. Its schemas have only the fields of `Schema`. */
export class Outline {
  /** The named schemas that the others refer to. */
  readonly schemas = new Map<string, Schema>();
  readonly actors = new Map<string, Map<string, Message>>();
  readonly workflows = new Map<string, WorkflowOutline>();
  readonly events: Message[];
  readonly tasks: Message[];
  readonly #document: Document;

  constructor(document: Document) {
    this.#document = document;
    for (const [path, { get, post }] of Object.entries(document.paths)) {
      const [, collection, name = "", rest = ""] =
        /^(?:\/keyspaces\/[^/]+)?\/(actors|workflows)\/([^/{]+)(\/.*)?$/.exec(path) ?? [];
      if (collection === "workflows") this.#addToWorkflow(name, rest, get, post);
      else if (collection && rest) this.#addToActor(name, rest, post);
    }
    // The events of a workflow are under /actors.
    for (const name of this.workflows.keys()) this.actors.delete(name);
    this.events = this.#membersOf("quorate.Event-Output");
    this.tasks = this.#membersOf("quorate.Task-Output");
  }

  #addToActor(name: string, rest: string, post: Operation | undefined): void {
    const messages = this.actors.getOrInsert(name, new Map());
    if (!post) return;
    const type = decodeURIComponent(rest.slice(1));
    const [sent, received] = [post.requestBody, post.responses[200]].map((part) =>
      this.#keep(schemaIn(part)),
    );
    messages.set(type, { type, sent, received });
  }

  #addToWorkflow(name: string, rest: string, get: Operation | undefined, post: Operation | undefined): void {
    const workflow = this.workflows.getOrInsert(name, { signals: new Map() });
    const request = schemaIn(post?.requestBody);
    const response = schemaIn((get ?? post)?.responses[200])?.properties;
    if (rest === "") workflow.input = this.#keep(request);
    if (rest === "/run") workflow.storedInput = this.#keep(response?.input);
    if (rest === "/result") workflow.result = this.#keep(response?.result);
    if (rest.startsWith("/signals/")) {
      const type = decodeURIComponent(rest.slice("/signals/".length));
      // The second alternative also has the input that starts the run.
      const signal = post?.parameters?.some(({ name }) => name === "start") ? request?.anyOf?.[0] : request;
      workflow.signals.set(type, {
        type,
        sent: this.#keep(signal),
        received: this.#keep(response?.response),
      });
    }
  }

  #membersOf(union: string): Message[] {
    return (this.#document.components.schemas[union]?.oneOf ?? []).map((member) => ({
      type: String(member.properties?.type?.enum?.[0]),
      sent: this.#keep(member["x-result"]),
      received: this.#keep(member.properties?.body),
    }));
  }

  #keep(schema: Schema | undefined): Schema | undefined {
    return schema && this.#reduced(schema);
  }

  #reduced(schema: DocumentSchema): Schema {
    const { $ref, type, nullable, minItems, maxItems, required, additionalProperties: others } = schema;
    if ($ref) {
      const name = referencedName($ref);
      if (!this.schemas.has(name)) {
        // The entry ends the recursion of a type that contains itself.
        this.schemas.set(name, {});
        this.schemas.set(name, this.#reduced(own(this.#document.components.schemas, name) ?? {}));
      }
      return { $ref: name };
    }
    const all = (parts: Schema[] | undefined) => parts?.map((part) => this.#reduced(part));
    const fields = Object.entries(schema.properties ?? {}).map(([name, field]) => [
      name,
      this.#reduced(field),
    ]);
    // An unsigned integer of 32 bits has the format int64, but a number holds it.
    const isSmall = schema.format === "int64" && type === "integer" && typeof schema.maximum !== "bigint";
    return {
      anyOf: all(schema.anyOf ?? schema.oneOf),
      type,
      format: isSmall ? "uint32" : schema.format,
      enum: schema.enum,
      nullable,
      items: this.#keep(schema.items),
      minItems,
      maxItems,
      "x-prefixItems": all(schema["x-prefixItems"]),
      properties: schema.properties && Object.fromEntries(fields),
      required,
      additionalProperties: typeof others === "object" ? this.#reduced(others) : others,
    };
  }
}

function schemaIn(part: Content | undefined): Schema | undefined {
  return part?.content?.["application/json"]?.schema;
}
