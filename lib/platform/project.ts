/**
 * Finds the project to which this process belongs: the nearest directory with a package.json.
 *
 * @module
 */
import { existsSync, readFileSync, realpathSync, statSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, isAbsolute, join, sep } from "node:path";

/** The property of `process` in which the simulator for programs gives their project. */
export const SIMULATED_PROJECT: symbol = Symbol.for("hearsay.project");

/** It is looked up once, so that all nodes of a process agree even if it changes its directory. */
let directory: string | undefined;

/**
 * Returns the project of the main script, wherever it was started from. A tool, such as hearsay's
 * command or a test runner, belongs to the project of the working directory instead.
 */
export function projectDirectory(): string {
  const simulated = Reflect.get(process, SIMULATED_PROJECT) as string | undefined;
  if (simulated !== undefined) return simulated;
  directory ??= projectOfScript(process.argv[1] ?? "") ?? projectOf(realpathSync.native("."));
  return directory;
}

function projectOfScript(argument: string): string | undefined {
  // Node makes the path of a script absolute, but does not add an extension that the user left out.
  const path = [argument, dirname(argument)].find((each) => isAbsolute(each) && existsSync(each));
  if (path === undefined) return undefined;
  const script = realpathSync.native(path);
  if (script.split(sep).includes("node_modules")) return undefined;
  const project = projectOf(statSync(script).isDirectory() ? script : dirname(script));
  return isHearsay(project) ? undefined : project;
}

/** A directory outside any package is a project of its own. */
function projectOf(start: string): string {
  // A stray package.json in the home directory must not make one project of everything in it.
  for (let path = start; path !== dirname(path) && path !== homedir(); path = dirname(path))
    if (existsSync(join(path, "package.json"))) return path;
  return start;
}

function isHearsay(project: string): boolean {
  const path = join(project, "package.json");
  return existsSync(path) && /"name":\s*"hearsay"/.test(readFileSync(path, "utf8"));
}
