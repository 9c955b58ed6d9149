/**
 * Imports a user-supplied module and reports failures as one-line messages.
 *
 * @module
 */
import { spawnSync } from "node:child_process";
import { realpath, stat } from "node:fs/promises";
import Module from "node:module";
import { dirname, relative, resolve } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { runInThisContext } from "node:vm";

/** Time limit for locating a syntax error. The process normally ends within 100 ms. */
const LOCATE_TIMEOUT_MS = 10_000;

/** Several times a bundle that contains the TypeScript compiler, which has 9 MB. */
const MODULE_MIB_MAX = 64;

const TYPESCRIPT = /\.[cm]?tsx?$/;

const require = Module.createRequire(import.meta.url);

export type ImportedDefault =
  /** `value` is `undefined` if the module has no default export. */
  | { readonly ok: true; readonly value: unknown }
  /** `problem` is a one-line message; `cause` is the original error. */
  | { readonly ok: false; readonly problem: string; readonly cause?: unknown };

/** Imports a module's default export. `path` is relative to the working directory. */
export async function importDefault(path: string): Promise<ImportedDefault> {
  const file = resolve(path);
  const found = await stat(file).catch(() => undefined);
  if (found === undefined) return { ok: false, problem: "no such file" };
  if (!found.isFile()) return { ok: false, problem: "not a file" };
  if (found.size > MODULE_MIB_MAX * 2 ** 20)
    return { ok: false, problem: `it is larger than ${MODULE_MIB_MAX} MiB` };
  try {
    const namespace: unknown = await import(pathToFileURL(file).href);
    return { ok: true, value: unwrapExports(namespace)["default"] };
  } catch (error) {
    return {
      ok: false,
      problem: `import failed: ${summarizeError(error, await realpath(file))}`,
      cause: error,
    };
  }
}

/** Removes TypeScript syntax without the warning that this function of Node.js is experimental. */
export function stripTypes(source: string): string {
  // Jest gives modules a copy of `process`, but Node warns through the original.
  const process = runInThisContext("process") as NodeJS.Process;
  const emitWarning = Object.getOwnPropertyDescriptor(process, "emitWarning")!;
  Object.defineProperty(process, "emitWarning", { value: () => {} });
  try {
    return Module.stripTypeScriptTypes(source);
  } finally {
    Object.defineProperty(process, "emitWarning", emitWarning);
  }
}

/** Returns whether a file is TypeScript, and the user has registered a loader for that. */
export function isCompiledByLoader(path: string): boolean {
  // oxlint-disable-next-line typescript/no-deprecated
  return TYPESCRIPT.test(path) && ".ts" in require.extensions;
}

/** Returns the original exports of an ES module, even if it has been compiled to CommonJS. */
export function unwrapExports(namespace: unknown): Record<string, unknown> {
  const outer = Object(namespace) as Record<string, unknown>;
  const inner = Object(outer["default"]) as Record<string, unknown>;
  return inner["__esModule"] === true ? inner : outer;
}

/** Returns text to append to an error in loading `path`, if it is TypeScript and has no loader. */
export function loaderAdvice(path: string): string {
  if (!TYPESCRIPT.test(path) || isCompiledByLoader(path)) return "";
  return '; Node.js only strips types, so for enums, decorators or .js imports, use a loader: NODE_OPTIONS="--import tsx"';
}

function summarizeError(error: unknown, file: string): string {
  if (!(error instanceof Error)) return String(error).split("\n", 1)[0]!;
  const [first = ""] = error.message.split("\n", 1);
  const location =
    findLocation(error.stack ?? "", file) ??
    (error instanceof SyntaxError ? findLocation(uncaughtErrorOf(file), file) : undefined);
  return `${error.name}: ${first}${location === undefined ? "" : ` (${location})`}`;
}

/**
 * Returns the first `file:line` in a stack trace, relative to the directory of `module`. Syntax
 * errors have it on a line of its own.
 */
function findLocation(stack: string, module: string): string | undefined {
  const pattern =
    /(?:^|^ +at (?:async )?(?:[^(\n]* \()?)((?:file:\/\/|\/|[A-Z]:\\).+?):(\d+)(?::\d+\)?)?$/m;
  const [, file, line] = pattern.exec(stack) ?? [];
  const path = file?.startsWith("file:") ? fileURLToPath(file) : file;
  if (path === undefined || path === import.meta.filename) return undefined;
  return `${relative(dirname(module), path)}:${line}`;
}

/**
 * Runs a module in another process and returns its error output. Node.js reveals the
 * position of a syntax error in a JavaScript module only when the error is uncaught.
 */
function uncaughtErrorOf(file: string): string {
  const { stderr } = spawnSync(process.execPath, ["--no-warnings", file], {
    encoding: "utf8",
    stdio: ["ignore", "ignore", "pipe"],
    timeout: LOCATE_TIMEOUT_MS,
  });
  return stderr ?? "";
}
