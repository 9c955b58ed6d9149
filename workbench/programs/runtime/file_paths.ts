/**
 * Decides whether a path that a program uses is on its simulated disk, real, missing or refused.
 *
 * @module
 */
import fs from "node:fs";
import { dirname as systemDirname, resolve } from "node:path";
import { dirname, join, relative } from "node:path/posix";
import { InvalidValueError } from "../../../lib/errors.ts";
import { userKeyDirectory } from "../../../lib/platform/user_key.ts";
import {
  diskPath,
  type SimulatedDirectories,
  systemPath,
} from "../../cluster/simulated_directories.ts";
import type { DiskImage } from "../../cluster/simulated_disk.ts";
import { outside, type ProgramProcess } from "./context.ts";

/**
 * - `simulated`: on the host's disk, whether or not a file is there.
 * - `real`: a real path that the program may read.
 * - `missing`: outside the disk, and treated as if nothing were there.
 * - `refused`: a write outside the disk, or a real file that the program may depend on.
 */
export type PathKind = "simulated" | "real" | "missing" | "refused";

/**
 * Paths that describe the machine or its user. Libraries probe them and fall back, because other
 * systems lack them too. Any other real file may be the program's own, such as its configuration.
 */
const MACHINE_PATHS = [
  /^\/(proc|sys|run|var\/run|s?bin|lib(32|64)?|System|Library|[A-Z]:\/Windows)(\/|$)/,
  /^\/usr(\/local)?($|\/(s?bin|lib(32|64|exec)?|include|share\/zoneinfo)(\/|$))/,
  /^\/etc($|\/(hosts|hostname|passwd|group|resolv\.conf|machine-id|timezone|localtime)$)/,
  /^\/etc\/([\w-]+[-_](release|version)$|(ssl|pki)(\/|$))/,
  /^\/(\.dockerenv$|root\/\.[^/]+(\/[^/]+)?$|var\/lib\/dbus\/)/,
];

/** Returns the directories that a process finds on its disk at every start. */
export function initialDirectories(process: ProgramProcess): string[] {
  return [process.options.dataDirectory, ...temporaryDirectories(process)];
}

/**
 * Converts the `files` option of a host to the content of its disk.
 *
 * @throws InvalidValueError if a path is given twice, or has to be a directory.
 */
export function initialImage(
  files: Readonly<Record<string, string | Uint8Array>>,
  dataDirectory: string,
): DiskImage {
  const base = diskPath(dataDirectory);
  const names = Object.keys(files);
  const paths = names.map((name) => diskPath(name, base));
  const clash = names.find((_, i) =>
    [...paths, base, "/tmp"].some((other, j) => i !== j && contains(paths[i]!, other)),
  );
  if (clash !== undefined)
    throw new InvalidValueError(`cannot create the file "${clash}": its path is already in use`);
  return new Map(names.map((name, i) => [paths[i]!, Buffer.from(files[name]!)]));
}

/** Classifies the absolute POSIX `path`. */
export function kindOf(
  process: ProgramProcess,
  tree: SimulatedDirectories,
  path: string,
  isWrite: boolean,
): PathKind {
  const { dataDirectory, readOnly } = process.options;
  const packages = /^.*\/node_modules(?=$|\/)/.exec(path) ?? [];
  const roots = [...readOnly, ...packages].filter((root) => contains(root, path));
  // Real files may be inside the data directory, and the data directory inside real ones.
  if (contains(dataDirectory, path) && !roots.some((root) => contains(dataDirectory, root)))
    return "simulated";
  const entry = tree.find(path);
  // This covers initial files, and the ancestors of the data directory, which can be synced.
  const isShadowed = entry === "directory" && roots.length > 0 && !contains(path, dataDirectory);
  if (!isWrite && entry !== undefined && !isShadowed) return "simulated";
  // A mesh without keys creates the user's key, and the directories that lead to it.
  const keys = diskPath(userKeyDirectory());
  if (contains(keys, path) || (isWrite && entry === undefined && contains(path, keys)))
    return "simulated";
  if (roots.length > 0) return isWrite ? "refused" : "real";
  if (isTemporary(process, tree, path, isWrite)) return "simulated";
  if (isWrite) return "refused";
  return MACHINE_PATHS.some((each) => each.test(path)) || !isReal(path) ? "missing" : "refused";
}

/**
 * Returns the real file that a program may have meant by a path that is missing from its disk. It
 * may also be left over from a real run, so it is no reason for a refusal.
 */
export function realTwinOf(process: ProgramProcess, given: string): string | undefined {
  const [, main = "."] = process.options.argv;
  return outside(() =>
    [resolve(systemDirname(main), given), resolve(given)].find((path) => fs.existsSync(path)),
  );
}

export function contains(directory: string, path: string): boolean {
  return relative(directory, path).split("/")[0] !== "..";
}

function temporaryDirectories({ options }: ProgramProcess): string[] {
  return ["/tmp", diskPath(options.env["TMPDIR"] || "/tmp", options.dataDirectory)];
}

/** Returns whether `path` is a temporary file, rather than something below the real /tmp. */
function isTemporary(
  process: ProgramProcess,
  tree: SimulatedDirectories,
  path: string,
  isWrite: boolean,
): boolean {
  const { argv, isTestCode } = process.options;
  return temporaryDirectories(process).some((directory) => {
    if (!contains(directory, path) || path === directory) return false;
    const top = join(directory, relative(directory, path).split("/")[0]!);
    if (!isTestCode && contains(top, dirname(diskPath(argv[1]!)))) return false;
    if (tree.find(top) !== undefined) return true;
    // A test may have prepared real files there, for itself or for its programs to read.
    return isTestCode ? !isReal(top) : isWrite || !isReal(path);
  });
}

function isReal(path: string): boolean {
  return outside(() => fs.existsSync(systemPath(path)));
}
