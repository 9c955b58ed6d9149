/**
 * Compiles a protocol file into a function that each robot calls for itself. With `import`, the robots
 * of a process would share the file's variables, which would also survive their restarts.
 * Only classes without state are shared: see shared_classes.ts.
 *
 * @module
 */
import { Console } from "node:console";
import { dirname, join } from "node:path";
import { compileFunction, runInNewContext } from "node:vm";
import { InvalidValueError } from "../../lib/errors.ts";
import type { ParameterValues } from "../../lib/gossip/parameters.ts";
import { chooseProtocol, type ProtocolChoice, type ProtocolModule } from "./choice.ts";
import { bindGlobals, deepFreeze, type FileFunction } from "./file_globals.ts";

/** A protocol file as plain data, which can be passed to a thread or a child process. */
export interface ProtocolSource {
  /** The path that the user gave. */
  readonly name: string;
  /** The hash of this file and all that it imports. */
  readonly sha256: string;
  /** A function body that returns the default export. Its line numbers are those of the file. */
  readonly code: string;
  /** The imported files, if any. Each comes after those that it imports itself. */
  readonly imports?: readonly ImportedSource[];
}

/**
 * An imported file: a function body that returns its exports, or the text of a JSON file. `path` starts
 * from the directory of the main file.
 */
export type ImportedSource = { readonly path: string } & (
  | { readonly code: string }
  | { readonly json: string }
);

/** Every robot runs the top level of the file, so it must take far less than this. */
export const LOAD_TIMEOUT_MS = 5000;

/**
 * The latest version of each JSON file on this thread. An experiment loads its protocol once for each
 * combination, and must not keep as many copies of the data.
 */
const jsonFiles = new Map<string, { readonly text: string; readonly value: unknown }>();

/** Compiles the result of `readProtocolFile` without running it. */
export function compileProtocol(source: ProtocolSource): ProtocolModule {
  const { name, sha256, imports = [] } = source;
  // stdout is reserved for results.
  const console = new Console(process.stderr);
  const compile = (code: string, filename: string): FileFunction =>
    bindGlobals(code, console, (body, parameters) =>
      compileFunction(body, parameters, { filename }),
    );
  const importedNames = imports.map(({ path }) => importedName(name, path));
  const loaders = imports.map((file, index): FileFunction => {
    if ("code" in file) return compile(file.code, importedNames[index]!);
    const namespace = { default: loadJson(file.path, file.json).value };
    return () => namespace;
  });
  const main = compile(source.code, name);
  function evaluate(): unknown {
    const files: unknown[] = [];
    for (const load of loaders) files.push(Object.freeze(load(files)));
    return main(files);
  }
  const codes = [source, ...imports].map((file) => ("code" in file ? file.code : ""));
  return { name, sha256, importedNames, codes, evaluate };
}

/** Parses and freezes an imported file, unless that has been done. @throws SyntaxError */
export function loadJson(path: string, text: string): { text: string; value: unknown } {
  if (jsonFiles.get(path)?.text !== text)
    jsonFiles.set(path, { text, value: deepFreeze<unknown>(JSON.parse(text)) });
  return jsonFiles.get(path)!;
}

/** Returns the name of an imported file in messages, given that of the main file. */
export function importedName(mainName: string, path: string): string {
  return join(dirname(mainName), path);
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
  // Parsing a large JSON file must not count as an endless loop.
  const module = compileProtocol(source);
  const choose = (): ProtocolChoice => chooseProtocol(name, given, module);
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
