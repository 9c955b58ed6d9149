/**
 * `hearsay run`: distributes a secret, hosts the robots and monitors the run.
 *
 * @module
 */
import { randomBytes } from "node:crypto";
import { resolve } from "node:path";
import { Command, Help, Option } from "commander";
import { RUNS_FROM_SOURCE } from "../../lib/platform/paths.ts";
import { DUPLICATE_COPIES_MAX } from "../../lib/faults/plan.ts";
import { CHUNK_BYTES_MAX, SECRET_BYTES_MAX } from "../../robots/secret/split.ts";
import type { RunName } from "../../robots/redis/keys.ts";
import { checkRequirements, runRequirements } from "../../coordinator/redis_server/requirements.ts";
import { HEALTHY_MS, killEveryMsMin } from "../../coordinator/policy/restart_policy.ts";
import {
  checkOutput,
  currentTimestamp,
  repeatDirectoryName,
} from "../../coordinator/run_directory.ts";
import { prepareRobotProgram } from "../../coordinator/host/robot_program.ts";
import { defaultTimeoutMs } from "../../coordinator/policy/machine_fit.ts";
import { DEFAULT_SECRET, type RunOptions } from "../../coordinator/options.ts";
import { BULLMQ_PERIOD_MS_MIN } from "../../coordinator/bullmq/ticks.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import type { RunWatcher } from "../../coordinator/observe/run_view.ts";
import { makeWatcher } from "../../coordinator/observe/watcher.ts";
import { expandRanges } from "../../coordinator/nemesis/change_faults.ts";
import { delayOption, type FaultFlags, plannedFaults } from "../shared/fault_flags.ts";
import { defaultChunkBytes } from "../../coordinator/shares.ts";
import { discoverHosts, discoverRobots } from "./discover.ts";
import { readInput } from "../shared/read_input.ts";
import { allowedHostsOption } from "../shared/serve.ts";
import {
  commandLine,
  choiceOption,
  runsDirOption,
  exchangeOption,
  findRedisWith,
  hostNameOption,
  jsonOption,
  logLevelOption,
  redisOption,
  booleanFromEnv,
} from "../shared/shared_options.ts";
import {
  DAY_MS,
  durationOption,
  PORT_MAX,
  rate,
  runName,
  integerInRange,
} from "../shared/values.ts";
import { RunSession } from "./run_session.ts";
import { RetryUntil } from "./retry_until.ts";
import { checkMachine, ROBOTS_MAX, robotsPerProcessOption } from "./group_options.ts";
import { durationArgument } from "../../lib/format.ts";

/**
 * How long to wait for Redis to accept connections. Redis may be starting in a container at the
 * same time, which is slow on a busy machine.
 */
const REDIS_STARTUP_TIMEOUT_MS = 30_000;

interface Flags
  extends
    FaultFlags,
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
  readonly again?: boolean;
  readonly watch?: number;
  readonly allowedHosts?: readonly string[];
  readonly json?: boolean;
  readonly live: boolean;
}

const COPIES_DEFAULT = 2;

export function runCommand(): Command {
  const robots = integerInRange(1, ROBOTS_MAX);
  return new RunCommand("run")
    .description(
      "Split a secret among robot processes, which gossip until one robot has reconstructed the whole secret.",
    )
    .option("--robots <n>", "number of robots that take part in the run", robots, 10)
    .addOption(robotsPerProcessOption("number of robots that each process runs (default: 1)"))
    .addOption(
      new Option("--secret <text>", "secret text to split among the robots").conflicts(
        "secretFile",
      ),
    )
    .option("--secret-file <file>", "read the secret from a text or binary file")
    .option("--show-secret", "display your own secret in the terminal and on the web page")
    .option(
      "--chunk-bytes <n>",
      "split the secret into n-byte chunks instead of words (default: 4096 if the secret exceeds 64 KiB)",
      integerInRange(1, CHUNK_BYTES_MAX),
    )
    .option(
      "--copies <n>",
      `number of robots that initially hold each word of the secret (default: 2)`,
      robots,
    )
    .addOption(
      durationOption("--gossip-interval", "gossipMs", "time between gossip rounds", {
        maxMs: 60_000,
        defaultMs: 100,
      }),
    )
    .addOption(
      durationOption(
        "--quiet-period",
        "quietMs",
        "how long a robot with the whole secret must receive no new words before it can win",
        { minMs: 0, defaultMs: 1000 },
      ),
    )
    .option("--wait-for-all", "let a robot win only after all robots have the whole secret")
    .addOption(
      durationOption(
        "--timeout",
        "timeoutMs",
        "time limit of the run (default: 1m, or more for a large or slow run)",
      ),
    )
    .option("--loss <rate>", "fraction of messages to drop", rate, 0.1)
    .option("--duplicate <rate>", "fraction of messages to duplicate", rate, 0.1)
    .option(
      "--duplicate-count <n>",
      "number of copies to deliver when a message is duplicated, including the original",
      integerInRange(1, DUPLICATE_COPIES_MAX + 1),
      2,
    )
    .addOption(delayOption(5))
    .option(
      "--inbox-max <n>",
      "maximum number of entries in the inbox of each robot process",
      integerInRange(1, 1_000_000),
      1024,
    )
    .addOption(exchangeOption("push-pull"))
    .option(
      "--fanout <n>",
      "number of peers that each robot contacts per gossip round",
      integerInRange(1, 100),
      1,
    )
    .addOption(
      durationOption(
        "--kill-every",
        "killEveryMs",
        "kill a random robot with SIGKILL at this interval",
      ),
    )
    .option(
      "--faults <file>",
      "JSON file describing the faults to inject; can be combined with flags such as --loss",
    )
    .option(
      "--seed <text>",
      "random seed that controls how the secret is distributed, how peers are chosen and when faults occur (default: generated automatically)",
    )
    .addOption(
      choiceOption(
        "--ticks <source>",
        "scheduler that triggers gossip rounds; use 'timer' if --gossip-interval is less than 10ms",
        ["bullmq", "timer"],
        "bullmq",
      ),
    )
    .option("--run <name>", "name of the run (default: generated from the current time)", runName)
    .option("--again", "replace any finished run that has the same name")
    .option(
      "--hosted <n>",
      "number of robots to host on this machine (default: all)",
      integerInRange(0, ROBOTS_MAX),
    )
    .option(
      "--discover <hostname>",
      "expect a host at each IPv4 address of this DNS name and, unless --robots is set, one robot process for each",
    )
    .addOption(hostNameOption())
    .addOption(redisOption())
    .option(
      "--download-redis",
      "download Redis if no server is found (always enabled when hearsay runs from a source checkout)",
    )
    .option(
      "--out <file>",
      "file to write the reconstructed secret to (default: secret.txt in the run's directory)",
    )
    .addOption(runsDirOption())
    .addOption(jsonOption())
    .option("--no-live", "print progress as plain log lines instead of a live terminal display")
    .addOption(
      new Option(
        "--watch [port]",
        "serve a live web view of the run on this port (default: any free port)",
      )
        .argParser(integerInRange(0, PORT_MAX))
        .preset("0"),
    )
    .configureHelp({
      // Remove the automatic "(preset: ...)" suffix, because the help text of --watch already
      // explains the default.
      optionDescription: (option) =>
        new Help().optionDescription(option).replace(' (preset: "0")', ""),
    })
    .addOption(
      new Option(
        "--control",
        "start paused, and serve a web page on which you can inject faults and start, end and repeat the run; --quiet-period and --timeout then default to 24 hours, so no robot wins",
      ).implies({ watch: 0, quietMs: DAY_MS, timeoutMs: DAY_MS }),
    )
    .addOption(allowedHostsOption())
    .addOption(
      logLevelOption("write JSON logs of this severity and above to stderr instead of log.jsonl"),
    )
    .addHelpText(
      "after",
      `
Examples:
  hearsay run
  hearsay run --robots 20 --loss 0.3 --duplicate 0.2
  hearsay run --secret-file picture.png --chunk-bytes 4096 --out copy.png
  hearsay run --robots 10000 --robots-per-process 5000
  hearsay run --kill-every 200ms --json
  hearsay run --redis redis://10.0.0.5 --hosted 0    coordinate only; other machines run the robots

Every option --some-name can also be set with the environment variable HEARSAY_SOME_NAME.
Exit codes: 0 (exactly one robot won and wrote the correct secret), 1 (failure), 2 (unusable arguments or input).
With --control, ending the run yourself is not a failure.`,
    )
    .action(perform);
}

/** Binds every option that takes a value to a HEARSAY_* environment variable. */
class RunCommand extends Command {
  override addOption(option: Option): this {
    const variable = `HEARSAY_${option.name().replaceAll("-", "_").toUpperCase()}`;
    // Bind the environment variable before adding the option, because Commander ignores bindings
    // made later.
    if (option.required) option.env(variable);
    return super.addOption(option);
  }
}

async function perform(flags: Flags, command: Command): Promise<void> {
  const started = performance.now();
  const again = flags.again === true || booleanFromEnv("HEARSAY_AGAIN");
  const robots = await countRobots(flags, command);
  const checked = await resolveOptions({ ...flags, robots, again });
  const expectedHosts =
    flags.discover !== undefined && checked.hosted === 0 ? await discoverHosts(flags.discover) : 0;
  const logsToStderr = command.getOptionValueSource("logLevel") !== "default";
  const options = {
    ...checked,
    ...reproductionOptions(command, checked),
    logsToStderr,
    expectedHosts,
  };
  const json = flags.json === true || booleanFromEnv("HEARSAY_JSON");
  const live = flags.live && !booleanFromEnv("HEARSAY_NO_LIVE");
  const createWatcher = (): RunWatcher => makeWatcher({ json, live });
  const startupWatcher = createWatcher();
  if (options.out !== undefined) await checkOutput(options.out);
  // The bundler works in other threads while Redis starts. The host waits for it to finish.
  if (options.hosted > 0) void prepareRobotProgram();
  const allowDownload =
    flags.downloadRedis === true || booleanFromEnv("HEARSAY_DOWNLOAD_REDIS") || RUNS_FROM_SOURCE;
  // With --again, retry until Redis is ready. Docker Compose uses this flag, and it starts Redis at
  // the same time as this command.
  const redis = await new RetryUntil(again ? REDIS_STARTUP_TIMEOUT_MS : 0, () => {}).untilDone(() =>
    findRedisWith(options.redisUrl, (line) => startupWatcher.note(line), allowDownload),
  );
  if (redis === undefined) return;
  try {
    await checkRequirements(redis.url, runRequirements(options));
    const { watch: port, allowedHosts } = flags;
    const session = new RunSession({
      options: { ...options, redisDirectory: redis.access?.directory },
      redisUrl: redis.url,
      again,
      json,
      listen: port === undefined ? undefined : { port, host: "127.0.0.1", allowedHosts },
      createWatcher,
      announce: (watcher) => {
        watcher.note(`run ${options.run}, seed ${options.seed}, ${redis.source}`);
        if (redis.access) watcher.note(`inspect Redis with: ${redis.access.cliCommand}`);
        for (const warning of redis.warnings) watcher.note(`warning: ${warning}`);
        warnOnFrequentKills(options);
      },
    });
    process.exitCode = (await session.perform(started)) ? 0 : 1;
  } finally {
    await redis.stop();
  }
}

/** Returns the number of robots. An explicit `--robots` takes precedence over `--discover`. */
async function countRobots(
  { robots, discover, robotsPerProcess }: Flags,
  command: Command,
): Promise<number> {
  if (discover === undefined || command.getOptionValueSource("robots") !== "default") return robots;
  return discoverRobots(discover, robotsPerProcess);
}

/**
 * Builds the command line that reproduces the run. The secret and the Redis URL are omitted because
 * they are sensitive.
 */
function reproductionOptions(
  command: Command,
  { seed, robots }: RunOptions,
): Pick<RunOptions, "command" | "hidesSecret"> {
  const hidesSecret = command.getOptionValueSource("secret") !== undefined;
  const hidden = { secret: undefined, redis: undefined };
  const identity = { run: undefined, again: undefined };
  const discovered =
    command.getOptionValue("discover") === undefined
      ? {}
      : { discover: undefined, robots: String(robots) };
  const display = {
    watch: undefined,
    control: undefined,
    allowedHosts: undefined,
    live: undefined,
    json: undefined,
    logLevel: undefined,
    showSecret: undefined,
  };
  return {
    command: commandLine(command, { ...hidden, ...identity, ...discovered, ...display, seed }),
    hidesSecret,
  };
}

/** Warns if robots will be killed so often that the run may never finish. */
function warnOnFrequentKills({ killEveryMs, hosted, robots }: RunOptions): void {
  const killed = hosted || robots;
  const minimumMs = killEveryMsMin(killed);
  if (killEveryMs === undefined || killEveryMs >= minimumMs) return;
  process.stderr.write(
    `hearsay: warning: with --kill-every ${durationArgument(killEveryMs)}, the ${killed} robots have an average uptime of ${killEveryMs * killed} ms. Restarts are increasingly delayed when uptime is below ${HEALTHY_MS} ms, so the run may never finish. Set --kill-every to at least ${durationArgument(minimumMs)}\n`,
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
      `cannot schedule gossip every ${gossipMs} ms with BullMQ: set --gossip-interval to at least ${durationArgument(BULLMQ_PERIOD_MS_MIN)} or use --ticks timer`,
    );
  }
  if (flags.out !== undefined && hosted === 0) {
    throwUsageError(
      "cannot use --out with --hosted 0: the winning robot would run on another host and write the secret to that host's --runs-dir",
    );
  }
  checkMachine({ ...flags, robots: hosted });
  const run =
    flags.run ?? (`run-${currentTimestamp()}-${randomBytes(2).toString("hex")}` as RunName);
  const secret = await readSecret(flags);
  return {
    ...flags,
    run,
    waitForAll: flags.waitForAll === true || booleanFromEnv("HEARSAY_WAIT_FOR_ALL"),
    startsPaused: flags.control,
    showSecret:
      (flags.secret ?? flags.secretFile) === undefined ||
      flags.showSecret === true ||
      booleanFromEnv("HEARSAY_SHOW_SECRET"),
    copies,
    timeoutMs: flags.timeoutMs ?? defaultTimeoutMs(flags),
    hosted,
    directory: flags.again ? repeatDirectoryName(run) : undefined,
    seed: flags.seed ?? randomBytes(4).toString("hex"),
    secret,
    chunkBytes: flags.chunkBytes ?? defaultChunkBytes(secret.length),
    faults: expandRanges(await plannedFaults(flags)),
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
