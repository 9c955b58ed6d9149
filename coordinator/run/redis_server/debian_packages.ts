/**
 * Gets a program from the package archives of Debian or Ubuntu, without root and without touching the
 * system: apt works in folders of its own and nothing is installed, only unpacked.
 *
 * @module
 */
import { execFile } from "node:child_process";
import { mkdir, mkdtemp, readdir, rename, rm, stat, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { promisify } from "node:util";

/** A program in a folder of its own, such as `.cache/redis`. */
export interface UnpackedProgram {
  /** Holds the folder, and what is unfinished. */
  readonly cacheDir: string;
  readonly directoryName: string;
  /** What to unpack, with all that this system lacks for it. The first that the archives have counts. */
  readonly packages: readonly (readonly string[])[];
  /** Whether what was unpacked below `root` runs here. */
  readonly runs: (root: string) => Promise<boolean>;
}

/** The lists of all archives are 10 to 30 MB; a bad line needs a minute for them. */
const UPDATE_MS_MAX = 90_000;
/** A browser is 100 MB, a Redis 1.4 MB. */
const DOWNLOAD_MS_MAX = 180_000;
/** Unpacking the largest package takes three seconds. */
const EXTRACT_MS_MAX = 60_000;
/** A folder this old belongs to a run that was killed: all limits together are less. */
const ABANDONED_MS = 15 * 60_000;
/** What apt writes is read only for the reason of a failure. */
const OUTPUT_BYTES_MAX = 8 * 1024 * 1024;

/**
 * Downloads and unpacks a program. Its folder is renamed last, so an incomplete one is never used; of two
 * concurrent calls the first wins.
 *
 * @returns The folder, which is the root of what was unpacked.
 * @throws Error (one line) when this is no Debian, the archives cannot be reached or the program
 * does not run here.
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
      await run("dpkg-deb", ["-x", archive, root], EXTRACT_MS_MAX, env);
    }
    if (!(await runs(root))) throw new Error(`the unpacked ${directoryName} does not run here`);
    // Another call may have been quicker.
    if (!(await runs(finished))) await replace(finished, root, join(work, "broken"));
  } finally {
    await rm(work, { recursive: true, force: true });
  }
  return finished;
}

/** Lets apt fetch packages and what they need beyond this system; the files' names. */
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
    await run("apt-get", [...apt, "update"], UPDATE_MS_MAX, env);
  } catch (error) {
    // One archive that does not answer is no reason to stop: another may have the package.
    reason = (error as Error).message;
  }
  for (const names of packages) {
    // What is installed is wanted, too: fonts, for example, have to be in this folder.
    const install = ["install", "--reinstall", "--no-install-recommends", "--download-only"];
    try {
      await run("apt-get", [...apt, ...install, ...names], DOWNLOAD_MS_MAX, env);
      const directory = join(work, "cache/archives");
      const files = (await readdir(directory)).filter((file) => file.endsWith(".deb"));
      if (files.length > 0) return files.map((file) => join(directory, file));
      reason ||= `apt-get downloads nothing for ${names.join(" ")}`;
    } catch (error) {
      reason ||= (error as Error).message;
    }
  }
  throw new Error(reason);
}

/** Read after the system's settings, so it can also clear the commands that they would run. */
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

/** Gives `root` its final name. A folder that is not empty cannot be replaced: what does not run gets out of the way. */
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

/** @throws Error with one line: the command and its last error. */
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
    if (code === "ENOENT") throw reason(`no ${basename(command)} here`);
    if (killed) throw reason(`${command} took more than ${timeoutMs / 1000} s`);
    const said = stderr.split("\n").find((line) => /^(E|Err|W|dpkg)/.test(line)) ?? stderr.trim();
    throw reason(`${command} failed: ${said.slice(0, 200)}`);
  }
}

function ignore(...codes: string[]): (error: NodeJS.ErrnoException) => void {
  return (error) => {
    if (!codes.includes(error.code ?? "")) throw error;
  };
}
