/**
 * Guards against nondeterminism. A simulated program must get time, randomness and timers from its
 * node. During a simulated run, built-ins such as `Date.now` and `Math.random` throw an error that
 * suggests a replacement. `AsyncLocalStorage` identifies the code of the run, so other code can use
 * them normally.
 *
 * @module
 */
import { AsyncLocalStorage } from "node:async_hooks";
import nodeCrypto from "node:crypto";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import timers from "node:timers";
import timersPromises from "node:timers/promises";
import { GUARDS } from "./unguarded.ts";

/** Forbidden APIs and their replacements. */
const REPLACEMENTS = {
  setTimeout: "node.after or node.sleep",
  setInterval: "node.every",
  setImmediate: "node.after(0, …)",
  "Date.now": "node.now()",
  "new Date": "node.now()",
  "performance.now": "node.now()",
  "process.hrtime": "node.now()",
  "process.uptime": "node.now()",
  "AbortSignal.timeout": "node.after with an AbortController",
  "Math.random": "node.random()",
  "crypto.randomUUID": "node.random() or node.id with a counter",
  "crypto.getRandomValues": "node.random()",
  randomBytes: "node.random()",
  randomInt: "node.random()",
  fetch: "node.rpc or node.send",
  "process.exit": "a throw statement",
} as const;

/**
 * Async context of a simulated run. Every task started during the run inherits it, even if the task
 * executes after the run has ended.
 */
interface Run {
  isOver: boolean;
  /** Replacement API to suggest in the error message. Overrides the default suggestion. */
  readonly instead: string | undefined;
}

const RUNS = new AsyncLocalStorage<Run>();

/**
 * Runs the async function `work` deterministically. Until it settles, its calls to built-in clocks,
 * random number generators and timers throw.
 *
 * @param instead Replacement to suggest in error messages. Defaults to the methods of `Node`.
 */
export async function runDeterministicallyAsync<T>(
  work: () => Promise<T>,
  instead?: string,
): Promise<T> {
  guardPlatform();
  const run = { isOver: false, instead };
  try {
    return await RUNS.run(run, work);
  } finally {
    run.isOver = true;
  }
}

/**
 * Runs `work` with access to the real clock, randomness and timers, for example to report progress
 * from inside a simulated run.
 */
export function allowNondeterminism<T>(work: () => T): T {
  return RUNS.exit(work);
}

/**
 * Lifts the guards for the rest of the current callback. A run that handles uncaught exceptions needs
 * this, because Node.js calls `setImmediate` afterward and exits if that throws.
 */
export function liftGuards(): void {
  RUNS.enterWith({ isOver: true, instead: undefined });
}

/**
 * Returns the simulated run that the calling code belongs to. In an unhandled-rejection handler,
 * this is the run in which the promise was rejected.
 */
export function currentRun(): object | undefined {
  return RUNS.getStore();
}

/**
 * Wraps the nondeterministic built-ins in guard proxies. The proxies are never removed, because
 * restoring the originals could undo patches applied later by other code.
 */
function guardPlatform(): void {
  for (const owner of [globalThis, timers, timersPromises]) {
    guard(owner, "setTimeout", "setTimeout");
    guard(owner, "setInterval", "setInterval");
    guard(owner, "setImmediate", "setImmediate");
  }
  guard(globalThis, "fetch", "fetch");
  guard(Date, "now", "Date.now");
  guard(globalThis, "Date", "new Date");
  // Keep `date.constructor === Date` true now that `Date` is a proxy.
  Reflect.set(Date.prototype, "constructor", Date);
  guard(performance, "now", "performance.now");
  guard(process.hrtime, "bigint", "process.hrtime");
  guard(process, "hrtime", "process.hrtime");
  guard(process, "uptime", "process.uptime");
  guard(AbortSignal, "timeout", "AbortSignal.timeout");
  guard(Math, "random", "Math.random");
  guard(crypto, "getRandomValues", "crypto.getRandomValues");
  guard(crypto, "randomUUID", "crypto.randomUUID");
  guard(nodeCrypto, "randomUUID", "crypto.randomUUID");
  guard(nodeCrypto, "randomBytes", "randomBytes");
  guard(nodeCrypto, "randomInt", "randomInt");
  guard(process, "exit", "process.exit");
  // Vitest timestamps each line of console output, and drops the line if that throws.
  for (const name of ["debug", "dir", "error", "info", "log", "warn"] as const)
    exempt(console, name);
  // These read the clock, but only print it.
  for (const name of ["time", "timeEnd", "timeLog"] as const) exempt(console, name);
  // The graceful-fs package, which many tools load, patches `closeSync` to read the clock. Node.js
  // calls the patched function whenever it loads a module.
  exempt(fs, "closeSync");
  // Make named ESM imports of built-in modules see the patched functions too.
  syncBuiltinESMExports();
}

/** Lets a function use the real clock, randomness and timers, even if it is called during a run. */
function exempt<Name extends string>(
  owner: Record<Name, (...args: never[]) => void>,
  name: Name,
): void {
  const original = owner[name];
  if (GUARDS.has(original)) return;
  const exempted = new Proxy(original, {
    apply: (target, self, args) => allowNondeterminism(() => Reflect.apply(target, self, args)),
  });
  GUARDS.set(exempted, original);
  Reflect.set(owner, name, exempted);
}

function guard<Name extends string>(
  owner: Record<Name, object>,
  name: Name,
  api: keyof typeof REPLACEMENTS,
): void {
  const original = owner[name];
  if (GUARDS.has(original)) return;
  type Any = (...args: unknown[]) => unknown;
  const apply = (target: Any, self: unknown, args: unknown[]): unknown => {
    throwIfInRun(api, apply);
    return Reflect.apply(target, self, args);
  };
  const construct = (target: Any, args: unknown[], newTarget: Any): object => {
    // Only `new Date()` without arguments reads the clock.
    if (args.length === 0) throwIfInRun(api, construct);
    return Reflect.construct(target, args, newTarget) as object;
  };
  const guarded = new Proxy(original as Any, { apply, construct });
  GUARDS.set(guarded, original);
  Object.defineProperty(owner, name, { value: guarded, configurable: true, writable: true });
}

/**
 * Throws if called during a run.
 *
 * @param called The proxy trap, omitted from the stack trace so that the trace starts in user code.
 */
function throwIfInRun(
  name: keyof typeof REPLACEMENTS,
  called: (...args: never[]) => unknown,
): void {
  const run = RUNS.getStore();
  if (run?.isOver !== false) return;
  const error = new Error(
    `${name} must not be used in virtual time because it is nondeterministic: use ${run.instead ?? REPLACEMENTS[name]}`,
  );
  Error.captureStackTrace(error, called);
  throw error;
}
