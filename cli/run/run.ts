/**
 * `hearsay run`: deals a secret, hosts robots, and watches them.
 *
 * @module
 */
import { randomBytes } from "node:crypto";
import { resolve } from "node:path";
import { Command, Option } from "commander";
import { DELAY_MS_MAX, DUPLICATE_COPIES_MAX } from "../../robots/faults/plan.ts";
import { lookUntil } from "../../robots/platform/deadline.ts";
import { makeLogger } from "../../robots/platform/logger.ts";
import { CHUNK_BYTES_MAX, SECRET_BYTES_MAX } from "../../robots/secret/split.ts";
import type { RunName } from "../../robots/redis/keys.ts";
import { checkNeeds, needsOfRun } from "../../coordinator/run/redis_server/needs.ts";
import { Run } from "../../coordinator/run/run.ts";
import { HEALTHY_MS, killEveryMsMin } from "../../coordinator/run/policy/restart_policy.ts";
import { checkOutput } from "../../coordinator/run/output_folder.ts";
import { DEFAULT_SECRET, type RunOptions } from "../../coordinator/run/options.ts";
import { BULLMQ_PERIOD_MS_MIN } from "../../coordinator/run/bullmq/ticks.ts";
import { UserError } from "../../robots/platform/user_error.ts";
import type { RunWatcher } from "../../coordinator/run/observe/run_view.ts";
import { makeWatcher } from "../../coordinator/run/observe/watcher.ts";
import { printOutcome } from "../../coordinator/run/observe/outcome.ts";
import { type FaultFlags, plannedFaults } from "../shared/fault_flags.ts";
import { ownHolder } from "../../coordinator/run/host/lease_holder.ts";
import { NameLease } from "./name_lease.ts";
import { readInput } from "../shared/read_input.ts";
import { watchRun, type WatchedRun } from "../../coordinator/run/watch/watch_run.ts";
import { controlOption } from "./watch.ts";
import { untilSignal } from "../shared/serve.ts";
import { onSignals } from "../shared/signals.ts";
import {
  commandLine,
  choiceOption,
  dirOption,
  exchangeOption,
  findRedisWith,
  hostNameOption,
  jsonOption,
  logLevelOption,
  redisOption,
  switchFromEnvironment,
} from "../shared/shared_options.ts";
import { PORT_MAX, rate, runName, wholeNumber } from "../shared/values.ts";
import { RetryUntil } from "./retry_until.ts";

/** Robots of one run: each is a process of some 30 MB, unless other machines help. */
const ROBOTS_MAX = 1000;

const DAY_MS = 86_400_000;

/** Redis may be started together with the run; on a busy machine a container takes its time. */
const REDIS_MS_MAX = 30_000;

/** How long a run waits for somebody who wants to see it: to click on an address takes seconds. */
const VIEWER_MS_MAX = 15_000;

interface Flags
  extends
    FaultFlags,
    Omit<RunOptions, "run" | "seed" | "copies" | "secret" | "faults" | "hosted" | "redisUrl"> {
  readonly run?: RunName;
  readonly seed?: string;
  readonly copies?: number;
  readonly secret?: string;
  readonly secretFile?: string;
  readonly faults?: string;
  readonly hosted?: number;
  readonly redis?: string;
  readonly again?: boolean;
  readonly watch?: number;
  readonly control?: boolean;
  readonly json?: boolean;
  readonly live: boolean;
}

const COPIES_DEFAULT = 2;

export function runCommand(): Command {
  const robots = wholeNumber(1, ROBOTS_MAX);
  const period = wholeNumber(1, DAY_MS);
  return new RunCommand("run")
    .description("Deal a secret to robots and watch them gossip until one has it all.")
    .option("--robots <n>", "robots to deal the secret to", robots, 10)
    .addOption(new Option("--secret <text>", "the secret").conflicts("secretFile"))
    .option("--secret-file <file>", "a file as the secret, any bytes")
    .option("--chunk-bytes <n>", "deal chunks of n bytes", wholeNumber(1, CHUNK_BYTES_MAX))
    .option("--copies <n>", `robots that each word is dealt to (default: 2)`, robots)
    .option("--gossip-ms <n>", "period between gossip ticks", wholeNumber(1, 60_000), 100)
    .option(
      "--quiet-ms <n>",
      "how long a winner must have learned nothing",
      wholeNumber(0, DAY_MS),
      1000,
    )
    .option("--timeout-ms <n>", "give up after this", period, 60_000)
    .option("--loss <rate>", "share of messages that get lost", rate, 0.1)
    .option("--duplicate <rate>", "share of messages that arrive several times", rate, 0.1)
    .option(
      "--duplicate-count <n>",
      "how often these arrive",
      wholeNumber(1, DUPLICATE_COPIES_MAX + 1),
      2,
    )
    .option("--delay-ms <n>", "delay messages by n to 2n ms", wholeNumber(0, DELAY_MS_MAX), 5)
    .option("--inbox-max <n>", "entries that an inbox can hold", wholeNumber(1, 1_000_000), 1024)
    .addOption(exchangeOption("push-pull"))
    .option("--fanout <n>", "peers that a robot gossips with at each tick", wholeNumber(1, 100), 1)
    .option("--kill-every-ms <n>", "kill -9 a random robot this often", period)
    .option("--faults <file>", "fault plan (JSON), after the rules of the flags")
    .option("--seed <text>", "decides the deal, the peers and the faults (default: random)")
    .addOption(
      choiceOption(
        "--ticks <source>",
        "timer: for very short periods",
        ["bullmq", "timer"],
        "bullmq",
      ),
    )
    .option("--run <name>", "name of the run (default: made from the time)", runName)
    .option("--again", "replace the run that has this name, once it has ended")
    .option("--hosted <n>", "robots to host here (default: all)", wholeNumber(0, ROBOTS_MAX))
    .addOption(hostNameOption())
    .addOption(redisOption())
    .option("--out <file>", "where the winner writes (default: secret.txt in the run's folder)")
    .addOption(dirOption())
    .addOption(jsonOption())
    .option("--no-live", "plain lines instead of the live view")
    .addOption(
      new Option("--watch [port]", "show it in the browser, too (port: any that is free)")
        .argParser(wholeNumber(0, PORT_MAX))
        .preset("0"),
    )
    .addOption(controlOption().implies({ watch: 0 }))
    .addOption(logLevelOption())
    .addHelpText(
      "after",
      `
Examples:
  hearsay run
  hearsay run --robots 20 --loss 0.3 --duplicate 0.2
  hearsay run --secret-file picture.png --chunk-bytes 4096 --out copy.png
  hearsay run --kill-every-ms 200 --json
  hearsay run --redis redis://10.0.0.5 --hosted 0    deal and watch; other machines run the robots

Every option --some-name can also be set as HEARSAY_SOME_NAME.
Exit code: 0 one winner and a correct file, 1 anything else, 2 wrong usage.`,
    )
    .action(perform);
}

/** Each option that takes a value can also be set as a variable. */
class RunCommand extends Command {
  override addOption(option: Option): this {
    const variable = `HEARSAY_${option.name().replaceAll("-", "_").toUpperCase()}`;
    // Once it has been added, commander does not look at its variable any more.
    if (option.required) option.env(variable);
    return super.addOption(option);
  }
}

async function perform(flags: Flags, command: Command): Promise<void> {
  const started = performance.now();
  const again = flags.again === true || switchFromEnvironment("HEARSAY_AGAIN");
  const checked = await check({ ...flags, again });
  const wanted = { ...checked, ...repeating(command, checked.seed) };
  const json = flags.json === true || switchFromEnvironment("HEARSAY_JSON");
  const watcher = makeWatcher({
    json,
    live: flags.live && !switchFromEnvironment("HEARSAY_NO_LIVE"),
  });
  const logger = makeLogger(wanted.logLevel, { run: wanted.run, host: wanted.hostName });
  if (wanted.out !== undefined) await checkOutput(wanted.out);
  // Where runs follow each other, everything may have been started at once.
  const redis = await new RetryUntil(again ? REDIS_MS_MAX : 0, () => {}).untilDone(() =>
    findRedisWith(wanted.redisUrl, (line) => watcher.note(line)),
  );
  if (redis === undefined) return;
  let name: NameLease | undefined;
  let page: WatchedRun | undefined;
  try {
    await checkNeeds(redis.url, needsOfRun(wanted));
    const holder = ownHolder(wanted.hostName);
    name = await NameLease.take({ redisUrl: redis.url, run: wanted.run, holder, again });
    const run = new Run(wanted, redis, watcher, logger);
    let isInterrupted = false;
    const release = onSignals((signal) => {
      isInterrupted = true;
      run.interrupt(`it was interrupted by ${signal}`);
    });
    try {
      await run.prepare(async () => {
        watcher.note(`run ${wanted.run}, seed ${wanted.seed}, ${redis.source}`);
        for (const warning of redis.warnings) watcher.note(`warning: ${warning}`);
        warnOfKills(wanted);
        page = await openPage(flags, run.directory, wanted.run, redis.url, watcher);
        const { viewers = () => 1 } = page ?? {};
        if (isAtTerminal())
          await lookUntil(VIEWER_MS_MAX, async () => isInterrupted || viewers() > 0, Boolean);
      });
      const outcome = await run.perform();
      printOutcome(outcome, { json, wallMs: performance.now() - started });
      process.exitCode = outcome.problems.length === 0 ? 0 : 1;
    } finally {
      release();
    }
    if (page !== undefined && isAtTerminal() && !isInterrupted) {
      // Others may have it now.
      await name.release();
      name = undefined;
      const shown = page;
      page = undefined;
      await untilSignal(shown, "the page stays");
    }
  } finally {
    await page?.close();
    await name?.release();
    await redis.stop();
  }
}

/** Somebody is there who can open a page, and end it. */
function isAtTerminal(): boolean {
  return process.stdout.isTTY;
}

async function openPage(
  { watch: port, control = false }: Flags,
  directory: string,
  run: RunName,
  redisUrl: string,
  watcher: RunWatcher,
): Promise<WatchedRun | undefined> {
  if (port === undefined) return undefined;
  try {
    const page = await watchRun({ run, redisUrl, port, host: "127.0.0.1", control, directory });
    const waiting = isAtTerminal() ? ": the run begins when you open it, or soon without you" : "";
    watcher.note(`live at ${page.url}${waiting}`);
    return page;
  } catch (error) {
    // The run has begun, and it can do without.
    watcher.note(`warning: ${(error as Error).message}`);
    return undefined;
  }
}

/** What repeats the run, without what others must not read: the secret, and the way to its Redis. */
function repeating(command: Command, seed: string): Pick<RunOptions, "command" | "hidesSecret"> {
  const hidesSecret = command.getOptionValueSource("secret") !== undefined;
  const hidden = { secret: undefined, redis: undefined };
  const ofThisOne = { run: undefined, again: undefined };
  const shown = {
    watch: undefined,
    control: undefined,
    live: undefined,
    json: undefined,
    logLevel: undefined,
  };
  return {
    command: commandLine(command, { ...hidden, ...ofThisOne, ...shown, seed }),
    hidesSecret,
  };
}

/** Robots that are killed too often cannot win. That is allowed, but the user should know. */
function warnOfKills({ killEveryMs, hosted, robots }: RunOptions): void {
  const killed = hosted || robots;
  const leastMs = killEveryMsMin(killed);
  if (killEveryMs === undefined || killEveryMs >= leastMs) return;
  process.stderr.write(
    `hearsay: warning: with --kill-every-ms ${killEveryMs} each of ${killed} robots lives ${killEveryMs * killed} ms on average, but restarts take ever longer after lives below ${HEALTHY_MS} ms: perhaps nobody wins; give at least ${leastMs}\n`,
  );
}

function refuse(problem: string): never {
  throw new UserError(problem, 2);
}

/** @throws UserError (2) for flags that cannot be used. */
async function check(flags: Flags & { readonly again: boolean }): Promise<RunOptions> {
  const { robots, copies = Math.min(COPIES_DEFAULT, robots), hosted = robots, gossipMs } = flags;
  if (copies > robots) {
    refuse(`--copies must not exceed --robots: got ${copies} copies, ${robots} robots`);
  }
  if (hosted > robots) {
    refuse(`--hosted must not exceed --robots: got ${hosted} hosted, ${robots} robots`);
  }
  if (flags.ticks === "bullmq" && gossipMs < BULLMQ_PERIOD_MS_MIN) {
    refuse(
      `cannot tick every ${gossipMs} ms with BullMQ: --gossip-ms must be at least ${BULLMQ_PERIOD_MS_MIN}, or use --ticks timer`,
    );
  }
  if (flags.out !== undefined && hosted === 0) {
    refuse(
      "cannot write --out with --hosted 0: the winner writes, and robots of other hosts write in their own --dir",
    );
  }
  const run = flags.run ?? (`run-${timeStamp()}-${randomBytes(2).toString("hex")}` as RunName);
  return {
    ...flags,
    run,
    copies,
    hosted,
    // No result replaces an earlier one.
    directory: flags.again ? `${run}-${timeStamp()}` : undefined,
    seed: flags.seed ?? randomBytes(4).toString("hex"),
    secret: await readSecret(flags),
    faults: await plannedFaults(flags),
    redisUrl: flags.redis,
    out: flags.out === undefined ? undefined : resolve(flags.out),
  };
}

/** Now, for names that sort by time: `20261218T041733.123`. */
function timeStamp(): string {
  return new Date().toISOString().replaceAll(/[-:Z]/g, "");
}

async function readSecret({ secretFile, secret: text }: Flags): Promise<Uint8Array> {
  const secret =
    secretFile === undefined
      ? Buffer.from(text ?? DEFAULT_SECRET)
      : readInput(secretFile, "secret");
  if (secret.length > 0 && secret.length <= SECRET_BYTES_MAX) return secret;
  throw new UserError(
    `cannot deal this secret: it must have 1 to ${SECRET_BYTES_MAX} bytes, got ${secret.length}`,
    2,
  );
}
