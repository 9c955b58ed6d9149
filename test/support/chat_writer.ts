/**
 * Child process that appends messages to a journal in a loop and prints each key once it is
 * durable.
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
