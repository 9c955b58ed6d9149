/**
 * `hearsay watch`: shows a run, a mesh or stored test results in the browser.
 *
 * @module
 */
import { isIPv6 } from "node:net";
import { dirname } from "node:path";
import { Command } from "commander";
import { isRunName, type RunName } from "../../robots/redis/keys.ts";
import {
  newestRun,
  recordedRun,
  type RecordedRun,
  readRunRecord,
} from "../../coordinator/run_directory.ts";
import type { ListenOptions } from "../../ui/web/http_server.ts";
import { serveReport } from "../../coordinator/watch/serve_report.ts";
import { watchMesh } from "../../apps/dashboard/watch_mesh.ts";
import { watchRun } from "../../coordinator/watch/watch_run.ts";
import { InvalidValueError } from "../../lib/errors.ts";
import { isLoopback } from "../../lib/platform/host_check.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import {
  type ClusterFlags,
  clusterOption,
  clusterOptionsOf,
  keyFileOption,
} from "../shared/mesh_flags.ts";
import { commandLogger, withFlagNames } from "../shared/mesh_logger.ts";
import { type RunFlags, withRun } from "./open_run.ts";
import {
  listenOptionsOf,
  type PageFlags,
  withPageOptions,
  serveUntilSignal,
  keepServingUntilSignal,
} from "../shared/serve.ts";
import { runsDirOption, redisOption } from "../shared/shared_options.ts";
import { PORT_MAX } from "../shared/values.ts";

interface Flags extends RunFlags, ListenOptions, ClusterFlags {
  readonly control?: boolean;
}

/** Matches the HOST:PORT address of a mesh member. */
const MEMBER_ADDRESS_PATTERN = /^\[?([\w.:-]+)\]?:(\d{1,5})$/;

/** This command takes its seed as an argument instead of --peers. */
const MESH_FLAG_NAMES = { peers: "the address" };

export function watchCommand(): Command {
  return withPageOptions(new Command("watch"))
    .description(
      "Serve a web page that shows a run, a mesh cluster or saved test results. Press Ctrl-C to stop.",
    )
    .argument(
      "[target]",
      "run name, HOST:PORT of a mesh node, or results directory (default: the most recent run)",
    )
    .option(
      "--control",
      "allow viewers of the web page to kill robots and change the injected faults",
    )
    .addOption(keyFileOption())
    .addOption(clusterOption())
    .addOption(redisOption())
    .addOption(runsDirOption())
    .addHelpText(
      "after",
      `
Examples:
  hearsay watch
  hearsay watch demo
  hearsay watch demo --control
  hearsay watch runs/demo
  hearsay watch localhost:5001
  hearsay watch 10.0.0.5:5001 --key-file mesh.key --cluster production
  hearsay watch store/

The page is read-only by default. With --control, any viewer can kill and partition robots, as with
hearsay kill and hearsay faults. Prometheus metrics are served at /metrics. On a non-loopback address,
viewers need the token in the printed URL.`,
    )
    .action(perform);
}

async function perform(
  target: string | undefined,
  given: Flags & PageFlags,
  command: Command,
): Promise<void> {
  const flags = { ...given, ...listenOptionsOf(given) };
  if (target !== undefined && MEMBER_ADDRESS_PATTERN.test(target)) return showMesh(target, flags);
  if (command.getOptionValueSource("keyFile") === "cli")
    throw new UserError("cannot use --key-file: the target is not a mesh node (HOST:PORT)", 2);
  if (target === undefined) return showRecorded(await newestIn(flags.dir), flags);
  if (isRunName(target)) return showRun(target, flags);
  const recorded = await readRunRecord(target);
  return recorded === undefined ? serveUntilSignal(target, flags) : showRecorded(recorded, flags);
}

async function newestIn(dir: string): Promise<RecordedRun> {
  const newest = await newestRun(dir);
  if (newest !== undefined) return newest;
  throw new UserError(
    `no runs found in ${dir}; specify a run name, a directory, or a mesh member's address (HOST:PORT)`,
    2,
  );
}

async function showRun(run: RunName, flags: Flags): Promise<void> {
  const { port, host, allowedHosts, control = false } = flags;
  const directory = (await recordedRun(flags.dir, run))?.directory;
  await withRun(run, flags, async ({ redis: { url: redisUrl } }) =>
    keepServingUntilSignal(
      await watchRun({ run, redisUrl, port, host, allowedHosts, control, directory }),
      "live",
    ),
  );
}

/** Serves the run's report if the run has finished, or a live view if it is still active. */
async function showRecorded(recorded: RecordedRun, flags: Flags): Promise<void> {
  const { run, directory, hasEnded } = recorded;
  if (!hasEnded) return showRun(run, { ...flags, dir: dirname(directory) });
  await keepServingUntilSignal(await serveReport(directory, flags), `Serving the report of ${run}`);
}

async function showMesh(member: string, flags: Flags): Promise<void> {
  const { port, host, allowedHosts, control, keyFile } = flags;
  const [, memberHost = "", memberPort] = MEMBER_ADDRESS_PATTERN.exec(member)!;
  if (Number(memberPort) < 1 || Number(memberPort) > PORT_MAX) {
    throw new UserError(`cannot watch ${member}: its port must be from 1 to ${PORT_MAX}`, 2);
  }
  if (control) throw new UserError("cannot control a mesh: --control only applies to runs", 2);
  if (keyFile === undefined && !isLoopback(memberHost))
    throw new UserError(`cannot watch ${member}: a non-loopback address requires --key-file`, 2);
  const [loopback, wildcard] = isIPv6(memberHost) ? ["::1", "::"] : ["127.0.0.1", "0.0.0.0"];
  const connection = {
    ...clusterOptionsOf(flags),
    peers: [member],
    // An encrypted mesh may have members on other machines, even if this member is local.
    bind: { host: keyFile === undefined ? loopback : wildcard },
    logger: commandLogger((line) => process.stderr.write(`${line}\n`), MESH_FLAG_NAMES),
  };
  const options = { connection, port, host, allowedHosts, formatError };
  const server = await watchMesh(options).catch((error: unknown) => {
    if (!(error instanceof InvalidValueError)) throw error;
    throw new UserError(`cannot watch ${member}: ${formatError(error.message)}`, 2);
  });
  await keepServingUntilSignal(server, "live");
}

function formatError(message: string): string {
  return withFlagNames(message, MESH_FLAG_NAMES);
}
