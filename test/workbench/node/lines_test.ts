/** Tests message parsing errors, and LineWriter's ordering and backpressure. */
import { PassThrough, type Writable } from "node:stream";
import { text } from "node:stream/consumers";
import { describe, expect, it } from "vitest";

import { LineWriter } from "../../../workbench/node/line_writer.ts";
import { parseMessage } from "../../../workbench/node/parse_message.ts";
import { ManualStream, nextTurn } from "./fixture.ts";

describe("parseMessage", () => {
  it.each([
    ["{", /^Expected property name/],
    ["\u0007", /^Unexpected token '\?', "\?" is not valid JSON$/],
    ["[]", "a message must be an object"],
    ["null", "a message must be an object"],
    ['{"dest":"n1","body":{}}', "src must be a string"],
    ['{"src":"c1","dest":1,"body":{}}', "dest must be a string"],
    ['{"src":"c1","dest":"n1"}', "body must be an object"],
    ['{"src":"c1","dest":"n1","body":[]}', "body must be an object"],
  ])("explains why %s is not a valid message", (line, problem) => {
    expect(parseMessage(line)).toEqual({ ok: false, problem: expect.stringMatching(problem) });
  });

  it("accepts any object as the message body", () => {
    const message = { id: 3, src: "c1", dest: "n1", body: { a: [null] } };
    expect(parseMessage(`${JSON.stringify(message)}\r`)).toEqual({ ok: true, message });
  });
});

function writerTo(stream: Writable): { writer: LineWriter; events: string[] } {
  const events: string[] = [];
  const writer = new LineWriter(stream, {
    onBackpressure: () => events.push("backpressure"),
    onDrain: () => events.push("drain"),
    onError: (error) => events.push(error.message),
  });
  return { writer, events };
}

describe("LineWriter", () => {
  it("batches lines from one event-loop turn into one write", async () => {
    const slow = new ManualStream();
    const { writer } = writerTo(slow);
    writer.write("a");
    await Promise.resolve();
    writer.write("b");
    expect(slow.writes).toEqual([]);
    await nextTurn();
    writer.write("c");
    writer.write("d");
    await nextTurn();
    expect(slow.writes).toEqual(["a\nb\n"]);
    slow.take();
    await nextTurn();
    expect(slow.writes).toEqual(["a\nb\n", "c\nd\n"]);
  });

  it("calls onBackpressure when the buffer fills and onDrain when it empties", async () => {
    const slow = new ManualStream();
    const { writer, events } = writerTo(slow);
    writer.write("first");
    await nextTurn();
    const long = "x".repeat(2 ** 20);
    writer.write(long);
    await nextTurn();
    writer.write(long);
    expect(events).toEqual(["backpressure"]);
    slow.take();
    await nextTurn();
    expect(events).toEqual(["backpressure", "drain"]);
    expect(slow.writes).toEqual(["first\n", `${long}\n${long}\n`]);
  });

  it("fails when a stalled reader causes the buffer to overflow", async () => {
    const slow = new ManualStream();
    const { writer, events } = writerTo(slow);
    writer.write("first");
    await nextTurn();
    const long = "x".repeat(2 ** 20);
    for (let i = 0; i < 200; i++) writer.write(long);
    expect(events).toEqual([
      "backpressure",
      expect.stringMatching(
        /^cannot write output: the reader has stalled \(\d+ characters buffered\)$/,
      ),
    ]);
    slow.take();
    await nextTurn();
    slow.destroy(new Error("gone"));
    await nextTurn();
    expect(slow.writes).toEqual(["first\n"]);
    expect(events).toHaveLength(2);
  });

  it("flush() writes buffered lines immediately and in order", async () => {
    const through = new PassThrough();
    const { writer } = writerTo(through);
    for (let i = 0; i < 3; i++) writer.write(`${i}`);
    await nextTurn();
    for (let i = 3; i < 5; i++) writer.write(`${i}`);
    writer.flush();
    writer.flush();
    through.end();
    expect(await text(through)).toBe("0\n1\n2\n3\n4\n");
  });

  it("reports a stream error once", async () => {
    const slow = new ManualStream();
    const { writer, events } = writerTo(slow);
    writer.write("a");
    await nextTurn();
    slow.destroy(new Error("gone"));
    await nextTurn();
    writer.write("b");
    writer.flush();
    await nextTurn();
    expect(events).toEqual(["gone"]);
  });
});
