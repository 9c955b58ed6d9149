#!/usr/bin/env node
/**
 * Entry point of the `hearsay` command. Runs the CLI directly on a supported Node. On an older Node
 * it acts as a shim: it starts the Node that setup downloaded, forwards signals to it, and exits
 * with its status.
 *
 * @module
 */
import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import module from "node:module";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import { cachedNode, HAS_SOURCE, isSupported, NODE_REQUIRED, ROOT } from "./runtime.mjs";

const NOT_INSTALLED = "hearsay: dependencies are not installed; run npm ci or npm start";

/** Termination signals that the shim forwards. */
const TERMINATION_SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT"];
/**
 * Window for ignoring repeated signals. One Ctrl-C can arrive three times: from the terminal, from
 * npm and from `timeout`.
 */
const SAME_SIGNAL_MS = 100;
/** Time allowed for restoring the terminal before Ctrl-Z suspends the process. */
const SUSPEND_DELAY_MS = 100;
/** Interval between checks that npm's shell is still running. */
const PARENT_POLL_MS = 250;
/** Delay before exiting normally if a re-raised signal does not terminate the shim. */
const SIGNAL_TIMEOUT_MS = 500;

if (HAS_SOURCE && !existsSync(join(ROOT, "node_modules"))) fail(NOT_INSTALLED);
else if (isSupported(process.version)) await run();
else {
  const node = cachedNode();
  const advice = HAS_SOURCE ? "run `node bin/setup.mjs` to download one" : "upgrade Node";
  if (node === undefined) fail(`hearsay: ${NODE_REQUIRED}; ${advice}`);
  else runAsShim(node);
}

async function run() {
  if (process.env.HEARSAY_SHIM === "1") exitWithShim();
  module.enableCompileCache?.(HAS_SOURCE ? join(ROOT, ".cache/compile") : undefined);
  let program;
  try {
    program = await import(HAS_SOURCE ? "../cli/main.ts" : "../dist/cli/main.js");
  } catch (error) {
    // Only a missing package indicates an incomplete installation.
    if (error?.code !== "ERR_MODULE_NOT_FOUND" || !/Cannot find package/.test(error.message)) {
      throw error;
    }
    fail(NOT_INSTALLED);
    return;
  }
  if (process.env.npm_lifecycle_event !== undefined) exitWithParent();
  process.stdout.once("error", onStdoutError);
  process.stdout.on("error", () => {});
  await program.main(process.argv.slice(2));
  // Exit explicitly: abandoned clients may still have active timers.
  await Promise.all([flush(process.stdout), flush(process.stderr)]);
  process.exit();
}

/** Resolves once all pending writes to `stream` are flushed. */
function flush(stream) {
  return new Promise((resolve) => {
    stream.write("", () => resolve());
    stream.once("error", () => resolve());
  });
}

/** Fails the command if stdout cannot be written. EPIPE is normal, as in `hearsay ... | head`. */
function onStdoutError(error) {
  if (error.code === "EPIPE") return;
  console.error(`hearsay: cannot write the output: ${error.message}`);
  process.exitCode = 1;
}

/** Shuts down when the IPC channel closes, because the shim cannot forward SIGKILL. */
function exitWithShim() {
  // Child processes must not inherit the shim marker.
  delete process.env.HEARSAY_SHIM;
  if (process.connected) {
    process.on("disconnect", shutDown);
    process.channel.unref();
  } else {
    shutDown();
  }
}

/** Shuts down when the parent exits. npm signals only its shell, which does not forward signals. */
function exitWithParent() {
  const parent = process.ppid;
  const watch = setInterval(() => {
    if (process.ppid === parent) return;
    clearInterval(watch);
    shutDown();
  }, PARENT_POLL_MS);
  watch.unref();
}

/** Triggers the CLI's graceful shutdown. */
function shutDown() {
  process.kill(process.pid, "SIGTERM");
}

/**
 * Runs this script on `node` in a new session. A terminal sends Ctrl-C to its whole foreground
 * process group, so a child in the shim's group would receive every forwarded signal twice.
 */
function runAsShim(node) {
  const windows = process.platform === "win32";
  const script = fileURLToPath(import.meta.url);
  const child = spawn(node, [script, ...process.argv.slice(2)], {
    stdio: ["inherit", "inherit", "inherit", "ipc"],
    env: { ...process.env, HEARSAY_SHIM: "1" },
    // On Windows, detaching opens a new console, so the child receives Ctrl-C directly instead.
    detached: !windows,
  });

  const last = new Map();
  const forward = (signal) => {
    const nowMs = performance.now();
    if (nowMs - (last.get(signal) ?? -Infinity) < SAME_SIGNAL_MS) return;
    last.set(signal, nowMs);
    if (!windows) child.kill(signal);
  };
  for (const signal of TERMINATION_SIGNALS) process.on(signal, forward);
  if (!windows) {
    // The detached child also misses job-control and resize signals.
    process.on("SIGWINCH", () => child.kill("SIGWINCH"));
    process.on("SIGCONT", () => child.kill("SIGCONT"));
    process.on("SIGTSTP", () => {
      // SIGTSTP lets the child restore the cursor; SIGSTOP then suspends it.
      child.kill("SIGTSTP");
      setTimeout(() => {
        child.kill("SIGSTOP");
        process.kill(process.pid, "SIGSTOP");
      }, SUSPEND_DELAY_MS);
    });
  }

  child.once("error", (error) => {
    fail(`hearsay: cannot start ${node}: ${error.code ?? error.message}`);
  });
  child.once("exit", (code, signal) => {
    if (signal === null) {
      process.exit(code);
    }
    // Re-raise the signal so that the parent process sees the child's termination status.
    for (const name of TERMINATION_SIGNALS) process.off(name, forward);
    setTimeout(() => process.exit(1), SIGNAL_TIMEOUT_MS);
    process.kill(process.pid, signal);
  });
}

function fail(line) {
  console.error(line);
  process.exitCode = 1;
}
