/**
 * Tests that `parseJson` and `stringifyJson` preserve large integers and otherwise match native
 * `JSON`.
 */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";

import { parseJson, stringifyJson, successor } from "../../lib/json.ts";

/** Generates integer literals of any length, biased toward 2^53 and powers of ten. */
const anyIntegerLiteral = fc
  .oneof(
    fc.bigInt(),
    fc.bigInt({ min: 2n ** 53n - 3n, max: 2n ** 53n + 3n }),
    fc
      .tuple(fc.nat(40), fc.integer({ min: -2, max: 2 }))
      .map(([n, by]) => 10n ** BigInt(n) + BigInt(by)),
  )
  .map(String);

/** Generates JSON text with numbers in every notation. */
const anyJsonText = fc.letrec<{ value: string }>((tie) => ({
  value: fc.oneof(
    { depthSize: "small", withCrossShrink: true },
    anyIntegerLiteral,
    fc.double({ noDefaultInfinity: true, noNaN: true }).map((number) => JSON.stringify(number)),
    fc.double({ noDefaultInfinity: true, noNaN: true }).map((number) => number.toExponential()),
    fc.oneof(fc.string(), anyIntegerLiteral).map((text) => JSON.stringify(text)),
    fc.constantFrom("null", "true", "1.0", "1e2"),
    fc.array(tie("value")).map((items) => `[${items.join(", ")}]`),
    fc
      .dictionary(fc.oneof(fc.string(), anyIntegerLiteral), tie("value"))
      .map((fields) =>
        Object.entries(fields).map(([key, value]) => `${JSON.stringify(key)}: ${value}`),
      )
      .map((fields) => `{ ${fields.join(", ")} }`),
  ),
})).value;

const plain = fc.object({
  values: [fc.integer(), fc.double({ min: -1, max: 1 }), fc.string(), fc.boolean()],
});

describe("JSON integers", () => {
  it("round-trips integers without losing precision", async () => {
    await fc.assert(
      fc.property(anyIntegerLiteral, (text) => {
        expect(stringifyJson(parseJson(text))).toBe(text);
        expect(stringifyJson(parseJson(`{"id":[${text}]}`))).toBe(`{"id":[${text}]}`);
      }),
    );
  });

  it("parses integers into values that can be compared with ===", async () => {
    await fc.assert(
      fc.property(anyIntegerLiteral, anyIntegerLiteral, (a, b) => {
        expect(parseJson(a) === parseJson(b)).toBe(a === b);
        expect(parseJson(a)).toBe(parseJson(a));
      }),
    );
  });

  it("successor() adds 1 without losing precision at the safe integer boundary", async () => {
    await fc.assert(
      fc.property(anyIntegerLiteral, (text) => {
        const next = successor(parseJson(text) as number | bigint);
        expect(stringifyJson(next)).toBe(String(BigInt(text) + 1n));
        expect(next).toBe(parseJson(String(next)));
      }),
    );
  });

  it("uses bigint only outside the safe integer range", () => {
    expect(parseJson("[9007199254740991, 9007199254740992, -9007199254740993]")).toEqual([
      9007199254740991,
      9007199254740992n,
      -9007199254740993n,
    ]);
    expect(stringifyJson([5n, 12345678901234567890n])).toBe("[5,12345678901234567890]");
  });
});

describe("JSON numbers with a fraction or exponent", () => {
  it("parses a number as a double if it has a decimal point or an exponent", () => {
    expect(parseJson("[1.0, 1e2, 1e20, 0.30000000000000004, 12345678901234567890.5]")).toEqual([
      1, 100, 1e20, 0.30000000000000004, 12345678901234567000,
    ]);
  });

  it("uses exponent notation to distinguish large doubles from bigints", () => {
    // Python prints `time.time() * 1e9` in this format. Written without the exponent, the number
    // would be parsed as a bigint with a slightly different value.
    const text = '{"ts":1.7659846531234568e+18}';
    expect(stringifyJson(parseJson(text))).toBe(text);
    expect(parseJson("1765984653123456800")).toBe(1765984653123456800n);
  });
});

describe("compatibility with native JSON", () => {
  it("round-trips any parsed value", async () => {
    await fc.assert(
      fc.property(anyJsonText, (text) => {
        const value = parseJson(text);
        expect(parseJson(stringifyJson(value))).toEqual(value);
        expect(parseJson(stringifyJson(value, 2))).toEqual(value);
      }),
    );
  });

  it("produces the same output as JSON.stringify for ordinary values", async () => {
    await fc.assert(
      fc.property(plain, fc.nat(3), (value, indent) => {
        expect(stringifyJson(value, indent)).toBe(JSON.stringify(value, undefined, indent));
      }),
    );
  });

  it("throws the same errors as JSON.parse", async () => {
    await fc.assert(
      fc.property(fc.string(), (text) => {
        expect(outcomeOf(() => parseJson(text))).toEqual(outcomeOf(() => JSON.parse(text)));
      }),
    );
  });

  it("does not convert long digit sequences in strings or keys to bigints", () => {
    const text = '{"12345678901234567890":"12345678901234567890","a":1}';
    expect(parseJson(text)).toEqual({ "12345678901234567890": "12345678901234567890", a: 1 });
    expect(stringifyJson(parseJson(text))).toBe(text);
  });

  it("stringifyJson returns undefined for an undefined value and throws on circular references", () => {
    expect(stringifyJson(undefined)).toBe(undefined);
    const cyclic: { self?: unknown; id: bigint } = { id: 2n ** 64n };
    cyclic.self = cyclic;
    expect(() => stringifyJson(cyclic)).toThrow(/circular/);
  });
});

function outcomeOf(act: () => unknown): unknown {
  try {
    return act();
  } catch (error) {
    return String(error);
  }
}
