/** Tests hot reloading of the word list file. */
import { renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";

import { WordList } from "../../../apps/chat/word_list.ts";
import { eventually } from "../../support/eventually.ts";
import { tempDirectory } from "../../support/hearsay.ts";

it("reloads the file on change and keeps the previous list if the new one is invalid", async () => {
  const path = join(tempDirectory(), "words");
  writeFileSync(path, "censor heck\n");
  const notes: string[] = [];
  using list = new WordList(path, (line) => notes.push(line));
  expect(list.check("heck and blast")).toEqual({ kind: "censored", text: "**** and blast" });

  // Save by writing a temporary file and renaming it, as many editors do.
  writeFileSync(`${path}.new`, "censor blast\n");
  renameSync(`${path}.new`, path);
  await eventually(() => notes.length === 1);
  expect(list.check("heck and blast")).toEqual({ kind: "censored", text: "heck and *****" });

  writeFileSync(path, "blast\n");
  await eventually(() => notes.length === 2);
  expect(notes).toEqual([
    `reloaded word list ${path}`,
    `cannot load word list ${path}: word list line 1 must be 'censor WORD', 'reject WORD' or 'allow WORD', got "blast"; keeping the previous list`,
  ]);
  expect(list.check("heck and blast")).toEqual({ kind: "censored", text: "heck and *****" });
});

it("throws if the word list file does not exist", () => {
  const path = join(tempDirectory(), "none");
  expect(() => new WordList(path, () => {})).toThrow(
    `cannot read the word list ${path}: no such file`,
  );
});

it("refuses a list that is too large or not UTF-8", () => {
  const path = join(tempDirectory(), "words");
  writeFileSync(path, "#".repeat(2 ** 20 + 1));
  expect(() => new WordList(path, () => {})).toThrow("it is larger than 1 MiB");
  writeFileSync(path, "censor blöd", "latin1");
  expect(() => new WordList(path, () => {})).toThrow("save it as UTF-8");
});
