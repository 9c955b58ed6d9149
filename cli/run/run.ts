/**
 * `hearsay run`: distributes a secret, hosts the robots and monitors the run.
 *
 * @module
 */
import { type Command, Option } from "commander";
import { CommandWithShortHelp } from "../help.ts";
import { booleanFromEnv } from "../../lib/platform/environment.ts";
import { commandForRun } from "../../coordinator/progress/run_hint.ts";
import {
  checkRequirements,
  runRequirements,
} from "../../coordinator/lifecycle/redis_requirements.ts";
import { HEALTHY_MS, killEveryMsMin } from "../../coordinator/policy/restart_policy.ts";
import { secretOutput } from "../../coordinator/results/run_directory.ts";
import { prepareRobotProgram } from "../../coordinator/host/robot_program.ts";
import { upMetric } from "../../coordinator/page/metrics.ts";
import type { RunOptions } from "../../coordinator/options.ts";
import { usageError } from "../../lib/platform/user_error.ts";
import type { RunDisplay } from "../../coordinator/terminal/run_view.ts";
import { createDisplay } from "../../coordinator/terminal/display.ts";
import { robotsInPlan } from "../../lib/faults/plan.ts";
import { describeFaults } from "../../lib/faults/describe.ts";
import {
  findUnknownRobot,
  hasOwnSecret,
  withoutLabels,
} from "../../coordinator/settings/resolve.ts";
import { ROBOTS_MAX, pickSettings, type SettingValues } from "../../robots/settings.ts";
import { discoverRobots, discoverHosts } from "./discover.ts";
import { healthBindOption, serveHealth } from "./health.ts";
import { listenOptionsOf, type PageFlags, withPageOptions } from "../shared/serve.ts";
import {
  runsDirOption,
  findExplicitOption,
  hostNameOption,
  jsonOption,
  logLevelOption,
  redisOption,
} from "../shared/shared_options.ts";
import { findRedisWith } from "../shared/find_redis.ts";
import { type Address, durationOption, runName, integerInRange } from "../shared/values.ts";
import { DAY_MS, durationArgument, formatDuration } from "../../lib/format.ts";
import { RunSession } from "./run_session.ts";
import { RetryUntil } from "./retry_until.ts";
import { describeLayout } from "../../coordinator/settings/groups.ts";
import type { ListenOptions } from "../../ui/web/http_server.ts";
import { printable } from "../../ui/terminal/printable.ts";
import { printNotice } from "../../ui/terminal/wrap.ts";
import { outlastOutage } from "../../redis/errors.ts";
import { formatTopology } from "../../lib/gossip/topology.ts";
import {
  DEFAULT_PROTOCOL,
  explainNoWinner,
  formatProtocol,
  hasWinner,
} from "../../robots/protocols/choice.ts";
import { planRun, type LaunchOptions } from "../../coordinator/settings/plan.ts";
import { addSettingOptions } from "../shared/setting_options.ts";
import { variableOf } from "../variables.ts";
import { resolve } from "node:path";
import { inputFiles } from "../../coordinator/settings/files.ts";
import { checkOutputs } from "../../lib/storage/write_output.ts";

/**
 * How long to wait for Redis to accept connections. Redis may be starting in a container at the
 * same time, which is slow on a busy machine.
 */
const REDIS_STARTUP_TIMEOUT_MS = 30_000;

interface Flags
  extends
    SettingValues,
    PageFlags,
    LaunchOptions,
    Pick<RunOptions, "out" | "keepResults" | "control"> {
  readonly discover?: string;
  readonly redis?: string;
  readonly downloadRedis?: boolean;
  readonly waitMs?: number;
  readonly healthBind?: Address;
  readonly again?: boolean;
  readonly watch?: boolean;
  readonly json?: boolean;
  readonly live: boolean;
}

/** The options for the address of the page. They have no variables: `HEARSAY_BIND` is a node's. */
const PAGE_ADDRESS = new Set(["bind", "port", "host"]);

const WITHOUT_VARIABLE = new Set([...PAGE_ADDRESS, "healthBind", "watch", "control"]);

export function runCommand(): Command {
  const command = new RunCommand("run").description(
    "Split a secret among robot processes, which gossip until one robot has reconstructed the whole secret.",
  );
  addSettingOptions(command, "real")
    .optionsGroup("Common options:")
    .option("--watch", "also show the run on a live web page")
    .addOption(
      new Option(
        "--control",
        "start paused, and control the run and its faults from a web page; no robot wins unless you set --quiet-period",
      ).implies({ watch: true }),
    )
    .option("--run <name>", "name of the run (default: from the current time)", runName)
    .option(
      "--again",
      "reuse the name: replace a run that is finished, or that has other settings and no coordinator",
    )
    .optionsGroup("Secret:")
    .option("--show-secret", "show your own secret in the terminal, page and report")
    .optionsGroup("Processes and machines:")
    .option(
      "--hosted <n>",
      "maximum number of robots on this machine, rounded up to whole processes (default: all)",
      integerInRange(0, ROBOTS_MAX),
    )
    .option(
      "--discover <hostname>",
      "expect a host at each IPv4 address of this DNS name and, without --robots, one robot process for each",
    )
    .addOption(hostNameOption())
    .addOption(redisOption())
    .option("--download-redis", "fetch Redis if none is found, even with HEARSAY_DOWNLOAD_REDIS=0")
    .option("--no-download-redis", "fail instead of fetching Redis")
    .addOption(
      durationOption(
        "--wait",
        "waitMs",
        "how long to retry at startup if Redis is unreachable (default: 0, or 30s with --again) or the previous coordinator still runs (at least 6s)",
        { minMs: 0 },
      ),
    )
    .addOption(healthBindOption())
    .optionsGroup("Output:")
    .option("--out <file>", "also write the reconstructed secret to this file")
    .option("--keep-results", "keep the result files in Redis for a day, for 'hearsay export'")
    .addOption(runsDirOption())
    .addOption(jsonOption())
    .option("--no-live", "print plain log lines instead of a live display")
    .addOption(logLevelOption("write logs to stderr instead of log.jsonl, from this level"));
  return withPageOptions(command, 0)
    .addExamples(
      `
Examples:
  hearsay run
  hearsay run --control
  hearsay run --robots 20 --loss 0.3 --kill-every 200ms
  hearsay run --secret-file picture.png --chunk-bytes 4096 --out copy.png
  hearsay run --robots 10000 --wait-for-all

Measure a protocol with an observer, or a stream of words:
  hearsay run --protocol push-sum --watch
  hearsay run --protocol flood --publish-every 100ms --words 20

Coordinate robots that other machines host:
  hearsay run --redis redis://10.0.0.5 --hosted 0

A protocol with an observer, such as push-sum, cyclon or swim, has no secret or
winner. Its parameters set the run's length: cyclon:rounds=500:observeEvery=5.

Unless you choose a protocol, a topology, a network or a fault, a run with a
winner has demonstration faults: --loss 0.1 --duplicate 0.1 --delay 5ms.
For no faults, pass --loss 0.

Ctrl-C ends a run. After SIGTERM or a crash, the robots of a run with --run and
--hosted continue on the other machines, and the same command attaches to it.

The variable HEARSAY_SOME_NAME sets --some-name, except for --watch, --control,
--bind and --health-bind.
Exit codes: 0 one robot wrote the correct secret, you ended such a run with
--control, or an observed run or a stream was measured to its end; 1 failure;
2 unusable arguments or input; 3 the measurement is inconclusive;
130 interrupted; 143 terminated.`,
    )
    .hook("preAction", readSwitchVariables)
    .action(perform);
}

/** Binds every option that takes a value to a HEARSAY_* environment variable. */
class RunCommand extends CommandWithShortHelp {
  override addOption(option: Option): this {
    // Bind the environment variable before adding the option, because Commander ignores bindings
    // made later.
    if (option.required && !WITHOUT_VARIABLE.has(option.attributeName()))
      option.env(variableOf(option.long!));
    return super.addOption(option);
  }
}

/** Reads the variables of switches. Commander would turn a switch on for any value, even for 0. */
function readSwitchVariables(command: Command): void {
  for (const option of command.options) {
    const name = option.attributeName();
    if (
      option.required ||
      WITHOUT_VARIABLE.has(name) ||
      // The search for Redis reads this variable, whose default is true.
      name === "downloadRedis" ||
      command.getOptionValueSource(name) === "cli"
    )
      continue;
    if (booleanFromEnv(variableOf(option.long!)))
      command.setOptionValueWithSource(name, !option.negate, "env");
  }
}

async function perform(flags: Flags, command: Command): Promise<void> {
  const listen = pageAddress(flags, command);
  const { again = false, json = false, live } = flags;
  const given = pickSettings(flags, "real");
  const launch = { ...flags, ...(await discoverMachines(flags)) };
  const plan = planRun({ ...(flags.control && { timeoutMs: DAY_MS }), ...given }, launch);
  if (!hasWinner(plan) && (flags.showSecret || flags.out !== undefined))
    throw usageError(
      `cannot use ${flags.showSecret ? "--show-secret" : "--out"} with ${plan.stream ? "--publish-every" : `the protocol ${plan.protocol.name}`}: ${explainNoWinner(plan)}`,
    );
  const options: RunOptions = {
    ...plan,
    ...(flags.control && hasWinner(plan) && { quietMs: given.quietMs ?? DAY_MS }),
    given: withoutLabels(given, plan),
    control: flags.control === true,
    startsPaused: flags.control,
    keepResults: flags.keepResults === true,
    out: flags.out === undefined ? undefined : resolve(flags.out),
    logsToStderr: command.getOptionValueSource("logLevel") !== "default",
  };
  const { robots } = options;
  const newDisplay = (): RunDisplay => createDisplay({ json, live });
  const startupDisplay = newDisplay();
  checkOutputs(
    [[flags.out, secretOutput(options.secret, options.dir)]],
    inputFiles(given, options.protocolSource),
  );
  // The bundler works in other threads while Redis starts. The host waits for it to finish.
  if (options.hosted > 0) void prepareRobotProgram();
  let isReady = false;
  let session: RunSession | undefined;
  await serveHealth(
    flags.healthBind,
    () => isReady,
    () => session?.metrics ?? upMetric(false),
  );
  const findOptions = { allowDownload: flags.downloadRedis, hasOwnSecret: hasOwnSecret(given) };
  const note = (line: string): void => startupDisplay.note(line);
  // With --again, retry until Redis is ready. Docker Compose uses this flag, and it starts Redis at
  // the same time as this command.
  const retry = new RetryUntil(flags.waitMs ?? (again ? REDIS_STARTUP_TIMEOUT_MS : 0), (reason) =>
    startupDisplay.note(`retrying: ${reason}`),
  );
  const redis = await retry.untilDone(() =>
    outlastOutage(() => findRedisWith(flags.redis, note, findOptions), { onWait: note }),
  );
  if (redis === undefined) return;
  try {
    if (options.keepResults && redis.private)
      throw usageError(
        "cannot use --keep-results with a Redis that stops with the run: pass --redis",
      );
    await outlastOutage(() => checkRequirements(redis.url, runRequirements(options)), {
      onWait: note,
    });
    // A replacement needs the run's name and its Redis, and only robots elsewhere can carry on.
    const outlivesCoordinator =
      flags.run !== undefined && !redis.private && options.hosted < robots && !flags.control;
    session = new RunSession({
      options: { ...options, outlivesCoordinator, redisDirectory: redis.access?.directory },
      redisUrl: redis.url,
      again,
      waitMs: flags.waitMs,
      json,
      listen,
      newDisplay,
      announce: (display, settings, isAttached) => {
        display.note(
          `${isAttached ? "attached to " : ""}run ${settings.run}, seed ${settings.seed}, ${redis.source}`,
        );
        const { protocol, topology } = settings;
        if (topology || formatProtocol(protocol) !== formatProtocol(DEFAULT_PROTOCOL))
          display.note(
            `protocol ${formatProtocol(protocol)}, topology ${formatTopology(topology)}`,
          );
        if (settings.labels) display.note(`labels: ${printable(settings.labels.describe())}`);
        if (settings.robotsPerProcess !== flags.robotsPerProcess)
          display.note(describeLayout(settings));
        announceFaults(display, settings);
        isReady = true;
        if (options.keepResults)
          display.note(
            `after the run, fetch the results with: ${commandForRun("export", options.run)} | tar -xvf -`,
          );
        if (redis.access?.cliCommand)
          display.note(`inspect Redis with: ${redis.access.cliCommand}`);
        if (redis.private && options.hosted < robots)
          display.note("other machines cannot reach a private Redis; for them, pass --redis");
        for (const warning of redis.warnings) display.note(`warning: ${warning}`);
        warnOnFrequentKills(options);
      },
    });
    process.exitCode = await session.perform();
  } finally {
    await redis.stop();
  }
}

/** Returns the address of the page, if there is one. Choosing an address implies `--watch`. */
function pageAddress(flags: Flags, command: Command): ListenOptions | undefined {
  if (flags.watch || findExplicitOption(command, (name) => PAGE_ADDRESS.has(name)))
    return listenOptionsOf(flags);
  if (command.getOptionValueSource("allowedHosts") === "cli")
    throw usageError("cannot use --allowed-hosts without a page: add --watch or --control");
  return undefined;
}

/** Applies `--discover`. An explicit `--robots` takes precedence over it. */
async function discoverMachines({
  discover,
  robots,
  robotsPerProcess,
  hosted,
}: Flags): Promise<Partial<LaunchOptions>> {
  if (discover === undefined) return {};
  return {
    discoveredRobots: robots ? undefined : await discoverRobots(discover, robotsPerProcess),
    expectedHosts: hosted === 0 ? await discoverHosts(discover) : 0,
  };
}

function announceFaults(display: RunDisplay, options: RunOptions): void {
  const { faults, killEveryMs, robots } = options;
  const isDemonstration = options.demonstrationPlan && !options.hasKeptFaults;
  const list = describeFaults(faults, killEveryMs).join("; ") || "none";
  display.note(
    isDemonstration ? `demonstration faults: ${list} (--loss 0 turns them off)` : `faults: ${list}`,
  );
  // Unlike in a simulation, this is not an error, because more robots may join.
  const unknown = findUnknownRobot(robotsInPlan(faults), robots);
  if (unknown !== undefined)
    display.note(
      `warning: the fault plan names ${unknown}, but the run starts with r1 to r${robots}`,
    );
}

/** Warns if robots will be killed so often that the run may never finish. */
function warnOnFrequentKills({ killEveryMs, robots }: RunOptions): void {
  const minimumMs = killEveryMsMin(robots);
  if (killEveryMs === undefined || killEveryMs >= minimumMs) return;
  printNotice(
    `warning: with --kill-every ${durationArgument(killEveryMs)}, the ${robots} robots have an average uptime of ${formatDuration(killEveryMs * robots)}. Restarts are increasingly delayed when uptime is below ${formatDuration(HEALTHY_MS)}, so the run may never finish. Set --kill-every to at least ${durationArgument(minimumMs)}`,
  );
}
