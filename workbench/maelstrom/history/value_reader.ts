/**
 * Reads EDN (https://github.com/edn-format/edn) or JSON values from text that may end in the middle
 * of a value. The EDN parsers on npm need the whole text and accept truncated input.
 *
 * Keywords, symbols and characters become strings, lists become arrays, sets become sorted arrays,
 * tags are ignored and integers stay exact.
 *
 * @module
 */
import { quote } from "../../../lib/format.ts";
import { type Json, parseJson, stringifyJson } from "../../../lib/json.ts";
import { canonical, compareJson } from "../../checkers/json_values.ts";

/** The text ended before the value did. */
export class TruncatedValueError extends SyntaxError {}

/** Maximum nesting of collections, which keeps recursion within the stack. */
const DEPTH_MAX = 256;

/** Character classes, indexed by UTF-16 code unit. Every other character can be part of an atom. */
const SPACE = 1;
const DELIMITER = 2;
const CLASSES = new Uint8Array(2 ** 16);
for (const space of " \t\r\n,") CLASSES[space.charCodeAt(0)] = SPACE;
for (const delimiter of '()[]{}";') CLASSES[delimiter.charCodeAt(0)] = DELIMITER;

const ZERO = "0".charCodeAt(0);
/** Every integer with this many digits is below 2^53. */
const SAFE_DIGITS = 15;

/** Keeps the hash of a keyword a small integer, which V8 does not allocate. */
const HASH_MASK = 2 ** 24 - 1;

const COMMENT = /;[^\r\n]*/y;
const STRING = /"[^"\\]*(?:\\[^][^"\\]*)*"/y;
const INTEGER = /^[-+]?\d+[NM]?$/;
const DECIMAL = /^[-+]?\d+(\.\d*)?([eE][-+]?\d+)?M?$/;

/** A cursor over text. Its methods throw a `SyntaxError` if the text is malformed. */
export class ValueReader {
  /** Offset of the next character to read. */
  at = 0;
  readonly #text: string;
  readonly #isJson: boolean;
  /** The last keyword with each hash, so that a repeated one, such as `:ok`, allocates nothing. */
  readonly #keywords = new Map<number, string>();
  /**
   * A stack of the items of all unfinished collections. An array per collection would reserve room
   * for 17 items at its first `push`, and most have two or three.
   */
  readonly #openItems: Json[] = [];
  #itemCount = 0;

  constructor(text: string, syntax: "edn" | "json") {
    this.#text = text;
    this.#isJson = syntax === "json";
  }

  /**
   * Skips whitespace, comments, tags and discarded forms. Returns the next character, or the empty
   * string at the end of the text.
   */
  peek(depth = 0): string {
    const text = this.#text;
    if (depth > DEPTH_MAX) throw new SyntaxError("values are nested too deeply");
    for (;;) {
      let at = this.at;
      while (at < text.length && CLASSES[text.charCodeAt(at)] === SPACE) at += 1;
      this.at = at;
      if (at >= text.length) return "";
      const next = text[at]!;
      if (this.#isJson || (next !== ";" && next !== "#")) return next;
      if (next === ";") {
        COMMENT.lastIndex = at;
        COMMENT.test(text);
        this.at = COMMENT.lastIndex;
      } else if (text[this.at + 1] === "_") {
        this.at += 2;
        this.read(depth + 1);
      } else if (/[a-z:]/i.test(text.charAt(this.at + 1))) {
        this.#token();
      } else {
        return next;
      }
    }
  }

  /** Reads the next value. */
  read(depth = 0): Json {
    return this.#value(this.peek(depth), depth);
  }

  /** Returns the error for finding something other than `expected` at the cursor. */
  unexpected(expected: string): SyntaxError {
    if (this.at >= this.#text.length)
      return new TruncatedValueError(`expected ${expected}, got the end of the input`);
    const [found] = this.#text.slice(this.at, this.at + 20).split("\n");
    return new SyntaxError(`expected ${expected}, got ${quote(found)}`);
  }

  /** Reads the value at the cursor, whose first character is `next`. */
  #value(next: string, depth: number): Json {
    if (next === '"') return this.#string();
    if (next === "{") return this.#map(depth + 1);
    if (next === "[") return this.#items("]", depth + 1);
    if (next === "" || next === "]" || next === "}" || next === ")")
      throw this.unexpected("a value");
    if (this.#isJson) return this.#atom();
    if (next === ":") return this.#keyword();
    if (next === "(") return this.#items(")", depth + 1);
    if (next === "\\") return this.#character();
    if (next !== "#") return this.#atom();
    this.at += 1;
    if (this.#text[this.at] === "{") return this.#items("}", depth + 1).sort(compareJson);
    // Clojure prints regular expressions, vars and infinities as #"a", #'a and ##Inf.
    return `#${this.#text[this.at] === '"' ? this.#literal() : this.#token()}`;
  }

  #items(closer: string, depth: number): Json[] {
    const first = this.#itemCount;
    this.at += 1;
    for (let next = this.peek(depth); next !== closer; next = this.peek(depth)) {
      const item = this.#value(next, depth);
      this.#openItems[this.#itemCount++] = item;
    }
    this.at += 1;
    const items = this.#openItems.slice(first, this.#itemCount);
    this.#itemCount = first;
    return items;
  }

  #map(depth: number): Json {
    const fields: Record<string, Json> = {};
    for (this.at += 1; this.peek(depth) !== "}";) {
      const key = this.read(depth);
      if (this.#isJson) {
        if (this.peek(depth) !== ":") throw this.unexpected('":"');
        this.at += 1;
      }
      const name = typeof key === "string" ? key : canonical(key);
      if (Object.hasOwn(fields, name)) throw new SyntaxError(`duplicate map key ${quote(name)}`);
      const value = this.read(depth);
      // Assigning to `__proto__` would replace the prototype instead of adding a field.
      if (name === "__proto__") Object.defineProperty(fields, name, { value, enumerable: true });
      else fields[name] = value;
    }
    this.at += 1;
    return fields;
  }

  #string(): string {
    const literal = this.#literal();
    if (this.#isJson && literal.includes("\n")) throw new SyntaxError("unterminated string");
    if (!literal.includes("\\")) return literal.slice(1, -1);
    try {
      // EDN has the escape sequences of JSON, but also allows control characters in a string.
      return parseJson(literal.replaceAll(/[^ -\uFFFF]/g, escapeControl)) as string;
    } catch {
      throw new SyntaxError(`invalid escape sequence in the string ${quote(literal.slice(1, -1))}`);
    }
  }

  /** Reads a string literal, including its quotes. */
  #literal(): string {
    const start = (STRING.lastIndex = this.at);
    if (!STRING.test(this.#text)) throw new TruncatedValueError("unterminated string");
    this.at = STRING.lastIndex;
    return this.#text.slice(start, this.at);
  }

  /** Reads a character such as `\a`, `\newline` or `\(`. */
  #character(): string {
    this.at += 2;
    return this.#text.charAt(this.at - 1) + this.#token();
  }

  #keyword(): string {
    const text = this.#text;
    const start = this.at + 1;
    let end = start;
    let hash = 0;
    for (; end < text.length; end++) {
      const code = text.charCodeAt(end);
      if (CLASSES[code] !== 0) break;
      hash = (31 * hash + code) & HASH_MASK;
    }
    this.at = end;
    const known = this.#keywords.get(hash);
    if (known?.length === end - start && text.startsWith(known, start)) return known;
    const name = text.slice(start, end);
    this.#keywords.set(hash, name);
    return name;
  }

  #atom(): Json {
    const text = this.#text;
    const start = this.at;
    // Most atoms are short natural numbers, which need no string.
    let end = start;
    let value = 0;
    for (; end < text.length && end < start + SAFE_DIGITS; end++) {
      const digit = text.charCodeAt(end) - ZERO;
      if (digit < 0 || digit > 9) break;
      value = 10 * value + digit;
    }
    if (end > start && end < text.length && CLASSES[text.charCodeAt(end)] !== 0) {
      this.at = end;
      return value;
    }
    const token = this.#token();
    if (token === (this.#isJson ? "null" : "nil")) return null;
    if (INTEGER.test(token)) {
      const digits = token.replace(/[NM]$/, "");
      const number = Number(digits);
      return Number.isSafeInteger(number) ? number : BigInt(digits);
    }
    if (token === "true" || token === "false") return token === "true";
    if (DECIMAL.test(token)) return Number.parseFloat(token);
    // Clojure prints an ellipsis in place of the elements beyond `*print-length*`.
    if (!this.#isJson && token !== "...") return token;
    if (this.at < this.#text.length) this.at = start;
    throw this.unexpected("a value");
  }

  #token(): string {
    const text = this.#text;
    const start = this.at;
    let end = start;
    while (end < text.length && !CLASSES[text.charCodeAt(end)]) end += 1;
    this.at = end;
    return text.slice(start, end);
  }
}

function escapeControl(character: string): string {
  return stringifyJson(character).slice(1, -1);
}
