/**
 * Validates the faults that an observer orders, and keeps track of their outcomes.
 *
 * @module
 */
import { formatThousands, quote, quoteNumber } from "../../lib/format.ts";
import {
  AIMED_KINDS,
  type AimedFault,
  type AimedFaultRecord,
  type FaultOrder,
} from "../../lib/gossip/aimed_faults.ts";
import { isObject } from "../../lib/json.ts";

/** A host refuses a longer outage, as does a fault plan. */
const FOR_MS_MAX = 600_000;

/** The result of a run lists every order, and takes about 10 MB for this many. */
const ORDERS_MAX = 100_000;

/** The partitions of a run may list this many robots in all, for the same reason. */
const LISTED_ROBOTS_MAX = 2_000_000;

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
    if (!isObject(order) || !AIMED_KINDS.some((kind) => kind === order["kind"]))
      throw new Error(
        `the kind of a fault must be one of ${AIMED_KINDS.join(", ")}, got ${quote(isObject(order) ? order["kind"] : order)}`,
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
    if (!(Number.isFinite(forMs) && forMs >= 0 && forMs <= FOR_MS_MAX))
      throw new Error(
        `forMs of a ${kind} must be from 0 to ${formatThousands(FOR_MS_MAX)}, got ${quoteNumber(forMs)}`,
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

function isList(value: unknown): value is unknown[] {
  return Array.isArray(value) && value.length > 0;
}
