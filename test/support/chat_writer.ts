/**
 * Child process that keeps appending chat messages to a journal and prints each message's key once
 * the message is on disk.
 *
 * @module
 */
import { ChatJournal } from "../../apps/chat/core/chat_journal.ts";
import { eventKey } from "../../apps/chat/core/event.ts";

const [directory = "", generation = ""] = process.argv.slice(2);

const journal = await ChatJournal.open(directory);
await Promise.all(
  ["ann", "bob", "carol"].map(async (name) => {
    for (let seq = 1; ; seq++) {
      const at = { seen: {}, orderMs: seq, wallMs: seq, signature: "" };
      const event = {
        kind: "message",
        author: `${name}.${generation}`,
        seq,
        text: `${seq}`,
        ...at,
      } as const;
      journal.append(event);
      await journal.flush();
      process.stdout.write(`${eventKey(event)}\n`);
    }
  }),
);
