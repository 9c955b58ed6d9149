/**
 * Bundles BullMQ into the `hearsay` package. As a dependency, it would bring the optional native
 * addon msgpackr-extract, whose install script makes `pnpm add` fail until the user approves or
 * rejects it. BullMQ works without the addon, and no entry point exposes BullMQ's classes.
 *
 * @module
 */
import { copyFileSync, globSync, readFileSync, writeFileSync } from "node:fs";
import { join, sep } from "node:path";
import { build } from "rolldown";
import { ROOT } from "./entries.ts";

/** The code of the modules that are not read from files, by import specifier. */
const VIRTUAL_MODULES = new Map([
  // The parts of BullMQ that hearsay imports. The rest would add about 100 kB to the package.
  ["entry", 'export { Queue, UnrecoverableError, WaitingError, Worker } from "bullmq";'],
  // hearsay schedules jobs only by interval. The parser and its date library would add 200 kB.
  [
    "cron-parser",
    `export const CronExpressionParser = {
      parse() { throw new Error("cannot use a cron pattern: the package omits cron-parser"); },
    };`,
  ],
]);

/** Writes the bundle and its licenses to `dist`, and makes the modules there import it. */
export async function bundleBullmq(dist: string): Promise<void> {
  const dir = join(dist, "bullmq");
  const { output } = await build({
    cwd: ROOT,
    input: { mod: "entry" },
    plugins: [
      {
        name: "virtual",
        resolveId: (id) => (VIRTUAL_MODULES.has(id) ? id : null),
        load: (id) => VIRTUAL_MODULES.get(id),
      },
    ],
    platform: "node",
    // The last two are the clients of backends that hearsay does not use.
    external: [/^ioredis\b/, "msgpackr-extract", "pg", "@valkey/valkey-glide"],
    // The PostgreSQL backend would otherwise stay, although nothing imports it, and add 300 kB.
    treeshake: { moduleSideEffects: [{ test: /[\\/]esm[\\/]postgres[\\/]/, sideEffects: false }] },
    resolve: { mainFields: ["module", "main"] },
    output: { dir, comments: false },
  });
  for (const id of output[0].moduleIds) {
    const [cwd, name] = /.*\/node_modules\/([^/]+)/.exec(id.replaceAll(sep, "/")) ?? [];
    if (cwd === undefined) continue;
    const [license] = globSync("LICENSE*", { cwd });
    if (license === undefined) throw new Error(`cannot bundle ${name}: it has no license file`);
    copyFileSync(join(cwd, license), join(dir, `${name}.LICENSE`));
  }
  for (const path of globSync("**/*.js", { cwd: dist })) {
    const bundle = `${"../".repeat(path.split(sep).length - 1)}bullmq/mod.js`;
    const code = readFileSync(join(dist, path), "utf8");
    writeFileSync(join(dist, path), code.replaceAll('from "bullmq"', `from "${bundle}"`));
  }
}
