/**
 * Seeded faults for the test of a program: draws a fault plan for its hosts and applies it.
 *
 * @module
 */
import { InvalidValueError } from "../../lib/errors.ts";
import { PASS } from "../../lib/faults/outcome.ts";
import { parsePlan } from "../../lib/faults/parse_plan.ts";
import {
  DELAY_MS_MAX,
  familyOf,
  type FaultPlan,
  isClockRule,
  isOutageRule,
  robotsInPlan,
  type Rule,
  RULE_DEFINITIONS,
  PROGRAM_RULE_KINDS,
  type RuleKind,
} from "../../lib/faults/plan.ts";
import type { RuleFields } from "../../lib/faults/rule_fields.ts";
import { formatDuration, pluralize } from "../../lib/format.ts";
import { checkOptions } from "../../lib/options.ts";
import { KeyedRandom, randomBelow, seededRandom } from "../../lib/random.ts";
import type { SimulatedHost } from "../cluster/simulated_host.ts";
import { type FaultTarget, PlannedFaults } from "../cluster/planned_faults.ts";
import type { InjectedFaults } from "../../lib/simulation/outcome.ts";
import { SwarmRandom } from "../../lib/simulation/swarm_random.ts";
import { drawRule, withRandomWindow } from "../../lib/simulation/swarm_rules.ts";
import { ScenarioFaults } from "../../lib/simulation/scenario_faults.ts";
import { CLIENT_ADVICE, type ClientActivity, type FaultOutage, TEST_HOST } from "./evidence.ts";
import type { ProgramContext, WriteMedium } from "./runtime/context.ts";

/** Options of `injectFaults`. */
export interface InjectFaultsOptions {
  /** Time in which faults begin. Delays, and by default outages, are drawn as fractions of it. */
  readonly durationMs: number;
  /**
   * Length of each crash, power cut, pause and partition, or a range `[min, max]` from which each rule
   * draws one. The fault phase is extended by the maximum, so that no outage is cut short. The rules
   * `crash-loop` and `flapping` keep their short periods.
   *
   * @default a random fraction of `durationMs`
   */
  readonly outageMs?: number | readonly [min: number, max: number];
  /**
   * Kinds of rules to draw from; see docs/robots/faults.md.
   *
   * @default crashes, power cuts, pauses, connection resets, partitions, loss, delays, duplicates and
   *   clock errors
   */
  readonly kinds?: readonly RuleKind[];
  /**
   * Hosts and clients whose processes and traffic are affected. Clients are never crashed, and of
   * the host `test` only the traffic is affected.
   *
   * @default all that exist, except `test`
   */
  readonly hosts?: readonly string[];
  /** Rules to apply instead of drawn ones. They name hosts, and their times count from the call. */
  readonly plan?: FaultPlan;
}

/** The controls of a host or client. */
export interface FaultableHost {
  readonly machine: SimulatedHost;
  /** The program's file, or `undefined` for a client. */
  readonly url: URL | undefined;
  /** Number of starts, stops, crashes and pauses. A fault is undone only if it was the last one. */
  readonly changeCount: number;
  readonly state: "running" | "paused" | "down";
  start(onStarted: () => void): void;
  /** @param kind The name of the fault in the report. */
  crash(kind: string): void;
  powerCut(kind: string): void;
  pause(kind: string): void;
  resume(): void;
  readonly canFailOver: boolean;
  failOver(): boolean;
}

/**
 * Default kinds, in groups that are drawn equally often. Real networks have checksums and real
 * disks keep their files, so corruption and `crash-amnesia` must be asked for.
 */
const GROUPS: readonly (readonly RuleKind[])[] = [
  ["crash", "power-cut", "crash-loop", "power-cut"],
  ["pause"],
  ["reset"],
  ["partition", "cut", "halves", "isolate", "one-way", "bridge", "flapping", "deaf", "mute"],
  ["loss", "burst-loss", "delay", "clog", "duplicate", "reorder", "clock-skew", "clock-jump"],
];

/** Few rules leave the program enough time to work between faults. */
const RULES_MAX = 4;

/** Time scales of a rule, as fractions of the fault phase. An outage lasts up to five times this. */
const PERIODS = [1 / 30, 1 / 12, 1 / 8, 1 / 6];

/** Minimum time between two trace lines about one rule and link, so that they bury no others. */
const NOTE_INTERVAL_MS = 1000;

/** A crash or reset may come this much earlier than planned, to interrupt a write. */
const EARLY_MS_MAX = 1000;

/** An early fault strikes at one of the first few steps of its host's writes. */
const WRITE_STEPS_MAX: Readonly<Record<WriteMedium, number>> = { disk: 12, network: 6 };

/** The writes that a crash or reset is aimed at, each equally often. `undefined` means none. */
const CRASH_AIMS = ["disk", "disk", "network", undefined] as const;
const RESET_AIMS = ["network", "network", undefined] as const;

/** The seeded faults of one run. */
export class SeededFaults {
  readonly #run: ProgramContext & { readonly seed: string };
  readonly #hosts: ReadonlyMap<string, FaultableHost>;
  /** Names of the affected hosts. */
  readonly #names: readonly string[];
  readonly #options: InjectFaultsOptions;
  readonly #faults: ScenarioFaults;
  /** Length of the fault phase, including the time for the last outage. */
  readonly #phaseMs: number;
  #firstFiredMs: number | undefined;
  #lastFiredMs = 0;
  /** The faults that came early, with the virtual time at which the plan will count them. */
  readonly #early: { readonly rule: number; readonly dueMs: number }[] = [];
  #startMs = 0;
  /** The clients that used the network during the fault phase, once that is over. */
  #clients: readonly ClientActivity[] = [];
  /** The partitions that have dropped a packet, by their rule and start. */
  readonly #partitions = new Map<string, FaultOutage>();
  /** Whether a packet was sent that a network fault could have hit. */
  #hadTarget = false;

  /**
   * @param hosts All hosts and clients but the test's.
   * @param replacement Rules to apply instead of all others, when shrinking or replaying.
   * @throws InvalidTypeError or InvalidValueError if a fault that `options` asks for cannot apply.
   */
  constructor(
    run: ProgramContext & { readonly seed: string },
    hosts: ReadonlyMap<string, FaultableHost>,
    options: InjectFaultsOptions,
    replacement: FaultPlan | undefined,
  ) {
    checkOptions(options, {
      durationMs: [
        "number",
        `a number from 100 to ${DELAY_MS_MAX}`,
        (ms: number) => ms >= 100 && ms <= DELAY_MS_MAX,
      ],
      outageMs: [
        "number|object",
        `an integer from 1 to ${DELAY_MS_MAX}, or a range [min, max] of such integers`,
        (value: unknown) =>
          Array.isArray(value)
            ? value.length === 2 && value.every(isOutageLength) && value[0]! <= value[1]!
            : isOutageLength(value),
      ],
      kinds: [
        "object",
        "an array of rule kinds, such as crash, pause, reset, partition, loss or clock-skew",
        (kinds: RuleKind[]) =>
          isNonEmptyArray(kinds) && kinds.every((kind) => PROGRAM_RULE_KINDS.includes(kind)),
      ],
      hosts: ["object", "an array of host names", isNonEmptyArray],
      plan: ["object", "a fault plan"],
    });
    const { durationMs, outageMs, kinds } = options;
    if (durationMs === undefined) throw new InvalidValueError("injectFaults needs a durationMs");
    const plan =
      options.plan === undefined ? undefined : parsePlan(options.plan, "plan", PROGRAM_RULE_KINDS);
    if (plan !== undefined && (kinds ?? options.hosts) !== undefined)
      throw new InvalidValueError("cannot use kinds or hosts with plan: its rules name their own");
    if (plan !== undefined && outageMs !== undefined)
      throw new InvalidValueError(
        "cannot use outageMs with plan: its rules have their own lengths",
      );
    if (outageMs !== undefined && kinds?.some(hasOutageLength) === false)
      throw new InvalidValueError(
        `cannot use outageMs with ${kinds.join(", ")}: it applies to kinds such as crash, pause and partition`,
      );
    if (plan?.rules.length === 0) throw new InvalidValueError("plan must have a rule");
    const named = [...(options.hosts ?? []), ...(plan === undefined ? [] : robotsInPlan(plan))];
    const unknown = named.find((name) => !run.cluster.hasHost(name));
    if (unknown !== undefined)
      throw new InvalidValueError(`cannot inject faults: there is no host called ${unknown}`);
    this.#run = run;
    this.#hosts = hosts;
    this.#phaseMs = durationMs + [outageMs ?? 0].flat().at(-1)!;
    this.#options = { ...options, ...(plan && { plan }) };
    this.#names = [...new Set([...(options.hosts ?? hosts.keys()), ...named])];
    for (const kind of kinds ?? []) this.#check({ kind });
    // The test's own faults are validated even if they are replaced.
    const own = plan
      ? { ...plan, rules: plan.rules.map((rule) => this.#aim(rule)) }
      : this.#draw(run.seed);
    this.#faults = new ScenarioFaults(
      { plan: replacement ?? own, seed: run.seed, faultsMs: this.#phaseMs },
      { ids: this.#names },
    );
  }

  /** Returns the plan, and how often each of its rules has fired. */
  outcome(): {
    readonly injected: InjectedFaults;
    readonly fired: readonly number[];
  } {
    const { plan, fired } = this.#faults.injector;
    const durationMs = this.#phaseMs;
    const startMs = this.#startMs;
    return { injected: { plan, durationMs, startMs, firstFiredMs: this.#firstFiredMs }, fired };
  }

  /** Counts the faults, and states what a pass requires. Call it at the end of the run. */
  addEvidence(): void {
    const { cluster, evidence } = this.#run;
    const { kinds, plan } = this.#options;
    for (const { rule, dueMs } of this.#early.splice(0))
      if (dueMs > cluster.nowMs()) this.#faults.recordFiring(rule);
    const { injector } = this.#faults;
    const { rules } = injector.plan;
    for (const [index, { kind }] of rules.entries()) {
      const count = injector.fired[index]!;
      evidence.faultsOf(kind).fired += count;
      if (["message", "partition"].includes(familyOf(kind)!)) evidence.addPackets(kind, count);
      if (kinds !== undefined) evidence.requestedKinds.add(kind);
    }
    evidence.outages.push(...this.#partitions.values());
    const advice = "send requests from sim.client while injectFaults runs, or try more seeds";
    for (const index of plan?.rules.keys() ?? [])
      evidence.require(injector.fired[index]! > 0, `plan.rules[${index}] never fired; ${advice}`);
    evidence.require(injector.fired.some(Boolean), `no seeded fault fired; ${advice}`);
    const fromMs = this.#firstFiredMs ?? Infinity;
    const untilMs = evidence.outages
      .filter((outage) => rules.some(({ kind }) => kind === outage.kind))
      .reduce((max, outage) => Math.max(max, outage.untilMs), this.#lastFiredMs);
    evidence.requireUnlessDeclared(
      this.#clients.some(({ firstMs, lastMs }) => firstMs <= untilMs && lastMs >= fromMs),
      `no running client used the network during the faults; ${CLIENT_ADVICE}`,
    );
    // Clients under faults ignore errors, so nothing else would reveal a wrong port or path.
    evidence.requireUnlessDeclared(
      this.#clients.some(({ host }) => !evidence.hasOnlyFailed(host)),
      "no request of a client succeeded; correct the requests, or declare what must happen with sim.sometimes",
    );
    if (kinds?.some((kind) => familyOf(kind) !== "process"))
      evidence.require(this.#hadTarget, `no traffic was exposed to network faults; ${advice}`);
  }

  /** Injects the faults, and calls `onHealed` once every host that they took down is up again. */
  start(onHealed: () => void): void {
    const run = this.#run;
    const faults = this.#faults;
    const { cluster } = run;
    const isExempt = (name: string): boolean => name === TEST_HOST && !this.#names.includes(name);
    const onFired = (): void => {
      this.#lastFiredMs = cluster.nowMs();
      this.#firstFiredMs ??= this.#lastFiredMs;
    };
    const exemptIp = isExempt(TEST_HOST) ? cluster.host(TEST_HOST).ip : undefined;
    const stopWatching = run.evidence.watchClients(!isExempt(TEST_HOST));
    const targets = this.#names.map(
      (name) => new HostTarget(run, cluster.host(name), this.#hosts.get(name), exemptIp, onFired),
    );
    const planned = new PlannedFaults(cluster, faults, targets);
    const notedMs = new Map<string, number>();
    const isAffected = (name: string): boolean => this.#options.hosts?.includes(name) ?? true;
    cluster.network.inject({
      decide: (from, to, nowMs, bytes) => {
        if (faults.healed || from === to || isExempt(from) || isExempt(to)) return PASS;
        if (!isAffected(from) && !isAffected(to)) return PASS;
        this.#hadTarget = true;
        const outcome = faults.injector.decide(from, to, planned.elapsedMs, bytes);
        if (outcome.kind === "pass") return outcome;
        onFired();
        const rule = outcome.kind === "deliver" ? outcome.firings[0]!.rule : outcome.rule;
        this.#recordPartition(rule, planned.elapsedMs);
        const verb = outcome.kind === "deliver" ? "disturbs" : "drops";
        const text = `fault ${rule + 1} (${faults.injector.plan.rules[rule]!.kind}) ${verb} packets to ${to}`;
        if (nowMs >= (notedMs.get(from + text) ?? -Infinity) + NOTE_INTERVAL_MS) {
          notedMs.set(from + text, nowMs);
          run.note(from, text);
        }
        return outcome;
      },
    });
    run.note(TEST_HOST, `injects faults for ${formatDuration(this.#phaseMs)}`);
    this.#startMs = cluster.nowMs();
    planned.start();
    // The clocks are set in steps, which would shift the window of a rule or miss a short one.
    for (const { afterMs, untilMs } of faults.injector.plan.rules.filter(isClockRule))
      for (const atMs of [afterMs, untilMs])
        if (atMs !== undefined) cluster.after(atMs, () => planned.setClocks(atMs));
    this.#aimAtWrites(targets, planned);
    cluster.after(this.#phaseMs, () => {
      this.#clients = stopWatching();
      run.note(TEST_HOST, "ends the faults");
      planned.heal();
      void Promise.all(targets.map((target) => target.recover())).then(onHealed);
    });
  }

  /** Records the partition, if any, that has dropped a packet. Each reshuffle begins a new one. */
  #recordPartition(index: number, elapsedMs: number): void {
    const rule: Rule & { everyMs?: number; forMs?: number } =
      this.#faults.injector.plan.rules[index]!;
    if (familyOf(rule.kind) !== "partition") return;
    const phaseMs = this.#phaseMs;
    const { kind, afterMs = 0, untilMs = phaseMs, everyMs = phaseMs, forMs = everyMs } = rule;
    const periodStartMs = everyMs * Math.floor(elapsedMs / everyMs);
    this.#partitions.set(`${index} ${periodStartMs}`, {
      kind,
      fromMs: this.#startMs + Math.max(periodStartMs, afterMs),
      untilMs: this.#startMs + Math.min(periodStartMs + forMs, untilMs, phaseMs),
    });
  }

  /**
   * A write takes a millisecond at most, so a fault at a random time would rarely interrupt one.
   * Most crashes, power cuts and resets therefore come early, if their host writes to its disk or to
   * the network shortly before they are due.
   */
  #aimAtWrites(targets: readonly HostTarget[], planned: PlannedFaults): void {
    const { scheduled, injector } = this.#faults;
    const armed = scheduled().flatMap(({ kind, rule, robot, atMs }) => {
      const random = seededRandom(`${this.#run.seed}:${kind}:${atMs}`);
      const aims = kind === "reset" ? RESET_AIMS : CRASH_AIMS;
      const medium = aims[randomBelow(random, aims.length)];
      if (kind === "pause" || kind === "failover" || medium === undefined) return [];
      const fromMs = Math.max(atMs - EARLY_MS_MAX, injector.plan.rules[rule]!.afterMs ?? 0);
      const steps = randomBelow(random, WRITE_STEPS_MAX[medium]);
      return [{ kind, rule, target: targets[robot]!, medium, fromMs, atMs, steps }];
    });
    const byHost = Map.groupBy(armed, ({ target }) => target.host);
    this.#run.faultAtWrite = (host, medium) => {
      const nowMs = planned.elapsedMs;
      const due = byHost
        .get(host)
        ?.find(
          (it) => it.medium === medium && it.steps >= 0 && it.fromMs <= nowMs && nowMs < it.atMs,
        );
      if (due === undefined || !due.target.isRunning || this.#faults.healed) return undefined;
      if (due.steps-- !== 0) return undefined;
      return () => {
        if (due.kind !== "reset")
          due.target.endEarly(due.kind === "power-cut" ? "powerCut" : "crash", due.kind);
        else if (!due.target.resetEarly()) return;
        this.#early.push({ rule: due.rule, dueMs: this.#startMs + due.atMs });
      };
    };
  }

  #draw(seed: string): FaultPlan {
    const { durationMs, outageMs, kinds } = this.#options;
    const groups = (kinds === undefined ? GROUPS : Map.groupBy(kinds, familyOf).values().toArray())
      .map((group) => group.filter((kind) => this.#problemOf({ kind }) === undefined))
      .filter((group) => group.length > 0);
    if (groups.length === 0)
      throw new InvalidValueError("cannot inject faults: start the hosts and clients first");
    const draws = new KeyedRandom(`${seed}:faults`);
    draws.select(0);
    const choice = new SwarmRandom(draws, 0, 0, 0);
    const rules = Array.from({ length: choice.integer(2, RULES_MAX) }, () => {
      const kind = choice.pick(choice.pick(groups));
      // Power cuts are drawn about three times as far apart as crashes, and would rarely fire.
      const periodMs = (durationMs * choice.pick(PERIODS)) / (kind === "power-cut" ? 3 : 1);
      const random = new SwarmRandom(
        draws,
        this.#victimsOf(kind),
        periodMs,
        Math.floor(durationMs),
      );
      const rule = drawRule(kind, random);
      Reflect.deleteProperty(rule, "carrying");
      // Most drawn stalls are too short to outlast a timeout or a lease.
      if ("forMs" in rule && random.chance(0.5))
        Object.assign(rule, { forMs: Math.ceil(0.8 * rule.everyMs) });
      const hasWindow = familyOf(kind) === "partition" || random.chance(0.5);
      const timed = hasWindow ? withRandomWindow(rule, random) : rule;
      return this.#aim(outageMs === undefined ? timed : withOutageLength(timed, outageMs, random));
    });
    return parsePlan({ rules }, "plan", PROGRAM_RULE_KINDS);
  }

  /** Validates a rule, and makes a process or reset rule name the hosts that it can hit. */
  #aim(rule: Rule): Rule {
    this.#check(rule);
    if (!["process", "connection"].includes(familyOf(rule.kind)!) || "robots" in rule) return rule;
    return { ...rule, robots: this.#victimsOf(rule.kind) } as Rule;
  }

  #check(rule: Pick<Rule, "kind">): void {
    const problem = this.#problemOf(rule);
    if (problem !== undefined)
      throw new InvalidValueError(`cannot inject ${rule.kind}: ${problem}`);
  }

  /** Returns why a rule, or any rule of a kind, could never fire. */
  #problemOf(
    rule: Pick<Rule, "kind"> & { afterMs?: number; robots?: readonly string[] },
  ): string | undefined {
    const { kind, afterMs = 0, robots = [] } = rule;
    const victims = this.#victimsOf(kind);
    if (afterMs >= this.#options.durationMs) return "the rule starts after durationMs";
    if ("carrying" in rule) return "packets cannot be selected by what they carry";
    if (kind === "failover" || isOutageRule(rule as Rule) || isClockRule(rule as Rule)) {
      if (victims.length > 0 && robots.every((name) => victims.includes(name))) return undefined;
      if (kind === "failover") return "it applies only to hosts from sim.redis";
      return `it applies only to ${kind === "pause" ? "hosts and clients" : "programs from sim.host"}`;
    }
    if (familyOf(kind) === "process" || familyOf(kind) === "store")
      return "it applies only to robots";
    const { robots: field }: RuleFields = RULE_DEFINITIONS[kind].fields;
    const countMin = (field?.takes === "robots" && field.distinctMin) || (kind === "cut" ? 2 : 1);
    if (victims.length >= countMin && new Set([...victims, ...this.#hosts.keys()]).size > 1)
      return undefined;
    return `it needs ${Math.max(2, countMin)} hosts or clients; the test's own traffic is exempt, so send requests from sim.client`;
  }

  #victimsOf(kind: RuleKind): readonly string[] {
    if (kind === "failover")
      return this.#names.filter((name) => this.#hosts.get(name)?.canFailOver);
    if (familyOf(kind) !== "process") return this.#names;
    // The clocks of clients stay true, because tests measure time with them.
    return this.#names.filter((name) =>
      kind === "pause" ? this.#hosts.has(name) : this.#hosts.get(name)?.url,
    );
  }
}

/** Resets a host's connections to the addresses that `matches` accepts, and returns their number. */
export function resetConnections(
  run: ProgramContext,
  host: SimulatedHost,
  matches: (ip: string) => boolean,
): number {
  const count = host.tcp.resetConnections(matches);
  if (count > 0) run.note(host.name, `has ${pluralize(count, "connection")} reset`);
  return count;
}

export function eraseDisk(run: ProgramContext, host: SimulatedHost): void {
  run.note(host.name, "loses its files");
  host.disk.wipe();
}

type HostFault = "crash" | "powerCut" | "pause";

/** Applies process faults to one host, and remembers what it must undo. */
class HostTarget implements FaultTarget {
  readonly host: SimulatedHost;
  readonly storage = { erase: (): void => eraseDisk(this.#run, this.host) };
  readonly #run: ProgramContext;
  readonly #program: FaultableHost | undefined;
  readonly #onFired: () => void;
  /** The host's `changeCount` after the last fault. */
  #faultedAt: number | undefined;
  /** The last fault, if it came early and its scheduled time is yet to come. */
  #early: HostFault | undefined;
  /** Number of resets that came early, and whose scheduled times are yet to come. */
  #earlyResetCount = 0;
  readonly #exemptIp: string | undefined;
  #started: Promise<void> | undefined;
  #clockErrorMs = 0;

  /**
   * @param program `undefined` for the test's host, whose process no rule names.
   * @param exemptIp The address of the test's host, if its traffic is exempt.
   */
  constructor(
    run: ProgramContext,
    host: SimulatedHost,
    program: FaultableHost | undefined,
    exemptIp: string | undefined,
    onFired: () => void,
  ) {
    this.#run = run;
    this.host = host;
    this.#program = program;
    this.#exemptIp = exemptIp;
    this.#onFired = onFired;
  }

  get generation(): number {
    return this.#program!.changeCount;
  }

  get hasProcess(): boolean {
    if (this.#early !== undefined && this.#faultedAt === this.generation) return true;
    return this.#program?.url !== undefined && this.#program.state !== "down";
  }

  get isRunning(): boolean {
    return this.#program?.state === "running";
  }

  start(): void {
    this.#started = new Promise((resolve) => this.#program!.start(resolve));
  }

  kill(kind: string): void {
    this.#apply("crash", kind);
  }

  powerCut(): void {
    this.#apply("powerCut", "power-cut");
  }

  /** Applies a fault ahead of the plan, which still finds the process and arranges its restart. */
  endEarly(fault: HostFault, kind: string): void {
    this.#apply(fault, kind);
    this.#early = fault;
  }

  pause(): void {
    this.#apply("pause", "pause");
  }

  resume(): void {
    this.#program!.resume();
  }

  failOver(): boolean {
    const hasFired = this.#program!.failOver();
    if (hasFired) this.#onFired();
    return hasFired;
  }

  resetConnections(): boolean {
    if (this.#earlyResetCount === 0) return this.#reset();
    this.#earlyResetCount -= 1;
    return true;
  }

  /** Applies a reset ahead of the plan, which still counts it. Returns whether it hit a connection. */
  resetEarly(): boolean {
    const hasHit = this.#reset();
    if (hasHit) this.#earlyResetCount += 1;
    return hasHit;
  }

  setClockError(errorMs: number): void {
    if (errorMs === this.#clockErrorMs) return;
    this.host.clockSkewMs += errorMs - this.#clockErrorMs;
    this.#clockErrorMs = errorMs;
    this.#onFired();
    this.#run.note(this.host.name, `has a clock skew of ${this.host.clockSkewMs} ms`);
  }

  /** Undoes the last fault, and resolves once the program has started. */
  async recover(): Promise<void> {
    if (this.#faultedAt === undefined) return;
    if (this.#faultedAt === this.generation)
      this[this.#program!.state === "down" ? "start" : "resume"]();
    await this.#started;
  }

  #apply(fault: HostFault, kind: string): void {
    this.#onFired();
    if (fault !== this.#early || this.#faultedAt !== this.generation) this.#program![fault](kind);
    this.#early = undefined;
    this.#faultedAt = this.generation;
  }

  #reset(): boolean {
    const count = resetConnections(this.#run, this.host, (ip) => ip !== this.#exemptIp);
    if (count > 0) this.#onFired();
    return count > 0;
  }
}

/** Returns whether the option `outageMs` applies to a kind of rule. */
function hasOutageLength(kind: RuleKind): boolean {
  if (kind === "crash-loop" || kind === "flapping") return false;
  return familyOf(kind) === "partition" || isOutageRule({ kind } as Rule);
}

/** Gives the outages of a drawn rule a length from `outageMs`. All faults begin within `phaseMs`. */
function withOutageLength(
  rule: Rule,
  outageMs: number | readonly number[],
  random: SwarmRandom,
): Rule {
  const { afterMs = 0, untilMs = random.phaseMs } = rule;
  if (!hasOutageLength(rule.kind)) return { ...rule, untilMs };
  const range = [outageMs].flat();
  const lengthMs = random.integer(range[0]!, range.at(-1)!);
  const { everyMs, ...rest } = rule as Rule & { readonly everyMs?: number };
  if (familyOf(rule.kind) === "partition") return { ...rest, untilMs: afterMs + lengthMs } as Rule;
  return {
    ...rest,
    [rule.kind === "pause" ? "forMs" : "downMs"]: lengthMs,
    // Hosts get time to work between outages, but the window always holds one.
    everyMs: Math.min(Math.max(everyMs!, 2 * lengthMs), untilMs - afterMs),
    untilMs,
  } as Rule;
}

function isOutageLength(ms: unknown): ms is number {
  return Number.isInteger(ms) && Number(ms) >= 1 && Number(ms) <= DELAY_MS_MAX;
}

function isNonEmptyArray(value: unknown): boolean {
  return Array.isArray(value) && value.length > 0;
}
