/** Tests that acknowledged chat messages survive SIGKILL. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { expect, it } from "vitest";

import { readRecords } from "../../apps/chat/core/chat_journal.ts";
import { eventKey } from "../../apps/chat/core/event.ts";
import { isEvent } from "../../apps/chat/core/record.ts";
import { tempDirectory } from "../support/hearsay.ts";
import { runs } from "../support/runs.ts";

const WRITER = join(import.meta.dirname, "../support/chat_writer.ts");

const KILLS = runs(3, 100);

it(`loses no acknowledged message across ${KILLS} kills`, async () => {
  const directory = join(tempDirectory(), "chat");
  const acknowledged = new Set<string>();
  for (let generation = 1; generation <= KILLS; generation++) {
    const writer = spawn(process.execPath, [WRITER, directory, String(generation)], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    const exited = once(writer, "exit");
    let count = 0;
    for await (const key of createInterface(writer.stdout)) {
      acknowledged.add(key);
      // Vary the point at which the writer is killed.
      if (++count === 20 + 7 * generation) writer.kill("SIGKILL");
    }
    expect(await exited).toEqual([null, "SIGKILL"]);
    const persisted = new Set(Array.from(readRecords(directory).filter(isEvent), eventKey));
    expect([...acknowledged].filter((key) => !persisted.has(key))).toEqual([]);
  }
  expect(acknowledged.size).toBeGreaterThan(20 * KILLS);
});
