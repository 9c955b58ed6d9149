/**
 * `hearsay run`: deals a secret, starts robots, watches them until one has reconstructed it, and
 * judges the result. None of the robots' data passes through it.
 *
 * @module
 */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import type { Redis } from "ioredis";
import type { RobotId } from "../../robots/engine/ids.ts";
import { describeRule } from "../../robots/faults/describe.ts";
import { monotonicNowMs } from "../../robots/platform/clock.ts";
import type { HearsayEvent } from "../../robots/runtime/events.ts";
import type { Logger } from "../../robots/platform/logger.ts";
import { retryFor, sleep } from "../../robots/platform/deadline.ts";
import { Host } from "./host/host.ts";
import { Nemeses } from "./nemesis/nemesis.ts";
import { placeNames } from "../../robots/redis/robot_names.ts";
import { Backlogs } from "./observe/backlogs.ts";
import { LogFile } from "./observe/log_file.ts";
import { RunTally } from "./observe/run_tally.ts";
import { close, connect, whenReady } from "../../robots/redis/connect.ts";
import { EventReader } from "../../robots/redis/event_stream.ts";
import type { FoundRedis } from "./redis_server/find.ts";
import { RunStore } from "../../robots/redis/run_store.ts";
import { RefusalWatch } from "./refusal_watch.ts";
import { redactRedisUrl } from "../../robots/redis/url.ts";
import { hasEnded, type RunConfig, type RunState } from "../../robots/redis/run_config.ts";
import { RunDirectory } from "./output_folder.ts";
import type { RunOptions } from "./options.ts";
import { RunReport } from "./report.ts";
import type { RunOutcome, RunView, RunWatcher } from "./observe/run_view.ts";
import { latenessOf, problemsOf, resultOf, type RunEnding } from "./observe/run_result.ts";
import { configOf, cutSecret, dealSecret } from "./deal.ts";
import { EnsureQueue } from "./bullmq/start_queue.ts";
import { UserError } from "../../robots/platform/user_error.ts";
import { sha256 } from "../../robots/storage/write_atomically.ts";

/** How long a run that begins waits for a Redis that has answered before. */
const PATIENCE_MS = 15_000;

const WATCH_MS = 100;

/** How long the robots' last reports are waited for, once the run is over. */
const LAST_REPORTS_MS_MAX = 3000;

export class Run {
  readonly #options: RunOptions;
  readonly #redis: FoundRedis;
  readonly #watcher: RunWatcher;
  #logger: Logger;
  #log: LogFile | undefined;
  readonly #directory: RunDirectory;
  readonly #commands: Redis;
  readonly #blocking: Redis;
  readonly #store: RunStore;
  readonly #places: readonly RobotId[];
  readonly #backlogs: Backlogs | undefined;
  readonly #tally: RunTally;
  readonly #config: RunConfig;
  readonly #shares: Map<RobotId, Uint8Array>;
  readonly #rules: readonly string[];
  #interruption: string | undefined;
  /** Set when the time limit was exceeded. */
  #late: { readonly redisAway: boolean } | undefined;
  #startedAtMs = monotonicNowMs();
  #endedAtMs = monotonicNowMs();
  #reader: EventReader | undefined;
  #nemeses: Nemeses | undefined;
  #report: RunReport | undefined;
  #redisAway = false;
  #endState: RunState | undefined;
  #eventCount = 0;

  constructor(options: RunOptions, redis: FoundRedis, watcher: RunWatcher, logger: Logger) {
    this.#options = options;
    this.#redis = redis;
    this.#watcher = watcher;
    this.#logger = logger;
    this.#directory = new RunDirectory(options.dir, options.run, options.directory);
    const words = cutSecret(options);
    this.#config = configOf(options, words.length);
    this.#shares = dealSecret(words, this.#config);
    this.#rules = options.faults.rules.map(describeRule);
    this.#commands = connect(redis.url, { role: "commands", name: "hearsay-run" });
    this.#blocking = connect(redis.url, { role: "blocking", name: "hearsay-watch" });
    this.#store = new RunStore(this.#commands, options.run);
    this.#places = placeNames(options.robots);
    this.#tally = new RunTally(this.#places);
    if (watcher.wantsBacklogs) this.#backlogs = new Backlogs(this.#commands, this.#store.keys);
  }

  /** Ends the run for this reason. */
  interrupt(reason: string): void {
    this.#interruption ??= reason;
  }

  /** Runs to the end; {@linkcode prepare} must have been called. */
  async perform(): Promise<RunOutcome> {
    const { hosted } = this.#options;
    const host = hosted > 0 ? this.#makeHost(hosted) : undefined;
    const [config, startedAtMs, names] = [this.#config, this.#startedAtMs, this.#places];
    this.#report = new RunReport({ ...this.#options, config, startedAtMs, names });
    try {
      await host?.start();
      await this.#summonRobots();
      this.#nemeses = this.#makeNemeses(host);
      this.#nemeses.start();
      await this.#watchUntilEnd();
      this.#endedAtMs = monotonicNowMs();
      await this.#nemeses.stop();
      await this.#endRun();
      await this.#lastReports(host);
      return await this.#conclude();
    } catch (error) {
      // Without its coordinator the run must not go on.
      await this.#store.end("failed", { reason: String(error) }).catch(() => {});
      throw error;
    } finally {
      await this.#nemeses?.stop();
      await host?.close();
      await this.#directory.close();
      this.#watcher.close();
      await Promise.all([close(this.#commands), close(this.#blocking)]);
      this.#log?.close();
    }
  }

  /** Where report.html will be. */
  get directory(): string {
    return this.#directory.path;
  }

  /**
   * Takes the name and deals; robots may come from now on. Nothing is shown yet.
   *
   * @param welcome Done once the name is taken; the run's time begins when that is over.
   * @throws UserError when the run cannot begin: then nothing of it stays.
   */
  async prepare(welcome: () => Promise<void> = async () => {}): Promise<void> {
    const { run } = this.#options;
    try {
      await this.#directory.create();
      await Promise.all([whenReady(this.#commands), whenReady(this.#blocking)]);
      if (!(await this.#store.create(this.#config))) {
        throw new UserError(
          `cannot start because the run name is in use: ${run} is in Redis; replace it with --again, choose another --run, or remove it with hearsay clean ${run}`,
        );
      }
      if (this.#watcher.ownsTerminal) this.#logToFile();
      await welcome();
      await retryFor(PATIENCE_MS, () => this.#open());
      await this.#directory.record(this.#record());
    } catch (error) {
      // The run never began, so its folder is removed.
      await this.#directory.discard();
      await Promise.all([close(this.#commands), close(this.#blocking)]);
      this.#watcher.close();
      throw error;
    }
  }

  /** Deals and opens the run; doing so again changes nothing. */
  async #open(): Promise<void> {
    await this.#store.setFaults(this.#options.faults);
    await this.#store.deal(this.#shares);
    this.#startedAtMs = await this.#store.open();
  }

  #logToFile(): void {
    const { run, hostName: host, logLevel } = this.#options;
    this.#log = new LogFile(join(this.#directory.path, "log.jsonl"), logLevel, { run, host });
    this.#logger = this.#log.logger;
  }

  #makeHost(capacity: number): Host {
    const { run, hostName: name, dir, out, logLevel } = this.#options;
    const redisUrl = this.#redis.url;
    const stderr = this.#log?.fd ?? "inherit";
    const logger = this.#logger;
    return new Host({ redisUrl, run, name, capacity, dir, out, logger, logLevel, stderr });
  }

  /** Requests that every place is filled, by any host. */
  async #summonRobots(): Promise<void> {
    try {
      await this.#ask(this.#places);
    } catch (error) {
      // Hosts find robots without a lease by themselves, only later.
      this.#logger.warn({ event: "robots-not-asked-for", error: String(error) });
    }
  }

  async #ask(places: readonly RobotId[]): Promise<void> {
    const prefix = this.#store.keys.bull;
    const queue = new EnsureQueue({ prefix, logger: this.#logger, redisUrl: this.#redis.url });
    try {
      await queue.ensure(places);
    } finally {
      await queue.close();
    }
  }

  #makeNemeses(host: Host | undefined): Nemeses {
    return new Nemeses({
      store: this.#store,
      config: this.#config,
      startedAtMs: this.#startedAtMs,
      killEveryMs: this.#options.killEveryMs,
      host,
      forgot: (robot) => void this.#shares.delete(robot),
      logger: this.#logger,
    });
  }

  /** Watches until the run has ended, timed out or was interrupted. */
  async #watchUntilEnd(): Promise<void> {
    const reader = new EventReader(this.#blocking, this.#store.keys);
    this.#reader = reader;
    this.#blocking.on("ready", () => void reader.resynchronize().catch(() => {}));
    const deadlineMs = this.#startedAtMs + this.#config.timeoutMs;
    const { url } = this.#redis;
    const refusals = new RefusalWatch(url, this.#options.run, (reason) => this.interrupt(reason));
    while (this.#interruption === undefined) {
      const state = await this.#look(reader);
      refusals.look(this.#tally);
      if (state === "stopped") this.interrupt("it was stopped before a robot had won");
      if (hasEnded(state)) {
        this.#endState = state;
        return;
      }
      if (monotonicNowMs() >= deadlineMs && this.#interruption === undefined) {
        this.#late = { redisAway: this.#redisAway };
        this.#explainLateness();
      }
    }
  }

  /** Explains why there is no winner in time; called again when the last events are there. */
  #explainLateness(): void {
    if (this.#late === undefined) return;
    const away = this.#late.redisAway ? "; Redis does not answer" : "";
    this.#interruption = `${latenessOf(this.#tally, this.#places, this.#config)}${away}`;
  }

  /** Reads events and state; `undefined` while Redis is away or has lost the run. */
  async #look(reader: EventReader): Promise<RunState | undefined> {
    let state: RunState | undefined;
    try {
      // The state is polled even without events, which have a connection of their own.
      const events = await reader.read(WATCH_MS).catch(() => sleep(WATCH_MS).then(noEvents));
      this.#eventCount = events.length;
      for (const event of events) {
        this.#tally.apply(event);
        this.#nemeses?.heard(event);
        this.#directory.log(event);
        this.#report?.heard(event);
      }
      void this.#backlogs?.refresh([...this.#places, ...this.#tally.robots.keys()]);
      const { state: present, epoch } = (await this.#store.describe()) ?? {};
      state = present;
      if (!hasEnded(state) && this.#store.hasLostData(epoch)) await this.#restoreAfterDataLoss();
      this.#redisAway = false;
      this.#update(state, events);
    } catch {
      this.#redisAway = true;
      this.#update(undefined, []);
      await sleep(WATCH_MS);
    }
    return state;
  }

  /** Deals again what was dealt, for robots that have not begun yet. */
  async #restoreAfterDataLoss(): Promise<void> {
    const startedAtMs = this.#startedAtMs;
    const state = this.#endState ?? "running";
    const run = { config: this.#config, state, startedAtMs };
    await this.#store.restore(run, this.#shares);
  }

  #update(state: RunState | undefined, events: readonly HearsayEvent[]): void {
    const { run } = this.#options;
    const view: RunView = {
      config: this.#config,
      run,
      tally: this.#tally,
      startedAtMs: this.#startedAtMs,
      places: this.#places,
      rules: this.#rules,
      ...(this.#backlogs !== undefined && { backlogs: this.#backlogs.sizes }),
      state,
    };
    this.#watcher.update(view, events);
  }

  /** Ends the run, unless a robot has won. */
  async #endRun(): Promise<void> {
    if (this.#interruption === undefined) return;
    const end = this.#late === undefined ? "stopped" : "failed";
    this.#endState = end;
    try {
      const { state } = await this.#store.end(end, { reason: this.#interruption });
      // A robot may have won a moment before.
      this.#endState = state;
      if (state === "won") this.#interruption = this.#late = undefined;
    } catch {
      // Redis is away; robots and hosts end by their own limits.
    }
  }

  /**
   * Reads the robots' last events. Those of this host are there when it is closed; for others there
   * is a limit, because a robot that was killed sends nothing.
   */
  async #lastReports(host: Host | undefined): Promise<void> {
    const endMs = monotonicNowMs() + LAST_REPORTS_MS_MAX;
    const reader = this.#reader!;
    const { hostName } = this.#options;
    const speaking = (): boolean =>
      [...this.#tally.robots.values()].some((robot) => !robot.stopped && robot.host !== hostName);
    await host?.close();
    do await this.#look(reader);
    while ((this.#eventCount > 0 || speaking()) && monotonicNowMs() < endMs);
    await this.#recallResult();
    this.#explainLateness();
  }

  /** If Redis has lost the events, the run still reports the winner. */
  async #recallResult(): Promise<void> {
    if (this.#tally.written !== undefined) return;
    const { winner, file, bytes, sha256: digest } = await this.#store.runFields().catch(noFields);
    if (winner === undefined || file === undefined) return;
    const written = { path: file, bytes: Number(bytes), sha256: digest ?? "" };
    const atMs = monotonicNowMs();
    this.#tally.apply({ kind: "winner", robot: winner, count: 1, atMs });
    this.#tally.apply({ kind: "written", robot: winner, count: 1, atMs, file: written });
  }

  async #conclude(): Promise<RunOutcome> {
    const fileSha256 = await this.#digestOfFile();
    const ending: RunEnding = {
      run: this.#options.run,
      seed: this.#config.seed,
      robots: this.#config.robots,
      secret: this.#config.secret,
      tally: this.#tally,
      startedAtMs: this.#startedAtMs,
      endedAtMs: this.#endedAtMs,
      ...(this.#interruption !== undefined && { interruption: this.#interruption }),
      ...(fileSha256 !== undefined && { fileSha256 }),
      forgotClaims: this.#nemeses?.forgotClaims ?? 0,
      ...(this.#options.out !== undefined && { out: this.#options.out }),
    };
    const result = resultOf(ending);
    const problems = problemsOf(ending);
    const neverFired = this.#neverFired();
    const counts = this.#rules.map((words) => [words, this.#tally.fired.get(words) ?? 0]);
    const fired: unknown = Object.fromEntries(counts);
    await this.#directory.record({ ...this.#record(), result, problems, fired, neverFired });
    if (this.#report !== undefined)
      await this.#directory.report(this.#report.page(result, problems));
    return { result, problems, directory: this.#directory.path, neverFired };
  }

  /** What the winner wrote, if this machine can read it. */
  async #digestOfFile(): Promise<string | undefined> {
    const { written } = this.#tally;
    if (written === undefined) return undefined;
    const here = this.#tally.robots.get(written.robot)?.host === this.#options.hostName;
    try {
      return sha256(await readFile(written.path));
    } catch {
      return here ? "missing" : undefined;
    }
  }

  #neverFired(): string[] {
    return this.#rules.filter((words) => !this.#tally.fired.has(words));
  }

  #record(): Record<string, unknown> {
    const { run, faults, chunkBytes, killEveryMs, hosted, out } = this.#options;
    // Not all of it is for Redis, but a run can be repeated only with all of it.
    const config = { ...this.#config, chunkBytes, killEveryMs, hosted, out };
    // For commands run in this folder. The password is left out.
    const redis = { redis: redactRedisUrl(this.#redis.url) };
    const startedAt = new Date(this.#startedAtMs).toISOString();
    return { run, seed: this.#config.seed, startedAt, config, faults, ...redis };
  }
}

const noEvents = (): HearsayEvent[] => [];

const noFields = (): Record<string, string> => ({});
