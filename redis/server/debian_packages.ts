/**
 * Downloads a program from the Debian or Ubuntu repositories without root privileges. The system is
 * not modified: apt uses temporary directories, and packages are unpacked instead of installed.
 *
 * @module
 */
import { existsSync, readFileSync } from "node:fs";
import { mkdir, readdir, writeFile } from "node:fs/promises";
import { join } from "node:path";

import type { ProgramInstaller } from "./cache.ts";
import { runTool, ToolTimeoutError } from "./tool.ts";

/** Alternative sets of packages, in order of preference. */
type PackageSets = readonly (readonly string[])[];

const OS_RELEASE = "/etc/os-release";

/** Returns an installer that unpacks the first available set and its missing dependencies. */
export function debianInstaller(packages: PackageSets, given: NodeJS.ProcessEnv): ProgramInstaller {
  const env = {
    // apt reads only the lowercase names.
    http_proxy: given["HTTP_PROXY"],
    https_proxy: given["HTTPS_PROXY"],
    no_proxy: given["NO_PROXY"],
    ...given,
    LC_ALL: "C",
    DEBIAN_FRONTEND: "noninteractive",
  };
  return async (root, work) => {
    for (const archive of await download(work, packages, env)) {
      await runTool("dpkg-deb", ["-x", archive, root], { env });
    }
  };
}

/**
 * Checks for the releases that run Node but package Redis 6.0 or older: Debian 10 and 11, Ubuntu
 * 20.04 and 22.04, and their derivatives.
 */
export function hasOldRedisPackage(
  osRelease: string = existsSync(OS_RELEASE) ? readFileSync(OS_RELEASE, "utf8") : "",
): boolean {
  return /_CODENAME="?(buster|bullseye|focal|jammy)\b/.test(osRelease);
}

/** Downloads the packages and their missing dependencies, and returns the .deb paths. */
async function download(
  work: string,
  packages: PackageSets,
  env: NodeJS.ProcessEnv,
): Promise<string[]> {
  const config = join(work, "apt.conf");
  await mkdir(join(work, "lists/partial"), { recursive: true });
  await mkdir(join(work, "cache/archives/partial"), { recursive: true });
  await writeFile(config, aptConfig(work));
  const apt = ["--config-file", config, "--quiet", "--assume-yes"];
  let reason = "";
  try {
    await runTool("apt-get", [...apt, "update"], { env });
  } catch (error) {
    if (error instanceof ToolTimeoutError) throw error;
    // Continue if one repository is unreachable, since another may have the package.
    reason = (error as Error).message;
  }
  for (const names of packages) {
    // Download installed packages too, because files such as fonts must be present in the unpacked
    // directory.
    const install = ["install", "--reinstall", "--no-install-recommends", "--download-only"];
    try {
      await runTool("apt-get", [...apt, ...install, ...names], { env });
      const directory = join(work, "cache/archives");
      const files = (await readdir(directory)).filter((file) => file.endsWith(".deb"));
      if (files.length > 0) return files.map((file) => join(directory, file));
      reason ||= `apt-get downloaded nothing for ${names.join(" ")}`;
    } catch (error) {
      if (error instanceof ToolTimeoutError) throw error;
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
