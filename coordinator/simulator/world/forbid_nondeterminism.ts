/**
 * In virtual time a program must take time, randomness and timers from its node: those of the platform would
 * make runs differ. Within a run they throw and name the replacement; elsewhere in the process they work as
 * usual.
 *
 * @module
 */
import { AsyncLocalStorage } from "node:async_hooks";
import nodeCrypto from "node:crypto";
import { syncBuiltinESMExports } from "node:module";
import timers from "node:timers";
import timersPromises from "node:timers/promises";

/** What is refused, and what to use instead. */
const INSTEAD = {
  setTimeout: "node.after or node.sleep",
  setInterval: "node.every",
  setImmediate: "node.after(0, …)",
  "Date.now": "node.now()",
  "new Date": "node.now()",
  "performance.now": "node.now()",
  "Math.random": "node.random()",
  "crypto.randomUUID": "node.random() or node.id with a counter",
  "crypto.getRandomValues": "node.random()",
  randomBytes: "node.random()",
  randomInt: "node.random()",
  fetch: "node.rpc or node.send",
  "process.exit": "throw an error",
} as const;

/** Known to all that a run has set going, however late it comes. */
interface Run {
  isOver: boolean;
  /** What to use instead of all that is refused. */
  readonly instead?: string;
}

const RUNS = new AsyncLocalStorage<Run>();

/** The platform's functions that know of runs. */
const GUARDS = new WeakSet<object>();

/** Does `work`, to which the platform's time, chance and timers are refused until it is done. */
export async function withoutChance<T>(work: () => Promise<T>): Promise<T> {
  guardPlatform();
  const run = { isOver: false };
  try {
    return await RUNS.run(run, work);
  } finally {
    run.isOver = true;
  }
}

/**
 * The same for work that ends when it returns.
 *
 * @param instead What to use, for the message.
 */
export function withoutChanceNow<T>(instead: string, work: () => T): T {
  guardPlatform();
  const run = { isOver: false, instead };
  try {
    return RUNS.run(run, work);
  } finally {
    run.isOver = true;
  }
}

/** Does `work` in real time, though a run asks for it: to show how far it is. */
export function withChance(work: () => void): void {
  RUNS.exit(work);
}

/** The run that whoever asks belongs to; a promise that failed belongs to the one that it failed in. */
export function currentRun(): object | undefined {
  return RUNS.getStore();
}

/** For good: to put back what others may have replaced since would take it from them. */
function guardPlatform(): void {
  for (const owner of [globalThis, timers, timersPromises]) {
    guard(owner, "setTimeout", "setTimeout");
    guard(owner, "setInterval", "setInterval");
    guard(owner, "setImmediate", "setImmediate");
  }
  guard(globalThis, "fetch", "fetch");
  guard(Date, "now", "Date.now");
  guard(globalThis, "Date", "new Date");
  // A date's constructor stays the one that everybody knows.
  Reflect.set(Date.prototype, "constructor", Date);
  guard(performance, "now", "performance.now");
  guard(Math, "random", "Math.random");
  guard(crypto, "getRandomValues", "crypto.getRandomValues");
  guard(crypto, "randomUUID", "crypto.randomUUID");
  guard(nodeCrypto, "randomUUID", "crypto.randomUUID");
  guard(nodeCrypto, "randomBytes", "randomBytes");
  guard(nodeCrypto, "randomInt", "randomInt");
  guard(process, "exit", "process.exit");
  // Those who import them by name see it, too.
  syncBuiltinESMExports();
}

function guard<Name extends string>(
  owner: Record<Name, object>,
  name: Name,
  what: keyof typeof INSTEAD,
): void {
  const bare = owner[name];
  if (GUARDS.has(bare)) return;
  type Any = (...given: unknown[]) => unknown;
  const apply = (target: Any, self: unknown, given: unknown[]): unknown => {
    refuseRuns(what, apply);
    return Reflect.apply(target, self, given);
  };
  const construct = (target: Any, given: unknown[], newTarget: Any): object => {
    // Dates can be made of numbers and texts, but not of now.
    if (given.length === 0) refuseRuns(what, construct);
    return Reflect.construct(target, given, newTarget) as object;
  };
  const guarded = new Proxy(bare as Any, { apply, construct });
  GUARDS.add(guarded);
  Object.defineProperty(owner, name, { value: guarded, configurable: true, writable: true });
}

/** @param called What the program has called: the stack of the error begins where it did. */
function refuseRuns(name: keyof typeof INSTEAD, called: (...given: never[]) => unknown): void {
  const run = RUNS.getStore();
  if (run?.isOver !== false) return;
  const error = new Error(
    `${name} must not be used in virtual time because no run would be like another: use ${run.instead ?? INSTEAD[name]}`,
  );
  Error.captureStackTrace(error, called);
  throw error;
}
