/**
 * Resolves the `--system` option and the test file of `hearsay sim`.
 *
 * @module
 */
import { relative, resolve, sep } from "node:path";
import { DEFAULT_SCENARIO } from "../../lab/simulator/robots/scenario.ts";

export const SECRET = DEFAULT_SCENARIO.system;

/** Module URLs of the systems that run on simulated hosts, keyed by their `--system` name. */
const DEPLOYED_SYSTEMS: Readonly<Record<string, URL>> = {
  mesh: new URL("../../lab/simulator/mesh/mesh_system.ts", import.meta.url),
  chat: new URL("../../apps/chat/chat_system.ts", import.meta.url),
};

/** Names that `--system` accepts. */
export const SYSTEM_NAMES: readonly string[] = [SECRET, ...Object.keys(DEPLOYED_SYSTEMS)];

/** Returns whether `system` runs on simulated hosts, according to a deployment plan. */
export function isDeployedSystem(system: string): boolean {
  return Object.hasOwn(DEPLOYED_SYSTEMS, system);
}

/** Makes the path of a test file relative to `directory`. Built-in names are returned unchanged. */
export function relativeSystemPath(directory: string, system: string): string {
  if (SYSTEM_NAMES.includes(system)) return system;
  return relative(directory, resolve(system)).replaceAll(sep, "/");
}

/** Returns the URL of a built-in system's simulator, or `undefined` for the default system. */
export function resolveSystem(system: string): URL | undefined {
  return DEPLOYED_SYSTEMS[system];
}

/** Returns the URL of a simulator that runs a test file. Only a worker thread may import it. */
export function testSimulator(path: string): URL {
  const url = new URL("../../lab/simulator/program/test_file.ts", import.meta.url);
  url.search = new URLSearchParams({ path: resolve(path), name: path }).toString();
  return url;
}
