/**
 * Connects `Math.random` and `console` to the module under test. Code outside its simulated run,
 * including other runs in the same process, is not affected.
 *
 * @module
 */
import { format } from "node:util";
import { GUARDS, unguarded } from "../../clock/unguarded.ts";
import { currentRun } from "../../clock/forbid_nondeterminism.ts";

export interface ModuleGlobals {
  /** Replaces `Math.random`. */
  readonly random: () => number;
  /** Receives a copy of the console's output. `isError` is true for `console.error`. */
  readonly printed?: (text: string, isError: boolean) => void;
}

/** Applies `globals` to the simulated run that the caller belongs to. */
export function connectGlobals(globals: ModuleGlobals): void {
  const run = currentRun();
  if (run === undefined) return;
  BY_RUN.set(run, globals);
  intercept(Math, "random", ({ random }) => random());
  for (const name of ["error", "warn", "log"] as const)
    intercept(console, name, ({ printed }, args, print) => {
      printed?.(format(...args), name === "error");
      print();
    });
}

const BY_RUN = new WeakMap<object, ModuleGlobals>();

const INTERCEPTORS = new WeakSet<object>();

/** Wraps a guarded built-in. Like the guard, the wrapper is never removed. */
function intercept<Name extends string>(
  owner: Record<Name, (...args: never[]) => unknown>,
  name: Name,
  handle: (globals: ModuleGlobals, args: unknown[], callOriginal: () => unknown) => unknown,
): void {
  const original = owner[name];
  if (INTERCEPTORS.has(original)) return;
  const interceptor = new Proxy(original, {
    apply(target, self, args: unknown[]) {
      const callOriginal = (): unknown => Reflect.apply(target, self, args);
      const run = currentRun();
      const globals = run && BY_RUN.get(run);
      return globals === undefined ? callOriginal() : handle(globals, args, callOriginal);
    },
  });
  INTERCEPTORS.add(interceptor);
  // Otherwise, the next run would put a new guard in front of the wrapper.
  GUARDS.set(interceptor, unguarded(original));
  Reflect.set(owner, name, interceptor);
}
