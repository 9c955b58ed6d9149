/**
 * Prepares a clone: installs dependencies if they differ from the lockfile, then selects a Node.
 * npm runs it before `npm start` and `npm test`. Plain JavaScript, because Node 20 runs it. It
 * writes only to stderr, so that `npm start -- --json` keeps stdout for the result.
 *
 * @module
 */
import { execFileSync, spawnSync } from "node:child_process";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";

import { npmCommand, ROOT } from "./runtime.mjs";
import { selectNode } from "./select_node.mjs";

/** npm writes this hidden lockfile last, so it also marks a complete installation. */
const INSTALLED = join(ROOT, "node_modules/.package-lock.json");
const LOCKFILE = join(ROOT, "package-lock.json");

try {
  if (process.versions.deno === undefined) {
    if (!isInstalled()) install();
    selectNode();
  } else if (!isInstalled()) {
    // Deno runs TypeScript itself, and the machine may have neither Node nor npm.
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
    // The empty path is the project itself.
    if (actual === undefined) return path === "" || optional || devOptional;
    return actual.version === version && actual.integrity === integrity;
  };
  return (
    Object.entries(locked).every(matches) && Object.keys(installed).every((path) => path in locked)
  );
}

/** Returns the packages of a lockfile, or undefined if the file is missing or incomplete. */
function readPackages(file) {
  try {
    return JSON.parse(readFileSync(file, "utf8")).packages;
  } catch {
    return undefined;
  }
}

function install() {
  console.error("Installing dependencies…");
  // An interrupted npm could otherwise leave the old marker next to partly replaced packages.
  rmSync(INSTALLED, { force: true });
  // A clone bundles its pages on demand, so it needs development dependencies even to run.
  const flags = "--include=dev --ignore-scripts --no-audit --no-fund --loglevel=error".split(" ");
  const [command, args] = npmCommand(["ci", ...flags]);
  const { error, status, signal } = spawnSync(command, args, {
    cwd: ROOT,
    shell: process.platform === "win32" && command === "npm",
    stdio: ["ignore", "ignore", "inherit"],
  });
  if (status === 0) return;
  const cause = error ? `${command}: ${error.code}` : `npm ci exited with ${status ?? signal}`;
  throw new Error(`cannot install dependencies: ${cause}`);
}
