/**
 * Systems in files, for `hearsay sim`.
 *
 * @module
 */
import { relative, resolve, sep } from "node:path";
import { pathToFileURL } from "node:url";
import { importDefault } from "../../robots/platform/import_default.ts";
import { UserError } from "../../robots/platform/user_error.ts";
import { flawOfSystem } from "../../coordinator/simulator/world/system/check_system.ts";
import { SECRET } from "./request.ts";

/** Systems of this project, by name. */
const NAMED: Readonly<Record<string, URL>> = {
  mesh: new URL("../../coordinator/simulator/world/system/mesh_system.ts", import.meta.url),
  chat: new URL("../../apps/chat/chat_system.ts", import.meta.url),
  scores: new URL("../../apps/scores/scores_system.ts", import.meta.url),
};

/** The path of a system relative to `folder`; a name stays. */
export function systemSeenFrom(directory: string, system: string): string {
  if (system === SECRET || Object.hasOwn(NAMED, system)) return system;
  return relative(directory, resolve(system)).replaceAll(sep, "/");
}

/**
 * The module of a system; `undefined` for the secret.
 *
 * @param folder Where a relative path begins.
 * @throws UserError (2) when there is no system: one line.
 */
export async function systemAt(system: string, directory = "."): Promise<URL | undefined> {
  if (system === SECRET) return undefined;
  if (Object.hasOwn(NAMED, system)) return NAMED[system];
  const file = resolve(directory, system);
  const imported = await importDefault(file);
  const problem = imported.ok ? flawOfSystem(imported.value) : imported.problem;
  if (problem === undefined) return pathToFileURL(file);
  if (!imported.ok && process.env["HEARSAY_DEBUG"]) console.error(imported.cause);
  throw new UserError(`cannot simulate the system ${system} because ${problem}`, 2);
}
