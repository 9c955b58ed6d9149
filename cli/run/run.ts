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
import { CHUNK_BYTES_MAX, SECRET_BYTES_MAX } from "../../robots/secret/split.ts";
import type { RunName } from "../../robots/redis/keys.ts";
import { checkRequirements, runRequirements } from "../../redis_server/requirements.ts";
import { HEALTHY_MS, killEveryMsMin } from "../../coordinator/policy/restart_policy.ts";
import {
  checkOutput,
  currentTimestamp,
  repeatDirectoryName,
} from "../../coordinator/results/run_directory.ts";
import { prepareRobotProgram } from "../../coordinator/host/robot_program.ts";
import { defaultTimeouts } from "../../coordinator/policy/machine_fit.ts";
import { DEFAULT_SECRET, type RunOptions } from "../../coordinator/options.ts";
import { BULLMQ_PERIOD_MS_MIN } from "../../coordinator/bullmq/ticks.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import type { RunDisplay } from "../../coordinator/terminal/run_view.ts";
import { createDisplay } from "../../coordinator/terminal/display.ts";
import { refuseProcessPauses } from "../../coordinator/host/pause.ts";
import { canPauseProcesses } from "../../lib/platform/signal_process.ts";
import { checkPlan } from "../../coordinator/nemesis/change_faults.ts";
import {
  type FaultFlags,
  faultOption,
  faultPlanOption,
  plannedFaults,
} from "../shared/fault_flags.ts";
import { defaultChunkBytes } from "../../coordinator/lifecycle/shares.ts";
import { discoverHosts, discoverRobots } from "./discover.ts";
import { healthBindOption, serveHealth } from "./health.ts";
import { readInput } from "../shared/read_input.ts";
import { listenOptionsOf, type PageFlags, withPageOptions } from "../shared/serve.ts";
import {
  commandLine,
  choiceOption,
  runsDirOption,
  exchangeOption,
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
import { chooseLayout, describeLayout, ROBOTS_MAX } from "./group_options.ts";
import { durationArgument, formatDuration } from "../../lib/format.ts";
import { ROBOTS_PER_PROCESS_MAX } from "../../robots/redis/robot_groups.ts";
import type { ListenOptions } from "../../ui/web/http_server.ts";
import { printNotice } from "../../ui/terminal/wrap.ts";
import { outlastOutage } from "../../robots/redis/errors.ts";

/**
 * How long to wait for Redis to accept connections. Redis may be starting in a container at the
 * same time, which is slow on a busy machine.
 */
const REDIS_STARTUP_TIMEOUT_MS = 30_000;

interface Flags
  extends
    FaultFlags,
    PageFlags,
    Omit<
      RunOptions,
      "run" | "seed" | "copies" | "secret" | "faults" | "hosted" | "redisUrl" | "timeoutMs"
    > {
  readonly run?: RunName;
  readonly seed?: string;
  readonly copies?: number;
  readonly timeoutMs?: number;
  readonly secret?: string;
  readonly secretFile?: string;
  readonly faults?: string;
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

const COPIES_DEFAULT = 2;

export function runCommand(): Command {
  const robots = integerInRange(1, ROBOTS_MAX);
  const command = new RunCommand("run")
    .description(
      "Split a secret among robot processes, which gossip until one robot has reconstructed the whole secret.",
    )
    .optionsGroup("Common options:")
    .option("--robots <n>", "number of robots", robots, 10)
    .addOption(faultOption("--loss").default(0.1))
    .addOption(
      durationOption(
        "--kill-every",
        "killEveryMs",
        "kill a random robot with SIGKILL at this interval",
      ),
    )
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
    .option("--seed <text>", "random seed for the shares, peers and faults (default: random)")
    .optionsGroup("Secret:")
    .addOption(
      new Option("--secret <text>", "text to split among the robots").conflicts("secretFile"),
    )
    .option("--secret-file <file>", "read the secret from a text or binary file")
    .option("--show-secret", "show your own secret in the terminal and on the page")
    .option(
      "--chunk-bytes <n>",
      "split into chunks of n bytes instead of words (default: 4096 if the secret exceeds 64 KiB)",
      integerInRange(1, CHUNK_BYTES_MAX),
    )
    .option("--copies <n>", "number of robots that start with each word (default: 2)", robots)
    .optionsGroup("Gossip:")
    .addOption(
      durationOption("--gossip-interval", "gossipMs", "time between gossip rounds", {
        maxMs: 60_000,
        defaultMs: 100,
      }),
    )
    .option("--fanout <n>", "number of peers contacted per round", integerInRange(1, 100), 1)
    .addOption(exchangeOption("push-pull"))
    .addOption(
      durationOption(
        "--quiet-period",
        "quietMs",
        "how long a robot with the whole secret must learn nothing new before it can win",
        { minMs: 0, defaultMs: 1000 },
      ),
    )
    .option("--wait-for-all", "let a robot win only once all have the secret")
    .addOption(
      durationOption(
        "--timeout",
        "timeoutMs",
        "time limit of the run (default: 1m without progress, more for a large or slow run, 24h with --control)",
      ),
    )
    .option(
      "--inbox-max <n>",
      "maximum number of unread entries in the inbox of each robot process",
      integerInRange(1, 1_000_000),
      1024,
    )
    .addOption(
      choiceOption(
        "--ticks <name>",
        "scheduler of gossip rounds; only a timer can go below 10ms",
        ["bullmq", "timer"],
        "bullmq",
      ),
    )
    .optionsGroup("More faults:")
    .addOption(faultOption("--duplicate").default(0.1))
    .addOption(faultOption("--duplicate-count"))
    .addOption(faultOption("--delay").default(5, "5ms"))
    .addOption(faultPlanOption())
    .optionsGroup("Processes and machines:")
    .option(
      "--robots-per-process <n>",
      "number of robots in each process (default: 1 if that fits, otherwise chosen automatically)",
      integerInRange(1, ROBOTS_PER_PROCESS_MAX),
    )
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
  const robots = await countRobots(flags, command);
  const checked = await resolveOptions({ ...flags, robots, again });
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
  await serveHealth(flags.healthBind, () => isReady);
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
    const session = new RunSession({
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
        if (settings.robotsPerProcess !== flags.robotsPerProcess)
          display.note(describeLayout(settings));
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
async function resolveOptions(flags: Flags & { readonly again: boolean }): Promise<RunOptions> {
  const { robots, copies = Math.min(COPIES_DEFAULT, robots), hosted = robots, gossipMs } = flags;
  if (copies > robots) {
    throwUsageError(`--copies must not exceed --robots, got ${copies} copies and ${robots} robots`);
  }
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
  const secret = await readSecret(flags);
  const chunkBytes = flags.chunkBytes ?? defaultChunkBytes(secret.length);
  const expectedHosts =
    flags.discover !== undefined && hosted === 0 ? await discoverHosts(flags.discover) : 0;
  const layout = chooseLayout({ ...flags, hosted, expectedHosts, secret, chunkBytes });
  const faults = checkPlan(await plannedFaults(flags), "cannot use this fault plan");
  if (hosted > 0 && !canPauseProcesses()) refuseProcessPauses(faults, layout, flags.hostName);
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
      ? defaultTimeouts({ ...flags, ...layout }, secret.length)
      : { timeoutMs: flags.timeoutMs }),
    hosted,
    directory: flags.again ? repeatDirectoryName(run) : undefined,
    seed: flags.seed ?? randomBytes(4).toString("hex"),
    secret,
    chunkBytes,
    faults,
    redisUrl: flags.redis,
    out: flags.out === undefined ? undefined : resolve(flags.out),
  };
}

async function readSecret({ secretFile, secret: text }: Flags): Promise<Uint8Array> {
  const secret =
    secretFile === undefined
      ? Buffer.from(text ?? DEFAULT_SECRET)
      : readInput(secretFile, "secret");
  if (secret.length > 0 && secret.length <= SECRET_BYTES_MAX) return secret;
  throw new UserError(`the secret must be 1 to ${SECRET_BYTES_MAX} bytes, got ${secret.length}`, 2);
}
