/**
 * Validates responses against a workload's schema. As in Maelstrom, a response with an unexpected
 * field is considered malformed.
 *
 * @module
 */
import { isInteger, type JsonNumber, stringifyJson } from "../../../lib/json.ts";
import type { Body } from "../../node/message.ts";
import type { Json } from "../../checkers/history.ts";
import { MalformedResponseError } from "../workload.ts";
import { quote } from "../../../lib/format.ts";

/** A schema violation. */
export interface SchemaViolation {
  /** Path to the invalid part of the value, such as `.k[3]`. Empty for the root. */
  readonly path: string;
  /** Description of the expected value, such as `an integer`. */
  readonly required: string;
  readonly given: unknown;
}

/** Schema for a JSON value. A custom schema needs only a `validate` function. */
export interface ResponseSchema<T extends Json = Json> {
  /** Returns the first violation. Does not allocate if the value is valid. */
  validate(value: unknown): SchemaViolation | undefined;
  /** Phantom field for type inference. Never set at runtime. */
  readonly inferredType?: T;
}

/** The type of values that a schema accepts. */
export type SchemaType<S extends ResponseSchema> = S extends ResponseSchema<infer T> ? T : never;

/** A validated response body. */
export type ValidatedBody<F extends Readonly<Record<string, ResponseSchema>>> = {
  readonly [field: string]: Json;
} & { readonly [K in keyof F]: SchemaType<F[K]> };

/** Accepts a string. */
export const text: ResponseSchema<string> = fromPredicate(
  "a string",
  (value) => typeof value === "string",
);

/** Accepts an integer. As in JSON, 3.0 is the same as 3. */
export const integer: ResponseSchema<JsonNumber> = fromPredicate("an integer", isInteger);

/** Accepts any JSON value. */
export const anything: ResponseSchema = fromPredicate("a value", (value) => value !== undefined);

/**
 * Accepts an array of any length. As in Maelstrom, null counts as empty, because Go serializes a
 * nil slice as null.
 */
export function list<T extends Json>(
  schema: ResponseSchema<T>,
): ResponseSchema<readonly T[] | null> {
  return {
    validate(value) {
      if (value === null) return undefined;
      if (!Array.isArray(value)) return { path: "", required: "an array", given: value };
      const items: readonly unknown[] = value;
      for (let index = 0; index < items.length; index++) {
        const violation = schema.validate(items[index]);
        if (violation !== undefined) return { ...violation, path: `[${index}]${violation.path}` };
      }
      return undefined;
    },
  };
}

/** Accepts an object with arbitrary keys. */
export function record<T extends Json>(
  schema: ResponseSchema<T>,
): ResponseSchema<{ readonly [key: string]: T }> {
  return {
    validate(value) {
      if (typeof value !== "object" || value === null || Array.isArray(value))
        return { path: "", required: "an object", given: value };
      for (const [key, item] of Object.entries(value)) {
        const violation = schema.validate(item);
        if (violation !== undefined)
          return { ...violation, path: `${keyPath(key)}${violation.path}` };
      }
      return undefined;
    },
  };
}

/** Accepts an array of exactly two items. */
export function pair<A extends Json, B extends Json>(
  first: ResponseSchema<A>,
  second: ResponseSchema<B>,
): ResponseSchema<readonly [A, B]> {
  return {
    validate(value) {
      if (!Array.isArray(value) || value.length !== 2)
        return { path: "", required: "an array of two items", given: value };
      const [left, right]: readonly unknown[] = value;
      const violation = first.validate(left);
      if (violation !== undefined) return { ...violation, path: `[0]${violation.path}` };
      const other = second.validate(right);
      return other === undefined ? undefined : { ...other, path: `[1]${other.path}` };
    },
  };
}

/**
 * Validates a response's type and fields.
 *
 * @returns The same body with a narrowed type.
 * @throws MalformedResponseError with the field name and its expected and actual values.
 *
 * @example
 * ```ts
 * import { validateResponse, integer, list } from "./response_schema.ts";
 * const body = { type: "read_ok", in_reply_to: 7, messages: [1, 2] };
 * const { messages } = validateResponse(body, "read_ok", { messages: list(integer) });
 * console.log(messages); // [ 1, 2 ]
 * ```
 */
export function validateResponse<F extends Readonly<Record<string, ResponseSchema>>>(
  body: Body,
  type: string,
  fields: F,
): ValidatedBody<F> {
  if (body.type !== type) throw malformed("type must be", stringifyJson(type), body.type);
  for (const field of Object.keys(body)) {
    const schema = COMMON.get(field) ?? (Object.hasOwn(fields, field) ? fields[field] : undefined);
    if (schema === undefined)
      throw malformed(`${type} must have`, `only the fields ${fieldsOf(fields)}`, field);
    const violation = schema.validate(body[field]);
    if (violation === undefined) continue;
    throw malformed(`${field}${violation.path} must be`, violation.required, violation.given);
  }
  for (const field of Object.keys(fields))
    if (!Object.hasOwn(body, field)) throw malformed(`${type} must have the field`, field, body);
  // All fields were validated above.
  return body as unknown as ValidatedBody<F>;
}

/** Fields allowed in every response. */
const COMMON = new Map<string, ResponseSchema>([
  ["type", text],
  ["msg_id", integer],
  ["in_reply_to", integer],
]);

function fromPredicate<T extends Json>(
  required: string,
  accepts: (value: unknown) => boolean,
): ResponseSchema<T> {
  return {
    validate: (value) => (accepts(value) ? undefined : { path: "", required, given: value }),
  };
}

function malformed(subject: string, required: string, given: unknown): MalformedResponseError {
  return new MalformedResponseError(
    `invalid response: ${subject} ${required}, got ${quote(given)}`,
  );
}

function fieldsOf(fields: Readonly<Record<string, ResponseSchema>>): string {
  return [...COMMON.keys(), ...Object.keys(fields)].join(", ");
}

function keyPath(key: string): string {
  return /^[A-Za-z_][A-Za-z_0-9]*$/.test(key) ? `.${key}` : `[${stringifyJson(key)}]`;
}
