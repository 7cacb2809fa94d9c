// SPDX-License-Identifier: BSD-3-Clause
// Gives parsed JSON the types that the generated file promises.
import { isObject, own } from "./json.ts";
import { referencedName, type Schema, specialOf } from "./schema.ts";
import { toText } from "./text.ts";

/** Orders the alternatives of a variant: the one that `tag` names, and then those that cannot round a value. */
function rank(alternative: Schema, tag: unknown): number {
  const { $ref, format, anyOf } = alternative;
  const name = $ref ? referencedName($ref).replace(/-Output$/, "") : (anyOf?.[0]?.format ?? format);
  if (typeof tag === "string" && name === tag.replaceAll("::", ".").replace(/_t$/, "")) return 0;
  return specialOf(anyOf?.[0] ?? alternative) === "real" ? 2 : 1;
}

function itemSchema(schema: Schema, index: number): Schema {
  return schema["x-prefixItems"]?.[index] ?? schema.items ?? {};
}

function fieldSchema({ properties, additionalProperties: others }: Schema, name: string): Schema {
  return own(properties, name) ?? (typeof others === "object" ? others : {});
}

/** Leaves alone what a schema does not describe, since the nodes may run a newer program. */
export class Decoder {
  readonly #schemas: Readonly<Record<string, Schema>>;

  constructor(schemas: Readonly<Record<string, Schema>>) {
    this.#schemas = schemas;
  }

  /** `tag` is the field "@x-type" beside a variant. */
  decode(value: unknown, schema: Schema | undefined, tag?: unknown): unknown {
    if (!schema || value === null || value === undefined || value instanceof Uint8Array) return value;
    const special = specialOf(schema);
    if (special === "void") return undefined;
    if (special && !this.#fits(value, schema)) return value;
    if (special === "bigint") return BigInt(value as string | number | bigint);
    if (special === "real") return Number(value);
    if (special === "bytes") return toText(Uint8Array.fromBase64((value as { base64: string }).base64));
    if (schema.$ref) return this.decode(value, this.#resolve(schema.$ref));
    if (schema.anyOf) {
      const ranked = schema.anyOf.toSorted((a, b) => rank(a, tag) - rank(b, tag));
      const chosen = ranked.find((one) => this.#fits(value, one));
      return this.decode(value, chosen);
    }
    if (Array.isArray(value)) return value.map((item, index) => this.decode(item, itemSchema(schema, index)));
    if (!isObject(value)) return value;
    const fields = Object.entries(value).map(([name, part]) => [
      name,
      this.decode(part, fieldSchema(schema, name), value[`@${name}-type`]),
    ]);
    return Object.fromEntries(fields);
  }

  #resolve(reference: string): Schema {
    return own(this.#schemas, referencedName(reference)) ?? {};
  }

  /** Of an object it checks only the required names, so that an unknown enum value deep inside does no harm. */
  #fits(value: unknown, schema: Schema): boolean {
    if (specialOf(schema) === "bytes") return isObject(value) && typeof value.base64 === "string";
    if (schema.$ref) return this.#fits(value, this.#resolve(schema.$ref));
    if (schema.anyOf) return schema.anyOf.some((one) => this.#fits(value, one));
    if (schema.enum) return schema.enum.includes(value as string);
    const isBigint = specialOf(schema) === "bigint";
    switch (schema.type) {
      case "integer":
        return Number.isSafeInteger(value) || (isBigint && typeof value === "bigint");
      case "number":
        return typeof value === "number" || typeof value === "bigint";
      case "string":
        return typeof value === "string" && (!isBigint || /^-?\d+$/.test(value));
      case "boolean":
        return typeof value === "boolean";
      case "array":
        return (
          Array.isArray(value) && value.every((item, index) => this.#fits(item, itemSchema(schema, index)))
        );
      case "object":
        return isObject(value) && (schema.required ?? []).every((name) => Object.hasOwn(value, name));
      default:
        return true;
    }
  }
}
