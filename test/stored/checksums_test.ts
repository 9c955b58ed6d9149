/** Tests that no sample has been edited, regenerated or removed. */
import { hash } from "node:crypto";
import { globSync, readFileSync, statSync } from "node:fs";
import { join, sep } from "node:path";
import { expect, test } from "vitest";

import { readText } from "./support.ts";

const cwd = import.meta.dirname;

test("every sample has the checksum with which it was added", () => {
  const lines = readText(cwd, "SHA256SUMS").trimEnd().split("\n");
  const pinned = new Map(lines.map((line) => line.split("  ").reverse() as [string, string]));
  const samples = globSync("*/**/*", { cwd })
    .filter((path) => statSync(join(cwd, path)).isFile())
    .map((path) => path.replaceAll(sep, "/"));
  const actual = [...pinned.keys(), ...samples].map(
    (path) => [path, hash("sha256", readFileSync(join(cwd, path)))] as const,
  );
  expect(new Map(actual), "add a new sample instead of changing one").toEqual(pinned);
});
