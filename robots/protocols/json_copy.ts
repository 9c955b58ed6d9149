/**
 * Copies the values that leave a protocol: the data of its messages, and its reports.
 *
 * @module
 */
import { utf8 } from "../../lib/bytes.ts";
import { formatThousands, quote } from "../../lib/format.ts";

/** Ends the direct copy of a value that contains itself. */
const PLAIN_DEPTH_MAX = 8;

/** V8 makes room for all numbers below an assigned key, so sparser keys are left to the parser. */
const KEY_SPACING_MAX = 32;

/** The result of encoding a value as JSON and parsing it. Plain values skip both steps. */
export class JsonCopy {
  /** The copy, which shares no object with the original. */
  readonly value: unknown;
  /** The size of the JSON text in UTF-8. */
  bytes = 0;

  /** @throws Error, which names `subject`, if `value` is not JSON or exceeds `bytesMax`. */
  constructor(value: unknown, subject = "data", bytesMax = Infinity) {
    this.value = this.#copyPlain(value, PLAIN_DEPTH_MAX);
    if (this.value === undefined) {
      const text = JSON.stringify(value, (_, item: unknown) => requireJson(item, subject));
      this.value = JSON.parse(text);
      this.bytes = utf8(text).length;
    }
    if (this.bytes > bytesMax)
      throw new Error(
        `${subject} must be at most ${formatThousands(bytesMax)} bytes of JSON, got ${formatThousands(this.bytes)}`,
      );
  }

  /** Copies and counts primitives, arrays and plain objects. Returns `undefined` for anything else. */
  #copyPlain(value: unknown, depth: number): unknown {
    if (typeof value === "number" && Number.isFinite(value)) {
      // V8 caches the text of `String`, which pays only for integers, because they recur.
      this.bytes += (Number.isInteger(value) ? String(value) : JSON.stringify(value)).length;
      // Adding 0 turns -0 into 0, as JSON does.
      return value + 0;
    }
    if (typeof value === "string" || typeof value === "boolean" || value === null) {
      this.bytes += typeof value === "string" ? stringBytes(value) : String(value).length;
      return value;
    }
    if (typeof value !== "object" || depth === 0) return undefined;
    const prototype: unknown = Object.getPrototypeOf(value);
    if (prototype === Object.prototype) return this.#copyObject(value as never, depth - 1);
    if (prototype !== Array.prototype || !Array.isArray(value)) return undefined;
    const copy = Array<unknown>(value.length);
    for (let i = 0; i < copy.length; i++)
      if ((copy[i] = this.#copyPlain(value[i] ?? null, depth - 1)) === undefined) return undefined;
    this.bytes += delimiterBytes(copy.length);
    return copy;
  }

  #copyObject(object: Record<string, unknown>, depth: number): unknown {
    const copy: Record<string, unknown> = {};
    let count = 0;
    let needsParser = false;
    for (const key in object) {
      const original = object[key];
      if (original === undefined) continue;
      const item = this.#copyPlain(original, depth);
      if (item === undefined) return undefined;
      count += 1;
      this.bytes += stringBytes(key) + ":".length;
      // An assignment to `__proto__` would set the prototype.
      needsParser ||= key === "__proto__" || (key[0]! <= "9" && +key > KEY_SPACING_MAX * count);
      if (!needsParser) copy[key] = item;
    }
    this.bytes += delimiterBytes(count);
    return needsParser ? JSON.parse(JSON.stringify(object)) : copy;
  }
}

function stringBytes(text: string): number {
  for (let i = 0; i < text.length; i++) {
    const char = text[i]!;
    if (char < " " || char > "~" || char === '"' || char === "\\")
      return utf8(JSON.stringify(text)).length;
  }
  return text.length + 2;
}

/** Counts the brackets around `count` items, and the commas between them. */
function delimiterBytes(count: number): number {
  return 2 + Math.max(0, count - 1);
}

/** Rejects the values that JSON would silently change: a Set would arrive as `{}`, and NaN as null. */
function requireJson(value: unknown, subject: string): unknown {
  const type = Object.prototype.toString.call(value).slice("[object ".length, -1);
  if (Number.isFinite(value) || /^(Object|Array|String|Boolean|Null|Undefined)$/.test(type))
    return value;
  throw new Error(
    `${subject} must be JSON, got ${type === "Number" ? `${quote(value)}; use null for no value` : `a value of type ${type}`}`,
  );
}
