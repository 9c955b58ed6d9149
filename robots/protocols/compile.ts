/**
 * Compiles a protocol file into a function that each robot calls for itself. With `import`, the robots
 * of a process would share the file's variables, which would also survive their restarts.
 *
 * This is not a sandbox. It catches mistakes that would make a run impossible to replay.
 *
 * @module
 */
import { Console } from "node:console";
import { compileFunction, runInNewContext } from "node:vm";
import { InvalidValueError } from "../../lib/errors.ts";
import type { ParameterValues } from "../../lib/gossip/parameters.ts";
import { chooseProtocol, type ProtocolChoice, type ProtocolModule } from "./choice.ts";

/** A protocol file as plain data, which can be passed to a thread or a child process. */
export interface ProtocolSource {
  /** The path that the user gave. */
  readonly name: string;
  readonly sha256: string;
  /** A function body that returns the default export. Its line numbers are those of the file. */
  readonly code: string;
}

/** Every robot runs the top level of the file, so it must take far less than this. */
const LOAD_TIMEOUT_MS = 5000;

const USE_RANDOM = "use robot.random()";
const USE_TICKS = "read robot.nowMs, and act in onTick";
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

/** Compiles the result of `readProtocolFile` without running it. */
export function compileProtocol({ name, sha256, code }: ProtocolSource): ProtocolModule {
  const globals: Record<string, unknown> = {
    Math: Object.create(Math, { random: { value: forbid("Math.random", USE_RANDOM) } }),
    // stdout is reserved for results.
    console: new Console(process.stderr),
  };
  for (const [key, advice] of Object.entries(FORBIDDEN_GLOBALS)) globals[key] = forbid(key, advice);
  // Parameters hide the forbidden globals, but strict code cannot have a parameter named `eval`.
  // Strict mode therefore starts in an inner function, where `this` is undefined, as in a module.
  const body = `return (function () { "use strict"; return () => {${code}\n}; })();`;
  const bind = compileFunction(body, Object.keys(globals), { filename: name });
  const evaluate = Reflect.apply(bind, undefined, Object.values(globals)) as () => unknown;
  return { name, sha256, evaluate };
}

/**
 * Like {@linkcode chooseProtocol}, but compiles the file, if any, and interrupts an endless loop in it.
 *
 * @throws InvalidValueError with the reason, which does not name the protocol.
 */
export function loadProtocol(
  name: string,
  given: ParameterValues,
  source?: ProtocolSource,
): ProtocolChoice {
  if (source === undefined) return chooseProtocol(name, given);
  const choose = (): ProtocolChoice => chooseProtocol(name, given, compileProtocol(source));
  try {
    return callWithTimeout(choose, LOAD_TIMEOUT_MS);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ERR_SCRIPT_EXECUTION_TIMEOUT") throw error;
    throw new InvalidValueError(
      `it did not load within ${LOAD_TIMEOUT_MS / 1000} s; look for an endless loop at its top level or in validate`,
    );
  }
}

/** Interrupts a synchronous call that takes too long. @throws Error `ERR_SCRIPT_EXECUTION_TIMEOUT` */
export function callWithTimeout<T>(call: () => T, timeoutMs: number): T {
  return runInNewContext("call()", { call }, { timeout: timeoutMs }) as T;
}

/** Returns a stand-in for a global, which throws on any use. */
function forbid(name: string, advice: string): unknown {
  function refuse(): never {
    throw new Error(`${name} would make the run impossible to replay; ${advice}`);
  }
  return new Proxy(refuse, { get: refuse, set: refuse });
}
