/**
 * Makes pages of everything that the package exports, from its doc comments: docs/api/index.html.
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
import { MANIFEST, ROOT, withPublicImports } from "./entries.ts";

/** Brings the generator; fetched when it is needed, because it is larger than all else together. */
const DENO = "deno@2.9.6";

const directory = mkdtempSync(join(tmpdir(), "hearsay-api-"));
try {
  for (const room of ["robots", "coordinator", "apps", "cli", "proto", "package.json"])
    cpSync(join(ROOT, room), join(directory, room), { recursive: true });
  symlinkSync(join(ROOT, "node_modules"), join(directory, "node_modules"));
  for (const path of globSync("{robots,coordinator,apps,cli}/**/*.ts", { cwd: directory })) {
    const file = join(directory, path);
    writeFileSync(file, withPublicImports(path, readFileSync(file, "utf8")));
  }
  // From here it takes the names of the entries.
  const { name, version, exports } = MANIFEST;
  writeFileSync(
    join(directory, "deno.json"),
    JSON.stringify({ name: `@${name}/${name}`, version, exports }),
  );
  const output = join(ROOT, "docs/api");
  rmSync(output, { recursive: true, force: true });
  const args = ["doc", "--quiet", "--html", `--name=${name}`, `--output=${output}`];
  execFileSync("npx", ["--yes", DENO, ...args, ...Object.values(exports)], {
    cwd: directory,
    stdio: "inherit",
  });
  // Its own examples of use know only the names in deno.json.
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
