/**
 * Sets up a git checkout before `npm start` or `npm test`. Installs the dependencies if they do not
 * match the lockfile, and selects a supported Node.js binary. With `--omit=dev`, it installs only what
 * the `hearsay` command needs, but keeps the development dependencies if they are already there.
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
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

import { npmCommand, ROOT, SETUP_LOCK } from "./runtime.mjs";
import { findNode, linkNode } from "./select_node.mjs";

/**
 * Path of npm's hidden lockfile. npm writes this file last, so its presence means that the
 * installation completed.
 */
const INSTALLED = join(ROOT, "node_modules/.package-lock.json");
const LOCKFILE = join(ROOT, "package-lock.json");

const OMITS_DEV = process.argv.includes("--omit=dev");

/** How long to wait for another setup. Even on a slow network, one takes only a few minutes. */
const LOCK_TIMEOUT_MS = 600_000;
/** Short enough that a user does not notice the delay. */
const LOCK_POLL_MS = 200;

try {
  if (process.versions.deno === undefined) {
    // A checkout that is already set up takes no lock, so it may be read-only.
    if (!isInstalled(OMITS_DEV) || existsSync(SETUP_LOCK)) await lockUntilExit();
    const node = findNode();
    if (!isInstalled(OMITS_DEV)) install(node.version);
    linkNode(node);
  } else if (!isInstalled(OMITS_DEV)) {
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

/**
 * Waits until no other process is setting up the checkout. Otherwise, a command in a second terminal
 * would replace node_modules while the first command is loading it.
 */
async function lockUntilExit() {
  mkdirSync(dirname(SETUP_LOCK), { recursive: true });
  const deadlineMs = performance.now() + LOCK_TIMEOUT_MS;
  let announcedPid;
  while (!tryLock()) {
    const pid = lockOwner();
    if (performance.now() > deadlineMs)
      throw new Error(`another setup has not finished; if none is running, delete ${SETUP_LOCK}`);
    if (pid !== undefined && !isOtherProcess(pid)) {
      rmSync(SETUP_LOCK, { force: true });
      continue;
    }
    if (pid !== undefined && pid !== announcedPid)
      console.error(`Waiting for process ${pid} to finish the setup…`);
    announcedPid = pid;
    await sleep(LOCK_POLL_MS);
  }
  process.once("exit", () => rmSync(SETUP_LOCK, { force: true }));
}

function tryLock() {
  try {
    writeFileSync(SETUP_LOCK, String(process.pid), { flag: "wx" });
    return true;
  } catch (error) {
    if (error.code === "EEXIST") return false;
    throw error;
  }
}

/** Returns the ID in the lock, or `undefined` if its owner is just writing or deleting the file. */
function lockOwner() {
  try {
    return Number(readFileSync(SETUP_LOCK, "utf8")) || undefined;
  } catch {
    return undefined;
  }
}

/** Returns whether another process of this user has the ID. An interrupted setup leaves its lock. */
function isOtherProcess(pid) {
  try {
    return pid !== process.pid && process.kill(pid, 0);
  } catch {
    return false;
  }
}

/** Returns whether node_modules matches package-lock.json. */
function isInstalled(omitsDev) {
  const locked = readPackages(LOCKFILE);
  const installed = readPackages(INSTALLED);
  if (locked === undefined || installed === undefined) return false;
  // A clone needs the project's own optional dependencies to bundle its pages. They are optional only
  // so that the Docker image can remove them.
  const bundling = Object.keys(locked[""].optionalDependencies ?? {});
  if (!bundling.every((name) => `node_modules/${name}` in installed)) return false;
  const matches = ([path, { version, integrity, optional, devOptional, dev }]) => {
    const actual = installed[path];
    // The entry with an empty path is the project itself, which is never in node_modules.
    if (actual === undefined) return path === "" || optional || devOptional || (dev && omitsDev);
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

/** @param {string} nodeVersion The version of the Node.js that will load the packages. */
function install(nodeVersion) {
  // `npm ci` first empties node_modules, which would break a run in another terminal.
  const lacksOnlyDev = isInstalled(true);
  const hasDev = Object.values(readPackages(INSTALLED) ?? {}).some(({ dev }) => dev);
  console.error(`Installing ${lacksOnlyDev ? "development " : ""}dependencies…`);
  // First delete the lockfile that npm keeps in node_modules. Otherwise, an interrupted
  // installation would look complete.
  rmSync(INSTALLED, { force: true });
  const [command, args] = npmCommand([
    ...(lacksOnlyDev ? ["install", "--no-save", "--package-lock"] : ["ci"]),
    OMITS_DEV && !hasDev ? "--omit=dev" : "--include=dev",
    ..."--include=optional --ignore-scripts --no-audit --no-fund --loglevel=error".split(" "),
  ]);
  // npm silently skips an optional package whose `engines` exclude `process.version`, and has no
  // option for that. It cannot simply run on the newer Node, as a distribution's npm needs its own.
  const preload = `Object.defineProperty(process,'version',{value:'${nodeVersion}'})`;
  const NODE_OPTIONS = `${process.env.NODE_OPTIONS ?? ""} --import=data:text/javascript,${preload}`;
  const { error, status, signal } = spawnSync(command, args, {
    cwd: ROOT,
    env: nodeVersion === process.version ? process.env : { ...process.env, NODE_OPTIONS },
    stdio: ["ignore", "ignore", "inherit"],
  });
  if (status === 0 && isInstalled(OMITS_DEV)) return;
  let cause = `npm exited with ${status ?? signal}`;
  if (error) cause = `${command}: ${error.code}`;
  // npm does not fail if it cannot download an optional dependency.
  else if (status === 0) cause = "npm skipped some of them; check the network and try again";
  throw new Error(`cannot install dependencies: ${cause}`);
}
