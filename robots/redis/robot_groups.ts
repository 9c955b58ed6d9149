/**
 * Divides a run's robots into groups. A process runs one group, which has one lease, roster entry
 * and inbox. A group of one has its robot's name, `r7`; a larger group is named `r1-r5000`.
 *
 * @module
 */
import { type RobotId, robotName } from "../../lib/ids.ts";
import { seededRandom } from "../../lib/random.ts";
import type { RunConfig } from "./run_config.ts";
import { overlapOf, parseRange, rangeName, ROBOTS_PER_PROCESS_MAX } from "../../lib/robot_list.ts";

/** The settings that determine the groups. Every process derives the same groups from them. */
export type GroupLayout = Pick<RunConfig, "robots" | "robotsPerProcess">;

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

/**
 * Returns how long after the start of each round a group ticks. The robots are spread evenly over the
 * interval, wherever they run, so that they do not all gossip at once.
 *
 * With a topology, the phases are random instead, as in the simulator. Neighbors in a ring or grid
 * would otherwise tick almost together, which takes about a third more rounds.
 */
export function tickPhaseMs(
  run: GroupLayout & Pick<RunConfig, "gossipMs" | "seed" | "topology">,
  group: string,
): number {
  if (run.topology !== undefined)
    return (seededRandom(`${run.seed}:${group}:phase`)() * run.gossipMs) / groupSize(group);
  const robotsBefore = Math.max(0, groupIndex(run, group)) * (run.robotsPerProcess ?? 1);
  return ((robotsBefore % run.robots) * run.gossipMs) / run.robots;
}
