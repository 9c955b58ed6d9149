import { describe, expect, test } from "vitest";

import { ranges } from "../../../lib/format.ts";
import {
  hexdump,
  printable,
  quotePrintable,
  showValue,
  textOrHex,
} from "../../../ui/terminal/printable.ts";

describe("printable()", () => {
  test("escapes control and invisible characters", () => {
    expect(printable("a\u001b[31mb\nc\u0085d\u202ee\u2028f\u200bg")).toBe(
      String.raw`a\u{1b}[31mb\u{a}c\u{85}d\u{202e}e\u{2028}f\u{200b}g`,
    );
  });

  test("preserves non-ASCII letters and emoji", () => {
    expect(printable("grün Привет 秘密 🤖")).toBe("grün Привет 秘密 🤖");
  });
});

test("quotePrintable() applies JSON escapes and also escapes C1 control characters", () => {
  expect(quotePrintable('say "hi"\n\u009b')).toBe(String.raw`"say \"hi\"\n\u{9b}"`);
});

describe("showValue()", () => {
  test("shows UTF-8 as text and anything else in hexadecimal", () => {
    expect(showValue(textOrHex(Buffer.from("zwölf ")))).toBe('"zwölf "');
    expect(showValue(textOrHex(Uint8Array.of(0, 255)))).toBe("0x00ff");
    expect(showValue(textOrHex(new Uint8Array()))).toBe('""');
  });

  test("truncates long values and reports their length", () => {
    expect(showValue({ text: "abcdef" }, 3)).toBe('"abc"… (6 characters)');
  });
});

describe("hexdump()", () => {
  test("formats each line as an offset, hex bytes and ASCII text", () => {
    const bytes = Buffer.from("0123456789abcdefX\n\u0000");
    expect(hexdump(bytes, 64)).toEqual([
      "00000000  30 31 32 33 34 35 36 37 38 39 61 62 63 64 65 66  |0123456789abcdef|",
      "00000010  58 0a 00                                         |X..|",
    ]);
  });

  test("ends a truncated hex dump with the number of omitted bytes", () => {
    const lines = hexdump(new Uint8Array(100), 32);
    expect(lines).toHaveLength(3);
    expect(lines[2]).toBe("… 68 more bytes");
  });
});

describe("ranges()", () => {
  test("merges consecutive indexes into ranges", () => {
    expect(ranges([0, 1, 2, 4, 7, 8])).toBe("0-2,4,7-8");
    expect(ranges([])).toBe("");
  });

  test("truncates the list with an ellipsis when there are too many ranges", () => {
    expect(ranges([0, 2, 4, 6], 3)).toBe("0,2,4,…");
    expect(ranges([0, 2, 4, 5, 6], 3)).toBe("0,2,4-6");
  });
});
