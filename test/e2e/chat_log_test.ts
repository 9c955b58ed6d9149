/** Tests `hearsay chat log`. */
import { join } from "node:path";
import { expect, it } from "vitest";

import { hearsay } from "../support/hearsay.ts";

const DIRECTORY = join(import.meta.dirname, "../apps/chat/core/golden/second");

async function log(...args: readonly string[]): Promise<string> {
  const { stdout, stderr } = await hearsay(["chat", "log", ...args], { env: { TZ: "UTC" } });
  return stdout + stderr;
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
