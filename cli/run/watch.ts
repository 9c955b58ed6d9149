/**
 * `hearsay watch`: a run, a mesh or the tests of a store in the browser.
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
  recordIn,
} from "../../coordinator/run/output_folder.ts";
import { LiveFeed } from "../../coordinator/ui/web/live_feed.ts";
import { serveRun } from "../../coordinator/run/watch/live_page.ts";
import { serveReport } from "../../coordinator/run/watch/serve_report.ts";
import { watchMesh } from "../../coordinator/run/watch/watch_mesh.ts";
import { watchRun } from "../../coordinator/run/watch/watch_run.ts";
import { UserError } from "../../robots/platform/user_error.ts";
import { readKeys } from "../shared/key_file.ts";
import { type RunFlags, withRun } from "./open_run.ts";
import { addressOption, portOption, serveUntilSignal, untilSignal } from "../shared/serve.ts";
import { dirOption, redisOption } from "../shared/shared_options.ts";
import { PORT_MAX } from "../shared/values.ts";

interface Flags extends RunFlags {
  readonly port: number;
  readonly host: string;
  readonly keyFile?: string;
  readonly control?: boolean;
}

/** The address of a member of a mesh. */
const MEMBER = /^\[?[\w.:-]+\]?:\d{1,5}$/;

export function watchCommand(): Command {
  return new Command("watch")
    .description("Show a run, a mesh or a store of tests in the browser, until Ctrl-C.")
    .argument(
      "[what]",
      "name of a run, HOST:PORT of a member of a mesh, or a folder (default: the newest run)",
    )
    .addOption(portOption())
    .addOption(addressOption())
    .addOption(controlOption())
    .addOption(new Option("--key-file <file>", "keys of the mesh, one a line"))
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

It reads and changes nothing, unless --control lets whoever sees the page kill robots and cut them off, as
hearsay kill and hearsay faults do. /metrics has the figures of a run for Prometheus. At any address but loopback
whoever looks needs the token that is printed with it.`,
    )
    .action(perform);
}

export const controlOption = (): Option =>
  new Option("--control", "let people kill robots and change faults on the page");

async function perform(what: string | undefined, flags: Flags): Promise<void> {
  if (what === undefined) return showRecorded(await newestIn(flags.dir), flags);
  if (MEMBER.test(what)) return showMesh(what, flags);
  if (isRunName(what)) return showRun(what, flags);
  const recorded = await recordIn(what);
  return recorded === undefined ? serveUntilSignal(what, flags) : showRecorded(recorded, flags);
}

async function newestIn(dir: string): Promise<RecordedRun> {
  const newest = await newestRun(dir);
  if (newest !== undefined) return newest;
  throw new UserError(
    `cannot watch the newest run because there is none in ${dir}: name a run, HOST:PORT of a member of a mesh, or a folder`,
    2,
  );
}

async function showRun(run: RunName, flags: Flags): Promise<void> {
  const { port, host, control = false } = flags;
  const directory = (await recordedRun(flags.dir, run))?.directory;
  await withRun(run, flags, async ({ redis: { url: redisUrl } }) =>
    untilSignal(await watchRun({ run, redisUrl, port, host, control, directory }), "live"),
  );
}

/** The report of a run that is over, else the run as it goes on. */
async function showRecorded(recorded: RecordedRun, flags: Flags): Promise<void> {
  const { run, directory, hasEnded } = recorded;
  if (!hasEnded) return showRun(run, { ...flags, dir: dirname(directory) });
  const { port, host } = flags;
  await untilSignal(await serveReport(directory, port, host), `the report of ${run} is`);
}

async function showMesh(member: string, { keyFile, port, host, control }: Flags): Promise<void> {
  const memberPort = Number(/\d+$/.exec(member)![0]);
  if (memberPort < 1 || memberPort > PORT_MAX) {
    throw new UserError(`cannot watch ${member}: its port must be from 1 to ${PORT_MAX}`, 2);
  }
  if (control) throw new UserError("cannot control a mesh: --control is for runs", 2);
  const feed = new LiveFeed();
  const keys = keyFile === undefined ? undefined : readKeys(keyFile);
  const { live, observer } = await watchMesh(feed, member, keys);
  try {
    await untilSignal(await serveRun({ live, feed, shows: {}, port, host }), "live");
  } finally {
    await observer.close();
  }
}
