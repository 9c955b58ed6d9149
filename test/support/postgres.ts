/**
 * Starts a private server of the PostgreSQL that is installed on this machine.
 *
 * @module
 */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { chownSync, globSync, mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { onTestFinished, type TestOptions } from "vitest";
import { findOnPath } from "../../lib/platform/executable.ts";
import { eventually } from "./eventually.ts";
import { freePorts } from "./free_ports.ts";
import { requires } from "./requirements.ts";

/** Debian keeps the server's programs off PATH. */
const INITDB: string | undefined =
  findOnPath("initdb", process.env) ?? globSync("/usr/lib/postgresql/*/bin/initdb").at(-1);

/** The user and group ID of `nobody`. PostgreSQL refuses to run as root. */
const NOBODY = 65_534;

/** Options for tests that start a server. On Windows, it could not be stopped with a signal. */
export const REQUIRES_POSTGRES: TestOptions = requires(
  "PostgreSQL's initdb on a POSIX system",
  INITDB !== undefined && process.platform !== "win32",
);

/** Starts a server on loopback and returns its URL. It is stopped and removed after the test. */
export async function startPostgres(): Promise<string> {
  const isRoot = process.getuid?.() === 0;
  // The temporary directory of root may be closed to other users.
  const directory = mkdtempSync(join(isRoot ? "/tmp" : tmpdir(), "hearsay-postgres-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  if (isRoot) chownSync(directory, NOBODY, NOBODY);
  const bin = dirname(realpathSync(INITDB!));
  const options = {
    cwd: directory,
    env: { LC_ALL: "C" },
    ...(isRoot && { uid: NOBODY, gid: NOBODY }),
  };
  const initArgs = ["--pgdata=data", "--username=postgres", "--auth=trust", "--no-sync"];
  await promisify(execFile)(join(bin, "initdb"), initArgs, options);
  const [port] = await freePorts(1);
  const args = ["-D", "data", "-h", "127.0.0.1", "-p", `${port}`, "-k", "", "-F"];
  const server = spawn(join(bin, "postgres"), args, options);
  const closed = once(server, "close");
  onTestFinished(async () => {
    // A fast shutdown also releases the server's shared memory.
    server.kill("SIGINT");
    await closed;
  });
  let log = "";
  server.stderr.on("data", (data: Buffer) => (log += data.toString()));
  await eventually(() => log.includes("ready to accept connections") || server.exitCode !== null);
  if (server.exitCode !== null) throw new Error(`cannot start PostgreSQL: ${log}`);
  return `postgres://postgres@127.0.0.1:${port}/postgres`;
}
