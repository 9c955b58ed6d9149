/**
 * Goal: what was kept is read again as it was, also what earlier versions have written.
 */
import { cpSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";

import { ChatJournal, readJournal } from "../../../../apps/chat/core/chat_journal.ts";
import type { ChatEvent } from "../../../../apps/chat/core/event.ts";
import { tempDirectory } from "../../../support/hearsay.ts";

/** Written by the first version. It stays as it is: a new form gets a new folder beside it. */
const FIRST = join(import.meta.dirname, "golden/first");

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

it("gives the next process all events, in the same order", async () => {
  const directory = tempDirectory();
  await write(directory);
  const journal = await ChatJournal.open(directory);
  expect([...journal.events]).toEqual(EVENTS);
  // While it is in use.
  expect([...readJournal(directory)]).toEqual(EVENTS);
  await journal.close();
});

it("reads what the first version has written, and goes on with it", async () => {
  const directory = tempDirectory();
  cpSync(FIRST, directory, { recursive: true });
  expect([...readJournal(directory)]).toEqual(EVENTS);
  await write(directory);
  expect([...readJournal(directory)]).toEqual([...EVENTS, ...EVENTS]);
});

it("writes what the first version can read", async () => {
  const directory = tempDirectory();
  await write(directory);
  // The first version discards the 8-byte trailer as a torn tail.
  expect(readFileSync(join(directory, "chat")).subarray(0, -8)).toEqual(
    readFileSync(join(FIRST, "chat")),
  );
});

it("says so when there is no journal", () => {
  const directory = tempDirectory();
  expect(() => [...readJournal(directory)]).toThrow(
    `cannot read ${directory} because it must be the folder of a chat: it has no file "chat"`,
  );
});
