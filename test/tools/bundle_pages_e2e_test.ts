/**
 * Tests that browser scripts can be bundled in advance and then loaded without their source files.
 */
import { execFileSync } from "node:child_process";
import { globSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, test } from "vitest";

import { bundleScript, loadPageScript } from "../../ui/web/page_script.ts";
import { bundlePages } from "../../tools/bundle_pages.ts";
import { SOURCES } from "../support/architecture.ts";
import { tempDirectory } from "../support/hearsay.ts";

const ROOT = join(import.meta.dirname, "../..");

function load(root: string, entry: string): Promise<string> {
  return loadPageScript(pathToFileURL(join(root, entry)));
}

test("prebuilds a bundle for every browser script, loadable by its .ts or .js path", async () => {
  const entries = globSync(`{${SOURCES.join()}}/**/*.ts`, { cwd: ROOT }).flatMap((path) => {
    const calls = readFileSync(join(ROOT, path), "utf8").matchAll(
      /loadPageScript\(\s*new URL\("(.+?)"/g,
    );
    return [...calls].map(([, entry]) => join(dirname(path), entry!));
  });
  const out = tempDirectory();
  await bundlePages(out);
  expect(globSync("**/*.js", { cwd: out })).toHaveLength(entries.length);
  for (const entry of entries) {
    const onDemand = await load(ROOT, entry);
    expect(await load(out, entry)).toBe(onDemand);
    expect(await load(out, entry.replace(/ts$/, "js"))).toBe(onDemand);
  }
});

test("rejects a page script that imports a Node module", async () => {
  const entry = join(tempDirectory(), "main.ts");
  writeFileSync(entry, 'import { readFileSync } from "node:fs"; readFileSync("x");');
  await expect(bundleScript(entry)).rejects.toThrow("node:fs");
});

test("a later process bundles a script again if one of its imports has changed", () => {
  const directory = tempDirectory();
  const entry = pathToFileURL(join(directory, "main.ts"));
  writeFileSync(entry, 'import { WORD } from "./word.ts"; console.log(WORD);');
  const program = `const { loadPageScript } = await import("./ui/web/page_script.ts");
    console.log(await loadPageScript(new URL(process.argv[1])));`;
  for (const word of ["first", "second"]) {
    writeFileSync(join(directory, "word.ts"), `export const WORD = "${word}";`);
    const output = execFileSync(process.execPath, ["-e", program, entry.href], { cwd: ROOT });
    expect(String(output)).toContain(word);
  }
});
