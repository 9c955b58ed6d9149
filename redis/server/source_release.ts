/**
 * Downloads and compiles Valkey's source release.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { mkdir, rename, writeFile } from "node:fs/promises";
import { availableParallelism } from "node:os";
import { join } from "node:path";

import { pluralize } from "../../lib/format.ts";
import { findOnPath } from "../../lib/platform/executable.ts";
import type { ProgramInstaller } from "./cache.ts";
import { runTool, stallTimeoutMs } from "./tool.ts";

/** The release to build. https://github.com/valkey-io/valkey-hashes publishes its URL and hash. */
export const VALKEY = {
  version: "9.1.2",
  directoryUrl: "https://github.com/valkey-io/valkey/archive/refs/tags",
  sha256: "19c23908e7d57e8d91ef85b41f5646307582f10f4f0fb999bbf89ed24ec9c983",
} as const;

/** The client adds little to the build, and every run prints a command that starts it. */
const PROGRAMS = ["valkey-server", "valkey-cli"];
const MAKE_SETTINGS = [
  // jemalloc, link-time optimization and debug symbols would take most of the build time.
  "MALLOC=libc",
  "OPTIMIZATION=-O1",
  "DEBUG=",
  // The release contains its generated files, and no optional library is needed.
  "PYTHON=",
  "PKG_CONFIG=false",
  // The Makefile does not quote this absolute path, so a space in it would break the link step.
  "current_dir=.",
];
/** Each compiler process needs up to 200 MB, and more of them save little time. */
const JOBS_MAX = 8;
/**
 * The variables that locate a toolchain. Others are dropped, because the Makefiles would interpret
 * common names such as CFLAGS, MAKEFLAGS and BUILD_TLS.
 */
const TOOLCHAIN_VARIABLES = /^(\w*PATH|HOME|AR|SDKROOT|DEVELOPER_DIR|(NIX|CONDA)_\w+)$/;

/**
 * Downloads and verifies the release without writing to disk, and returns a function that builds it.
 * HEARSAY_REDIS_MIRROR changes where the archive comes from, but never the hash that it must have.
 *
 * @param progress Receives the current step, and how much of it is done.
 * @throws Error if there is no compiler, the download fails or the hash does not match.
 */
export async function downloadRelease(
  env: NodeJS.ProcessEnv,
  progress: (step: string, done?: string) => void,
): Promise<ProgramInstaller> {
  const compiler = await findCompiler(env);
  // Import lazily, because node:http would slow down the start of every command that uses Redis.
  const { download, parseHttpUrl } = await import("./download.ts");
  const { version, directoryUrl, sha256 } = VALKEY;
  const file = `${version}.tar.gz`;
  const url = parseHttpUrl("HEARSAY_REDIS_MIRROR", env["HEARSAY_REDIS_MIRROR"] || directoryUrl);
  url.pathname = url.pathname.replace(/\/*$/, `/${file}`);
  const downloading = `Downloading the source of Valkey ${version} from ${url.host}`;
  progress(downloading);
  const archive = await download(url, env, (bytes) =>
    progress(downloading, `${(bytes / 1e6).toFixed(1)} MB`),
  );
  const actual = createHash("sha256").update(archive).digest("hex");
  if (actual !== sha256) {
    throw new Error(`the SHA-256 of ${file} from ${url.host} must be ${sha256}, got ${actual}`);
  }

  return async (root, work) => {
    const compiling = "Compiling Valkey, which is needed only once";
    progress(compiling);
    const toolchain = Object.entries(env).filter(([name]) => TOOLCHAIN_VARIABLES.test(name));
    const options = {
      env: { ...Object.fromEntries(toolchain), TMPDIR: work },
      stallMs: stallTimeoutMs(env),
    };
    await writeFile(join(work, file), archive);
    await runTool("tar", ["-xzf", file], { ...options, cwd: work });
    const cwd = join(work, `valkey-${version}/src`);
    const jobs = `-j${Math.min(availableParallelism(), JOBS_MAX)}`;
    let files = 0;
    await runTool("make", [jobs, "V=1", `CC=${compiler}`, ...MAKE_SETTINGS, ...PROGRAMS], {
      ...options,
      cwd,
      // With V=1, make prints each compiler command.
      onOutput: (text) =>
        progress(compiling, pluralize((files += text.split(" -c ").length - 1), "file")),
    });
    await mkdir(join(root, "bin"), { recursive: true });
    for (const name of PROGRAMS) await rename(join(cwd, name), join(root, "bin", name));
  };
}

async function findCompiler(env: NodeJS.ProcessEnv): Promise<string> {
  const compiler = env["CC"] || ["cc", "gcc", "clang"].find((name) => findOnPath(name, env));
  if (compiler === undefined) throw new Error("no C compiler found");
  // Without Apple's command line tools, cc and make are stubs that open an installation dialog.
  if (findOnPath("xcode-select", env) !== undefined) await runTool("xcode-select", ["-p"], { env });
  return compiler;
}
