/**
 * Draws a deployment of the robots, and the faults that hit it, from a seed.
 *
 * @module
 */
import type { RuleKind } from "../../../lib/faults/plan.ts";
import { type Random, randomBelow } from "../../../lib/random.ts";

export const SECRET = "the quick brown fox jumps over the lazy dog";
export const RUN = "demo";
export const COORDINATOR = "coordinator";
export const REDIS = "redis";

/** Redis requires it if the secret is hidden, because the run would otherwise be refused. */
export const REDIS_PASSWORD = "password";

/** The log events at which an incident can strike, and the time at which the secret is distributed. */
const PHASES = ["distributing", "robot-spawned", "robot-joined", "winner", "written"] as const;

/** The further phases begin with the machines, an exit, a later attempt, or another incident. */
export type Phase =
  | (typeof PHASES)[number]
  | "boot"
  | "command-exited"
  | "next-attempt"
  | "restart-redis"
  | "failover"
  | UserAction;

/** The ways in which a user ends a run. */
export type UserAction = "ctrl-c" | "stop";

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
  readonly kind:
    | (typeof INCIDENT_KINDS)[number]
    | "stall-redis-and-host"
    | "kill-coordinator"
    | "failover"
    | UserAction;
  readonly phase: Phase;
  /** The time after the first event of the phase. */
  readonly delayMs: number;
  readonly forMs: number;
}

export interface JobScenario {
  /** The origin of the commands. Compose has no machine for the coordinator. */
  readonly platform: "shell" | "compose" | "kubernetes";
  /** The machines that run `hearsay host`. */
  readonly hosts: readonly string[];
  /** The number of robot processes, and how many of them the coordinator's machine may run. */
  readonly groupCount: number;
  readonly hostedGroupCount: number;
  readonly robotsPerProcess: number;
  readonly quietMs: number;
  readonly isSecretHidden: boolean;
  /** The robots that crash for good, and when. Only the first process has no survivor. */
  readonly crashStop?: { readonly robots: readonly string[]; readonly afterMs: number };
  /** The length of a run that has an observer, and so no secret or quiet period. */
  readonly observedRounds?: number;
  /** Whether the observer is done in that round, although the run could last a second longer. */
  readonly isDoneEarly?: boolean;
  /** How an observed run gets its {@linkcode OBSERVED_WORDS} words, if it has any. */
  readonly observedWords?: "at-once" | "stream";
  /** Further variables for `hearsay run`. */
  readonly settings: Readonly<Record<string, string>>;
  /** The time from a machine's boot to the start of its command. @default 0 */
  readonly startDelaysMs: Readonly<Record<string, number>>;
  /** The one-way latency between Redis and each machine that has a slow link. */
  readonly latenciesMs: Readonly<Record<string, number>>;
  readonly redisConfig: Readonly<Record<string, string | number>>;
  /** Whether a coordinator that dies is replaced. */
  readonly isCoordinatorReplaced: boolean;
  readonly incidents: readonly Incident[];
  readonly faults: {
    readonly afterMs: number;
    readonly durationMs: number;
    readonly hosts: readonly string[];
    readonly kinds?: readonly RuleKind[];
  };
}

/** A function that draws one family of scenarios. */
export type Focus = (random: Random) => JobScenario;

export const OBSERVED_WORDS = 6;

/** The faults of a run stay shorter together than the 30 s for which its steps wait for Redis. */
const FAULTS_MS_MAX = 12_000;
const INCIDENT_MS_MAX = 6000;

/** The longest stall that a host's robots must survive. It is well below the lease of 3 s. */
const HARMLESS_STALL_MS_MAX = 1500;

/** Draws a scenario. Most concentrate on a weak spot, which a random mix rarely reaches. */
export function drawScenario(random: Random, focus?: Focus): JobScenario {
  const mayBeObserved = focus === undefined;
  focus ??= pick<Focus>(random, [
    drawMix,
    drawMix,
    drawMix,
    () => pick(random, [drawFrozenRobot, drawFailedStart])(random),
    drawHarmlessFaults,
    drawTroubledEnding,
    drawLostWin,
    drawObserved,
    drawLostAttempts,
    drawFailovers,
    drawSingleFailover,
    drawUserAction,
    drawUserAction,
  ]);
  const drawn = focus(random);
  // Compression would hide words from the observer.
  const redisConfig = { hz: pick(random, [10, 100]), rdbcompression: "no" };
  const crashing = random() < 0.25 ? withCrashStop(drawn, random) : drawn;
  const observed = mayBeObserved && random() < 0.2 ? withObserver(crashing) : crashing;
  const scenario = observed.observedRounds ? withObservedWords(observed, random) : observed;
  return { ...scenario, redisConfig: { ...redisConfig, ...scenario.redisConfig } };
}

/** Draws an incident in the middle of an observation. Most others strike before or after it. */
export function drawObserved(
  random: Random,
  kind = pick<Incident["kind"]>(random, [
    ...INCIDENT_KINDS,
    "freeze-robot",
    "kill-coordinator",
    "kill-coordinator",
  ]),
): JobScenario {
  const mix = drawMix(
    random,
    kind === "kill-coordinator" ? pick(random, ["compose", "kubernetes"]) : undefined,
  );
  const delayMs = 3000 + randomBelow(random, 3000);
  const incident: Incident = {
    kind,
    phase: "robot-joined",
    delayMs,
    forMs: randomBelow(random, INCIDENT_MS_MAX),
  };
  return withObserver({ ...mix, quietMs: 8000, incidents: [incident, ...mix.incidents.slice(2)] });
}

/** Draws a robot that is frozen from before time zero until an observed stream has ended. */
export function drawFrozenStream(random: Random): JobScenario {
  return {
    ...drawObserved(random, "freeze-robot"),
    // A stream needs two survivors, and one process may crash for good.
    hosts: ["a", "b", "c"],
    groupCount: 3,
    observedWords: "stream",
    observedRounds: 20,
    isDoneEarly: false,
    settings: { HEARSAY_GOSSIP_INTERVAL: "200ms" },
    startDelaysMs: {},
    latenciesMs: {},
    incidents: [{ kind: "freeze-robot", phase: "robot-joined", delayMs: 100, forMs: 6000 }],
    faults: { afterMs: 0, durationMs: 1000, hosts: [REDIS], kinds: ["pause", "reset"] },
  };
}

/** Replaces the quiet period with an observation that is as long, and outlasts any permanent crash. */
function withObserver(scenario: JobScenario): JobScenario {
  const interval = scenario.settings["HEARSAY_GOSSIP_INTERVAL"]!;
  const observedRounds = Math.max(scenario.quietMs, 4000) / parseInt(interval, 10);
  return {
    ...scenario,
    observedRounds,
    isSecretHidden: false,
    settings: { HEARSAY_GOSSIP_INTERVAL: interval },
  };
}

/** Draws the words of an observed run, and the way in which it ends, unless a focus has. */
function withObservedWords(scenario: JobScenario, random: Random): JobScenario {
  const { groupCount, robotsPerProcess, crashStop } = scenario;
  const survivors = groupCount * robotsPerProcess - (crashStop?.robots.length ?? 0);
  const isDoneEarly = random() < 0.4;
  const observedWords = pick(random, [undefined, "at-once", "stream", "stream"] as const);
  // A stream needs a robot to deliver to.
  return { isDoneEarly, ...(observedWords && survivors > 1 && { observedWords }), ...scenario };
}

/** Draws any deployment with permanent crashes. */
export function drawCrashStop(random: Random, platform?: JobScenario["platform"]): JobScenario {
  return withCrashStop(drawMix(random, platform), random);
}

/** Lets the first process crash for good and, if robots are grouped, a part of the second. */
function withCrashStop(scenario: JobScenario, random: Random): JobScenario {
  const { robotsPerProcess } = scenario;
  const length = robotsPerProcess + randomBelow(random, robotsPerProcess);
  const robots = Array.from({ length }, (_, index) => `r${index + 1}`);
  return { ...scenario, crashStop: { robots, afterMs: pick(random, [0, 0, 500, 3000]) } };
}

/** Draws any deployment with any faults. */
function drawMix(
  random: Random,
  platform = pick<JobScenario["platform"]>(random, ["shell", "shell", "compose", "kubernetes"]),
): JobScenario {
  const upTo = (max: number): number => randomBelow(random, max + 1);
  const isCoordinatorReplaced = platform !== "shell" || random() < 0.25;
  const hosts = ["a", "b", "c"].slice(0, pick(random, [2, 2, 3]));
  const machines = platform === "compose" ? hosts : [COORDINATOR, ...hosts];
  const drawIncident = (): Incident => {
    const kind = pick(random, INCIDENT_KINDS);
    const phase = pick(random, kind.endsWith("-robot") ? PHASES.slice(1, -1) : PHASES);
    return { kind, phase, delayMs: drawDelayMs(random), forMs: upTo(INCIDENT_MS_MAX) };
  };
  const slow = machines.filter(() => random() < 0.3);
  return {
    platform,
    hosts,
    groupCount: platform === "compose" ? hosts.length : 2 + upTo(2),
    robotsPerProcess: pick(random, [1, 1, 1, 3]),
    hostedGroupCount: pick(random, [0, 0, 1]),
    // A long quiet period keeps the robots running after the faults, where their recovery shows.
    quietMs: pick(random, [300, 1000, 1000, 5000, 30_000]),
    isSecretHidden: random() < 0.7,
    settings: {
      HEARSAY_COPIES: pick(random, ["1", "2"]),
      HEARSAY_GOSSIP_INTERVAL: pick(random, ["200ms", "500ms"]),
      ...(random() < 0.3 && { HEARSAY_WAIT_FOR_ALL: "1" }),
    },
    isCoordinatorReplaced,
    // A host that joins late makes the others give up robots.
    startDelaysMs: Object.fromEntries(machines.map((name) => [name, upTo(2000)])),
    latenciesMs: Object.fromEntries(slow.map((name) => [name, 20 + upTo(130)])),
    // Kubernetes can use any Redis, but the containers of Compose elect a coordinator only with its own.
    redisConfig:
      platform === "compose"
        ? { appendonly: "no", hz: 100 }
        : pick(random, [{}, { appendfsync: "everysec" }, { appendonly: "no" }]),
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

/** Draws a single failed start in a long run, which is no reason for its host to get fewer robots. */
function drawFailedStart(random: Random): JobScenario {
  const mix = drawMix(random);
  return {
    ...mix,
    quietMs: 30_000,
    hostedGroupCount: 0,
    faults: { ...mix.faults, afterMs: 0, durationMs: 1000 },
    incidents: [{ kind: "kill-robot", phase: "robot-spawned", delayMs: 0, forMs: 0 }],
  };
}

/** Draws faults that are no reason to restart a robot, so that any restart is a bug. */
function drawHarmlessFaults(random: Random): JobScenario {
  const mix = drawMix(random, "shell");
  const incidents = [4000, 12_000].map((fromMs): Incident => ({
    kind: "stall-redis-and-host",
    phase: "robot-joined",
    delayMs: fromMs + randomBelow(random, 1000),
    forMs: randomBelow(random, HARMLESS_STALL_MS_MAX),
  }));
  return {
    ...mix,
    hostedGroupCount: 0,
    quietMs: 25_000,
    isCoordinatorReplaced: false,
    startDelaysMs: { [COORDINATOR]: 1500 },
    latenciesMs: Object.fromEntries(
      Object.entries(mix.latenciesMs).map(([name, ms]) => [name, ms / 3]),
    ),
    incidents,
    faults: { ...mix.faults, afterMs: 22_000, hosts: [REDIS], kinds: ["pause", "reset"] },
  };
}

/** Draws a distant coordinator that loses Redis within the few round trips in which the run ends. */
function drawTroubledEnding(random: Random): JobScenario {
  const mix = drawMix(random, pick(random, ["shell", "kubernetes"]));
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

/**
 * Draws a distant coordinator that is still starting its own host, and so is not polling yet, when
 * the other hosts' robots begin to gossip.
 */
export function drawSlowStart(random: Random, ...incidents: Incident[]): JobScenario {
  return {
    ...drawMix(random, "shell"),
    hosts: ["a", "b"],
    groupCount: 2,
    hostedGroupCount: 1,
    quietMs: 300,
    settings: { HEARSAY_COPIES: "2", HEARSAY_GOSSIP_INTERVAL: "200ms" },
    isCoordinatorReplaced: false,
    latenciesMs: { [COORDINATOR]: 150 },
    redisConfig: { appendonly: "no" },
    faults: { afterMs: 0, durationMs: 1000, hosts: [REDIS], kinds: ["pause", "reset"] },
    incidents,
  };
}

/** Draws a Redis that loses its data just after the write, which the coordinator has not seen. */
function drawLostWin(random: Random): JobScenario {
  const mix = drawMix(random);
  const incidents: Incident[] = [
    { kind: "isolate-coordinator", phase: "winner", delayMs: 0, forMs: 1500 },
    { kind: "restart-redis", phase: "written", delayMs: randomBelow(random, 1200), forMs: 500 },
  ];
  const faults = { ...mix.faults, afterMs: 0, durationMs: 1000 };
  return { ...mix, quietMs: 1000, redisConfig: { appendonly: "no" }, faults, incidents };
}

/**
 * Draws a restart of Redis while the secret is dealt, or while the robots are about to claim, and
 * further incidents while the next attempt is set up. Slow links make each of its steps a target.
 */
function drawLostAttempts(random: Random): JobScenario {
  const mix = drawMix(random);
  const latencyMs = 10 + randomBelow(random, 60);
  const during = (phase: Phase, roundTrips: number): Incident => ({
    kind: "restart-redis",
    phase,
    delayMs: randomBelow(random, 2 * latencyMs * roundTrips),
    forMs: drawDelayMs(random),
  });
  const beforeClaim = { ...during("robot-joined", 1), delayMs: 3500, forMs: INCIDENT_MS_MAX };
  const slow = mix.platform === "compose" ? mix.hosts : [COORDINATOR];
  return {
    ...mix,
    quietMs: 4000,
    latenciesMs: Object.fromEntries(slow.map((name) => [name, latencyMs])),
    faults: { ...mix.faults, afterMs: 0, durationMs: 1000 },
    incidents: [
      pick(random, [during("distributing", 10), beforeClaim]),
      during("next-attempt", 30),
      { ...during("next-attempt", 30), kind: pick(random, INCIDENT_KINDS) },
    ],
  };
}

/**
 * Draws a user who ends the run, mostly just before, during or after a restart of Redis. No machine
 * fails, because a coordinator that is started again would rightly begin a new run.
 */
function drawUserAction(random: Random): JobScenario {
  const mix = drawMix(random);
  const action = pick<UserAction>(random, ["ctrl-c", "stop"]);
  const phase = pick(random, PHASES);
  const forMs = pick(random, [0, 500, 3000]);
  const restart = { kind: "restart-redis", delayMs: drawDelayMs(random), forMs } as const;
  const end = { kind: action, delayMs: drawDelayMs(random), forMs: 0 };
  return {
    ...mix,
    quietMs: pick(random, [1000, 10_000, 10_000]),
    isSecretHidden: true,
    // A distant coordinator takes seconds to replace an attempt, during which the user can act.
    ...(mix.platform !== "compose" && {
      latenciesMs: { [COORDINATOR]: pick(random, [1, 150, 150]) },
      redisConfig: pick(random, [{}, mix.redisConfig]),
    }),
    faults: { afterMs: 0, durationMs: 1000, hosts: [REDIS], kinds: ["pause", "reset"] },
    incidents: pick<Incident[]>(random, [
      [{ ...end, phase }],
      [
        { ...end, phase },
        { ...restart, phase: action },
      ],
      [
        { ...restart, phase, forMs: 2 * INCIDENT_MS_MAX },
        { ...end, phase: "restart-redis" },
      ],
      [
        { ...restart, phase },
        { ...end, phase: "restart-redis", delayMs: forMs + randomBelow(random, 5000) },
      ],
      [
        { ...restart, phase },
        { ...end, phase: "next-attempt" },
      ],
    ]),
  };
}

/**
 * Draws a managed Redis. It fails over where another scenario would restart it, or else at any phase
 * and among any other faults. Compose always has a Redis of its own.
 */
function drawFailovers(random: Random): JobScenario {
  const focus = pick(random, [
    drawMix,
    drawTroubledEnding,
    drawLostWin,
    drawLostAttempts,
    drawUserAction,
  ]);
  const scenario = focus(random);
  if (scenario.platform === "compose") return drawFailovers(random);
  const incidents = scenario.incidents.map((incident): Incident => ({
    ...incident,
    ...(incident.kind === "restart-redis" && { kind: "failover", forMs: 0 }),
    ...(incident.phase === "restart-redis" && { phase: "failover" }),
  }));
  if (!incidents.some(({ kind }) => kind === "failover"))
    incidents.push({
      kind: "failover",
      phase: pick(random, PHASES),
      delayMs: drawDelayMs(random),
      forMs: 0,
    });
  return { ...scenario, incidents };
}

/**
 * Draws one failover in a small run with hardly any other faults. It strikes within the round trips
 * that follow `phase`, which a coordinator that is cut off may miss.
 */
export function drawSingleFailover(
  random: Random,
  phase = pick<Phase>(random, [...PHASES, "boot", "boot", "written", "stop", "stop", "ctrl-c"]),
): JobScenario {
  const latencyMs = pick(random, [1, 10, 40]);
  const delayMs = Math.floor((400 + 50 * latencyMs) * random() ** 1.5);
  const isEnding = phase === "stop" || phase === "written";
  // After an exit, a failover can lose writes that no process is left to repeat.
  const trigger = isEnding && random() < 0.4 ? "command-exited" : phase;
  const incidents: Incident[] = [{ kind: "failover", phase: trigger, delayMs, forMs: 0 }];
  const isUserAction = phase === "stop" || phase === "ctrl-c";
  if (isUserAction) incidents.push({ kind: phase, phase: "robot-joined", delayMs: 300, forMs: 0 });
  if (isEnding && random() < 0.5)
    incidents.push({ kind: "isolate-coordinator", phase, delayMs: 0, forMs: INCIDENT_MS_MAX });
  return {
    ...drawMix(random, pick(random, ["shell", "shell", "kubernetes"])),
    hosts: ["a"],
    groupCount: 2,
    quietMs: isUserAction ? 3000 : 300,
    isSecretHidden: true,
    startDelaysMs: { [COORDINATOR]: pick(random, [0, 300]) },
    latenciesMs: { [COORDINATOR]: latencyMs, a: pick(random, [1, latencyMs]) },
    redisConfig: {},
    faults: { afterMs: 0, durationMs: 1000, hosts: [REDIS], kinds: ["duplicate"] },
    incidents,
  };
}

/** Draws the time from a phase to its incident. Most are short, because most phases are. */
function drawDelayMs(random: Random): number {
  return Math.floor(2000 * random() ** 3);
}

export function machinesOf({ platform, hosts }: JobScenario): readonly string[] {
  return platform === "compose" ? hosts : [COORDINATOR, ...hosts];
}

/** Returns whether Redis keeps every acknowledged write through every restart. */
export function isRedisDurable({ redisConfig }: JobScenario): boolean {
  return !("appendonly" in redisConfig || "appendfsync" in redisConfig);
}

export function pick<T>(random: Random, items: readonly T[]): T {
  return items[randomBelow(random, items.length)]!;
}
