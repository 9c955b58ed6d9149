/**
 * Resolves the `--system` option of `hearsay sim`.
 *
 * @module
 */
import { relative, resolve, sep } from "node:path";
import { pathToFileURL } from "node:url";
import { importDefault } from "../../lib/platform/import_default.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { validateSystem } from "../../lab/simulator/world/system/check_system.ts";
import { DEFAULT_SCENARIO } from "../../lab/simulator/world/scenario.ts";

export const SECRET = DEFAULT_SCENARIO.system;

/** Module URLs of the systems that run on simulated hosts, keyed by their `--system` name. */
const DEPLOYED_SYSTEMS: Readonly<Record<string, URL>> = {
  mesh: new URL("../../lab/simulator/mesh/mesh_system.ts", import.meta.url),
  chat: new URL("../../apps/chat/chat_system.ts", import.meta.url),
  scores: new URL("../../apps/scores/scores_system.ts", import.meta.url),
};

/** Returns whether `system` runs on simulated hosts, according to a deployment plan. */
export function isDeployedSystem(system: string): boolean {
  return Object.hasOwn(DEPLOYED_SYSTEMS, system);
}

/**
 * Makes a `--system` module path relative to `directory`. Built-in system names are returned
 * unchanged.
 */
export function relativeSystemPath(directory: string, system: string): string {
  if (system === SECRET || isDeployedSystem(system)) return system;
  return relative(directory, resolve(system)).replaceAll(sep, "/");
}

/**
 * Returns the module URL of a system, or `undefined` for the default `secret` system.
 *
 * @param directory Base directory for relative paths.
 * @throws UserError (exit code 2) if the module cannot be loaded or does not export a system.
 */
export async function resolveSystem(system: string, directory = "."): Promise<URL | undefined> {
  if (system === SECRET) return undefined;
  if (isDeployedSystem(system)) return DEPLOYED_SYSTEMS[system];
  const file = resolve(directory, system);
  const imported = await importDefault(file);
  const problem = imported.ok ? validateSystem(imported.value) : imported.problem;
  if (problem === undefined) return pathToFileURL(file);
  if (!imported.ok && process.env["HEARSAY_DEBUG"]) console.error(imported.cause);
  throw new UserError(`cannot load system ${system}: ${problem}`, 2);
}
