/**
 * The modes, owners and times of simulated files. They are only recorded: no permission is enforced,
 * as for the user root, and a power cut does not undo a change to them.
 *
 * @module
 */
import fs from "node:fs";
import type { SimulatedDirectories } from "../../cluster/simulated_directories.ts";
import type { SimulatedFile } from "../../cluster/simulated_file.ts";

export interface Metadata {
  readonly ino: number;
  mode: number;
  uid: number;
  gid: number;
  atimeMs: number;
  mtimeMs: number;
  ctimeMs: number;
  birthtimeMs: number;
}

/** Metadata by disk, and then by file or by path of a directory. */
const METADATA = new WeakMap<object, Map<SimulatedFile | string, Metadata>>();

const TIMES = ["atime", "mtime", "ctime", "birthtime"] as const;

/** Node.js does not export this class. */
const BIGINT_STATS = Object.getPrototypeOf(
  fs.statSync(process.execPath, { bigint: true }),
) as object;

/**
 * Returns the metadata of a file, or of the directory at a path. Initial and real files have the
 * time 0, because real times would make the trace depend on the machine.
 */
export function metadataOf(tree: SimulatedDirectories, key: SimulatedFile | string): Metadata {
  const all = METADATA.get(tree) ?? new Map<SimulatedFile | string, Metadata>();
  METADATA.set(tree, all);
  if (!all.has(key)) {
    const mode = typeof key === "string" ? 0o755 : 0o644;
    all.set(key, { ino: all.size + 2, mode, uid: 0, gid: 0, ...timesAt(0) });
  }
  return all.get(key)!;
}

/** Returns the times of a file that was created at `wallMs`. */
export function timesAt(wallMs: number): Record<`${(typeof TIMES)[number]}Ms`, number> {
  return { atimeMs: wallMs, mtimeMs: wallMs, ctimeMs: wallMs, birthtimeMs: wallMs };
}

/** Creates the result of `stat`. The `mode` must include the type of the file. */
export function createStats(
  metadata: Metadata & { readonly nlink: number },
  size: number,
  isBigInt = false,
): fs.Stats {
  const fixed = { dev: 1, rdev: 0, blksize: 4096 };
  const fields = { ...fixed, ...metadata, size, blocks: Math.ceil(size / 512) };
  if (!isBigInt) return Object.assign(Object.create(fs.Stats.prototype) as fs.Stats, fields);
  const entries = [
    ...Object.entries(fields).map(([name, value]) => [name, BigInt(Math.floor(value))]),
    ...TIMES.map((name) => [`${name}Ns`, BigInt(Math.floor(fields[`${name}Ms`] * 1000)) * 1000n]),
  ];
  return Object.assign(Object.create(BIGINT_STATS) as fs.Stats, Object.fromEntries(entries) as {});
}
