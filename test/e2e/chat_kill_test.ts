/**
 * Goal: a message that was acknowledged outlives kill -9.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { expect, it } from "vitest";

import { readJournal } from "../../apps/chat/core/chat_journal.ts";
import { eventKey } from "../../apps/chat/core/event.ts";
import { freshFolder } from "../support/hearsay.ts";
import { runs } from "../support/runs.ts";

const WRITER = join(import.meta.dirname, "../support/chat_writer.ts");

const KILLS = runs(3, 100);

it(`loses nothing over ${KILLS} kills`, async () => {
  const folder = join(freshFolder(), "chat");
  const acknowledged = new Set<string>();
  for (let life = 1; life <= KILLS; life++) {
    const writer = spawn(process.execPath, [WRITER, folder, String(life)], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    const ended = once(writer, "exit");
    let count = 0;
    for await (const key of createInterface(writer.stdout)) {
      acknowledged.add(key);
      // At another moment of a write each time.
      if (++count === 20 + 7 * life) writer.kill("SIGKILL");
    }
    expect(await ended).toEqual([null, "SIGKILL"]);
    const kept = new Set(Array.from(readJournal(folder), eventKey));
    expect([...acknowledged].filter((key) => !kept.has(key))).toEqual([]);
  }
  expect(acknowledged.size).toBeGreaterThan(20 * KILLS);
});
