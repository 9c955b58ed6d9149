/**
 * A program that finds a Redis server, compiles lockstep.c into the cache, and tests the two
 * together. It prints a {@linkcode LockstepInstallation} or a `problem` as JSON.
 *
 * This is a separate process because a simulation needs the result in the middle of a run, where it
 * can wait only synchronously.
 *
 * @module
 */
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { environmentOf, type RedisBinary } from "../../../redis/server/binary.ts";
import { installInCache } from "../../../redis/server/cache.ts";
import { findRedisExecutable } from "../../../redis/server/find.ts";
import { runTool } from "../../../redis/server/tool.ts";
import { cacheDirectory } from "../../../lib/platform/paths.ts";
import {
  ENTROPY_BYTES,
  type LockstepInput,
  type LockstepInstallation,
  LockstepServer,
  preloading,
} from "./lockstep_server.ts";
import { readReplies } from "./resp.ts";

const SOURCE = fileURLToPath(new URL("./lockstep.c", import.meta.url));
const LIBRARY_FILE = "lockstep.so";

/** A server prints its version in milliseconds. */
const VERSION_TIMEOUT_MS = 10_000;

/** The wall clock at the start of the self-test. */
const START_MS = Date.UTC(2030, 0, 1);

/** Commands whose replies depend on the clocks, the hash seed, random numbers or the machine. */
const SELF_TEST = [
  "TIME",
  "SADD set a b c d e f g h i j k l m n o p",
  "SPOP set 8",
  "XADD stream * field value",
  "SET lease 1 PX 2000",
  "EVAL 'return {math.random(1000000), redis.call(\"time\")}' 0",
  "INFO",
  "BLPOP list 3",
  "EXISTS lease",
];

try {
  const library = await compile(process.argv[2]!);
  const options = { env: process.env, cacheDir: cacheDirectory(), log: console.error };
  console.log(JSON.stringify(await findRedisExecutable(options, (each) => verify(each, library))));
} catch (error) {
  console.log(JSON.stringify({ problem: (error as Error).message }));
}

/** Returns the path of the library, which is compiled unless it is in the cache. */
async function compile(compiler: string): Promise<string> {
  // Containers with different C libraries may share one cache.
  const { header } = process.report.getReport() as { header: { glibcVersionRuntime?: string } };
  const hash = createHash("sha256").update(readFileSync(SOURCE)).digest("hex").slice(0, 16);
  const name = [hash, process.arch, header.glibcVersionRuntime ?? "musl"].join("-");
  const directory = join(cacheDirectory(), "lockstep", name);
  const build = (root: string, cwd: string): Promise<string> => {
    mkdirSync(root);
    const args = ["-O2", "-shared", "-fPIC", "-o", join(root, LIBRARY_FILE), SOURCE];
    return runTool(compiler, [...args, "-ldl", "-lpthread"], { env: process.env, cwd });
  };
  const requireLibrary = async (root: string): Promise<void> => {
    if (!existsSync(join(root, LIBRARY_FILE))) throw new Error("the compiler wrote no file");
  };
  try {
    await requireLibrary(directory).catch(() => installInCache(directory, build, requireLibrary));
  } catch (error) {
    throw new Error(`cannot compile ${SOURCE}: ${(error as Error).message}`, { cause: error });
  }
  return join(directory, LIBRARY_FILE);
}

/** Checks that a server loads the library, follows its clocks, and behaves in the same way twice. */
async function verify(binary: RedisBinary, library: string): Promise<LockstepInstallation> {
  const run = (options: { env: NodeJS.ProcessEnv }): string =>
    execFileSync(binary.path, ["--version"], {
      ...options,
      timeout: VERSION_TIMEOUT_MS,
    }).toString();
  if (run(preloading({ binary, library })).trim() !== `preloaded into ${binary.path}`)
    throw new Error(
      `${binary.path} does not load the library; it may be a script or be linked statically`,
    );
  const banner = run({ env: environmentOf(binary) });
  const version = `${/valkey/i.test(banner) ? "Valkey" : "Redis"} ${/v=(\S+)/.exec(banner)![1]}`;
  const installation = { binary, library, version };
  const replies = converse(installation);
  const failure = `${version} fails the self-test`;
  if (!replies.includes(`\r\n${START_MS / 1000}\r\n`) || !replies.endsWith("\n4 s: *-1\r\n:0\r\n"))
    throw new Error(`${failure}: it does not follow the simulated clocks`);
  const repeated = converse(installation).split("\r\n");
  const difference = replies.split("\r\n").find((line, index) => line !== repeated[index]);
  if (difference !== undefined) throw new Error(`${failure}: "${difference}" does not repeat`);
  return installation;
}

/** Sends the commands of the self-test, lets four seconds pass, and returns all replies. */
function converse(installation: LockstepInstallation): string {
  let elapsedMs = 0;
  const server = new LockstepServer(installation, {
    config: { appendonly: "yes" },
    files: new Map(),
    entropy: new Uint8Array(ENTROPY_BYTES),
    clock: { nowMs: () => START_MS + elapsedMs, wallMs: () => START_MS + elapsedMs },
  });
  let replies = "";
  const step = (input: LockstepInput): number | undefined => {
    const output = server.step(input);
    for (const chunks of output.replies.values())
      replies += `${elapsedMs / 1000} s: ${readReplies(Buffer.concat(chunks)).bytes.toString()}`;
    return output.opened;
  };
  try {
    step({ kind: "tick" });
    const bytes = Buffer.from(`${SELF_TEST.join("\r\n")}\r\n`);
    step({ kind: "data", client: step({ kind: "open" })!, bytes });
    for (elapsedMs = 2000; elapsedMs <= 4000; elapsedMs += 2000) step({ kind: "tick" });
    return replies;
  } finally {
    server.close();
  }
}
