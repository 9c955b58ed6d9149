/**
 * Rejects asynchronous code in a system. A run never yields to the event loop, so deferred work
 * would execute after the verdict, and its messages and errors would be lost.
 *
 * @module
 */
import { createHook } from "node:async_hooks";
import { isGeneratorObject, isPromise } from "node:util/types";
import { isObject } from "../../../../lib/json.ts";
import { InvalidTypeError } from "../../../../lib/errors.ts";

/** Descriptions of the ways to defer work, by `async_hooks` resource type. */
const DEFERRALS: Readonly<Record<string, string>> = {
  PROMISE: "created a promise",
  Microtask: "called queueMicrotask",
  TickObject: "called process.nextTick",
  Timeout: "started a real timer",
  Immediate: "called setImmediate",
  FSREQCALLBACK: "started file I/O",
};

/** Stack frames of logging, which defers work internally but cannot affect a run. */
const LOGGING_FRAMES = /node:internal\/(console|streams\/writable|process\/warning)/;

/** Stack depth that reaches `console.log` through a test runner's interception. */
const FRAMES_MAX = 30;

/** Calls the user-supplied functions of a system and verifies that they are synchronous. */
export class HookGuard {
  /** Number of hooks in progress. Hooks nest, because `send` calls the codec. */
  #depth = 0;
  /** The first attempt to defer work, with its stack trace. */
  #deferral: Error | undefined;
  readonly #promises: Promise<unknown>[] = [];

  /** Runs `work` with a guard that stays active until `work` returns. */
  static run<T>(work: (guard: HookGuard) => T): T {
    const guard = new HookGuard();
    const tracker = createHook({
      init: (_id, type, _triggerId, resource) => guard.#onResource(type, resource),
    }).enable();
    try {
      return work(guard);
    } finally {
      tracker.disable();
      // The run has already failed. An unhandled rejection would end the process and hide why.
      for (const promise of guard.#promises) promise.catch(() => {});
    }
  }

  /**
   * Calls `hook` and returns its result.
   *
   * @param name Name of the hook in error messages.
   * @throws InvalidTypeError if the hook defers work or returns a thenable or a generator.
   */
  call<T>(name: string, hook: () => T): T {
    this.#depth += 1;
    try {
      const result = hook();
      const problem = describeDeferredResult(result) ?? this.#deferral?.message;
      if (problem === undefined) return result;
      throw new InvalidTypeError(
        `${name} must be synchronous, but it ${problem}; schedule later work with after()`,
        { cause: this.#deferral },
      );
    } finally {
      this.#depth -= 1;
    }
  }

  #onResource(type: string, resource: object): void {
    const description = DEFERRALS[type];
    if (this.#depth === 0 || description === undefined) return;
    const deferral = errorWithDeepStack(description);
    if (LOGGING_FRAMES.test(deferral.stack ?? "")) return;
    this.#deferral ??= deferral;
    if (isPromise(resource)) this.#promises.push(resource);
  }
}

function describeDeferredResult(result: unknown): string | undefined {
  if (!isObject(result)) return undefined;
  if (typeof result["then"] === "function") return "returned a promise";
  return isGeneratorObject(result) ? "returned a generator" : undefined;
}

function errorWithDeepStack(message: string): Error {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = FRAMES_MAX;
  const error = new Error(message);
  Error.stackTraceLimit = stackTraceLimit;
  return error;
}
