/** Tests LineReader: chunk boundaries, invalid lines and the memory limit. */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { LineReader } from "../../../workbench/node/line_reader.ts";

const LIMIT = 4096;

class Recorder {
  readonly lines: [number, string][] = [];
  readonly bad: [number, string, string][] = [];
  readonly reader = new LineReader(
    {
      line: (text, number) => void this.lines.push([number, text]),
      bad: (text, number, reason) => void this.bad.push([number, text, reason]),
    },
    LIMIT,
  );
}

describe("LineReader", () => {
  it("produces the same lines regardless of chunk boundaries", async () => {
    const text = fc.string({ unit: "grapheme", maxLength: 20 });
    const texts = fc.array(text.filter((each) => !/[\r\n]/.test(each)));
    const chunkSizes = fc.array(fc.nat({ max: 30 }));
    await fc.assert(fc.property(texts, chunkSizes, fc.constantFrom("\n", "\r\n"), expectSameLines));
  });

  it("exposes the partial line that has been read so far", () => {
    const recorder = new Recorder();
    recorder.reader.push(Buffer.from("one\n{}"));
    recorder.reader.push(Buffer.from("{}"));
    expect(recorder.reader.unfinished).toBe("{}{}");
    recorder.reader.push(Buffer.from("\n"));
    expect(recorder.reader.unfinished).toBe("");
  });

  it("emits an unterminated final line only once, even if end() is called twice", () => {
    const recorder = new Recorder();
    recorder.reader.push(Buffer.from("one\ntwo"));
    recorder.reader.end();
    recorder.reader.end();
    expect(recorder.lines).toEqual([
      [1, "one"],
      [2, "two"],
    ]);
  });

  it("reports invalid UTF-8 lines without affecting adjacent lines", () => {
    const recorder = new Recorder();
    const bytes = Buffer.concat([Buffer.from("a\n\ufffd\n"), Buffer.of(0x78, 0xff, 0x0a, 0x62)]);
    recorder.reader.push(bytes);
    recorder.reader.push(Buffer.of(0xc3, 0x0a, 0x63, 0x0a));
    expect(recorder.lines).toEqual([
      [1, "a"],
      [2, "\ufffd"],
      [5, "c"],
    ]);
    expect(recorder.bad).toEqual([
      [3, "x\ufffd", "must be UTF-8"],
      [4, "b\ufffd", "must be UTF-8"],
    ]);
  });

  it("reports an oversized line once and skips to the next line", () => {
    const recorder = new Recorder();
    const before = process.memoryUsage().arrayBuffers;
    const chunk = Buffer.alloc(64 * 1024, "x");
    recorder.reader.push(Buffer.from("first\nbegin"));
    for (let i = 0; i < 1600; i++) recorder.reader.push(chunk);
    expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(8 * 1024 * 1024);
    recorder.reader.push(Buffer.from("end\nlast\n"));
    expect(recorder.lines).toEqual([
      [1, "first"],
      [3, "last"],
    ]);
    expect(recorder.bad.map(([line, text, reason]) => [line, text.slice(0, 6), reason])).toEqual([
      [2, "beginx", "must have at most 4096 bytes"],
    ]);
    expect(recorder.bad[0]![1].length).toBeLessThan(3000);
  });

  it("accepts a line exactly at the size limit", () => {
    const recorder = new Recorder();
    recorder.reader.push(Buffer.alloc(LIMIT - 1, "x"));
    recorder.reader.push(Buffer.from("\n"));
    expect([recorder.lines[0]![1].length, recorder.bad]).toEqual([LIMIT - 1, []]);
  });
});

function expectSameLines(texts: string[], chunkSizes: number[], lineEnd: string): void {
  const bytes = Buffer.from(texts.map((text) => text + lineEnd).join(""));
  const recorder = new Recorder();
  let at = 0;
  for (const size of [...chunkSizes, bytes.length]) {
    recorder.reader.push(bytes.subarray(at, at + size));
    at += size;
  }
  recorder.reader.end();
  expect(recorder.lines).toEqual(texts.map((text, i) => [i + 1, text]));
  expect(recorder.bad).toEqual([]);
}
