/**
 * Access to the samples that README.md lists. A test opens a copy, because opening may write.
 *
 * @module
 */
import { cpSync, readFileSync } from "node:fs";
import { join } from "node:path";

import { tempDirectory } from "../support/hearsay.ts";

/** Copies a directory of samples, such as `0.1.0/chat`, and returns the path of the copy. */
export function copySamples(directory: string): string {
  const copy = tempDirectory();
  cpSync(join(import.meta.dirname, directory), copy, { recursive: true });
  return copy;
}

export function readText(...path: readonly string[]): string {
  return readFileSync(join(...path), "utf8");
}

export function parseLines<T = Record<string, unknown>>(text: string): T[] {
  return text
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line) as T);
}
