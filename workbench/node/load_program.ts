/**
 * Loads a node's program from a file.
 *
 * @module
 */
import { type ImportedDefault, importDefault } from "../../lib/platform/import_default.ts";
import type { NodeProgram } from "./node.ts";

export type LoadedProgram =
  | { readonly ok: true; readonly program: NodeProgram }
  | Extract<ImportedDefault, { ok: false }>;

/** Imports the default export of the module at `path`, relative to the working directory. */
export async function loadProgram(path: string): Promise<LoadedProgram> {
  const imported = await importDefault(path);
  if (!imported.ok) return imported;
  const { value: program } = imported;
  if (typeof program === "function") return { ok: true, program: program as NodeProgram };
  const actualType = program === undefined ? "none" : typeof program;
  return {
    ok: false,
    problem: `the default export must be a function that takes a node, got ${actualType}`,
  };
}
