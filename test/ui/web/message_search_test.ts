import { expect, test } from "vitest";

import { BlockWriter } from "../../../ui/web/block_writer.ts";
import { search } from "../../../ui/web/client/message_search.ts";
import { Messages } from "../../../ui/web/client/messages.ts";

const SENT = [
  ["r1", "r2", { type: "words", id: "r1-1-1", words: "0-3" }],
  ["r10", "r2", { type: "words", id: "r10-1-1", words: "7" }],
  ["r2", "r1", { type: "ping", id: "r2-1-1", key: "k1", text: "a (b) =c" }],
  ["r2", "r30", { type: "ping", id: "r2-1-10", key: "k10", about: "r1", count: 1234 }],
  ["a", "node-a", { type: "changes" }],
  ["node-a", "node-a.2", { type: "changes" }],
] as const;

test.each([
  ["r1", [0, 2]],
  ["R10", [1]],
  ["r1 ping", [2]],
  ["r3", []],
  ["a", [4]],
  ["node-a.2", [5]],
  ["node", [4, 5]],
  ["k1", [2]],
  ["r2-1-1", [2]],
  ["23", [3]],
  ["(b)", [2]],
  ["[\\", []],
  ["=r1", [3]],
  ["=2", [0]],
  ["r10 =7", [1]],
  ["r1 =7", []],
  ['ping ="a (b) =c"', [2]],
  ["=", [2]],
])("a search for %s finds the messages %j", (query, expected) => {
  const writer = new BlockWriter();
  for (const [i, [src, dest, body]] of SENT.entries())
    writer.message(i, "sent", i, { src, dest, body: () => JSON.stringify(body) });
  const messages = new Messages();
  messages.add(writer.take().messages);
  expect([...search(messages, query)!].flatMap((isFound, i) => (isFound ? [i] : []))).toEqual(
    expected,
  );
});
