/**
 * Makes the package that is published: compiled modules with types and source maps, and a package.json of
 * its own. The repository itself runs from source and needs none of it.
 *
 * ```sh
 * node tools/package.ts [DIR]      DIR must be absent or empty; the default, dist/, is replaced
 * ```
 *
 * @module
 */
import { execFileSync } from "node:child_process";
import {
  cpSync,
  existsSync,
  globSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { join, resolve } from "node:path";
import { MANIFEST, ROOT, withPublicImports } from "./entries.ts";

/** What the compiler does not bring along. */
const AS_IT_IS = [
  "ALGORITHM.md",
  "bin/hearsay.mjs",
  "bin/packaged_node.mjs",
  "{apps,coordinator}/**/*.css",
  "docker-compose.yml",
  "docs/*.{html,jpg,md,png,svg}",
  "docs/examples/counter.ts",
  "LICENSE",
  "proto/gen/*",
  "README.md",
];

/** Names of our modules that the compiler leaves as they are: started by their path, or imported by types. */
const MODULE_NAMES = /(?<=new URL\("[^"]+|(?:from |import\()"\.[^"]+)\.ts(?=")/g;

const directory = resolve(process.argv[2] ?? join(ROOT, "dist"));
if (process.argv[2] === undefined) {
  rmSync(directory, { recursive: true, force: true });
} else if (
  existsSync(directory) &&
  (!statSync(directory).isDirectory() || readdirSync(directory).length > 0)
) {
  console.error(
    `cannot build the package because the output directory must be absent or empty: got ${directory}`,
  );
  process.exit(2);
}
const compiler = join(ROOT, "node_modules/typescript/bin/tsc");
const args = [compiler, "--project", join(ROOT, "tsconfig.package.json"), "--outDir", directory];
execFileSync(process.execPath, args, { stdio: "inherit" });
for (const path of globSync("**/*.{js,d.ts}", { cwd: directory })) {
  const file = join(directory, path);
  const source = path.replace(/\.(js|d\.ts)$/, ".ts");
  const text = withPublicImports(source, readFileSync(file, "utf8"));
  writeFileSync(file, text.replaceAll(MODULE_NAMES, ".js"));
}
for (const path of globSync(AS_IT_IS, { cwd: ROOT }))
  cpSync(join(ROOT, path), join(directory, path));
writeFileSync(join(directory, "package.json"), `${JSON.stringify(published(), null, 2)}\n`);

/** The package.json of those who install it. */
function published(): object {
  const { name, version, description, keywords, license, type, bin } = MANIFEST;
  const exports = Object.entries(MANIFEST.exports).map(([entry, path]) => [
    entry,
    { types: path.replace(/ts$/, "d.ts"), default: path.replace(/ts$/, "js") },
  ]);
  // They may have some of these packages, too: one copy for both will do.
  const dependencies = Object.entries(MANIFEST.dependencies).map(([each, pin]) => [
    each,
    `^${pin}`,
  ]);
  return {
    name,
    version,
    description,
    keywords,
    license,
    type,
    bin,
    exports: Object.fromEntries(exports) as object,
    files: [
      "ALGORITHM.md",
      "apps",
      "bin",
      "cli",
      "coordinator",
      "docker-compose.yml",
      "docs",
      "proto",
      "robots",
    ],
    sideEffects: false,
    engines: { node: ">=22.18" },
    dependencies: Object.fromEntries(dependencies) as object,
  };
}
