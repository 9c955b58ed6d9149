/**
 * Stores the robots of a world: each as an object, or, when there are very many, as a few numbers
 * in large arrays, from which one object is loaded for the robot that acts. The engine and the
 * replica are the same.
 *
 * @module
 */
import type { RobotId } from "../../../../robots/engine/ids.ts";
import { Robot, SUSPENDED_NUMBERS } from "../../../../robots/engine/robot.ts";
import type { Roster } from "../../../../robots/engine/roster.ts";
import {
  SecretReplica,
  type SecretSummary,
  type SecretUpdate,
  type Word,
} from "../../../../robots/secret/secret_replica.ts";
import type { Scenario } from "../scenario.ts";

export type SecretRobot = Robot<SecretSummary, SecretUpdate>;

export interface Bodies {
  /** The robot, while it runs. With shared state it is valid until another one is requested. */
  robot(index: number): SecretRobot | undefined;
  /** What a living robot knows; of suspended robots as above. */
  replica(index: number): SecretReplica;
  /** Begins an incarnation that knows nothing. */
  begin(index: number, generation: number, clockMs: number): void;
  end(index: number): void;
  /** Looks at the memory of a robot, at its first part and then at its second, and changes nothing. */
  glance(index: number): number;
  look(index: number): number;
}

export interface Making {
  readonly scenario: Scenario;
  readonly roster: Roster;
  /** Words as most robots know them: a million replicas hold little more than a bit for each. */
  readonly common: (Word | undefined)[];
}

function makeReplica({ scenario, common }: Making, id: RobotId): SecretReplica {
  return new SecretReplica(id, scenario.words, common);
}

function makeRobot(
  { scenario, roster }: Making,
  replica: SecretReplica,
  id: RobotId,
  generation: number,
  nowMs: number,
): SecretRobot {
  const { exchange, fanout, quietMs } = scenario;
  const robot = new Robot({ id, generation, replica, exchange, fanout, quietMs, nowMs });
  robot.setPeers(roster);
  return robot;
}

/** An object for each robot. */
export class PerRobotState implements Bodies {
  readonly #making: Making;
  readonly #robots: (SecretRobot | undefined)[] = [];
  readonly #replicas: (SecretReplica | undefined)[] = [];

  constructor(making: Making) {
    this.#making = making;
    this.#robots.length = making.scenario.robots;
    this.#replicas.length = making.scenario.robots;
  }

  robot(index: number): SecretRobot | undefined {
    return this.#robots[index];
  }

  replica(index: number): SecretReplica {
    return this.#replicas[index]!;
  }

  begin(index: number, generation: number, clockMs: number): void {
    const id = this.#making.roster.at(index);
    const replica = makeReplica(this.#making, id);
    this.#replicas[index] = replica;
    this.#robots[index] = makeRobot(this.#making, replica, id, generation, clockMs);
  }

  end(index: number): void {
    this.#robots[index] = undefined;
    this.#replicas[index] = undefined;
  }

  glance(index: number): number {
    return this.#robots[index]?.lamport ?? 0;
  }

  look(index: number): number {
    return this.#replicas[index]?.known.count ?? 0;
  }
}

/** One object for all robots. Robots and replicas must not be kept. */
export class SharedState implements Bodies {
  readonly #robot: SecretRobot;
  readonly #replica: SecretReplica;
  readonly #making: Making;
  readonly #roster: Roster;
  readonly #generations: Uint8Array;
  readonly #memories: Float64Array;
  readonly #known: Int32Array;
  /** Integers for the known words of each robot. */
  readonly #width: number;
  /** The robot that is loaded; -1: none. */
  #awake = -1;

  constructor(making: Making) {
    const { scenario, roster } = making;
    this.#making = making;
    this.#roster = roster;
    this.#replica = makeReplica(making, roster.at(0));
    this.#robot = makeRobot(making, this.#replica, roster.at(0), 0, 0);
    this.#width = Math.ceil(scenario.words / 32);
    this.#generations = new Uint8Array(scenario.robots);
    this.#memories = new Float64Array(scenario.robots * SUSPENDED_NUMBERS);
    this.#known = new Int32Array(scenario.robots * this.#width);
  }

  robot(index: number): SecretRobot | undefined {
    if (this.#generations[index] === 0) return undefined;
    if (this.#awake !== index) this.#wake(index);
    return this.#robot;
  }

  replica(index: number): SecretReplica {
    if (this.#awake !== index) this.#wake(index);
    return this.#replica;
  }

  begin(index: number, generation: number, clockMs: number): void {
    this.#sleep();
    const fresh = makeRobot(this.#making, this.#replica, this.#robot.id, generation, clockMs);
    fresh.suspend(this.#memories, index * SUSPENDED_NUMBERS);
    this.#known.fill(0, index * this.#width, (index + 1) * this.#width);
    this.#generations[index] = 1;
  }

  end(index: number): void {
    if (this.#awake === index) this.#awake = -1;
    this.#generations[index] = 0;
  }

  glance(index: number): number {
    return this.#memories[index * SUSPENDED_NUMBERS]!;
  }

  look(index: number): number {
    return this.#known[index * this.#width]!;
  }

  #wake(index: number): void {
    this.#sleep();
    this.#robot.resume(index, this.#memories, index * SUSPENDED_NUMBERS);
    this.#replica.resume(this.#roster.at(index), this.#known, index * this.#width);
    this.#awake = index;
  }

  #sleep(): void {
    if (this.#awake < 0) return;
    this.#robot.suspend(this.#memories, this.#awake * SUSPENDED_NUMBERS);
    this.#replica.suspend(this.#known, this.#awake * this.#width);
    this.#awake = -1;
  }
}
