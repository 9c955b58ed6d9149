/** Tests that `hearsay/crdt` and its guide stay in step. The package test runs the examples. */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import * as kit from "../../crdt/mod.ts";
import { sectionOf } from "../support/markdown.ts";

test("exports exactly the names that its guide uses", () => {
  const guide = sectionOf(read("docs/mesh/examples.md"), "CRDT kit");
  const imported = guide.match(/\w+(?=[\w, ]* \} from "hearsay\/crdt")/g)!;
  // The text and the tables name exports in code spans, such as `LwwMap` and `joinState`.
  const named = guide.match(/(?<=`)([A-Z]+[a-z]\w*|\w+State)(?=`)/g)!;
  const listed = read("crdt/mod.ts").match(/(?<=^export (type )?\{[^}]*)\b(?!type )\w+/gm)!;
  expect(new Set([...Object.keys(kit), ...listed])).toEqual(new Set([...imported, ...named]));
});

function read(path: string): string {
  return readFileSync(new URL(`../../${path}`, import.meta.url), "utf8");
}
