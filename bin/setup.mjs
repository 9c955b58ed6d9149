/**
 * Sets up a git checkout before `npm start` or `npm test`. Installs the dependencies if they do not
 * match the lockfile, and then selects a supported Node.js binary.
 *
 * Scripts in package.json start with `npm run -s setup`. A `pre` hook would be skipped with
 * `ignore-scripts=true`. Running this file directly would make the shell remember the path of the
 * old `node` for the rest of the script.
 *
 * This file is plain JavaScript so that Node.js 20 can run it. It logs only to stderr, because
 * stdout is reserved for the command's output.
 *
 * @module
 */
import { execFileSync, spawnSync } from "node:child_process";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";

import { npmCommand, ROOT } from "./runtime.mjs";
import { selectNode } from "./select_node.mjs";

/**
 * Path of npm's hidden lockfile. npm writes this file last, so its presence means that the
 * installation completed.
 */
const INSTALLED = join(ROOT, "node_modules/.package-lock.json");
const LOCKFILE = join(ROOT, "package-lock.json");

try {
  if (process.versions.deno === undefined) {
    if (!isInstalled()) install();
    selectNode();
  } else if (!isInstalled()) {
    // Use Deno's installer, since npm may not be available. Node.js is not needed, because Deno
    // runs TypeScript natively.
    execFileSync(process.execPath, ["install", "--quiet"], {
      cwd: ROOT,
      stdio: ["ignore", "ignore", "inherit"],
    });
  }
} catch (error) {
  console.error(`hearsay: ${error.message}`);
  process.exitCode = 1;
}

/** Returns whether node_modules matches package-lock.json. Optional packages may be missing. */
function isInstalled() {
  const locked = readPackages(LOCKFILE);
  const installed = readPackages(INSTALLED);
  if (locked === undefined || installed === undefined) return false;
  const matches = ([path, { version, integrity, optional, devOptional }]) => {
    const actual = installed[path];
    // The entry with an empty path is the project itself, which is never in node_modules.
    if (actual === undefined) return path === "" || optional || devOptional;
    return actual.version === version && actual.integrity === integrity;
  };
  return (
    Object.entries(locked).every(matches) && Object.keys(installed).every((path) => path in locked)
  );
}

/**
 * Returns the packages listed in a lockfile, or `undefined` if the file is missing or incomplete.
 */
function readPackages(file) {
  try {
    return JSON.parse(readFileSync(file, "utf8")).packages;
  } catch {
    return undefined;
  }
}

function install() {
  console.error("Installing dependencies…");
  // First delete the lockfile that npm keeps in node_modules. Otherwise, an interrupted
  // installation would look complete.
  rmSync(INSTALLED, { force: true });
  // Include development dependencies, because a git checkout needs them to bundle its web pages at
  // runtime.
  const flags = "--include=dev --ignore-scripts --no-audit --no-fund --loglevel=error".split(" ");
  const [command, args] = npmCommand(["ci", ...flags]);
  const { error, status, signal } = spawnSync(command, args, {
    cwd: ROOT,
    stdio: ["ignore", "ignore", "inherit"],
  });
  if (status === 0) return;
  const cause = error ? `${command}: ${error.code}` : `npm ci exited with ${status ?? signal}`;
  throw new Error(`cannot install dependencies: ${cause}`);
}
