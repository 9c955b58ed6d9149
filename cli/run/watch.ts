/**
 * `hearsay watch`: shows a run, a mesh or stored test results in the browser. `hearsay serve` is
 * Maelstrom's name for the last of these.
 *
 * @module
 */
import { existsSync, statSync } from "node:fs";
import { dirname } from "node:path";
import { Command } from "commander";
import { isRunName, type RunName } from "../../robots/redis/keys.ts";
import {
  newestRun,
  recordedRun,
  type RecordedRun,
  readRunRecord,
} from "../../coordinator/results/run_directory.ts";
import type { ListenOptions } from "../../ui/web/http_server.ts";
import { serveReport } from "../../coordinator/page/serve_report.ts";
import { openRunPage } from "../../coordinator/page/run_page.ts";
import { usageError } from "../../lib/platform/user_error.ts";
import type { ClusterFlags } from "../shared/mesh_flags.ts";
import { sleep } from "../../lib/platform/deadline.ts";
import { ignoreOutage } from "../../redis/errors.ts";
import { RunStore } from "../../robots/redis/run_store.ts";
import { printNotice } from "../../ui/terminal/wrap.ts";
import { RETRY_DELAY_MS, RetryUntil } from "./retry_until.ts";
import { type RunFlags, withRun } from "./open_run.ts";
import {
  listenOptionsOf,
  type PageFlags,
  withPageOptions,
  keepServingUntilSignal,
} from "../shared/serve.ts";
import {
  clusterOption,
  findExplicitOption,
  keyFileOption,
  redisOption,
  runsDirOption,
} from "../shared/shared_options.ts";

interface Flags extends RunFlags, ListenOptions, ClusterFlags {
  readonly control?: boolean;
  readonly repeat?: boolean;
}

/** Matches the HOST:PORT address of a mesh member. */
const MEMBER_ADDRESS_PATTERN = /^\[?[\w.:-]+\]?:\d{1,5}$/;

/** The options that apply to only some kinds of target. */
const TARGET_OPTIONS = ["control", "repeat", "redis", "dir", "keyFile", "cluster"];

/** The directory in which `hearsay test` saves its results by default. */
const STORE = "store";

export function watchCommand(): Command {
  return withPageOptions(new Command("watch"))
    .description(
      "Serve a web page that shows a run, a mesh cluster or saved test results. Press Ctrl-C to stop.",
    )
    .argument(
      "[target]",
      "run name, UDP HOST:PORT of a mesh node, or results directory (default: the most recent run)",
    )
    .optionsGroup("For a run:")
    .option("--control", "let any viewer kill robots and change the faults")
    .option("--repeat", "wait for the run, and then show each later run with its name")
    .addOption(redisOption())
    .addOption(runsDirOption())
    .optionsGroup("For a mesh:")
    .addOption(keyFileOption())
    .addOption(clusterOption())
    .addHelpText(
      "after",
      `
Examples:
  hearsay watch

Watch a run by name instead of the latest, with buttons that inject faults:
  hearsay watch demo --control

Show a finished run by the directory in its summary (--again adds the time to
its name), the newest run in a directory, or the results of 'hearsay test':
  hearsay watch runs/demo
  hearsay watch runs
  hearsay watch store

Watch the mesh that a node belongs to:
  hearsay watch localhost:5001
  hearsay watch 10.0.0.5:5001 --key-file mesh.key --cluster production

Prometheus metrics are at /metrics. On a non-loopback address, viewers of a run
or a mesh need the token in the printed URL. Test results need no token.`,
    )
    .action(perform);
}

export function serveCommand(): Command {
  return withPageOptions(new Command("serve"))
    .description("Serve saved test results, like 'hearsay watch store'. Press Ctrl-C to stop.")
    .option("--store <directory>", "directory of the test results", STORE)
    .addHelpText(
      "after",
      `
Examples:
  hearsay serve
  hearsay serve --store results --bind 9000

The server is read-only and has no authentication.`,
    )
    .action((flags: PageFlags & { readonly store: string }) =>
      showStore(flags.store, listenOptionsOf(flags)),
    );
}

async function perform(
  target: string | undefined,
  given: Flags & PageFlags,
  command: Command,
): Promise<void> {
  const flags = { ...given, ...listenOptionsOf(given) };
  /** Rejects the options that only other kinds of target use. */
  const accept = (what: string, ...used: readonly string[]): void => {
    const unused = TARGET_OPTIONS.filter((name) => !used.includes(name));
    const flag = findExplicitOption(command, (name) => unused.includes(name));
    if (flag !== undefined) throw usageError(`cannot use ${flag}: the target is ${what}`);
  };
  if (target !== undefined && MEMBER_ADDRESS_PATTERN.test(target)) {
    accept("a mesh", "keyFile", "cluster");
    const { showMesh } = await import("../mesh/watch.ts");
    return showMesh(target, flags);
  }
  if (target?.includes("://")) {
    const { SCORES_HINT } = await import("../mesh/watch.ts");
    const expected = "the UDP address of a mesh node, as HOST:PORT";
    throw usageError(`cannot watch ${target}: expected ${expected}; ${SCORES_HINT}`);
  }
  if (target !== undefined && !isRunName(target) && !isDirectory(target)) {
    const expected = "a run name, an existing directory, or HOST:PORT of a mesh node";
    throw usageError(`cannot watch ${target}: expected ${expected}`);
  }
  if (target !== undefined && isRunName(target) && (await namesRun(target, flags, command))) {
    accept("a run", "control", "repeat", "redis", "dir");
    return showRun(target, flags);
  }
  const recorded =
    target === undefined
      ? await newestIn(flags.dir)
      : ((await readRunRecord(target)) ?? (await newestRun(target)));
  if (recorded === undefined) {
    accept("a directory of test results");
    return showStore(target!, flags);
  }
  const { run, directory, hasEnded } = recorded;
  const located = target === undefined ? ["dir"] : [];
  if (!hasEnded) {
    accept(`the run in ${directory}`, "control", "repeat", "redis", ...located);
    return showRun(run, { ...flags, dir: dirname(directory) });
  }
  accept(`the report of the finished run ${run}`, ...located);
  await keepServingUntilSignal(await serveReport(directory, flags), `Serving the report of ${run}`);
}

/** Returns whether a bare name means a run. Otherwise, it is a directory such as `runs` or `store`. */
async function namesRun(name: RunName, { dir }: Flags, command: Command): Promise<boolean> {
  if ((await recordedRun(dir, name)) !== undefined) return true;
  if (command.getOptionValueSource("redis") === "cli") return (await newestRun(name)) === undefined;
  return name !== STORE && !isDirectory(name);
}

function isDirectory(path: string): boolean {
  return existsSync(path) && statSync(path).isDirectory();
}

async function showStore(directory: string, options: ListenOptions): Promise<void> {
  const { serveStore } = await import("../../workbench/maelstrom/page/store_server.ts");
  await keepServingUntilSignal(await serveStore(directory, options), `Serving ${directory}`);
}

async function newestIn(dir: string): Promise<RecordedRun> {
  const newest = await newestRun(dir);
  if (newest !== undefined) return newest;
  throw usageError(
    `no runs found in ${dir}; specify a run name, a directory, or a mesh member's address (HOST:PORT)`,
  );
}

async function showRun(run: RunName, flags: Flags): Promise<void> {
  const { port, host, allowedHosts, control = false, repeat = false } = flags;
  const findDirectory = async (): Promise<string | undefined> =>
    (await recordedRun(flags.dir, run))?.directory;
  if (repeat) {
    const retry = new RetryUntil(Infinity, (reason) => printNotice(`waiting: ${reason}`));
    await retry.untilDone(() => withRun(run, flags, async () => {}));
  }
  await withRun(run, flags, async ({ store, redis: { url: redisUrl } }) => {
    const directory = await findDirectory();
    const page = await openRunPage({ run, redisUrl, port, host, allowedHosts, control, directory });
    const closing = new AbortController();
    const followLaterRuns = async (): Promise<void> => {
      for (let shownId = store.id; !closing.signal.aborted; await sleep(RETRY_DELAY_MS)) {
        const latest = new RunStore(store.redis, run);
        const { state = "dealing" } = (await latest.describe().catch(ignoreOutage)) ?? {};
        if (state === "dealing" || latest.id === shownId) continue;
        shownId = latest.id;
        await page.unfollow();
        page.follow(await findDirectory());
      }
    };
    const following = repeat ? followLaterRuns() : undefined;
    const close = async (): Promise<void> => {
      closing.abort();
      await following;
      await page.close();
    };
    await keepServingUntilSignal({ url: page.url, close }, "live");
  });
}
