/**
 * Downloads a program from the Debian or Ubuntu repositories without root privileges. The system is
 * not modified: apt uses temporary directories, and packages are unpacked instead of installed.
 *
 * @module
 */
import { execFile } from "node:child_process";
import { mkdir, mkdtemp, readdir, rename, rm, stat, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { promisify } from "node:util";

/** A program to unpack into its own directory, such as `.cache/redis`. */
export interface UnpackedProgram {
  /** Cache directory that holds the unpacked program and any partial downloads. */
  readonly cacheDir: string;
  readonly directoryName: string;
  /**
   * Alternative sets of packages, in order of preference. The first available set is unpacked,
   * along with any missing dependencies.
   */
  readonly packages: readonly (readonly string[])[];
  /** Checks that the program unpacked at `root` runs on this machine. */
  readonly runs: (root: string) => Promise<boolean>;
}

/**
 * Timeout for `apt-get update`. Package indexes total 10 to 30 MB, which takes a minute on a slow
 * connection.
 */
const UPDATE_TIMEOUT_MS = 90_000;
/** Download timeout. Sized for the browser package (100 MB); the Redis package is only 1.4 MB. */
const DOWNLOAD_TIMEOUT_MS = 180_000;
/** Timeout for unpacking one package. The largest normally takes three seconds. */
const EXTRACT_TIMEOUT_MS = 60_000;
/**
 * Age at which a partial download is considered abandoned. An active download would have timed out
 * by then.
 */
const ABANDONED_MS = 15 * 60_000;
/** Maximum amount of apt output to capture. The output is used only in error messages. */
const OUTPUT_BYTES_MAX = 8 * 1024 * 1024;

/**
 * Downloads and unpacks a program. The directory is renamed into place last, so a partial download
 * is never used. If two calls race, the first to finish wins.
 *
 * @returns The root directory of the unpacked packages.
 * @throws Error if apt is missing, the repositories are unreachable or the program does not run.
 */
export async function unpackProgram(
  program: UnpackedProgram,
  env: NodeJS.ProcessEnv = process.env,
): Promise<string> {
  const { cacheDir, directoryName, packages, runs } = program;
  const finished = join(cacheDir, directoryName);
  await mkdir(cacheDir, { recursive: true });
  await removeAbandoned(cacheDir, directoryName);
  const work = await mkdtemp(`${finished}.part-`);
  try {
    const root = join(work, "root");
    const archives = await download(work, packages, env);
    await mkdir(root);
    for (const archive of archives) {
      await run("dpkg-deb", ["-x", archive, root], EXTRACT_TIMEOUT_MS, env);
    }
    if (!(await runs(root)))
      throw new Error(`the downloaded ${directoryName} executable does not run on this machine`);
    // Move the download into place, unless a concurrent call has already installed a working copy.
    if (!(await runs(finished))) await replace(finished, root, join(work, "broken"));
  } finally {
    await rm(work, { recursive: true, force: true });
  }
  return finished;
}

/** Downloads the packages and their missing dependencies, and returns the .deb paths. */
async function download(
  work: string,
  packages: UnpackedProgram["packages"],
  env: NodeJS.ProcessEnv,
): Promise<string[]> {
  const config = join(work, "apt.conf");
  await mkdir(join(work, "lists/partial"), { recursive: true });
  await mkdir(join(work, "cache/archives/partial"), { recursive: true });
  await writeFile(config, aptConfig(work));
  const apt = ["--config-file", config, "--quiet", "--assume-yes"];
  let reason = "";
  try {
    await run("apt-get", [...apt, "update"], UPDATE_TIMEOUT_MS, env);
  } catch (error) {
    // Continue if one repository is unreachable, since another may have the package.
    reason = (error as Error).message;
  }
  for (const names of packages) {
    // Download installed packages too, because files such as fonts must be present in the unpacked
    // directory.
    const install = ["install", "--reinstall", "--no-install-recommends", "--download-only"];
    try {
      await run("apt-get", [...apt, ...install, ...names], DOWNLOAD_TIMEOUT_MS, env);
      const directory = join(work, "cache/archives");
      const files = (await readdir(directory)).filter((file) => file.endsWith(".deb"));
      if (files.length > 0) return files.map((file) => join(directory, file));
      reason ||= `apt-get downloaded nothing for ${names.join(" ")}`;
    } catch (error) {
      reason ||= (error as Error).message;
    }
  }
  throw new Error(reason);
}

/**
 * Builds an apt configuration file. This file is read after the system configuration, so it can
 * disable the system's hooks.
 */
function aptConfig(work: string): string {
  return `Dir::State::lists "${work}/lists";
Dir::Cache "${work}/cache";
Debug::NoLocking "true";
APT::Sandbox::User "";
Acquire::Languages "none";
Acquire::Retries "1";
Acquire::http::Timeout "10";
Acquire::https::Timeout "10";
#clear APT::Update::Pre-Invoke;
#clear APT::Update::Post-Invoke;
#clear APT::Update::Post-Invoke-Success;
#clear DPkg::Post-Invoke;
`;
}

/**
 * Renames the directory `root` to `finished`. Any broken copy at the destination is moved aside
 * first, because `rename` cannot replace a non-empty directory.
 */
async function replace(finished: string, root: string, broken: string): Promise<void> {
  await rename(finished, broken).catch(ignore("ENOENT"));
  await rename(root, finished).catch(ignore("ENOTEMPTY", "EEXIST"));
}

async function removeAbandoned(cacheDir: string, directoryName: string): Promise<void> {
  for (const name of await readdir(cacheDir)) {
    if (!name.startsWith(`${directoryName}.part-`)) continue;
    const directory = join(cacheDir, name);
    const changedMs = (await stat(directory).catch(() => undefined))?.mtimeMs;
    if (changedMs === undefined || Date.now() - changedMs < ABANDONED_MS) continue;
    await rm(directory, { recursive: true, force: true });
  }
}

/** Runs a command. @throws Error with the command name and one line of its error output. */
async function run(
  command: string,
  args: string[],
  timeoutMs: number,
  env: NodeJS.ProcessEnv,
): Promise<void> {
  const options = {
    env: { ...env, LC_ALL: "C", DEBIAN_FRONTEND: "noninteractive" },
    timeout: timeoutMs,
    maxBuffer: OUTPUT_BYTES_MAX,
  };
  try {
    await promisify(execFile)(command, args, options);
  } catch (error) {
    const {
      code,
      killed,
      stderr = "",
    } = error as Error & {
      code?: string | number;
      killed?: boolean;
      stderr?: string;
    };
    const reason = (text: string): Error => new Error(text, { cause: error });
    if (code === "ENOENT") throw reason(`${basename(command)} not found`);
    if (killed) throw reason(`${command} timed out after ${timeoutMs / 1000} s`);
    const detail = stderr.split("\n").find((line) => /^(E|Err|W|dpkg)/.test(line)) ?? stderr.trim();
    throw reason(`${command} failed: ${detail.slice(0, 200)}`);
  }
}

function ignore(...codes: string[]): (error: NodeJS.ErrnoException) => void {
  return (error) => {
    if (!codes.includes(error.code ?? "")) throw error;
  };
}
