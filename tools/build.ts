/**
 * Compiles the sources into dist/, with type declarations, source maps and page bundles. Only the
 * installed package uses the result; see entries/README.md.
 *
 * @module
 */
import { execFileSync } from "node:child_process";
import { cpSync, globSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { bundleMesh } from "./bundle_mesh.ts";
import { ROOT, withPublicImports } from "./entries.ts";

const DIST = join(ROOT, "dist");

/** Runtime assets that the compiler does not copy to dist/. */
const ASSETS = ["{apps,lab,ui}/**/*.css", "proto/gen/*"];

/**
 * Matches `.ts` extensions in `new URL()` calls and in declaration files. The compiler does not
 * rewrite these to `.js`.
 */
const TS_EXTENSIONS = /(?<=new URL\(\s*"[^"]+|(?:from |import\()"\.[^"]+)\.ts(?=")/g;

rmSync(DIST, { recursive: true, force: true });
runScript("node_modules/typescript/bin/tsc", "--project", "tsconfig.package.json");
for (const path of globSync("**/*.{js,d.ts}", { cwd: DIST })) {
  const file = join(DIST, path);
  const source = path.replace(/\.(js|d\.ts)$/, ".ts");
  const text = withPublicImports(source, readFileSync(file, "utf8"));
  writeFileSync(file, text.replaceAll(TS_EXTENSIONS, ".js"));
}
for (const path of globSync(ASSETS, { cwd: ROOT })) cpSync(join(ROOT, path), join(DIST, path));
await bundleMesh(DIST);
runScript("tools/bundle_pages.ts", DIST);

function runScript(...args: string[]): void {
  execFileSync(process.execPath, args, { cwd: ROOT, stdio: "inherit" });
}
