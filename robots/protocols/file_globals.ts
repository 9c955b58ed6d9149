/**
 * Gives a protocol's files their imports, and replaces the globals that they must not use. The commands
 * and the playground share these rules, so this module must not depend on Node.js.
 *
 * This is not a sandbox. It catches mistakes that would make a run impossible to replay.
 *
 * @module
 */
import * as builtIns from "./mod.ts";
import { createCopyFunctions } from "./robot_copies.ts";

/** Runs a file's code with fresh variables, given the namespaces of the files that come before it. */
export type FileFunction = (files: readonly unknown[]) => unknown;

type Class = { readonly prototype: object };

const NO_CLASSES = { __proto__: null };

const USE_RANDOM = "use robot.random()";
const USE_TICKS = "read robot.nowMs, and act in onTick or with robot.after";
const USE_CANCEL = "call the function that robot.after has returned";
const USE_ARGUMENTS = "use only the robot, parameters and variables";

/** The globals that a protocol cannot use, and what it should do instead. */
const FORBIDDEN_GLOBALS = {
  crypto: USE_RANDOM,
  Date: USE_TICKS,
  Temporal: USE_TICKS,
  performance: USE_TICKS,
  setTimeout: USE_TICKS,
  setInterval: USE_TICKS,
  setImmediate: USE_TICKS,
  clearTimeout: USE_CANCEL,
  clearInterval: USE_CANCEL,
  queueMicrotask: USE_TICKS,
  Promise: USE_TICKS,
  fetch: USE_ARGUMENTS,
  require: USE_ARGUMENTS,
  process: USE_ARGUMENTS,
  Deno: USE_ARGUMENTS,
  global: USE_ARGUMENTS,
  globalThis: USE_ARGUMENTS,
  self: USE_ARGUMENTS,
  // Code that is compiled from a string would see the real globals.
  eval: USE_ARGUMENTS,
  Function: USE_ARGUMENTS,
};

/**
 * Returns a function that runs a file's code with fresh variables and the replaced globals.
 *
 * @param code The body from a `Translation`.
 * @param console The console to which the file logs.
 * @param compile Creates a non-strict function, whose stack frames have the line numbers of `body`.
 */
export function bindGlobals(
  code: string,
  console: Console,
  compile: (body: string, parameters: string[]) => unknown,
): FileFunction {
  const classes = new WeakMap<object, object>();
  const globals: Record<string, unknown> = {
    Math: Object.freeze(
      Object.create(Math, { random: { value: forbid("Math.random", USE_RANDOM) } }),
    ),
    console,
    // All robots and runs of a process share the built-in protocols.
    __builtIns: deepFreeze({ ...builtIns }),
    /** Returns the classes that shared_classes.ts keeps for `key`. The first that are offered stay. */
    __sharedClasses(key: object, offered?: Record<string, Class>, captured: object[] = []): object {
      if (offered && !classes.has(key)) {
        Object.values(offered).forEach(freezeClass);
        captured.forEach(Object.freeze);
        classes.set(key, { __proto__: null, ...offered });
      }
      return classes.get(key) ?? NO_CLASSES;
    },
    ...createCopyFunctions(),
  };
  for (const [key, advice] of Object.entries(FORBIDDEN_GLOBALS)) globals[key] = forbid(key, advice);
  // Parameters hide the forbidden globals, but strict code cannot have a parameter named `eval`.
  // Strict mode therefore starts inside `code`, where `this` is undefined, as in a module.
  const body = `return function (__files) {${code}\n};`;
  const bind = compile(body, Object.keys(globals)) as (...values: unknown[]) => FileFunction;
  return bind(...Object.values(globals));
}

/** Freezes a value and all that it contains, and returns it. */
export function deepFreeze<T>(root: T): T {
  // JSON can be nested too deeply for recursion.
  const pending: unknown[] = [root];
  while (pending.length > 0) {
    for (const child of Object.values(Object.freeze(pending.pop() ?? {})))
      if (Object(child) === child) pending.push(child);
  }
  return root;
}

/** Makes any change of a shared class that its syntax does not show an error instead of a leak. */
function freezeClass(shared: Class): void {
  for (const object of [shared, shared.prototype]) {
    for (const key of Reflect.ownKeys(object)) {
      const { value, enumerable, ...flags } = Object.getOwnPropertyDescriptor(object, key)!;
      if (!flags.writable || !flags.configurable || key === "constructor") continue;
      // The value of a static field may be a global.
      if (object !== shared || !enumerable) Object.freeze(value);
      // An instance could not override a frozen method by assignment, as in `this.m = this.m.bind(this)`.
      function set(this: object, own: unknown): void {
        Object.defineProperty(this, key, { ...flags, enumerable: true, value: own });
      }
      Object.defineProperty(object, key, { get: (): unknown => value, set });
    }
    Object.freeze(object);
  }
}

/** Returns a stand-in for a global, which throws on any use. */
function forbid(name: string, advice: string): unknown {
  function refuse(): never {
    throw new Error(`${name} would make the run impossible to replay; ${advice}`);
  }
  return new Proxy(refuse, { get: refuse, set: refuse });
}
