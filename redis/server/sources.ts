/**
 * The sources of a private Redis server. docs/install.md has the same table.
 *
 * @module
 */
import { basename } from "node:path";

import { findOnPath } from "../../lib/platform/executable.ts";
import { REDIS_VERSION_MIN } from "../errors.ts";
import { findInstalledRedis, type RedisBinary, redisOnPath, requireVersion } from "./binary.ts";
import { installInCache, type ProgramInstaller } from "./cache.ts";
import { pullImage, type RedisContainer } from "./container.ts";
import { debianInstaller, hasOldRedisPackage } from "./debian_packages.ts";
import { startPrivateServer } from "./private_server.ts";
import { downloadRelease } from "./source_release.ts";
import { runTool } from "./tool.ts";

export interface RedisSourceContext {
  readonly env: NodeJS.ProcessEnv;
  /** Directory of the cached server, such as `.cache/redis`. */
  readonly cached: string;
  /** Reports the current step of slow work, and how much of it is done. */
  readonly progress: (step: string, done?: string) => void;
}

export interface RedisSource {
  readonly name: string;
  /** An executable that is already here, one that must be downloaded, or a container image. */
  readonly kind: "installed" | "download" | "container";
  /** Lists the programs on this machine that could provide a server. Each is tried in turn. */
  readonly find: (context: RedisSourceContext) => string[];
  readonly get: (
    path: string,
    context: RedisSourceContext,
  ) => Promise<RedisBinary | RedisContainer>;
}

/** The sources in order of preference. */
export const REDIS_SOURCES: readonly RedisSource[] = [
  { name: "PATH", kind: "installed", find: ({ env }) => redisOnPath(env), get: fromPath },
  { name: "cache", kind: "installed", find: inCache, get: fromCache },
  { name: "apt", kind: "download", find: tools("apt-get"), get: fromApt },
  { name: "conda", kind: "download", find: tools("micromamba", "mamba", "conda"), get: fromConda },
  { name: "Docker or Podman", kind: "container", find: tools("docker", "podman"), get: fromImage },
  { name: "make", kind: "download", find: tools("make"), get: fromRelease },
];

function tools(...names: string[]): RedisSource["find"] {
  return ({ env }) => names.flatMap((name) => findOnPath(name, env) ?? []);
}

function inCache({ cached }: RedisSourceContext): string[] {
  return findInstalledRedis(cached, "") === undefined ? [] : [cached];
}

function fromPath(path: string): Promise<RedisBinary> {
  return requireVersion({ path, origin: path });
}

function fromCache(root: string): Promise<RedisBinary> {
  const binary = findInstalledRedis(root, "cached");
  if (binary === undefined) throw new Error("no server executable was installed");
  return requireVersion(binary);
}

function fromApt(_path: string, context: RedisSourceContext): Promise<RedisBinary> {
  if (hasOldRedisPackage()) throw new Error(`the package is older than ${REDIS_VERSION_MIN}`);
  context.progress("Downloading your distribution's Redis (no system-wide installation)");
  // The server is a link to an executable in the tools package. Only newer releases have Valkey.
  const packages = ["redis", "valkey"].map((name) => [`${name}-server`, `${name}-tools`]);
  return install(debianInstaller(packages, context.env), "distribution package", context);
}

function fromConda(client: string, context: RedisSourceContext): Promise<RedisBinary> {
  context.progress(`Downloading Valkey from conda-forge with ${basename(client)}`);
  const args = ["create", "--yes", "--override-channels", "--channel", "conda-forge"];
  // Keep the temporary directory out of the user's list of environments.
  const env = { ...context.env, CONDA_REGISTER_ENVS: "false" };
  // The executables find their libraries by relative paths, so the environment can be moved.
  const create: ProgramInstaller = (root) =>
    runTool(client, [...args, "--prefix", root, "valkey-server>=8,<10"], { env });
  return install(create, "conda-forge", context);
}

function fromImage(engine: string, { env, progress }: RedisSourceContext): Promise<RedisContainer> {
  return pullImage(engine, env, progress);
}

async function fromRelease(_path: string, context: RedisSourceContext): Promise<RedisBinary> {
  const build = await downloadRelease(context.env, context.progress);
  return install(build, "built from source", context);
}

/** Caches a server only if it is new enough and starts. */
async function install(
  installer: ProgramInstaller,
  origin: string,
  { cached }: RedisSourceContext,
): Promise<RedisBinary> {
  await installInCache(cached, installer, async (root) => {
    const server = await startPrivateServer(await fromCache(root));
    await server.stop();
  });
  return { ...(await fromCache(cached)), origin };
}
