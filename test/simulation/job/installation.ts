/**
 * Builds the `hearsay` command as the package ships it, for the simulation of whole runs. The
 * sources themselves would try to run a bundler, which is a native addon.
 *
 * @module
 */
import { createHash } from "node:crypto";
import {
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";

import { installInCache } from "../../../redis/server/cache.ts";
import { buildModules } from "../../../tools/build.ts";
import { bundleBullmq } from "../../../tools/bundle_bullmq.ts";
import { findFiles, ROOT } from "../../../tools/entries.ts";
import { applyEdit, type Edit } from "../mutants/mutant.ts";

const CACHE = join(ROOT, ".cache/job");

/** The files that the package has besides dist/, and that the command reads. */
const FILES = ["package.json", "bin/hearsay.mjs", "bin/runtime.mjs"];

/** The protocol of observed runs. It is copied with the package, which every machine can read. */
export const CENSUS = "test/simulation/job/census.mjs";

/** Everything that `hearsay run` is built from. */
const SOURCES = [
  "{cli,coordinator,lib,proto,redis,results,robots,ui}/**/*.*",
  "package-lock.json",
  ...FILES,
  CENSUS,
];

/**
 * A simulated name has only one address, but a Compose service has one for each container. With this
 * edit, the name `robot` resolves to the machines in the variable `DNS_robot`.
 */
const SERVICE_DNS: Edit = {
  file: "cli/run/discover.js",
  find: 'import { lookup } from "node:dns/promises";',
  replace: `import dns from "node:dns/promises";
    const lookup = (name) => Promise.all(process.env["DNS_" + name].split(",").map((each) => dns.lookup(each)));`,
};

/** A simulated program cannot create the context in which a protocol file gets its time limit. */
const NO_CALL_TIMEOUT: Edit = {
  file: "robots/protocols/compile.js",
  find: 'runInNewContext("call()",',
  replace: "call(",
};

/** Age at which the build of other sources is removed. No sweep that uses it runs this long. */
const STALE_MS = 24 * 3_600_000;

/**
 * Returns the directory of the built package. A build is reused until the sources change.
 *
 * @param edits Changes to the compiled files below dist/, which inject a bug.
 */
export async function installJob(edits: readonly Edit[] = []): Promise<string> {
  const hash = createHash("sha256").update(
    JSON.stringify([SERVICE_DNS, NO_CALL_TIMEOUT, ...edits]),
  );
  for (const path of findFiles(SOURCES).sort()) hash.update(readFileSync(join(ROOT, path)));
  const directory = join(CACHE, hash.digest("hex").slice(0, 16));
  if (existsSync(directory)) return directory;
  await installInCache(
    directory,
    (root) => (edits.length > 0 ? mutate(root, edits) : build(root)),
    async () => {},
  );
  for (const path of readdirSync(CACHE).map((name) => join(CACHE, name)))
    if ((statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? Infinity) < Date.now() - STALE_MS)
      rmSync(path, { recursive: true, force: true });
  return directory;
}

async function build(root: string): Promise<void> {
  for (const path of [...FILES, CENSUS]) cpSync(join(ROOT, path), join(root, path));
  buildModules(join(root, "dist"));
  await bundleBullmq(join(root, "dist"));
  applyEdits(root, [SERVICE_DNS, NO_CALL_TIMEOUT]);
}

async function mutate(root: string, edits: readonly Edit[]): Promise<void> {
  cpSync(await installJob(), root, { recursive: true });
  applyEdits(root, edits);
}

function applyEdits(root: string, edits: readonly Edit[]): void {
  for (const edit of edits) {
    const path = join(root, "dist", edit.file);
    writeFileSync(path, applyEdit(readFileSync(path, "utf8"), edit));
  }
}
