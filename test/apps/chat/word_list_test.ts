/**
 * Goal: a changed list is in force without a restart, and a wrong one changes nothing.
 */
import { renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";

import { WordList } from "../../../apps/chat/word_list.ts";
import { eventually } from "../../support/eventually.ts";
import { tempDirectory } from "../../support/hearsay.ts";

it("follows its file, and keeps the last list when the next one is wrong", async () => {
  const path = join(tempDirectory(), "words");
  writeFileSync(path, "censor heck\n");
  const notes: string[] = [];
  using list = new WordList(path, (line) => notes.push(line));
  expect(list.judge("heck and blast")).toEqual({ kind: "censored", text: "**** and blast" });

  // As editors save it.
  writeFileSync(`${path}.new`, "censor blast\n");
  renameSync(`${path}.new`, path);
  await eventually(() => notes.length === 1);
  expect(list.judge("heck and blast")).toEqual({ kind: "censored", text: "heck and *****" });

  writeFileSync(path, "blast\n");
  await eventually(() => notes.length === 2);
  expect(notes).toEqual([
    `the words of ${path} have changed`,
    `cannot use the words of ${path}: line 1 of a list of words must be censor, reject or allow and a word: got "blast"; the last list stays in force`,
  ]);
  expect(list.judge("heck and blast")).toEqual({ kind: "censored", text: "heck and *****" });
});

it("must be there", () => {
  const path = join(tempDirectory(), "none");
  expect(() => new WordList(path, () => {})).toThrow(`cannot use the words of ${path}: ENOENT`);
});
