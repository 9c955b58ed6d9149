/**
 * Somebody who has installed the published package in a folder of their own, and nothing else.
 *
 * @module
 */
import { execFile, spawn } from "node:child_process";
import { globSync, mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { promisify } from "node:util";
import { onTestFinished } from "vitest";

const ROOT = join(import.meta.dirname, "../..");

const OWN_VARIABLES =
  /^(npm_(?!config_registry)|HEARSAY_|REDIS_URL$|VITEST|NODE_OPTIONS$|FORCE_COLOR$)/;

/** Something that runs for ever is a failure, too. */
const RUN_MS_MAX = 300_000;

export interface Ran {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Makes the package, packs it as `npm publish` would, and returns the file, which the caller removes. */
export async function packed(): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), "hearsay-package-"));
  const source = join(directory, "package");
  const run = promisify(execFile);
  await run(process.execPath, [join(ROOT, "tools/package.ts"), source]);
  const { stdout } = await run("npm", ["pack", source, "--json"], {
    cwd: directory,
    env: ownEnv(),
  });
  rmSync(source, { recursive: true });
  const [{ filename }] = JSON.parse(stdout) as [{ filename: string }];
  return join(directory, filename);
}

export class Stranger {
  readonly directory: string;
  /** Where `node` is. */
  readonly #bin: string;

  private constructor(directory: string, bin: string = dirname(process.execPath)) {
    this.directory = directory;
    this.#bin = bin;
  }

  /** A fresh folder with these packages: files of `npm pack`, or names. */
  static async install(...packages: string[]): Promise<Stranger> {
    const stranger = new Stranger(mkdtempSync(join(tmpdir(), "hearsay-stranger-")));
    stranger.write("package.json", '{ "type": "module" }\n');
    if (packages.length > 0) {
      const { code, stderr } = await stranger.run("npm", "install", "--no-audit", ...packages);
      if (code !== 0) throw new Error(stderr);
    }
    return stranger;
  }

  /**
   * A folder below this one that finds the same packages; removed when the test finishes.
   *
   * @param bin A folder with another `node`.
   */
  fresh(bin?: string): Stranger {
    const directory = mkdtempSync(join(this.directory, "work-"));
    onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
    return new Stranger(directory, bin);
  }

  write(path: string, text: string): void {
    mkdirSync(dirname(join(this.directory, path)), { recursive: true });
    writeFileSync(join(this.directory, path), text);
  }

  /** Runs a program; rejects when it cannot be started, and not for its exit code. */
  async run(command: string, ...args: string[]): Promise<Ran> {
    const options = { cwd: this.directory, env: ownEnv(this.#bin), timeout: RUN_MS_MAX };
    try {
      const { stdout, stderr } = await promisify(execFile)(command, args, options);
      return { code: 0, stdout, stderr };
    } catch (error) {
      const { code, stdout, stderr } = error as Error & Partial<Ran>;
      if (typeof code !== "number") throw error;
      return { code, stdout: stdout!, stderr: stderr! };
    }
  }

  /** Starts `node ARGS`, which is killed when the test finishes; returns what it has printed so far. */
  start(args: readonly string[], env: Record<string, string> = {}): () => string {
    const options = { cwd: this.directory, env: { ...ownEnv(this.#bin), ...env } };
    const child = spawn(join(this.#bin, "node"), args, options);
    onTestFinished(() => void child.kill("SIGKILL"));
    let printed = "";
    for (const stream of [child.stdout, child.stderr])
      stream.on("data", (data: Buffer) => (printed += data.toString()));
    return () => printed;
  }

  /** What is installed, bytes. */
  get installedBytes(): number {
    const paths = globSync("node_modules/**/*", { cwd: this.directory });
    const files = paths.map((path) => statSync(join(this.directory, path)));
    return files.reduce((sum, file) => sum + (file.isFile() ? file.size : 0), 0);
  }

  remove(): void {
    rmSync(this.directory, { recursive: true, force: true });
  }
}

/** Nothing of npm's or of ours that could help. */
function ownEnv(bin: string = dirname(process.execPath)): NodeJS.ProcessEnv {
  const kept = Object.entries(process.env).filter(([name]) => !OWN_VARIABLES.test(name));
  return { ...Object.fromEntries(kept), PATH: `${bin}${delimiter}${process.env["PATH"] ?? ""}` };
}
