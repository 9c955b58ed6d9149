/**
 * Divides a run's robots into groups. A process runs one group, which has one lease, roster entry
 * and inbox. A group of one has its robot's name, `r7`; a larger group is named `r1-r5000`.
 *
 * @module
 */
import { numberOf, type RobotId, robotName } from "../../lib/ids.ts";
import { KeyedRandom } from "../../lib/random.ts";
import { isAntiEntropy } from "../protocols/choice.ts";
import type { RunConfig } from "./run_config.ts";
import {
  namedSources,
  overlapOf,
  parseRange,
  rangeName,
  ROBOTS_PER_PROCESS_MAX,
} from "../../lib/robot_list.ts";
import { hasRegions } from "../../lib/gossip/network.ts";

/** The settings that determine the groups. Every process derives the same groups from them. */
export type GroupLayout = Pick<RunConfig, "robots" | "robotsPerProcess">;

/** The settings that determine when each robot ticks. */
type TickLayout = GroupLayout &
  Pick<RunConfig, "gossipMs" | "seed" | "protocol" | "topology" | "network" | "sources">;

/** The longest time that a tick or message is shifted, so that it can share a stream entry. */
const BATCH_MS_MAX = 10;

/**
 * Number of robots for each millisecond of batching. A large run needs full stream entries to save
 * CPU, whereas in a small one the wait would only distort the measured times.
 */
const ROBOTS_PER_BATCH_MS = 1000;

const ROBOT_NAME = /^r[1-9]\d{0,8}$/;

/** Returns the number of processes needed to run `robots`. */
export function groupCount({ robots, robotsPerProcess = 1 }: GroupLayout): number {
  return Math.ceil(robots / robotsPerProcess);
}

/** Lists the groups of the initial robots. The last one may be smaller than the others. */
export function groupNames(layout: GroupLayout): RobotId[] {
  return Array.from({ length: groupCount(layout) }, (_, index) => groupAt(layout, index));
}

/** Returns the group at a zero-based index. Groups that join later follow the initial groups. */
export function groupAt(layout: GroupLayout, index: number): RobotId {
  const { robots, robotsPerProcess: size = 1 } = layout;
  const joined = index - groupCount(layout);
  const first = joined < 0 ? index * size : robots + joined * size;
  const last = Math.min(first + size, joined < 0 ? robots : Infinity) - 1;
  return rangeName(first + 1, last + 1);
}

/**
 * Returns the zero-based index of the group that contains a robot, or of the group with this name.
 * Returns -1 for any other name.
 */
export function groupIndex(layout: GroupLayout, name: string): number {
  const { robots, robotsPerProcess: size = 1 } = layout;
  const range = parseRange(name);
  if (range === undefined) return -1;
  const index = range.first - 1;
  if (index < robots) return Math.floor(index / size);
  return groupCount(layout) + Math.floor((index - robots) / size);
}

/** Returns the group that contains a robot or a whole range. Any other name is returned unchanged. */
export function groupOf(layout: GroupLayout, name: string): RobotId {
  if (ROBOT_NAME.test(name)) return groupAt(layout, groupIndex(layout, name));
  const group = groupSize(name) > 1 && groupAt(layout, groupIndex(layout, name));
  return group && overlapOf(group, name) === name ? group : (name as RobotId);
}

/** Returns the number of robots in a group. */
export function groupSize(group: string): number {
  const { first = 0, last = 0 } = parseRange(group) ?? {};
  const size = last - first + 1;
  return size <= ROBOTS_PER_PROCESS_MAX ? size : 1;
}

/** Lists the robots of a group in order. */
export function membersOf(group: RobotId): RobotId[] {
  const length = groupSize(group);
  if (length === 1) return [group];
  const first = Number.parseInt(group.slice(1), 10) - 1;
  return Array.from({ length }, (_, offset) => robotName(first + offset));
}

/** Returns how long after the start of each round a process gets its tick. */
export function tickPhaseMs(run: TickLayout, group: RobotId): number {
  if (!isSymmetric(run)) return groupSize(group) > 1 ? 0 : randomPhasesMs(run, group)[0]!;
  const robotsBefore = Math.max(0, groupIndex(run, group)) * (run.robotsPerProcess ?? 1);
  return ((robotsBefore % run.robots) * run.gossipMs) / run.robots;
}

/**
 * Returns how long after the tick of its process each member ticks. Together with
 * {@linkcode tickPhaseMs}, this gives a robot the same phase however the robots are grouped.
 *
 * The phases are random, as in the simulator. In the order of their numbers, neighbors in a ring or
 * grid would tick almost together, which takes about a third more rounds. That order is faster to
 * compute, so it remains where numbers cannot matter.
 */
export function tickOffsetsMs(run: TickLayout, group: RobotId): number[] {
  const length = groupSize(group);
  if (!isSymmetric(run) && length > 1) return randomPhasesMs(run, group);
  const spacingMs = run.gossipMs / Math.max(run.robots, length);
  return Array.from({ length }, (_, member) => member * spacingMs);
}

/**
 * Returns the period within which a process combines ticks, and messages. It adds to every hop, so
 * it is short wherever a word may need many hops, or is forwarded at once.
 */
export function batchMs(run: TickLayout): number {
  if ((run.robotsPerProcess ?? 1) === 1) return 1;
  if (isSymmetric(run)) return BATCH_MS_MAX;
  return Math.min(Math.ceil(run.robots / ROBOTS_PER_BATCH_MS), BATCH_MS_MAX);
}

/** Checks that a robot's number has no meaning to the protocol, the graph, the regions or the sources. */
function isSymmetric({ protocol, topology, network, sources }: TickLayout): boolean {
  return (
    isAntiEntropy(protocol) &&
    topology === undefined &&
    !hasRegions(network) &&
    !namedSources(sources)
  );
}

function randomPhasesMs({ seed, gossipMs }: TickLayout, group: RobotId): number[] {
  const draws = new KeyedRandom(`${seed}:phase`);
  return membersOf(group).map((robot) => {
    draws.select(numberOf(robot));
    return draws.next() * gossipMs;
  });
}
