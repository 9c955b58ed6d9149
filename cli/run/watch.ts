/**
 * `hearsay watch`: shows a run, a mesh or stored test results in the browser.
 *
 * @module
 */
import { dirname } from "node:path";
import { Command, Option } from "commander";
import { isRunName, type RunName } from "../../robots/redis/keys.ts";
import {
  newestRun,
  recordedRun,
  type RecordedRun,
  readRunRecord,
} from "../../coordinator/run/run_directory.ts";
import { LiveFeed } from "../../coordinator/ui/web/live_feed.ts";
import { serveRun } from "../../coordinator/run/watch/live_page.ts";
import { serveReport } from "../../coordinator/run/watch/serve_report.ts";
import { watchMesh } from "../../coordinator/run/watch/watch_mesh.ts";
import { watchRun } from "../../coordinator/run/watch/watch_run.ts";
import { UserError } from "../../robots/platform/user_error.ts";
import { readKeys } from "../shared/key_file.ts";
import { type RunFlags, withRun } from "./open_run.ts";
import {
  addressOption,
  portOption,
  serveUntilSignal,
  keepServingUntilSignal,
} from "../shared/serve.ts";
import { dirOption, redisOption } from "../shared/shared_options.ts";
import { PORT_MAX } from "../shared/values.ts";

interface Flags extends RunFlags {
  readonly port: number;
  readonly host: string;
  readonly keyFile?: string;
  readonly control?: boolean;
}

/** Matches the HOST:PORT address of a mesh member. */
const MEMBER_ADDRESS_PATTERN = /^\[?[\w.:-]+\]?:\d{1,5}$/;

export function watchCommand(): Command {
  return new Command("watch")
    .description(
      "Serve a web page that shows a run, a mesh cluster or saved test results. Press Ctrl-C to stop.",
    )
    .argument(
      "[target]",
      "run name, HOST:PORT of a mesh node, or results directory (default: the most recent run)",
    )
    .addOption(portOption())
    .addOption(addressOption())
    .addOption(controlOption())
    .addOption(
      new Option("--key-file <file>", "file containing the mesh's encryption keys, one per line"),
    )
    .addOption(redisOption())
    .addOption(dirOption())
    .addHelpText(
      "after",
      `
Examples:
  hearsay watch
  hearsay watch demo
  hearsay watch demo --control
  hearsay watch runs/demo
  hearsay watch localhost:5001
  hearsay watch store/

The page is read-only by default. With --control, any viewer can kill and partition robots, as with
hearsay kill and hearsay faults. Prometheus metrics are served at /metrics. On a non-loopback address,
viewers need the token in the printed URL.`,
    )
    .action(perform);
}

export const controlOption = (): Option =>
  new Option(
    "--control",
    "allow viewers of the web page to kill robots and change the injected faults",
  );

async function perform(target: string | undefined, flags: Flags): Promise<void> {
  if (target === undefined) return showRecorded(await newestIn(flags.dir), flags);
  if (MEMBER_ADDRESS_PATTERN.test(target)) return showMesh(target, flags);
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
  const { port, host, control = false } = flags;
  const directory = (await recordedRun(flags.dir, run))?.directory;
  await withRun(run, flags, async ({ redis: { url: redisUrl } }) =>
    keepServingUntilSignal(
      await watchRun({ run, redisUrl, port, host, control, directory }),
      "live",
    ),
  );
}

/** Serves the run's report if the run has finished, or a live view if it is still active. */
async function showRecorded(recorded: RecordedRun, flags: Flags): Promise<void> {
  const { run, directory, hasEnded } = recorded;
  if (!hasEnded) return showRun(run, { ...flags, dir: dirname(directory) });
  const { port, host } = flags;
  await keepServingUntilSignal(
    await serveReport(directory, port, host),
    `Serving the report of ${run}`,
  );
}

async function showMesh(member: string, { keyFile, port, host, control }: Flags): Promise<void> {
  const memberPort = Number(/\d+$/.exec(member)![0]);
  if (memberPort < 1 || memberPort > PORT_MAX) {
    throw new UserError(`cannot watch ${member}: its port must be from 1 to ${PORT_MAX}`, 2);
  }
  if (control) throw new UserError("cannot control a mesh: --control only applies to runs", 2);
  const feed = new LiveFeed();
  const keys = keyFile === undefined ? undefined : readKeys(keyFile);
  const { live, observer } = await watchMesh(feed, member, keys);
  try {
    await keepServingUntilSignal(await serveRun({ live, feed, shows: {}, port, host }), "live");
  } finally {
    await observer.close();
  }
}
