/** Tests chat journal round trips and its file format. */
import { readFileSync, writeFileSync } from "node:fs";
import { cp } from "node:fs/promises";
import { join } from "node:path";
import { expect, it } from "vitest";

import { ChatJournal, readRecords } from "../../../../apps/chat/core/chat_journal.ts";
import type { ChatEvent } from "../../../../apps/chat/core/event.ts";
import { tempDirectory } from "../../../support/hearsay.ts";

/**
 * Golden journal in the current file format. Never regenerate it; add a sibling directory for each
 * new format.
 */
const CURRENT_FORMAT_DIR = join(import.meta.dirname, "golden/second");

const ann = { author: "ann.1", orderMs: 1_700_000_000_001, wallMs: 1_700_000_000_000 };
const bob = { author: "bob.1", orderMs: 1_700_000_000_005, wallMs: 1_600_000_000_000 };

const EVENTS: readonly ChatEvent[] = [
  { kind: "joined", ...ann, seq: 1, seen: {}, signature: "c2ln", name: "Ann" },
  { kind: "joined", ...bob, seq: 1, seen: { "ann.1": 1 }, signature: "", name: "Βοb 👋🏽" },
  {
    kind: "message",
    ...ann,
    seq: 2,
    seen: { "bob.1": 1, "eve.7": 4_000_000_000 },
    signature: "",
    text: "שלום",
  },
  { kind: "named", ...bob, seq: 2, seen: {}, signature: "", name: "Rob" },
  { kind: "message", ...ann, seq: 3, seen: {}, signature: "", text: "" },
  { kind: "left", ...bob, seq: 3, seen: {}, signature: "" },
];

async function write(directory: string): Promise<void> {
  const journal = await ChatJournal.open(directory);
  for (const event of EVENTS) journal.append(event);
  await journal.close();
}

it("returns all events in order after reopening", async () => {
  const directory = tempDirectory();
  await write(directory);
  const journal = await ChatJournal.open(directory);
  expect([...journal.records]).toEqual(EVENTS);
  // The journal is also readable while it is open.
  expect([...readRecords(directory)]).toEqual(EVENTS);
  await journal.close();
});

it("can read and append to a journal written in the current file format", async () => {
  const directory = tempDirectory();
  await cp(CURRENT_FORMAT_DIR, directory, { recursive: true });
  expect([...readRecords(directory)]).toEqual(EVENTS);
  await write(directory);
  expect([...readRecords(directory)]).toEqual([...EVENTS, ...EVENTS]);
});

it("writes journals in the current file format", async () => {
  const directory = tempDirectory();
  await write(directory);
  expect(readFileSync(join(directory, "chat"))).toEqual(
    readFileSync(join(CURRENT_FORMAT_DIR, "chat")),
  );
});

it("rejects a journal of another format version", () => {
  const directory = tempDirectory();
  writeFileSync(join(directory, "chat"), "hearsay1");
  expect(() => [...readRecords(directory)]).toThrow('format version must be "2", got "1"');
});

it("throws if the directory contains no journal", () => {
  const directory = tempDirectory();
  expect(() => [...readRecords(directory)]).toThrow(
    `cannot read ${directory}: not a chat directory (missing file "chat")`,
  );
});
