/** Tests `hearsay chat log`. */
import { join } from "node:path";
import { expect, it } from "vitest";

import { ChatJournal } from "../../apps/chat/core/chat_journal.ts";
import { hearsay, tempDirectory } from "../support/hearsay.ts";
import { hearsayInProcess } from "../cli/in_process.ts";

const DIRECTORY = join(import.meta.dirname, "../apps/chat/core/golden/second");

async function log(...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await hearsayInProcess(["chat", "log", ...args], {
    env: { TZ: "UTC" },
  });
  return code === 0 ? stdout : stderr;
}

it("prints and searches the journal, and reports errors on one line", async () => {
  expect(await log(DIRECTORY)).toBe(
    [
      "2023-11-14 22:13:20  Ann joined as Ann",
      "2020-09-13 12:26:40  Rob joined as Βοb 👋🏽",
      "2023-11-14 22:13:20  Ann: שלום",
      "2020-09-13 12:26:40  Rob is now known as Rob",
      "2023-11-14 22:13:20  Ann: ",
      "2020-09-13 12:26:40  Rob left",
      "",
    ].join("\n"),
  );
  expect(await log(DIRECTORY, "--search", "BOB")).toBe(
    "2020-09-13 12:26:40  Rob joined as Βοb 👋🏽\n",
  );
  const found = JSON.parse(await log(DIRECTORY, "--search", "לו", "--json")) as unknown;
  expect(found).toMatchObject({ kind: "message", author: "ann.1", seq: 2, text: "שלום" });
  expect(await log("/nowhere")).toMatch(/^hearsay: cannot read \/nowhere: .*\n$/);
  expect(await log()).toBe("hearsay: missing required argument 'directory'\n");
});

it.each([
  [1, "completeness unknown: saved history is not compared with peers"],
  [3, "incomplete: at least 2 messages missing here"],
])("reports completeness on stderr for a history that starts at event %i", async (seq, status) => {
  const directory = tempDirectory();
  const journal = await ChatJournal.open(directory);
  const header = { seq, seen: {}, orderMs: 1, wallMs: 1, signature: "" };
  journal.append({ kind: "joined", ...header, author: "ann.1", name: "ann" });
  await journal.close();
  expect((await hearsay(["chat", "log", directory])).stderr).toContain(status);
});

it("applies the stored name bindings and adds a key suffix to other contested names", async () => {
  const directory = tempDirectory();
  const journal = await ChatJournal.open(directory);
  const header = { seq: 1, seen: {}, orderMs: 1, wallMs: 1, signature: "" };
  for (const [i, name] of ["ann", "ann", "bob", "bob"].entries())
    journal.append({ kind: "joined", ...header, author: `k${i}.1`, name });
  journal.append({ kind: "binding", name: "ann", id: "k1" });
  await journal.close();
  expect((await log(directory)).match(/\S+(?= joined)/g)).toEqual([
    "ann#k0",
    "ann",
    "bob#k2",
    "bob#k3",
  ]);
});

it("keeps the joiners in emoji and words, and escapes hidden characters", async () => {
  const scotland = "🏴\u{e0067}\u{e0062}\u{e0073}\u{e0063}\u{e0074}\u{e007f}";
  const intact = `👨\u200d👩\u200d👧 👩🏽\u200d💻 ❤\ufe0f\u200d🔥 ${scotland} \u06cc\u200c\u062e`;
  const directory = tempDirectory();
  const journal = await ChatJournal.open(directory);
  const header = { author: "ann.1", seen: {}, orderMs: 1, wallMs: 1, signature: "" };
  journal.append({ kind: "joined", ...header, seq: 1, name: "ann" });
  journal.append({ kind: "message", ...header, seq: 2, text: `${intact} a\u200db\u200b` });
  await journal.close();
  expect(await log(directory)).toContain(`ann: ${intact} a\\u{200d}b\\u{200b}\n`);
});
