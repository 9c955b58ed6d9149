/**
 * Builds the package and writes its tarball. Other files in the directory are left untouched.
 *
 * ```sh
 * npm run package [-- DIR]      # default: the project root
 * ```
 *
 * @module
 */
import { spawnSync } from "node:child_process";
import { mkdirSync } from "node:fs";
import { resolve } from "node:path";
import { Command } from "commander";
import { ROOT } from "./entries.ts";

const program = new Command("npm run package --")
  .description("Build the package and write its tarball.")
  .argument("[dir]", "output directory (default: the project root)")
  .parse();
const directory = resolve(program.args[0] ?? ROOT);
try {
  mkdirSync(directory, { recursive: true });
} catch (error) {
  program.error(`cannot create the output directory: ${(error as Error).message}`, { exitCode: 2 });
}
// `npm pack` runs the build through the `prepare` script.
const args = ["pack", "--pack-destination", directory, "--ignore-scripts=false", "--loglevel=warn"];
const { error, status } = spawnSync("npm", args, { cwd: ROOT, stdio: "inherit" });
if (error !== undefined) program.error(`cannot run npm: ${error.message}`);
process.exitCode = status ?? 1;
