/**
 * Imports a user-supplied module and reports failures as one-line messages.
 *
 * @module
 */
import { stat } from "node:fs/promises";
import { basename, resolve } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";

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
  try {
    const { default: value } = (await import(pathToFileURL(file).href)) as { default?: unknown };
    return { ok: true, value };
  } catch (error) {
    return { ok: false, problem: `import failed: ${summarizeError(error)}`, cause: error };
  }
}

function summarizeError(error: unknown): string {
  if (!(error instanceof Error)) return String(error).split("\n", 1)[0]!;
  const [first = ""] = error.message.split("\n", 1);
  const location = findLocation(error.stack ?? "");
  return `${error.name}: ${first}${location === undefined ? "" : ` (${location})`}`;
}

/** Returns the first `file:line` in a stack trace. Syntax errors have it on the first line. */
function findLocation(stack: string): string | undefined {
  for (const [, file = "", line] of stack.matchAll(/(?:^|[( ])(file:\/\/\S+?|\/\S+?):(\d+)/gm)) {
    const path = file.startsWith("file:") ? fileURLToPath(file) : file;
    return path === import.meta.filename ? undefined : `${basename(path)}:${line}`;
  }
  return undefined;
}
