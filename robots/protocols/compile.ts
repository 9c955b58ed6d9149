/**
 * Compiles a protocol file into a function that each robot calls for itself. With `import`, the robots
 * of a process would share the file's variables, which would also survive their restarts.
 *
 * @module
 */
import { Console } from "node:console";
import { compileFunction, runInNewContext } from "node:vm";
import { InvalidValueError } from "../../lib/errors.ts";
import type { ParameterValues } from "../../lib/gossip/parameters.ts";
import { chooseProtocol, type ProtocolChoice, type ProtocolModule } from "./choice.ts";
import { bindGlobals } from "./file_globals.ts";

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

/** Compiles the result of `readProtocolFile` without running it. */
export function compileProtocol({ name, sha256, code }: ProtocolSource): ProtocolModule {
  // stdout is reserved for results.
  const evaluate = bindGlobals(code, new Console(process.stderr), (body, parameters) =>
    compileFunction(body, parameters, { filename: name }),
  );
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
