/**
 * The object through which a test starts programs on simulated hosts and injects faults.
 *
 * @module
 */
import { constants } from "node:os";
import { isAbsolute, resolve as resolvePath } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { InvalidValueError } from "../../lib/errors.ts";
import type { FaultPlan } from "../../lib/faults/plan.ts";
import { checkOptions, checkValue, type OptionRule } from "../../lib/options.ts";
import { seededRandom } from "../../lib/random.ts";
import { NO_CRASH_LOOP, NO_ESCAPE } from "../../lib/simulation/exceptions.ts";
import type { Evidence } from "../../lib/simulation/outcome.ts";
import { bindToClient } from "./client_objects.ts";
import { CLIENT_ADVICE, TEST_HOST } from "./evidence.ts";
import { type InjectFaultsOptions, resetConnections, SeededFaults } from "./faults.ts";
import { ProgramHost, type ProgramHostOptions, RECOVERY_MS, SETTLE_MS } from "./program_host.ts";
import { type RedisHostOptions, redisProgram } from "./redis/redis_host.ts";
import { sendSignal } from "./runtime/child_processes.ts";
import {
  currentProcess,
  type ProgramContext,
  type ProgramProcess,
  outside,
} from "./runtime/context.ts";
import { importModule } from "./runtime/modules.ts";

/** A test that starts hosts, injects faults, and throws if the program misbehaves. */
export type SimulationTest<Result = unknown> = (sim: Simulation) => Result | Promise<Result>;

/**
 * A live process of a host. `argv` and `env` have the values with which it was started.
 *
 * @experimental
 */
export interface HostProcess {
  readonly pid: number;
  /** The parent's pid, or 1 for the main process and for a child whose parent has ended. */
  readonly ppid: number;
  /** Like `process.argv`: the paths of Node.js and of the script, and then the arguments. */
  readonly argv: readonly string[];
  readonly env: Readonly<Record<string, string>>;
}

/**
 * Controls one simulated run. All times are virtual and in milliseconds. A method that is given an
 * unknown host or an invalid argument throws, and the run is refused.
 *
 * @experimental
 */
export interface Simulation {
  /** The seed of this run. */
  readonly seed: string;
  /**
   * Starts a program on a new host, whose name resolves in DNS. The process loads its own copy of
   * every module. Resolves once the program's entry module has been evaluated, or it has ended.
   * It waits at most five seconds for a top-level `await`, such as a server's main loop.
   *
   * @param file A URL, or a path relative to the calling file.
   */
  host(name: string, file: string | URL, options?: ProgramHostOptions): Promise<void>;
  /**
   * Starts a real Redis or Valkey server on a new host, in lockstep with virtual time, and resolves
   * once it listens. It is found, or downloaded, as for `hearsay run`. The host takes the same faults
   * as any other. Without Linux and a C compiler, the run is refused. See docs/workbench/redis.md.
   */
  redis(name: string, options?: RedisHostOptions): Promise<void>;
  /**
   * Runs a function of the test on the host `name`, which is created on first use, and returns its
   * result. The functions and methods of that result also run on the client, even if another host
   * calls them. A client can be partitioned and paused, but not crashed. The run is refused if the
   * test returns before the function does.
   */
  client<T>(name: string, main: () => T | Promise<T>): Promise<T>;
  /** Imports a private copy of a module into the calling client or test, like `import()`. */
  // oxlint-disable-next-line typescript/no-unnecessary-type-parameters
  import<Module = Record<string, unknown>>(specifier: string | URL): Promise<Module>;
  /** Kills the program, like SIGKILL. Its connections close, and its writes stay in the cache. */
  crash(host: string): void;
  /**
   * Switches the machine off. Peers are not told, and the unsynced writes of the last 30 seconds may
   * be lost or torn.
   */
  powerCut(host: string): void;
  /** Sends SIGTERM, and resolves once the program has exited. */
  stop(host: string): Promise<void>;
  /**
   * Starts the program again with fresh memory. A running one is killed. It keeps its disk, unless
   * `eraseDisk` is true.
   */
  restart(host: string, options?: { readonly eraseDisk?: boolean }): Promise<void>;
  /** Stops all processes of a host from running, like SIGSTOP or a long garbage collection. */
  pause(host: string): void;
  resume(host: string): void;
  /** Returns the live processes of a program in the order of their starts, so the main one is first. */
  processes(host: string): HostProcess[];
  /**
   * Sends a signal, by default SIGKILL, to one process of a program. SIGSTOP freezes the process until
   * SIGCONT. Returns whether the process existed. If the signal ends the main process, the host needs
   * `restartDelayMs`, as for any other unexpected exit.
   */
  kill(host: string, pid: number, signal?: NodeJS.Signals): boolean;
  /**
   * Drops all traffic between hosts of different groups, until `heal` or the returned function is
   * called. A single group is cut off from all other hosts except the test's.
   */
  partition(...groups: readonly (readonly string[])[]): () => void;
  /**
   * Resets the open TCP connections between `host` and `peer`, by default all other hosts, as a proxy
   * or NAT would. Both ends get `ECONNRESET` and keep running. Returns the number of connections.
   */
  resetConnections(host: string, peer?: string): number;
  /**
   * Fails a host from `redis` over, as a managed service does. Open connections stay with the old
   * primary, which turns read-only. New ones reach a primary that lacks the writes of the last `lagMs`,
   * which the seed draws from 0 to 1,000 by default. Returns false if the host is down or paused.
   */
  failover(host: string, options?: { readonly lagMs?: number }): boolean;
  /** Sets the minimum one-way latency. `from` and `to` default to all hosts. */
  setLatency(latencyMs: number, from?: string, to?: string): void;
  /** Removes what `partition` and `setLatency` did. */
  heal(): void;
  /** Sets the offset of a host's wall clock. Its timers and monotonic clock are not affected. */
  setClockSkew(host: string, skewMs: number): void;
  /**
   * Injects faults that are drawn from the seed into the hosts and clients that exist. Resolves
   * after `durationMs` and any `outageMs`, once they are removed and every program that they ended has
   * started again. It can be called once per run. If the run fails, these faults are shrunk.
   */
  injectFaults(options: InjectFaultsOptions): Promise<void>;
  sleep(delayMs: number): Promise<void>;
  /** Returns the time since the start of the run, without any host's clock skew. */
  nowMs(): number;
  /** Returns a number in [0, 1) that is determined by the seed. */
  random(): number;
  /** Adds a line to the trace. */
  note(text: string): void;
  /** Adds `amount` (default 1) to a counter that is totaled over all seeds. */
  count(name: string, amount?: number): void;
  /**
   * Declares that an event, such as "a job stalled", must happen in at least one seed. Otherwise the
   * simulation is inconclusive. Antithesis calls this a sometimes assertion. Declare the event at the
   * start of the test, because code that never runs declares nothing.
   *
   * @returns A function to call when the event happens. A call with a falsy argument does not count.
   */
  sometimes(name: string): (condition?: unknown) => void;
}

/** The run that the hosts belong to. */
export interface HostedRun extends ProgramContext {
  readonly seed: string;
  /** Rules that replace those of `injectFaults`, when shrinking or replaying. */
  readonly plan: FaultPlan | undefined;
  /** The client that first threw each error, which the test function may only have passed on. */
  readonly throwers: Map<unknown, string>;
}

/** Time that a test's pending work gets after it has returned. An open connection uses all of it. */
const DRAIN_MS = 30_000;

/** Time that an unanswered HTTP request gets instead. It outlasts the 300 s timeout of `fetch`. */
export const DRAIN_MS_MAX = 330_000;
const DRAIN_STEP_MS = 10;

/**
 * A crash loop is this many failures of a supervised program after the test has returned, the last
 * of them after {@linkcode RECOVERY_MS}.
 */
const CRASH_LOOP_COUNT = 3;

/** The methods that count as one fault per call. A partition counts the packets that it drops. */
const SCRIPTED_FAULTS = new Set([
  "crash",
  "powerCut",
  "stop",
  "restart",
  "pause",
  "kill",
  "resetConnections",
  "failover",
  "setClockSkew",
]);

const NUMBER: OptionRule = ["number", "a finite number", Number.isFinite];
const DELAY: OptionRule = [
  "number",
  "a non-negative number",
  (ms: number) => ms >= 0 && ms < Infinity,
];
const FUNCTION: OptionRule = ["function", "a function"];
const SIGNAL: OptionRule = [
  "string",
  "the name of a signal",
  (name: string) => Object.hasOwn(constants.signals, name),
];
const HOST_NAME: OptionRule = [
  "string",
  "a host name in lowercase, other than localhost",
  (name: string) => /^(?!localhost$)[a-z]([a-z0-9.-]*[a-z0-9])?$/.test(name),
];
const GROUPS: OptionRule = [
  "object",
  "one or more non-empty arrays of host names",
  (groups: unknown[]) =>
    groups.length > 0 && groups.every((group) => isArrayOf(group, isString) && group.length > 0),
];
const HOST_OPTIONS: Readonly<Record<keyof ProgramHostOptions, OptionRule>> = {
  args: ["object", "an array of strings", (args) => isArrayOf(args, isString)],
  env: [
    "object",
    "an object whose values are strings",
    (env: object) =>
      Object.prototype.toString.call(env) === "[object Object]" &&
      Object.values(env).every(isString),
  ],
  dataDirectory: ["string", "an absolute path", isAbsolute],
  files: [
    "object",
    "an object whose values are strings or Uint8Arrays",
    (files: object) =>
      Object.prototype.toString.call(files) === "[object Object]" &&
      Object.values(files).every((content) => isString(content) || content instanceof Uint8Array),
  ],
  readOnly: ["object", "an array of paths or URLs", (paths) => isArrayOf(paths, isPath)],
  onOutput: FUNCTION,
  restartDelayMs: DELAY,
};

/** The hosts of one run. */
export class SimulatedHosts {
  readonly all = new Map<string, ProgramHost>();
  readonly counters = new Map<string, number>();
  faults: SeededFaults | undefined;
  /** The product and version of the Redis hosts' server, if there are any. */
  redisVersion: string | undefined;
  readonly #run: HostedRun;
  readonly #test: ProgramProcess;
  /** Descriptions of the calls that the test must wait for, and has not yet. */
  readonly #unfinished = new Set<{ readonly text: string }>();
  #hasReturned = false;
  /** The function that heals each partition. */
  readonly #partitions = new Set<() => void>();
  /** Functions that add each partition so far to the evidence, at the end of the run. */
  readonly #partitionReports: (() => void)[] = [];
  readonly #latencies: { latencyMs: number; from?: string | undefined; to?: string | undefined }[] =
    [];

  constructor(run: HostedRun) {
    this.#run = run;
    this.#test = new ProgramHost(run, TEST_HOST).process;
    run.cluster.network.latencyMsOf = (from, to) =>
      this.#latencies.findLast((each) => (each.from ?? from) === from && (each.to ?? to) === to)
        ?.latencyMs;
  }

  /** Schedules `test`, and passes its result to `onPassed` unless the run fails. */
  runTest<Result>(test: SimulationTest<Result>, onPassed: (result: Result) => void): void {
    const sim = this.#createSimulation();
    const failIfUnfinished = (): void => {
      for (const { text } of this.#unfinished)
        this.#run.fail(
          NO_ESCAPE,
          new Error(`the test returned before ${text}; await it`),
          TEST_HOST,
        );
    };
    const finish = (result: Result): void => {
      failIfUnfinished();
      this.#hasReturned = true;
      // Asking for the process also fails the run if real work has resumed the test.
      currentProcess()!.run.cluster.after(0, () => drain(result, this.#run.cluster.nowMs()));
    };
    const drain = (result: Result, returnedMs: number): void => {
      failIfUnfinished();
      for (const host of this.all.values()) host.isSettling = true;
      if (this.#hasDrained(returnedMs)) onPassed(result);
      else this.#run.cluster.after(DRAIN_STEP_MS, () => drain(result, returnedMs));
    };
    this.#test.after(0, () => {
      void new Promise<Result>((resolve) => resolve(test(sim)))
        .then(finish)
        .catch((error: unknown) => this.#run.fail("test", error, TEST_HOST));
    });
  }

  /** Returns what the test is still waiting for, or `undefined` if it has returned. */
  awaited(): string | undefined {
    if (this.#hasReturned) return undefined;
    const nowMs = this.#run.cluster.nowMs();
    const failing = this.all.values().find(({ recoveredMs }) => recoveredMs > nowMs);
    if (failing)
      return `${failing.machine.name} has not recovered from ${String(failing.lastError)}`;
    const [call] = this.#unfinished;
    return call === undefined
      ? "the test function is still waiting, for a long delay, an event or real work such as import()"
      : `time ran out before ${call.text}`;
  }

  /** Returns the evidence of the run, which must be over. */
  evidence(): Evidence {
    this.faults?.addEvidence();
    for (const report of this.#partitionReports) report();
    return this.#run.evidence.summarize();
  }

  close(): void {
    for (const { process } of this.all.values()) process.end("power-cut");
    this.#test.end("power-cut");
  }

  /**
   * Returns whether the run can end. Programs, requests and timers continue for a while after the
   * test has returned, because they may still throw.
   */
  #hasDrained(returnedMs: number): boolean {
    const run = this.#run;
    const waitedMs = run.cluster.nowMs() - returnedMs;
    const hosts = [...this.all.values()];
    const programs = hosts.filter(({ url }) => url !== undefined);
    const clients = hosts.filter(({ url }) => url === undefined).map(({ process }) => process);
    const failed = [this.#test, ...clients].find(({ exitCode = 0 }) => exitCode !== 0);
    if (failed !== undefined)
      run.fail("exit_code", new Error("the test set process.exitCode"), failed.host.name);
    if (waitedMs < SETTLE_MS && programs.length > 0) return false;
    if (waitedMs < DRAIN_MS && ![this.#test, ...clients].every(({ isIdle }) => isIdle))
      return false;
    // The test may have a check that waits for the response, which must not be dropped silently.
    for (const { host, pending } of run.evidence.awaited) {
      if (pending!.sentMs > returnedMs + SETTLE_MS || waitedMs < DRAIN_MS) continue;
      if (waitedMs < DRAIN_MS_MAX) return false;
      const message = `the test returned before ${pending!.text} was answered; await or abort it`;
      run.fail("test", new Error(message), host);
    }
    return this.#haveRecovered(programs, returnedMs) || waitedMs >= DRAIN_MS_MAX;
  }

  /**
   * Returns whether every supervised program has stayed up after its last failure, and fails the run
   * if one keeps failing. A fault that the test has left in place is a good reason to keep failing.
   */
  #haveRecovered(programs: readonly ProgramHost[], returnedMs: number): boolean {
    if (this.#partitions.size > 0 || programs.some(({ isFaulted }) => isFaulted)) return true;
    for (const { failuresMs, lastError, machine } of programs)
      if (failuresMs.length >= CRASH_LOOP_COUNT && failuresMs.at(-1)! > returnedMs + RECOVERY_MS)
        this.#run.fail(NO_CRASH_LOOP, lastError, machine.name);
    return programs.every(({ recoveredMs }) => this.#run.cluster.nowMs() >= recoveredMs);
  }

  #createSimulation(): Simulation {
    const { cluster, seed } = this.#run;
    const methods: Omit<Simulation, "seed"> = {
      host: (name, file, options) => this.#addHost(name, file, options),
      redis: (name, options) => this.#addRedis(name, options),
      client: (name, main) => this.#runClient(name, main),
      import: <Module>(specifier: string | URL) =>
        importModule(currentProcess()!, String(specifier), callerUrl().href) as Promise<Module>,
      crash: (name) => this.#program(name).crash("sim.crash"),
      powerCut: (name) => this.#program(name).powerCut("sim.powerCut"),
      stop: (name) => this.#wait(`${name} had stopped`, (done) => this.#program(name).stop(done)),
      restart: (name, options = {}) => {
        const host = this.#program(name);
        checkOptions(options, { eraseDisk: ["boolean", "true or false"] });
        return this.#wait(`${name} had started`, (done) => host.start(done, options.eraseDisk));
      },
      pause: (name) => this.#host(name).pause("sim.pause"),
      resume: (name) => this.#host(name).resume(),
      processes: (name) =>
        this.#processes(name).map(({ pid, ppid, options: { argv, env } }) => ({
          pid,
          ppid,
          argv: [...argv],
          env: { ...env },
        })),
      kill: (name, pid, signal = "SIGKILL") => {
        checkValue("pid", pid, NUMBER);
        checkValue("signal", signal, SIGNAL);
        const target = this.#processes(name).find((each) => each.pid === pid);
        if (target !== undefined) sendSignal(target, signal);
        return target !== undefined;
      },
      partition: (...groups) => this.#partition(groups),
      resetConnections: (name, peer) => {
        for (const each of [name, peer ?? name]) this.#checkName(each);
        if (peer === name) throw new InvalidValueError("host and peer must be different hosts");
        const isPeer = (ip: string) => peer === undefined || ip === cluster.host(peer).ip;
        return resetConnections(this.#run, cluster.host(name), isPeer);
      },
      failover: (name, options = {}) => {
        checkOptions(options, { lagMs: DELAY });
        if (this.#host(name).canFailOver) return this.#host(name).failOver(options.lagMs);
        throw new InvalidValueError(`cannot fail over ${name}: it is not a host from sim.redis`);
      },
      setLatency: (latencyMs, from, to) => {
        for (const name of [from, to]) if (name !== undefined) this.#checkName(name);
        this.#latencies.push({ latencyMs: checkValue("latencyMs", latencyMs, DELAY), from, to });
        this.#run.note(
          TEST_HOST,
          `sets latency from ${from ?? "all"} to ${to ?? "all"}: ${latencyMs} ms`,
        );
      },
      heal: () => {
        for (const remove of this.#partitions) remove();
        if (this.#latencies.splice(0).length > 0) this.#run.note(TEST_HOST, "resets the latency");
      },
      setClockSkew: (name, skewMs) => {
        this.#host(name).machine.clockSkewMs = checkValue("skewMs", skewMs, NUMBER);
        this.#run.note(name, `has a clock skew of ${skewMs} ms`);
      },
      injectFaults: (options) => this.#injectFaults(options),
      sleep: (delayMs) => {
        checkValue("delayMs", delayMs, DELAY);
        return new Promise((resolve) => currentProcess()!.after(delayMs, resolve));
      },
      nowMs: cluster.nowMs,
      random: seededRandom(`${seed}:test`),
      note: (text) => currentProcess()!.note(text),
      count: (name, amount = 1) => {
        const total = this.counters.get(checkValue("name", name, ["string", "a string"])) ?? 0;
        this.counters.set(name, total + checkValue("amount", amount, NUMBER));
      },
      sometimes: (...args) => this.#declare(args),
    };
    const guarded = Object.entries(methods).map(([name, method]) => [
      name,
      (...args: never[]) => this.#call(name, () => Reflect.apply(method, undefined, args)),
    ]);
    return { ...(Object.fromEntries(guarded) as typeof methods), seed };
  }

  /** Calls a method. Misuse refuses the run, because a test's retry loop could swallow the error. */
  #call(name: string, method: () => unknown): unknown {
    try {
      if (currentProcess()?.run !== this.#run || this.#test.hasExited)
        throw new InvalidValueError(`sim.${name} was called outside its run`);
      const result = method();
      if (SCRIPTED_FAULTS.has(name))
        this.#run.evidence.faultsOf(`sim.${name}`).fired +=
          result === 0 || result === false ? 0 : 1;
      return result;
    } catch (error) {
      this.#run.fail(NO_ESCAPE, error, TEST_HOST);
      throw error;
    }
  }

  #declare([name, ...rest]: readonly unknown[]): ReturnType<Simulation["sometimes"]> {
    if (typeof name !== "string" || name === "" || rest.length > 0)
      throw new InvalidValueError(
        "sim.sometimes takes only the name of an event, and returns a function to call when it happens",
      );
    const { sometimes } = this.#run.evidence;
    if (!sometimes.has(name)) sometimes.set(name, false);
    return (...args) => {
      this.#call("sometimes", () => {
        // Both are truthy, so the event would count whatever their result is.
        if (typeof args[0] === "function" || args[0] instanceof Promise)
          throw new InvalidValueError(
            `the condition of "${name}" must not be a function or promise`,
          );
        if (args.length === 0 || args[0]) sometimes.set(name, true);
      });
    };
  }

  #addHost(name: string, file: string | URL, options: ProgramHostOptions = {}): Promise<void> {
    this.#checkNew(name);
    checkValue("file", file, ["string|object", "a path or URL", isPath]);
    checkOptions(options, HOST_OPTIONS);
    const base = callerUrl();
    const { env = {}, onOutput, readOnly = [] } = options;
    if ("TZ" in env && env["TZ"] !== outside(() => process.env["TZ"]))
      throw new InvalidValueError(
        "hosts share the real time zone; set TZ for the real process too",
      );
    const program = { url: resolveUrl(file, base) };
    const host = new ProgramHost(this.#run, name, program, {
      ...options,
      readOnly: readOnly.map((path) => resolveUrl(path, base)),
      ...(onOutput && { onOutput: (line) => this.#test.after(0, () => onOutput(line)) }),
    });
    this.all.set(name, host);
    return this.#wait(`${name} had started`, (done) => host.start(done));
  }

  #addRedis(name: string, options: RedisHostOptions = {}): Promise<void> {
    this.#checkNew(name);
    const program = redisProgram(options);
    const host = new ProgramHost(this.#run, name, program);
    this.redisVersion = program.version;
    this.#run.print(name, `runs ${program.version}`);
    this.all.set(name, host);
    return this.#wait(`${name} had started`, (done) => host.start(done));
  }

  #runClient<T>(name: string, main: () => T | Promise<T>): Promise<T> {
    checkValue("main", main, FUNCTION);
    if (!this.all.has(name) || this.all.get(name)!.url !== undefined) {
      this.#checkNew(name);
      this.all.set(
        name,
        outside(() => new ProgramHost(this.#run, name)),
      );
    }
    const call = { text: `the client ${name} had finished` };
    this.#unfinished.add(call);
    return new Promise<T>((resolve) => {
      const { process } = this.#host(name);
      const perform = async (): Promise<T> => {
        const endCall = this.#run.evidence.startCall(name);
        try {
          return bindToClient(process, await main());
        } catch (error) {
          if (!this.#run.throwers.has(error)) this.#run.throwers.set(error, name);
          throw error;
        } finally {
          endCall();
        }
      };
      process.after(0, () => resolve(perform()));
    }).finally(() => this.#unfinished.delete(call));
  }

  #injectFaults(options: InjectFaultsOptions): Promise<void> {
    const run = this.#run;
    const site = new Error("call site");
    return this.#wait("injectFaults had finished", (done) => {
      // Waiting a turn includes the clients that the caller starts right after this call.
      run.cluster.after(0, () => {
        try {
          if (this.faults !== undefined)
            throw new InvalidValueError("injectFaults can be called only once per run");
          this.faults = new SeededFaults(run, this.all, options, run.plan);
          this.faults.start(done);
        } catch (error) {
          const stack = site.stack!.replace(/.*/, () => String(error));
          run.fail(NO_ESCAPE, Object.assign(error as Error, { stack }), TEST_HOST);
        }
      });
    });
  }

  /** Returns a promise that resolves in a turn of the calling process, once `done` is called. */
  #wait(text: string, start: (done: () => void) => void): Promise<void> {
    const caller = currentProcess()!;
    const call = { text };
    const { promise, resolve } = Promise.withResolvers<void>();
    start(() => {
      caller.after(0, () => {
        this.#unfinished.delete(call);
        resolve();
      });
    });
    this.#unfinished.add(call);
    return promise;
  }

  #partition(groups: readonly (readonly string[])[]): () => void {
    const names = checkValue("groups", groups, GROUPS).flat();
    for (const name of names) this.#checkName(name);
    if (new Set(names).size < names.length)
      throw new InvalidValueError("a host must not appear twice in a partition");
    const sides = new Map(groups.flatMap((group, side) => group.map((name) => [name, side])));
    const sideOf = (name: string): number | undefined =>
      sides.get(name) ?? (groups.length === 1 && name !== TEST_HOST ? -1 : undefined);
    const { cluster, evidence } = this.#run;
    const outage = { kind: "sim.partition", fromMs: cluster.nowMs(), untilMs: Infinity };
    const stopWatching = evidence.watchClients(names.includes(TEST_HOST));
    let droppedCount = 0;
    const cancel = cluster.network.drop(({ from, to }) => {
      const source = sideOf(from);
      const target = sideOf(to);
      const isDropped = source !== undefined && target !== undefined && source !== target;
      if (isDropped) droppedCount += 1;
      return isDropped;
    });
    this.#partitionReports.push(() => {
      evidence.faultsOf(outage.kind).fired += droppedCount;
      evidence.addPackets(outage.kind, droppedCount);
      if (droppedCount > 0) evidence.outages.push(outage);
      evidence.require(
        droppedCount > 0,
        "sim.partition dropped no packet; send requests across it before it heals",
      );
      evidence.requireUnlessDeclared(
        droppedCount > 0 && stopWatching().length > 0,
        `no running client used the network during sim.partition; ${CLIENT_ADVICE}`,
      );
    });
    const text = [...groups.map((group) => group.join(", ")), "the rest"]
      .slice(0, Math.max(2, groups.length))
      .join(" | ");
    const remove = (): void => {
      cancel();
      outage.untilMs = Math.min(outage.untilMs, cluster.nowMs());
      stopWatching();
      if (this.#partitions.delete(remove)) this.#run.note(TEST_HOST, `heals ${text}`);
    };
    this.#run.note(TEST_HOST, `partitions ${text}`);
    this.#partitions.add(remove);
    return remove;
  }

  #checkNew(name: string): void {
    if (this.#run.cluster.hasHost(checkValue("name", name, HOST_NAME)))
      throw new InvalidValueError(`there is already a host called ${name}`);
  }

  #checkName(name: string): void {
    if (name !== TEST_HOST) this.#host(name);
  }

  #host(name: string): ProgramHost {
    const host = this.all.get(name);
    if (host !== undefined) return host;
    const known = [...this.all.keys()].join(", ") || "none";
    throw new InvalidValueError(`there is no host called ${name}; the hosts so far are: ${known}`);
  }

  #processes(name: string): ProgramProcess[] {
    return [...this.#program(name).process.processTable].filter(({ hasExited }) => !hasExited);
  }

  #program(name: string): ProgramHost {
    const host = this.#host(name);
    if (host.url !== undefined) return host;
    throw new InvalidValueError(`${name} is a client; only a program from sim.host can be ended`);
  }
}

function isPath(path: unknown): boolean {
  return typeof path === "string" || path instanceof URL;
}

function isArrayOf(value: unknown, isItem: (item: unknown) => boolean): value is unknown[] {
  return Array.isArray(value) && value.every(isItem);
}

function isString(value: unknown): boolean {
  return typeof value === "string";
}

function resolveUrl(path: string | URL, base: URL): URL {
  if (path instanceof URL || path.startsWith("file:")) return new URL(path);
  return pathToFileURL(resolvePath(fileURLToPath(new URL(".", base)), path));
}

/** Returns the URL of the file that called a method of {@linkcode Simulation}. */
function callerUrl(): URL {
  // oxlint-disable-next-line typescript/unbound-method
  const { prepareStackTrace, stackTraceLimit } = Error;
  const holder: { stack?: NodeJS.CallSite[] } = {};
  Object.assign(Error, {
    stackTraceLimit: 16,
    prepareStackTrace: (_: Error, sites: unknown) => sites,
  });
  Error.captureStackTrace(holder);
  const [own, ...files] = holder.stack!.map((site) => site.getFileName());
  Object.assign(Error, { prepareStackTrace, stackTraceLimit });
  const file = files.find(
    (each) => each && each !== own && (isAbsolute(each) || each.startsWith("file:")),
  );
  // Code from `node --eval` has no file, and resolves paths against the real working directory.
  return outside(() => (file?.startsWith("file:") ? new URL(file) : pathToFileURL(file ?? "eval")));
}
