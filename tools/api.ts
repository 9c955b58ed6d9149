/**
 * Generates the API reference, docs/api/index.html, from the doc comments of the package's exports.
 *
 * @module
 */
import { execFileSync } from "node:child_process";
import {
  cpSync,
  globSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join, posix } from "node:path";
import { ENTRY_SOURCES, MANIFEST, ROOT, withPublicImports } from "./entries.ts";

/**
 * npm package that provides `deno doc`. It is downloaded on demand because it is larger than all of
 * the project's dependencies combined.
 */
const DENO_PACKAGE = "deno@2.9.6";

const SOURCES = ["lib", "robots", "mesh", "crdt", "ui", "coordinator", "lab", "apps", "cli"];

const directory = mkdtempSync(join(tmpdir(), "hearsay-api-"));
try {
  for (const source of [...SOURCES, "proto", "package.json"])
    cpSync(join(ROOT, source), join(directory, source), { recursive: true });
  symlinkSync(join(ROOT, "node_modules"), join(directory, "node_modules"));
  for (const path of globSync(`{${SOURCES.join()}}/**/*.ts`, { cwd: directory })) {
    const file = join(directory, path);
    writeFileSync(file, withPublicImports(path, readFileSync(file, "utf8")));
  }
  // `deno doc` reads the entry point names from deno.json.
  const { name, version } = MANIFEST;
  const exports = ENTRY_SOURCES;
  writeFileSync(
    join(directory, "deno.json"),
    JSON.stringify({ name: `@${name}/${name}`, version, exports }),
  );
  const output = join(ROOT, "docs/api");
  rmSync(output, { recursive: true, force: true });
  const args = ["doc", "--quiet", "--html", `--name=${name}`, `--output=${output}`];
  execFileSync("npx", ["--yes", DENO_PACKAGE, ...args, ...Object.values(exports)], {
    cwd: directory,
    stdio: "inherit",
  });
  // The generated import snippets omit the package name, so add it.
  const names = Object.keys(exports).map((entry) => posix.normalize(entry));
  const usage = new RegExp(
    `(?<=from &quot;)(${names.join("|").replace(".", "\\.")})(?=&quot;)`,
    "g",
  );
  for (const path of globSync("**/*.html", { cwd: output })) {
    const page = join(output, path);
    const text = readFileSync(page, "utf8");
    writeFileSync(
      page,
      text.replaceAll(usage, (entry) => posix.join(name, entry)),
    );
  }
} finally {
  rmSync(directory, { recursive: true, force: true });
}
