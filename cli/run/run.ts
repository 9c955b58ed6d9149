/**
 * `hearsay run`: distributes a secret, hosts the robots and monitors the run.
 *
 * @module
 */
import { randomBytes } from "node:crypto";
import { resolve } from "node:path";
import { Command, Option } from "commander";
import { ownCommand } from "../../lib/platform/own_command.ts";
import { RUNS_FROM_SOURCE } from "../../lib/platform/paths.ts";
import type { RunName } from "../../robots/redis/keys.ts";
import { checkRequirements, runRequirements } from "../../redis_server/requirements.ts";
import { HEALTHY_MS, killEveryMsMin } from "../../coordinator/policy/restart_policy.ts";
import {
  checkOutput,
  currentTimestamp,
  repeatDirectoryName,
} from "../../coordinator/results/run_directory.ts";
import { prepareRobotProgram } from "../../coordinator/host/robot_program.ts";
import { upMetric } from "../../coordinator/page/metrics.ts";
import { defaultTimeouts } from "../../coordinator/policy/machine_fit.ts";
import { DEFAULT_SECRET, type RunOptions } from "../../coordinator/options.ts";
import { BULLMQ_PERIOD_MS_MIN } from "../../coordinator/bullmq/ticks.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import type { RunDisplay } from "../../coordinator/terminal/run_view.ts";
import { createDisplay } from "../../coordinator/terminal/display.ts";
import { refuseProcessPauses } from "../../coordinator/host/pause.ts";
import { canPauseProcesses } from "../../lib/platform/signal_process.ts";
import { robotsInPlan } from "../../lib/faults/plan.ts";
import { describeFaults } from "../../lib/faults/describe.ts";
import {
  addExperimentOptions,
  checkSecretFits,
  copiesOf,
  type ExperimentFlags,
  findUnknownRobot,
  gossipOf,
  type GossipSetup,
  ROBOTS_MAX,
  secretOf,
} from "../shared/experiment_options.ts";
import { givenFlags, plannedFaults } from "../shared/fault_flags.ts";
import { discoverHosts, discoverRobots } from "./discover.ts";
import { healthBindOption, serveHealth } from "./health.ts";
import { listenOptionsOf, type PageFlags, withPageOptions } from "../shared/serve.ts";
import {
  commandLine,
  choiceOption,
  runsDirOption,
  findExplicitOption,
  findRedisWith,
  hostNameOption,
  jsonOption,
  logLevelOption,
  redisOption,
  booleanFromEnv,
} from "../shared/shared_options.ts";
import { type Address, DAY_MS, durationOption, runName, integerInRange } from "../shared/values.ts";
import { RunSession } from "./run_session.ts";
import { RetryUntil } from "./retry_until.ts";
import { chooseLayout, describeLayout } from "./group_options.ts";
import { durationArgument, formatDuration } from "../../lib/format.ts";
import type { ListenOptions } from "../../ui/web/http_server.ts";
import { printNotice } from "../../ui/terminal/wrap.ts";
import { outlastOutage } from "../../robots/redis/errors.ts";
import { splitSecret } from "../../coordinator/lifecycle/shares.ts";
import { buildGraph, formatTopology } from "../../lib/gossip/topology.ts";
import { DEFAULT_PROTOCOL, formatProtocol } from "../../robots/protocols/choice.ts";

/**
 * How long to wait for Redis to accept connections. Redis may be starting in a container at the
 * same time, which is slow on a busy machine.
 */
const REDIS_STARTUP_TIMEOUT_MS = 30_000;

interface Flags
  extends
    ExperimentFlags,
    PageFlags,
    Omit<RunOptions, keyof ExperimentFlags | "run" | "hosted" | "redisUrl"> {
  readonly run?: RunName;
  readonly hosted?: number;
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

/** The faults of a run without any fault option, so that a first run shows what gossip tolerates. */
const DEMONSTRATION_FAULTS = { loss: 0.1, duplicate: 0.1, delayMs: 5 };

export function runCommand(): Command {
  const command = new RunCommand("run").description(
    "Split a secret among robot processes, which gossip until one robot has reconstructed the whole secret.",
  );
  addExperimentOptions(command, {
    quietMs: 1000,
    seed: "random",
    secret: "a sample text",
    waitForAll: "end at the first win",
    timeout: "1m without progress, more for a large or slow run, 24h with --control",
    robotsPerProcess: "1 if that fits, otherwise chosen automatically",
  })
    .optionsGroup("Common options:")
    .option("--watch", "also show the run on a live web page")
    .addOption(
      new Option(
        "--control",
        "start paused, and control the run and its faults from a web page; no robot wins unless you set --quiet-period",
      ).implies({ watch: true, quietMs: DAY_MS, timeoutMs: DAY_MS }),
    )
    .option("--run <name>", "name of the run (default: from the current time)", runName)
    .option(
      "--again",
      "reuse the name: replace a run that is finished, or that has other settings and no coordinator",
    )
    .optionsGroup("Secret:")
    .option("--show-secret", "show your own secret in the terminal, page and report")
    .optionsGroup("Gossip:")
    .addOption(
      choiceOption(
        "--ticks <name>",
        "scheduler of gossip rounds; only a timer can go below 10ms",
        ["bullmq", "timer"],
        "bullmq",
      ),
    )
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
    .option("--download-redis", "download Redis if no server is found (always on in a clone)")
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
    .option(
      "--keep-results",
      "keep the secret and the report in Redis for a day, for 'hearsay export'",
    )
    .addOption(runsDirOption())
    .addOption(jsonOption())
    .option("--no-live", "print plain log lines instead of a live display")
    .addOption(logLevelOption("write logs to stderr instead of log.jsonl, from this level"));
  return withPageOptions(command, 0)
    .addHelpText(
      "after",
      `
Examples:
  hearsay run
  hearsay run --control
  hearsay run --robots 20 --loss 0.3 --kill-every 200ms
  hearsay run --secret-file picture.png --chunk-bytes 4096 --out copy.png
  hearsay run --robots 10000 --wait-for-all

Coordinate robots that other machines host:
  hearsay run --redis redis://10.0.0.5 --hosted 0

Without any fault option, the run has demonstration faults:
--loss 0.1 --duplicate 0.1 --delay 5ms. For no faults, pass --loss 0.

With a protocol other than anti-entropy, --inbox-max defaults to a million.

Ctrl-C ends a run. After SIGTERM or a crash, the robots of a run with --run and
--hosted continue on the other machines, and the same command attaches to it.

The variable HEARSAY_SOME_NAME sets --some-name, except for --watch, --control,
--bind and --health-bind.
Exit codes: 0 one robot wrote the correct secret, or you ended a run with
--control; 1 failure; 2 unusable arguments or input; 130 interrupted;
143 terminated.`,
    )
    .action(perform);
}

/**
 * Returns the settings of `hearsay run ARGS`. Variables such as HEARSAY_LOSS are not read.
 *
 * @throws UserError (exit code 2) if the run is impossible.
 */
export async function parseRunOptions(args: readonly string[]): Promise<RunOptions> {
  const command = runCommand();
  command.parseOptions([...args]);
  const options = await checkOptions(command.opts(), command);
  return { ...options, ...reproductionOptions(command, options) };
}

/** Binds every option that takes a value to a HEARSAY_* environment variable. */
class RunCommand extends Command {
  override addOption(option: Option): this {
    const variable = `HEARSAY_${option.name().replaceAll("-", "_").toUpperCase()}`;
    // Bind the environment variable before adding the option, because Commander ignores bindings
    // made later.
    const isAddress = PAGE_ADDRESS.has(option.name()) || option.name() === "health-bind";
    if (option.required && !isAddress) option.env(variable);
    return super.addOption(option);
  }
}

async function perform(flags: Flags, command: Command): Promise<void> {
  const started = performance.now();
  const listen = pageAddress(flags, command);
  const again = flags.again === true || booleanFromEnv("HEARSAY_AGAIN");
  const checked = await checkOptions({ ...flags, again }, command);
  const { robots } = checked;
  const logsToStderr = command.getOptionValueSource("logLevel") !== "default";
  const options = {
    ...checked,
    automatic: automaticSettings(command),
    logsToStderr,
  };
  const json = flags.json === true || booleanFromEnv("HEARSAY_JSON");
  const live = flags.live && !booleanFromEnv("HEARSAY_NO_LIVE");
  const newDisplay = (): RunDisplay => createDisplay({ json, live });
  const startupDisplay = newDisplay();
  if (options.out !== undefined) await checkOutput(options.out);
  // The bundler works in other threads while Redis starts. The host waits for it to finish.
  if (options.hosted > 0) void prepareRobotProgram();
  let isReady = false;
  let session: RunSession | undefined;
  await serveHealth(
    flags.healthBind,
    () => isReady,
    () => session?.metrics ?? upMetric(false),
  );
  const allowDownload =
    flags.downloadRedis === true || booleanFromEnv("HEARSAY_DOWNLOAD_REDIS") || RUNS_FROM_SOURCE;
  const note = (line: string): void => startupDisplay.note(line);
  // With --again, retry until Redis is ready. Docker Compose uses this flag, and it starts Redis at
  // the same time as this command.
  const retry = new RetryUntil(flags.waitMs ?? (again ? REDIS_STARTUP_TIMEOUT_MS : 0), (reason) =>
    startupDisplay.note(`retrying: ${reason}`),
  );
  const redis = await retry.untilDone(() =>
    outlastOutage(() => findRedisWith(options.redisUrl, note, allowDownload), { onWait: note }),
  );
  if (redis === undefined) return;
  try {
    if (options.keepResults && redis.private)
      throwUsageError(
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
      reproduce: (settings) => reproductionOptions(command, settings),
      announce: (display, settings, isAttached) => {
        display.note(
          `${isAttached ? "attached to " : ""}run ${settings.run}, seed ${settings.seed}, ${redis.source}`,
        );
        const { protocol, topology } = settings;
        if (topology || formatProtocol(protocol) !== formatProtocol(DEFAULT_PROTOCOL))
          display.note(
            `protocol ${formatProtocol(protocol)}, topology ${formatTopology(topology)}`,
          );
        if (settings.robotsPerProcess !== flags.robotsPerProcess)
          display.note(describeLayout(settings));
        announceFaults(display, settings, !givesFaults(flags) && !settings.hasKeptFaults);
        isReady = true;
        if (options.keepResults)
          display.note(
            `after the run, fetch the results with: ${ownCommand()} export ${options.run} | tar -xvf -`,
          );
        if (redis.access?.cliCommand)
          display.note(`inspect Redis with: ${redis.access.cliCommand}`);
        for (const warning of redis.warnings) display.note(`warning: ${warning}`);
        warnOnFrequentKills(options);
      },
    });
    process.exitCode = await session.perform(started);
  } finally {
    await redis.stop();
  }
}

async function checkOptions(flags: Flags, command: Command): Promise<RunOptions> {
  const gossip = gossipOf(command, { ...flags, robots: await countRobots(flags, command) });
  return resolveOptions({ ...flags, robots: gossip.robots, inboxMax: gossip.inboxMax }, gossip);
}

/** Returns the address of the page, if there is one. Choosing an address implies `--watch`. */
function pageAddress(flags: Flags, command: Command): ListenOptions | undefined {
  if (flags.watch || findExplicitOption(command, (name) => PAGE_ADDRESS.has(name)))
    return listenOptionsOf(flags);
  if (command.getOptionValueSource("allowedHosts") === "cli")
    throwUsageError("cannot use --allowed-hosts without a page: add --watch or --control");
  return undefined;
}

/** Returns the number of robots. An explicit `--robots` takes precedence over `--discover`. */
async function countRobots(
  { robots, discover, robotsPerProcess }: Flags,
  command: Command,
): Promise<number> {
  if (discover === undefined || command.getOptionValueSource("robots") !== "default") return robots;
  return discoverRobots(discover, robotsPerProcess);
}

/** Lists the settings that the same command line may choose differently the next time. */
function automaticSettings(command: Command): NonNullable<RunOptions["automatic"]> {
  const isDefault = (name: string): boolean =>
    (command.getOptionValueSource(name) ?? "default") === "default";
  const isDiscovered = !isDefault("discover") && isDefault("robots");
  const discovered = isDiscovered ? (["robots", "copies"] as const) : [];
  return (["seed", "robotsPerProcess", ...discovered] as const).filter(isDefault);
}

/**
 * Builds the command line that reproduces the run. The secret and the Redis URL are omitted because
 * they are sensitive.
 */
function reproductionOptions(
  command: Command,
  { seed, robots, robotsPerProcess }: RunOptions,
): Pick<RunOptions, "command" | "hidesSecret"> {
  const hidesSecret = command.getOptionValueSource("secret") !== undefined;
  const hidden = { secret: undefined, redis: undefined };
  const identity = { run: undefined, again: undefined };
  const platform = { waitMs: undefined, healthBind: undefined, keepResults: undefined };
  const discovered =
    command.getOptionValue("discover") === undefined
      ? {}
      : { discover: undefined, robots: String(robots) };
  // Another machine might choose other groups.
  const chosen = { robotsPerProcess: robotsPerProcess?.toString(), seed };
  const display = {
    watch: undefined,
    bind: undefined,
    port: undefined,
    host: undefined,
    control: undefined,
    allowedHosts: undefined,
    live: undefined,
    json: undefined,
    logLevel: undefined,
    showSecret: undefined,
  };
  return {
    command: commandLine(command, {
      ...hidden,
      ...identity,
      ...platform,
      ...discovered,
      ...display,
      ...chosen,
    }),
    hidesSecret,
  };
}

function announceFaults(
  display: RunDisplay,
  { faults, killEveryMs, robots }: RunOptions,
  isDemonstration: boolean,
): void {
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
function warnOnFrequentKills({ killEveryMs, hosted, robots }: RunOptions): void {
  const killed = hosted || robots;
  const minimumMs = killEveryMsMin(killed);
  if (killEveryMs === undefined || killEveryMs >= minimumMs) return;
  printNotice(
    `warning: with --kill-every ${durationArgument(killEveryMs)}, the ${killed} robots have an average uptime of ${formatDuration(killEveryMs * killed)}. Restarts are increasingly delayed when uptime is below ${formatDuration(HEALTHY_MS)}, so the run may never finish. Set --kill-every to at least ${durationArgument(minimumMs)}`,
  );
}

function throwUsageError(problem: string): never {
  throw new UserError(problem, 2);
}

/** Validates the flags and applies defaults. @throws UserError (exit code 2) if they are invalid. */
async function resolveOptions(
  flags: Flags,
  { protocol, source, topology }: GossipSetup,
): Promise<RunOptions> {
  const { robots, hosted = robots, gossipMs } = flags;
  const copies = copiesOf(flags);
  if (hosted > robots) {
    throwUsageError(
      `--hosted must not exceed --robots, got --hosted ${hosted} and --robots ${robots}`,
    );
  }
  if (flags.ticks === "bullmq" && gossipMs < BULLMQ_PERIOD_MS_MIN) {
    throwUsageError(
      `cannot schedule gossip every ${formatDuration(gossipMs)} with BullMQ: set --gossip-interval to at least ${durationArgument(BULLMQ_PERIOD_MS_MIN)} or use --ticks timer`,
    );
  }
  const { secret, chunkBytes } = secretOf(flags, DEFAULT_SECRET);
  checkSecretFits(protocol, {
    wordCount: splitSecret({ secret, chunkBytes }).length,
    bytes: secret.length,
  });
  const expectedHosts =
    flags.discover !== undefined && hosted === 0 ? await discoverHosts(flags.discover) : 0;
  const layout = chooseLayout({ ...flags, hosted, expectedHosts, secret, chunkBytes });
  const faults = await plannedFaults(
    givesFaults(flags) ? flags : { ...flags, ...DEMONSTRATION_FAULTS },
  );
  if (hosted > 0 && !canPauseProcesses()) refuseProcessPauses(faults, layout, flags.hostName);
  const seed = flags.seed ?? randomBytes(4).toString("hex");
  const run =
    flags.run ?? (`run-${currentTimestamp()}-${randomBytes(2).toString("hex")}` as RunName);
  return {
    ...flags,
    ...layout,
    expectedHosts,
    run,
    waitForAll: flags.waitForAll === true || booleanFromEnv("HEARSAY_WAIT_FOR_ALL"),
    keepResults: flags.keepResults === true || booleanFromEnv("HEARSAY_KEEP_RESULTS"),
    startsPaused: flags.control,
    showSecret:
      (flags.secret ?? flags.secretFile) === undefined ||
      flags.showSecret === true ||
      booleanFromEnv("HEARSAY_SHOW_SECRET"),
    copies,
    ...(flags.timeoutMs === undefined
      ? defaultTimeouts(
          { ...flags, ...layout, protocol },
          secret.length,
          buildGraph(topology, robots, seed),
        )
      : { timeoutMs: flags.timeoutMs }),
    hosted,
    directory: flags.again ? repeatDirectoryName(run) : undefined,
    seed,
    protocol,
    protocolSource: source,
    topology,
    secret,
    chunkBytes,
    faults,
    redisUrl: flags.redis,
    out: flags.out === undefined ? undefined : resolve(flags.out),
  };
}

/** Checks for a fault option, including one that injects nothing, such as `--loss 0`. */
function givesFaults(flags: Flags): boolean {
  return givenFlags(flags).length > 0 || (flags.faults ?? flags.killEveryMs) !== undefined;
}
