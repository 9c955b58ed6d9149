/**
 * Loads a private copy of each module into a simulated process.
 *
 * @module
 */
import type { NodeProcess, Patches } from "./context.ts";

export async function importModule(
  process: NodeProcess,
  specifier: string,
  _parentUrl: string,
  _isMain = false,
): Promise<Record<string, unknown>> {
  throw process.escape(`cannot load ${specifier}`);
}

export function patchModules(_patches: Patches): void {}
