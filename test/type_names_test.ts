/**
 * Tests that each exported type has a name of its own, so that a search or an automatic import
 * finds the right one.
 *
 * @module
 */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

import { SOURCES } from "./support/architecture.ts";

const ROOT = join(import.meta.dirname, "..");
const PRODUCT_FILES = `{${SOURCES.filter((name) => name !== "proto").join()}}/**/*.ts`;

/** Matches the definition of an exported type, but not a re-export. */
const DEFINITION = /^export (?:type|interface|(?:abstract )?class) (\w+)/gm;

test("no exported type name is defined in more than one file", () => {
  const pathsByName = new Map<string, string[]>();
  for (const path of globSync(PRODUCT_FILES, { cwd: ROOT })) {
    for (const [, name] of readFileSync(join(ROOT, path), "utf8").matchAll(DEFINITION))
      pathsByName.set(name!, [...(pathsByName.get(name!) ?? []), path]);
  }
  expect(pathsByName.get("Mesh")).toHaveLength(1);
  expect([...pathsByName].filter(([, paths]) => paths.length > 1)).toEqual([]);
});
