/**
 * The faults that a protocol's observer orders: their format, their validation, and what became of them.
 *
 * @module
 */
import { DELAY_MS_MAX } from "../faults/rule_fields.ts";
import { formatDuration, formatList, formatThousands, quote, quoteNumber } from "../format.ts";
import { isObject } from "../json.ts";

/** A fault that an observer orders. It acts like the rule of the same kind in a fault plan. */
export type FaultOrder = {
  /** When it starts, in milliseconds since time zero. It need not be a round. @default now */
  readonly atMs?: number | undefined;
  /** How long the robot is down or paused, or the partition lasts: at most ten minutes. */
  readonly forMs: number;
} & (
  | { readonly kind: "crash" | "crash-amnesia" | "pause"; readonly robot: number }
  /** Unlisted robots form one more group, so `groups: [[3]]` isolates r3. */
  | { readonly kind: "partition"; readonly groups: readonly (readonly number[])[] }
);

/** A valid order. `index` counts the orders of a run from 0. */
export type AimedFault = FaultOrder & { readonly atMs: number; readonly index: number };

/** An order and its outcome. */
export type AimedFaultRecord = AimedFault & {
  /** When it really started. Null if it was skipped, and absent if the run ended first. */
  readonly happenedAtMs?: number | null;
};

const KINDS = ["crash", "crash-amnesia", "pause", "partition"] as const;

/** The result of a run lists every order, and takes about 10 MB for this many. */
const ORDERS_MAX = 100_000;

/** The partitions of a run may list this many robots in all, for the same reason. */
const LISTED_ROBOTS_MAX = 2_000_000;

/** Describes a fault without its start: `crash of r3 for 500 ms`. */
export function describeAimedFault(fault: FaultOrder): string {
  const target =
    fault.kind === "partition"
      ? fault.groups.map((group) => `{${formatList(group.map((robot) => `r${robot}`))}}`).join(", ")
      : `r${fault.robot}`;
  return `${fault.kind} of ${target} for ${formatDuration(fault.forMs)}`;
}

/** Numbers of ordered faults by their outcome: their kind if they happened, or else why they did not. */
export type AimedFaultCounts = Partial<
  Record<FaultOrder["kind"] | "skipped" | "unreached", number>
>;

export function countAimedFaults(records: readonly AimedFaultRecord[] = []): AimedFaultCounts {
  const counts: AimedFaultCounts = {};
  for (const { kind, happenedAtMs } of records) {
    const key = happenedAtMs === undefined ? "unreached" : happenedAtMs === null ? "skipped" : kind;
    counts[key] = (counts[key] ?? 0) + 1;
  }
  return counts;
}

/** Returns the phrases of a summary, given the counts of all runs, and the records if there is one run. */
export function describeAimedFaults(
  counts: AimedFaultCounts,
  records: readonly AimedFaultRecord[] = [],
): string[] {
  const { skipped, unreached } = counts;
  const happened = KINDS.flatMap((kind) =>
    counts[kind] ? `${formatThousands(counts[kind])} × ${kind}` : [],
  );
  const lateMs = records.reduce(
    (max, { atMs, happenedAtMs }) => Math.max(max, (happenedAtMs ?? atMs) - atMs),
    0,
  );
  return [
    happened.join(", ") + (lateMs >= 1 ? `, up to ${formatDuration(lateMs)} late` : ""),
    skipped ? `${formatThousands(skipped)} skipped` : "",
    unreached ? `${formatThousands(unreached)} not due before the end` : "",
  ].filter(Boolean);
}

/** The orders of one run. */
export class FaultOrders {
  readonly records: AimedFaultRecord[] = [];
  readonly #robots: number;
  readonly #happened: AimedFault[] = [];
  /** The faults that have happened, but later than the last call of {@linkcode happenedBy} asked. */
  #upcoming: AimedFault[] = [];
  #pendingCount = 0;
  #listedRobots = 0;

  constructor(robots: number) {
    this.#robots = robots;
  }

  /** Whether the observer has yet to see the outcome of an order. */
  get isPending(): boolean {
    return this.#pendingCount + this.#upcoming.length > 0;
  }

  /** Adds the `faults` of the round at `timeMs`, and returns them. @throws Error if they are invalid. */
  add(faults: unknown, timeMs: number): readonly AimedFault[] {
    if (faults === undefined || faults === null || faults === false) return [];
    if (!Array.isArray(faults))
      throw new Error(
        `faults must be a list such as [{ kind: "crash", robot: 3, forMs: 500 }], got ${quote(faults)}`,
      );
    if (this.records.length + faults.length > ORDERS_MAX)
      throw new Error(`it has ordered more than ${formatThousands(ORDERS_MAX)} faults`);
    return Array.from(faults, (order) => {
      const fault = this.#check(order, timeMs);
      this.records.push(fault);
      this.#pendingCount += 1;
      return fault;
    });
  }

  /** Records when an order was carried out, or with `undefined` that it was skipped. */
  record(index: number, atMs: number | undefined): void {
    const fault = this.records[index]!;
    if (fault.happenedAtMs !== undefined) return;
    this.records[index] = { ...fault, happenedAtMs: atMs ?? null };
    this.#pendingCount -= 1;
    if (atMs !== undefined) this.#upcoming.push(Object.freeze({ ...fault, atMs }));
  }

  /** Returns the faults that have started by `timeMs`, which must not decrease, with their real times. */
  happenedBy(timeMs: number): readonly AimedFault[] {
    if (this.#upcoming.length === 0) return this.#happened;
    for (const fault of this.#upcoming.sort((a, b) => a.atMs - b.atMs))
      if (fault.atMs <= timeMs) this.#happened.push(fault);
    this.#upcoming = this.#upcoming.filter(({ atMs }) => atMs > timeMs);
    return this.#happened;
  }

  #check(order: unknown, timeMs: number): AimedFault {
    if (!isObject(order) || !KINDS.some((kind) => kind === order["kind"]))
      throw new Error(
        `the kind of a fault must be one of ${KINDS.join(", ")}, got ${quote(isObject(order) ? order["kind"] : order)}`,
      );
    const { kind, atMs = timeMs, forMs } = order as FaultOrder;
    const fields = ["kind", kind === "partition" ? "groups" : "robot", "atMs", "forMs"];
    const unknown = Object.keys(order).find((key) => !fields.includes(key));
    if (unknown !== undefined)
      throw new Error(`a ${kind} has no ${unknown}, only ${fields.join(", ")}`);
    if (!(Number.isFinite(atMs) && atMs >= timeMs))
      throw new Error(
        `atMs of a ${kind} must be the round's time, ${timeMs}, or later, got ${quoteNumber(atMs)}`,
      );
    if (!(Number.isFinite(forMs) && forMs >= 0 && forMs <= DELAY_MS_MAX))
      throw new Error(
        `forMs of a ${kind} must be from 0 to ${formatThousands(DELAY_MS_MAX)}, got ${quoteNumber(forMs)}`,
      );
    const times = { atMs, forMs, index: this.records.length };
    return kind === "partition"
      ? { kind, groups: this.#checkGroups(order["groups"]), ...times }
      : { kind, robot: this.#checkRobot(order["robot"]), ...times };
  }

  #checkRobot(robot: unknown): number {
    if (Number.isInteger(robot) && Number(robot) >= 1 && Number(robot) <= this.#robots)
      return robot as number;
    throw new Error(
      `a fault needs the number of a robot, from 1 to ${this.#robots}, got ${quoteNumber(robot)}`,
    );
  }

  #checkGroups(groups: unknown): readonly (readonly number[])[] {
    const isList = (list: unknown): list is unknown[] => Array.isArray(list) && list.length > 0;
    if (!isList(groups) || !Array.from(groups).every(isList))
      throw new Error(`groups must be lists of robots, as in [[1, 2]], got ${quote(groups)}`);
    const copy = (groups as unknown[][]).map((group) =>
      Object.freeze(Array.from(group, (robot) => this.#checkRobot(robot))),
    );
    const listed = copy.flat();
    if (new Set(listed).size < listed.length)
      throw new Error(`a partition must list a robot only once, got ${quote(groups)}`);
    if (copy[0]!.length === this.#robots)
      throw new Error("a partition must not put all robots in one group");
    if ((this.#listedRobots += listed.length) > LISTED_ROBOTS_MAX)
      throw new Error(`its partitions list more than ${formatThousands(LISTED_ROBOTS_MAX)} robots`);
    return Object.freeze(copy);
  }
}
