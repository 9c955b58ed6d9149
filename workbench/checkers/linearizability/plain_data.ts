/**
 * Compares and displays the values of user-defined models: primitives, arrays, plain objects, Maps
 * and Sets.
 *
 * @module
 */
import { stringifyJson } from "../../../lib/json.ts";
import { InvalidTypeError } from "../../../lib/errors.ts";
import type { Json } from "../history.ts";

/**
 * Returns a string that identifies a value. Unlike JSON, it preserves types, insertion order and
 * shared references, because a model can observe all three.
 *
 * @param subject Name of the value in error messages.
 * @throws InvalidTypeError if the value could hide state, as a function or class instance can.
 */
export function fingerprint(root: unknown, subject: string): string {
  const references = new Map<unknown, number>();
  const encode = (value: unknown): string => {
    if (typeof value === "string") return stringifyJson(value);
    if (typeof value === "number") return Object.is(value, -0) ? "-0" : String(value);
    if (typeof value === "bigint") return `${value}n`;
    if (typeof value === "boolean" || value === null || value === undefined) return String(value);
    if (references.has(value)) return `#${references.get(value)}`;
    references.set(value, references.size);
    const type = typeName(value);
    if (type === "Array" || type === "Map" || type === "Set")
      return `${type}(${Array.from(value as Iterable<unknown>, encode).join()})`;
    if (type === "Object") {
      const keys = Reflect.ownKeys(value);
      return `{${keys.map((key) => `${encode(key)}:${encode(Reflect.get(value, key))}`).join()}}`;
    }
    throw new InvalidTypeError(
      `${subject} must contain only primitives, arrays, plain objects, Maps and Sets, got ${type}`,
    );
  };
  return encode(root);
}

/**
 * Copies a value that {@linkcode fingerprint} accepts, preserving shared references. It is many
 * times faster than `structuredClone` for the small values of a model.
 */
export function copyOf<Value>(value: Value, seen?: Map<unknown, unknown>): Value {
  if (typeof value !== "object" || value === null) return value;
  const copies = seen ?? new Map<unknown, unknown>();
  if (copies.has(value)) return copies.get(value) as Value;
  const type = Array.isArray(value) ? "Array" : typeName(value);
  const copy: object =
    type === "Array" ? [] : type === "Map" ? new Map() : type === "Set" ? new Set() : { ...value };
  copies.set(value, copy);
  if (Array.isArray(copy)) for (const item of value as unknown[]) copy.push(copyOf(item, copies));
  else if (copy instanceof Set)
    for (const item of value as unknown as Set<unknown>) copy.add(copyOf(item, copies));
  else if (copy instanceof Map) {
    for (const [key, item] of value as unknown as Map<unknown, unknown>)
      copy.set(copyOf(key, copies), copyOf(item, copies));
  } else {
    const fields = copy as Record<string, unknown>;
    for (const key of Object.keys(fields)) fields[key] = copyOf(fields[key], copies);
  }
  return copy as Value;
}

/** Converts a value to JSON. Maps and Sets become arrays. */
export function toJson(value: unknown, ancestors: readonly unknown[] = []): Json {
  if (typeof value !== "object" || value === null) return (value ?? null) as Json;
  if (ancestors.includes(value)) return "[Circular]";
  const convert = (item: unknown): Json => toJson(item, [...ancestors, value]);
  if (Symbol.iterator in value) return Array.from(value as Iterable<unknown>, convert);
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, convert(item)]));
}

/** Returns the class name of an object, or the type of any other value. */
export function typeName(value: unknown): string {
  if (value === null) return "null";
  if (typeof value !== "object") return typeof value;
  // Unlike `instanceof`, names also work in the VM contexts that test runners use.
  return Reflect.getPrototypeOf(value)?.constructor.name ?? "an object without a prototype";
}
