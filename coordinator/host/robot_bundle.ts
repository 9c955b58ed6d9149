/**
 * Bundles the robot program into one JavaScript file in `.cache/robot`. Bundling cuts startup time
 * by a third, but is optional: without a bundle, robots start from source.
 *
 * @module
 */
import { createHash, randomUUID } from "node:crypto";
import { existsSync, readdirSync, statSync } from "node:fs";
import { mkdir, readdir, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";

/** Source directories. A change in any of them invalidates the bundle. */
const DIRECTORIES = ["robots", "redis", "lib", "proto/gen"];

/** File used to detect dependency changes. npm rewrites it on every install. */
const INSTALL_LOCKFILE = "node_modules/.package-lock.json";

const ENTRY = "robots/main.ts";

export class RobotBundle {
  /**
   * Path of the bundle, which may not exist yet. The file name is the fingerprint of the sources.
   */
  readonly path: string;
  readonly #root: string;
  readonly #directory: string;
  #building: Promise<void> | undefined;

  /** @param root The repository root. Source changes after construction are not detected. */
  constructor(root: string) {
    this.#root = root;
    this.#directory = join(root, ".cache", "robot");
    this.path = join(this.#directory, `${fingerprint(root)}.cjs`);
  }

  /**
   * Whether the bundle file exists. A process running another version of the code may consider the
   * file stale and delete it at any time.
   */
  get exists(): boolean {
    return existsSync(this.path);
  }

  /**
   * Builds the bundle unless it exists or is being built.
   *
   * @throws Error if the bundler is missing or fails, or the cache directory is not writable.
   */
  build(): Promise<void> {
    if (this.exists) return Promise.resolve();
    this.#building ??= this.#build().finally(() => {
      this.#building = undefined;
    });
    return this.#building;
  }

  async #build(): Promise<void> {
    const code = await bundle(join(this.#root, ENTRY));
    await mkdir(this.#directory, { recursive: true });
    // Write atomically, since another process may be building the same bundle.
    const temporary = `${this.path}.${randomUUID()}.tmp`;
    try {
      await writeFile(temporary, code);
      await rename(temporary, this.path);
    } catch (error) {
      // Windows cannot replace an identical bundle that another process has open.
      if (!this.exists) throw error;
    } finally {
      await rm(temporary, { force: true });
    }
    await this.#removeStale();
  }

  /** Deletes bundles built from other versions of the sources. */
  async #removeStale(): Promise<void> {
    for (const name of await readdir(this.#directory)) {
      const path = join(this.#directory, name);
      if (!name.endsWith(".tmp") && path !== this.path) await rm(path, { force: true });
    }
  }
}

/** Hashes the path, size and modification time of every source file. */
function fingerprint(root: string): string {
  const paths = DIRECTORIES.flatMap((directory) =>
    readdirSync(join(root, directory), { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map((entry) => join(entry.parentPath, entry.name)),
  );
  const hash = createHash("sha256");
  for (const path of [...paths.sort(), join(root, INSTALL_LOCKFILE)]) {
    const { mtimeMs, size } = statSync(path, { throwIfNoEntry: false }) ?? {};
    hash.update(`${path} ${size} ${mtimeMs}\n`);
  }
  return hash.digest("hex").slice(0, 16);
}

/** Bundles `entry` and all its imports except Node built-ins. */
async function bundle(entry: string): Promise<string> {
  // Import lazily, since the bundle usually exists already.
  const { build } = await import("rolldown");
  const { output } = await build({
    input: entry,
    platform: "node",
    write: false,
    logLevel: "silent",
    // Importing a built-in module from an ES module also loads its lazy parts, which takes longer.
    output: { format: "cjs", codeSplitting: false, comments: false },
    plugins: [
      { name: "hearsay", transform: { filter: USES_IMPORT_META, handler: rejectImportMeta } },
    ],
  });
  if (output.length !== 1)
    throw new Error(
      `cannot bundle the robot program: expected one output file, got ${output.length}`,
    );
  return output[0].code;
}

/** Matches project code that uses `import.meta`, whose paths would be wrong inside the bundle. */
const USES_IMPORT_META = { id: /\.ts$/, code: "import.meta." };

function rejectImportMeta(_code: string, id: string): never {
  throw new Error(`cannot bundle ${id} because it uses import.meta`);
}
