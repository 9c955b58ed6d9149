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
 * Returns the project of the main script, wherever it was started from. hearsay's command belongs to
 * that of the working directory instead, and so does any installed program that is started in a package.
 */
export function projectDirectory(): string {
  const simulated = Reflect.get(process, SIMULATED_PROJECT) as string | undefined;
  if (simulated !== undefined) return simulated;
  directory ??= findProject();
  return directory;
}

function findProject(): string {
  const current = projectOf(realpathSync.native("."));
  const script = mainScript();
  if (script === undefined) return current;
  const own = projectOf(statSync(script).isDirectory() ? script : dirname(script));
  const isTool = script.split(sep).includes("node_modules") && isPackage(current);
  return isTool || isHearsay(own) ? current : own;
}

function mainScript(): string | undefined {
  if (process.execArgv.some((flag) => /^(-e|-pe?|--eval|--print)(=|$)/.test(flag)))
    return undefined;
  const [, argument = ""] = process.argv;
  // Node makes the path of a script absolute, but does not add an extension that the user left out.
  const path = [argument, dirname(argument)].find((each) => isAbsolute(each) && existsSync(each));
  return path && realpathSync.native(path);
}

/** A directory outside any package is a project of its own. */
function projectOf(start: string): string {
  // A stray package.json in the home directory must not make one project of everything in it.
  for (let path = start; path !== dirname(path) && path !== homedir(); path = dirname(path))
    if (isPackage(path)) return path;
  return start;
}

function isPackage(path: string): boolean {
  return existsSync(join(path, "package.json"));
}

function isHearsay(path: string): boolean {
  return (
    isPackage(path) && /"name":\s*"hearsay"/.test(readFileSync(join(path, "package.json"), "utf8"))
  );
}
