/**
 * Draws a deployment of the main job, and the faults that hit it, from a seed.
 *
 * @module
 */
import type { RuleKind } from "../../../lib/faults/plan.ts";
import { type Random, randomBelow } from "../../../lib/random.ts";

export const SECRET = "the quick brown fox jumps over the lazy dog";
export const COORDINATOR = "coordinator";
export const REDIS = "redis";

/** The log events at which an incident can strike, and the time at which the secret is distributed. */
const PHASES = ["distributing", "robot-spawned", "robot-joined", "winner", "written"] as const;

export type Phase = (typeof PHASES)[number];

const INCIDENT_KINDS = [
  "kill-robot",
  "freeze-robot",
  "kill-command",
  "stop-command",
  "freeze-command",
  "power-cut",
  "isolate",
  "isolate-coordinator",
  "reset-connections",
  "restart-redis",
] as const;

/** A fault that is aimed at a phase of the run, which faults at random times would rarely hit. */
export interface Incident {
  readonly kind: (typeof INCIDENT_KINDS)[number] | "restart-redis-during-stall";
  readonly phase: Phase;
  /** The time after the first event of the phase. */
  readonly delayMs: number;
  readonly forMs: number;
}

export interface JobScenario {
  /** The machines that run `hearsay host`. */
  readonly hosts: readonly string[];
  /** The number of robot processes, and how many of them the coordinator's machine may run. */
  readonly groupCount: number;
  readonly hostedGroupCount: number;
  readonly robotsPerProcess: number;
  readonly quietMs: number;
  /** Further options of `hearsay run`. */
  readonly flags: readonly string[];
  /** The time from a machine's boot to the start of its command. @default 0 */
  readonly startDelaysMs: Readonly<Record<string, number>>;
  /** The one-way latency between Redis and each machine that has a slow link. */
  readonly latenciesMs: Readonly<Record<string, number>>;
  readonly redisConfig: Readonly<Record<string, string | number>>;
  /** Whether a coordinator that dies is started again, and the hosts wait for further runs. */
  readonly isCoordinatorReplaced: boolean;
  readonly incidents: readonly Incident[];
  readonly faults: {
    readonly afterMs: number;
    readonly durationMs: number;
    readonly hosts: readonly string[];
    readonly kinds?: readonly RuleKind[];
  };
}

/** The faults of a run stay shorter together than the 30 s for which its steps wait for Redis. */
const FAULTS_MS_MAX = 12_000;
const INCIDENT_MS_MAX = 6000;

/** The longest stall that a host's robots must survive. It is well below the lease of 3 s. */
const HARMLESS_STALL_MS_MAX = 1500;

/** Draws a scenario. Three in five concentrate on a weak spot, which a random mix rarely reaches. */
export function drawScenario(random: Random): JobScenario {
  const focus = pick(random, [
    drawMix,
    drawMix,
    drawFrozenRobot,
    drawHarmlessFaults,
    drawTroubledEnding,
  ]);
  const scenario = focus(random);
  return { ...scenario, redisConfig: { ...scenario.redisConfig, hz: pick(random, [10, 100]) } };
}

/** Draws any deployment with any faults. */
function drawMix(random: Random): JobScenario {
  const upTo = (max: number): number => randomBelow(random, max + 1);
  const isCoordinatorReplaced = random() < 0.4;
  const hosts = ["a", "b", "c"].slice(0, pick(random, [2, 2, 3]));
  const machines = [COORDINATOR, ...hosts];
  const drawIncident = (): Incident => {
    const kind = pick(random, INCIDENT_KINDS);
    const phase = pick(random, kind.endsWith("-robot") ? PHASES.slice(1, -1) : PHASES);
    return { kind, phase, delayMs: drawDelayMs(random), forMs: upTo(INCIDENT_MS_MAX) };
  };
  const slow = machines.filter(() => random() < 0.3);
  return {
    hosts,
    groupCount: 2 + upTo(2),
    robotsPerProcess: pick(random, [1, 1, 1, 3]),
    hostedGroupCount: pick(random, [0, 0, 1]),
    // A long quiet period keeps the robots running after the faults, where their recovery shows.
    quietMs: pick(random, [300, 1000, 1000, 5000, 30_000]),
    flags: [
      ["--copies", pick(random, ["1", "2"]), "--gossip-interval", pick(random, ["200ms", "500ms"])],
      random() < 0.3 ? ["--wait-for-all"] : [],
      random() < 0.5 ? ["--show-secret"] : [],
    ].flat(),
    isCoordinatorReplaced,
    // A host that joins late makes the others give up robots.
    startDelaysMs: Object.fromEntries(machines.map((name) => [name, upTo(2000)])),
    latenciesMs: Object.fromEntries(slow.map((name) => [name, 20 + upTo(130)])),
    redisConfig: pick(random, [{}, {}, { appendfsync: "everysec" }, { appendonly: "no" }]),
    incidents: Array.from({ length: 1 + upTo(2) }, drawIncident),
    faults: {
      afterMs: upTo(4000),
      durationMs: 1000 + upTo(FAULTS_MS_MAX - 1000),
      hosts: [REDIS, ...(isCoordinatorReplaced ? machines : hosts)],
    },
  };
}

/** Adds a robot that freezes so early in a long run that the end of the run cannot remove it in time. */
function drawFrozenRobot(random: Random): JobScenario {
  const mix = drawMix(random);
  const incident: Incident = {
    kind: "freeze-robot",
    phase: pick(random, ["robot-spawned", "robot-joined"]),
    delayMs: drawDelayMs(random),
    forMs: 0,
  };
  return { ...mix, quietMs: 30_000, incidents: [incident, ...mix.incidents.slice(1)] };
}

/** Draws faults that are no reason to restart a robot, so that any restart is a bug. */
function drawHarmlessFaults(random: Random): JobScenario {
  const mix = drawMix(random);
  const incidents = [4000, 9000].map((fromMs): Incident => ({
    kind: "restart-redis-during-stall",
    phase: "robot-joined",
    delayMs: fromMs + randomBelow(random, 1000),
    forMs: randomBelow(random, HARMLESS_STALL_MS_MAX),
  }));
  return {
    ...mix,
    hostedGroupCount: 0,
    quietMs: 20_000,
    isCoordinatorReplaced: false,
    startDelaysMs: { [COORDINATOR]: 1500 },
    latenciesMs: Object.fromEntries(
      Object.entries(mix.latenciesMs).map(([name, ms]) => [name, ms / 3]),
    ),
    redisConfig: { appendonly: "no" },
    incidents,
    faults: { ...mix.faults, afterMs: 16_000, hosts: [REDIS], kinds: ["crash", "pause", "reset"] },
  };
}

/** Draws a distant coordinator that loses Redis within the few round trips in which the run ends. */
function drawTroubledEnding(random: Random): JobScenario {
  const mix = drawMix(random);
  const latencyMs = 50 + randomBelow(random, 100);
  const incident: Incident = {
    kind: pick(random, ["isolate-coordinator", "restart-redis"]),
    phase: "written",
    delayMs: latencyMs + randomBelow(random, 3 * latencyMs),
    forMs: 5000 + randomBelow(random, INCIDENT_MS_MAX),
  };
  return {
    ...mix,
    // The coordinator must have finished its slow start, and be polling, when the run ends.
    quietMs: 5000,
    hostedGroupCount: 0,
    faults: { ...mix.faults, durationMs: 1000 },
    latenciesMs: { [COORDINATOR]: latencyMs },
    incidents: [incident],
  };
}

/** Draws the time from a phase to its incident. Most are short, because most phases are. */
function drawDelayMs(random: Random): number {
  return Math.floor(2000 * random() ** 3);
}

/** Returns the arguments of `hearsay` on each machine. */
export function commandsOf(scenario: JobScenario): Map<string, string[]> {
  const { groupCount, robotsPerProcess, hostedGroupCount, isCoordinatorReplaced } = scenario;
  // A replacement reads the deadline from the clock of Redis, which faults can set hours ahead.
  const timeout = isCoordinatorReplaced ? "24h" : "10m";
  const common = ["--redis", `redis://${REDIS}`, "--log-level", "debug"];
  const run = [
    ["run", "--run", "job", "--json", "--secret", SECRET, "--out", "out.txt", "--wait", "10m"],
    ["--robots", groupCount * robotsPerProcess, "--robots-per-process", robotsPerProcess],
    ["--hosted", hostedGroupCount * robotsPerProcess, "--quiet-period", `${scenario.quietMs}ms`],
    // The default limit leaves too little time for several restarts within a long quiet period.
    scenario.quietMs > 10_000 ? ["--timeout", timeout] : [],
    [...scenario.flags, ...(isCoordinatorReplaced ? ["--again"] : []), ...common],
  ];
  const host = [
    "host",
    "job",
    ...(isCoordinatorReplaced ? ["--repeat"] : ["--wait", "10m"]),
    ...common,
  ];
  return new Map([
    [COORDINATOR, run.flat().map(String)],
    ...scenario.hosts.map((name) => [name, host] as const),
  ]);
}

/** Returns whether Redis keeps every acknowledged write through every fault. */
export function isRedisDurable({ redisConfig }: JobScenario): boolean {
  return !("appendonly" in redisConfig || "appendfsync" in redisConfig);
}

export function pick<T>(random: Random, items: readonly T[]): T {
  return items[randomBelow(random, items.length)]!;
}
