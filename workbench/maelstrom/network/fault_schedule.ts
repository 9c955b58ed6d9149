/**
 * Defines fault events and schedules the random faults requested with `--nemesis`. The schedule is
 * derived from the seed before the run, so node behavior cannot affect it.
 *
 * @module
 */
import { type Random, randomBelow, seededRandom, shuffle } from "../../../lib/random.ts";
import { NS_PER_MS } from "../../clock/clock.ts";
import { type BlockedLink, randomPartition } from "./partitions.ts";
import type { NemesisKind, TestPlan } from "../plan.ts";

/** The start or end of a fault. */
export interface FaultEvent {
  readonly atNs: number;
  readonly f: "cut" | "heal" | "kill" | "restart" | "pause" | "resume";
  /** Human-readable description. */
  readonly what: string;
  /**
   * Blocked links, as [sender, receiver] pairs. Each partition event replaces the previous list.
   */
  readonly cuts?: readonly BlockedLink[];
  /** Whether a `cut` event was requested as `--nemesis one-way`. */
  readonly isOneWay?: true;
  /** Target nodes of `kill`, `restart`, `pause` and `resume`. */
  readonly nodes?: readonly string[];
  /** Whether a `kill` event also wipes the nodes' disks. */
  readonly forgets?: true;
  /**
   * Index of the fault plan rule that caused the event. Absent for random faults from `--nemesis`.
   */
  readonly rule?: number;
}

/** A requested fault: a `--nemesis` kind, or the index of a rule in the fault plan. */
export type FaultId = NemesisKind | number;

/** Event that heals the current partition. */
export const HEALED = { f: "heal", what: "network healed" } as const;

/** Creates a node fault event without a timestamp. */
export function nodeStep(
  f: "kill" | "restart" | "pause" | "resume",
  nodes: readonly string[],
): Step {
  return { f, what: `${f} ${nodes.join(", ")}`, nodes };
}

type Step = Omit<FaultEvent, "atNs">;

type ScheduleOptions = Pick<TestPlan, "nodes" | "nemesis" | "seed" | "timeLimitMs">;

/**
 * Returns a plan's random fault events in chronological order. As in Jepsen, the delay between
 * events is random, up to twice the `--nemesis-interval`.
 *
 * The first partition starts immediately, as in Maelstrom. The first kill or pause is delayed so
 * that the nodes have time to build up state. However short the test is, the first fault of each
 * requested kind lasts long enough to matter and ends in time for the nodes to serve more requests.
 *
 * Each fault type has its own schedule. Two-way and one-way partitions count as one type, because
 * only one partition can be active at a time.
 *
 * @param hasFinalReads Whether the workload reads after the time limit. Those reads test the
 *   recovery from a partition, which may therefore last until the limit, as in Maelstrom.
 */
export function nemesisSchedule(plan: ScheduleOptions, hasFinalReads = false): FaultEvent[] {
  const { faults } = plan.nemesis;
  const kinds = [...new Set(faults)].filter((kind) => kind === "partition" || kind === "one-way");
  const { nodes, timeLimitMs } = plan;
  const events: FaultEvent[] = [];
  if (kinds.length > 0) {
    const layout = {
      required: kinds.length,
      shareMs: timeLimitMs / kinds.length,
      mayLastToLimit: hasFinalReads && kinds.length === 1,
    };
    events.push(...alternateFaults(plan, "cut", partitionPairs(nodes, kinds), layout));
  }
  // A node that is down cannot be paused, so the first kill waits until the first pause has ended.
  const hasKills = faults.includes("kill");
  const pauses = faults.includes("pause")
    ? alternateFaults(plan, "pause", nodePairs(nodes, "pause", "resume"), {
        shareMs: hasKills ? timeLimitMs / 2 : timeLimitMs,
      })
    : [];
  if (hasKills) {
    const fromMs = (pauses[1]?.atNs ?? 0) / NS_PER_MS;
    const layout = { fromMs, shareMs: timeLimitMs - fromMs };
    events.push(...alternateFaults(plan, "kill", nodePairs(nodes, "kill", "restart"), layout));
  }
  return [...events, ...pauses].sort((a, b) => a.atNs - b.atNs);
}

/** Placement of the first faults of a schedule, which must fit into the test. */
interface RequiredFaults {
  /** Number of such faults. @default 1 */
  readonly required?: number;
  /** Start of the schedule. @default 0 */
  readonly fromMs?: number;
  /**
   * Time allotted to each fault. It starts in the first half of that time, and leaves the last
   * quarter for recovery.
   */
  readonly shareMs: number;
  /** Whether the fault may last beyond its share instead. @default false */
  readonly mayLastToLimit?: boolean;
}

/** Generates a fault and its recovery step. */
type FaultGenerator = (random: Random) => readonly [Step, Step];

/** Alternates between a fault and its recovery until the time limit. */
function alternateFaults(
  { seed, nemesis, timeLimitMs }: ScheduleOptions,
  stream: "cut" | "kill" | "pause",
  pair: FaultGenerator,
  { required = 1, fromMs = 0, shareMs, mayLastToLimit = false }: RequiredFaults,
): FaultEvent[] {
  const random = seededRandom(`${seed}:nemesis:${stream}`);
  const drawMs = (): number => 2 * nemesis.intervalMs * random();
  // By default, the first partition lasts at least 10 s. A shorter one could fall between two rounds
  // of a node that gossips every 5 s, as in Maelstrom's tutorial.
  const stageMsMin = Math.min(nemesis.intervalMs, shareMs / 2) / (stream === "cut" ? 1 : 2);
  const faultEvents: FaultEvent[] = [];
  for (let round = 0, atMs = fromMs; ; round++) {
    const isRequired = round < required;
    // A restarted node needs time to serve requests before it can be killed again.
    if (stream !== "cut") atMs += Math.max(drawMs(), round <= required ? stageMsMin : 0);
    else if (round > 0) atMs += drawMs();
    if (isRequired) atMs = Math.min(atMs, fromMs + (round + 0.5) * shareMs);
    if (atMs >= timeLimitMs) return faultEvents;
    const [fault, end] = pair(random);
    faultEvents.push({ ...fault, atNs: Math.round(atMs * NS_PER_MS) });
    atMs += Math.max(drawMs(), isRequired ? stageMsMin : 0);
    if (isRequired && !mayLastToLimit) atMs = Math.min(atMs, fromMs + (round + 0.75) * shareMs);
    if (atMs >= timeLimitMs) return faultEvents;
    faultEvents.push({ ...end, atNs: Math.round(atMs * NS_PER_MS) });
  }
}

/** Creates a generator of partitions that uses every kind once before it repeats one. */
function partitionPairs(nodes: readonly string[], kinds: readonly NemesisKind[]): FaultGenerator {
  let unused = kinds;
  return (random) => {
    const choices = unused.length > 0 ? unused : kinds;
    const kind = choices[randomBelow(random, choices.length)]!;
    unused = unused.filter((other) => other !== kind);
    const isOneWay = kind === "one-way";
    const { cuts, what } = randomPartition(nodes, isOneWay, random);
    return [{ f: "cut", what, cuts, ...(isOneWay && { isOneWay }) }, HEALED];
  };
}

/**
 * Creates a generator of kill/restart or pause/resume pairs. Each pair targets a random set of
 * nodes, ranging from a single node to half of the cluster.
 */
function nodePairs(
  nodes: readonly string[],
  fault: "kill" | "pause",
  end: "restart" | "resume",
): FaultGenerator {
  return (random) => {
    const countMax = Math.max(1, Math.floor(nodes.length / 2));
    const count = random() < 0.5 ? 1 : 1 + randomBelow(random, countMax);
    const chosen = new Set(shuffle([...nodes], random).slice(0, count));
    // Keep the original node order for readable output.
    const targets = nodes.filter((node) => chosen.has(node));
    return [nodeStep(fault, targets), nodeStep(end, targets)];
  };
}
