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
  /** Target nodes of `kill`, `restart`, `pause` and `resume`. */
  readonly nodes?: readonly string[];
  /** Whether a `kill` event also wipes the nodes' disks. */
  readonly forgets?: true;
  /**
   * Index of the fault plan rule that caused the event. Absent for random faults from `--nemesis`.
   */
  readonly rule?: number;
}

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
 * that the nodes have time to build up state. If that delay would reach the time limit, the fault
 * occurs halfway through the test, so that no test passes without it.
 *
 * Each fault type has its own schedule. Two-way and one-way partitions count as one type, because
 * only one partition can be active at a time.
 */
export function nemesisSchedule(plan: ScheduleOptions): FaultEvent[] {
  const { faults } = plan.nemesis;
  const partitionKinds = faults.filter((fault) => fault === "partition" || fault === "one-way");
  const events: FaultEvent[] = [];
  if (partitionKinds.length > 0)
    events.push(...alternateFaults(plan, "cut", partitionPairs(plan.nodes, partitionKinds)));
  if (faults.includes("kill"))
    events.push(...alternateFaults(plan, "kill", nodePairs(plan.nodes, "kill", "restart")));
  if (faults.includes("pause"))
    events.push(...alternateFaults(plan, "pause", nodePairs(plan.nodes, "pause", "resume")));
  return events.sort((a, b) => a.atNs - b.atNs);
}

/** Generates a fault and its recovery step. */
type FaultGenerator = (random: Random) => readonly [Step, Step];

function alternateFaults(
  { seed, nemesis, timeLimitMs }: ScheduleOptions,
  stream: "cut" | "kill" | "pause",
  pair: FaultGenerator,
): FaultEvent[] {
  const random = seededRandom(`${seed}:nemesis:${stream}`);
  const pauseMs = (): number => 2 * nemesis.intervalMs * random();
  const faultEvents: FaultEvent[] = [];
  const drawnMs = stream === "cut" ? 0 : pauseMs();
  const firstMs = drawnMs < timeLimitMs ? drawnMs : timeLimitMs / 2;
  for (let atMs = firstMs; atMs < timeLimitMs; atMs += pauseMs()) {
    const [fault, end] = pair(random);
    faultEvents.push({ ...fault, atNs: Math.round(atMs * NS_PER_MS) });
    atMs += pauseMs();
    if (atMs >= timeLimitMs) break;
    faultEvents.push({ ...end, atNs: Math.round(atMs * NS_PER_MS) });
  }
  return faultEvents;
}

function partitionPairs(nodes: readonly string[], kinds: readonly NemesisKind[]): FaultGenerator {
  return (random) => {
    const kind = kinds[randomBelow(random, kinds.length)]!;
    const { cuts, what } = randomPartition(nodes, kind === "one-way", random);
    return [{ f: "cut", what, cuts }, HEALED];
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
