/**
 * Tests writing and reading the message log.
 *
 * @module
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import type { Envelope } from "../../../../workbench/maelstrom/network/envelope.ts";
import {
  fileSink,
  createMessageLookup,
  MessageLog,
  readChunks,
  readMessages,
} from "../../../../workbench/maelstrom/record/message_log.ts";

const gossip = (id: number, value: unknown): Envelope => ({
  id,
  src: "n0",
  dest: "n1",
  body: { type: "gossip", value },
});

function writeLog(write: (log: MessageLog) => void): string[] {
  const chunks: string[] = [];
  const log = new MessageLog((lines) => chunks.push(lines));
  write(log);
  log.flush();
  return chunks;
}

test("reads back every event together with its message", () => {
  const chunks = writeLog((log) => {
    log.sent(gossip(0, 7), 10);
    log.received(gossip(0, 7), 20);
    log.sent(gossip(1, 8), 30);
    log.lost(gossip(1, 8), 40, "cut");
  });
  const common = { src: "n0", dest: "n1" };
  const [seven, eight] = [7, 8].map((value) => ({ ...common, body: { type: "gossip", value } }));
  expect([...readMessages(chunks)]).toEqual([
    { id: 0, atNs: 10, event: "sent", ...seven },
    { id: 0, atNs: 20, event: "received", ...seven },
    { id: 1, atNs: 30, event: "sent", ...eight },
    { id: 1, atNs: 40, event: "lost", reason: "cut", ...eight },
  ]);
});

test("reads back a duplicated message even if the original was already dropped", () => {
  const chunks = writeLog((log) => {
    log.sent(gossip(0, 7), 10);
    log.lost(gossip(0, 7), 10, "loss");
    log.duplicated(gossip(0, 7), 10);
    log.received(gossip(0, 7), 20);
  });
  const events = [...readMessages(chunks)];
  expect(events.map(({ event }) => event)).toEqual(["sent", "lost", "duplicated", "received"]);
  expect(events.every(({ body }) => JSON.stringify(body).includes("7"))).toBe(true);
});

test("logs a node's output line verbatim", () => {
  const line = ' {"body": {"value": "é", "type": "gossip"}, "dest": "n1", "src": "n0", "more": 1} ';
  const chunks = writeLog((log) => log.sent({ ...gossip(0, "é"), line }, 10));
  expect(chunks.join("")).toContain(line);
  expect([...readMessages(chunks)]).toEqual([
    { id: 0, atNs: 10, event: "sent", src: "n0", dest: "n1", body: { type: "gossip", value: "é" } },
  ]);
});

test("a lookup returns matching messages for an integer and all messages for any other value", () => {
  const chunks = writeLog((log) => {
    for (const [id, value] of [71, "é", 32].entries()) {
      log.sent(gossip(id, value), 0);
      log.received(gossip(id, value), 0);
    }
  });
  const lookUp = createMessageLookup(() => chunks);
  expect([...lookUp(71)].map(({ id }) => id)).toEqual([0, 0]);
  expect([...lookUp("é")]).toHaveLength(6);
});

test("writes the log in bounded chunks and skips a truncated last line when reading", () => {
  const directory = mkdtempSync(join(tmpdir(), "message-log-"));
  try {
    const path = join(directory, "messages.jsonl");
    const file = fileSink(path);
    let longest = 0;
    const log = new MessageLog((lines) => {
      longest = Math.max(longest, lines.length);
      file.write(lines);
    });
    for (let id = 0; id < 5000; id++) log.sent(gossip(id, "é".repeat(100)), id);
    log.flush();
    file.write('{"id":5000,"atNs":1,"event":"sen');
    file.close();
    expect(longest).toBeLessThan(70_000);
    const ids = [...readMessages(readChunks(path))].map(({ id }) => id);
    expect(ids).toEqual(Array.from({ length: 5000 }, (_, id) => id));
  } finally {
    rmSync(directory, { recursive: true });
  }
});
