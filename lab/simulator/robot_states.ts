/**
 * Two ways to store simulated robots. The first uses one object per robot. The second, for very
 * large clusters, keeps all state except a protocol's variables in typed arrays, and loads the
 * active robot into one shared object. Both use the same engine and replica code.
 *
 * @module
 */
import type { RobotId } from "../../lib/ids.ts";
import { seededRandom } from "../../lib/random.ts";
import { type LinkWindows, SecretFlowControl } from "../../robots/secret/flow_control.ts";
import { Robot, SUSPENDED_STATE_LENGTH } from "../../robots/engine/robot.ts";
import { AntiEntropy } from "../../robots/protocols/anti_entropy.ts";
import {
  type ProtocolBehavior,
  type ProtocolRunner,
  ProtocolState,
} from "../../robots/protocols/runner.ts";
import type { Graph } from "../../lib/gossip/topology.ts";
import type { Roster } from "../../robots/engine/roster.ts";
import {
  SecretReplica,
  type SecretSummary,
  type SecretUpdate,
  type Word,
} from "../../robots/secret/secret_replica.ts";
import type { RobotScenario } from "./scenario.ts";

export type SecretRobot = Robot<SecretSummary, SecretUpdate>;

export interface RobotStates {
  /**
   * Returns the robot, or `undefined` while it is down. With shared state, the result is valid only
   * until another robot is requested.
   */
  robot(index: number): SecretRobot | undefined;
  /**
   * Returns a running robot's replica. If the implementation reuses one object for all robots, the
   * result is valid only until another robot is requested.
   */
  replica(index: number): SecretReplica;
  /** Starts or restarts a robot with empty state. */
  begin(index: number, generation: number, clockMs: number): void;
  end(index: number): void;
  /** Loads the first `count` of `indexes` into the CPU cache, and returns a dummy value. */
  prefetch(indexes: Int32Array, count: number): number;
}

export interface RobotConfig {
  readonly scenario: RobotScenario;
  readonly roster: Roster;
  readonly graph: Graph | undefined;
  /** Runs the protocol, unless it is anti-entropy. */
  readonly runner: ProtocolRunner | undefined;
  /** The behavior that all robots without a runner or flow control share. */
  readonly antiEntropy: AntiEntropy<SecretSummary, SecretUpdate>;
  /**
   * The words of the secret, shared by all replicas. Each replica stores only a bitset of the words
   * it knows.
   */
  readonly common: (Word | undefined)[];
  readonly windows: readonly LinkWindows[];
}

function makeReplica({ scenario, common }: RobotConfig, id: RobotId): SecretReplica {
  return new SecretReplica(id, scenario.words, common);
}

function makeRobot(
  { scenario, roster, graph, antiEntropy, windows }: RobotConfig,
  replica: SecretReplica,
  protocol: ProtocolBehavior | undefined,
  id: RobotId,
  generation: number,
  nowMs: number,
): SecretRobot {
  const { transfer, words, seed } = scenario;
  const quietMs = scenario.stream ? Infinity : scenario.quietMs;
  const flowControl = transfer?.hasFlowControl
    ? new SecretFlowControl(
        replica,
        { wordCount: words, bytes: words * transfer.chunkBytes },
        windows[roster.positionOf(id)]!,
        seededRandom(`${seed}:${id}:${generation}:requests`),
      )
    : undefined;
  const behavior =
    protocol ??
    (flowControl ? new AntiEntropy({ ...scenario.protocol.parameters, flowControl }) : antiEntropy);
  const robot = new Robot({ id, generation, replica, behavior, graph, quietMs, nowMs });
  robot.setPeers(roster);
  return robot;
}

/** Stores each robot as its own object. */
export class PerRobotState implements RobotStates {
  readonly #config: RobotConfig;
  readonly #robots: (SecretRobot | undefined)[] = [];
  readonly #replicas: (SecretReplica | undefined)[] = [];

  constructor(config: RobotConfig) {
    this.#config = config;
    this.#robots.length = config.scenario.robots;
    this.#replicas.length = config.scenario.robots;
  }

  robot(index: number): SecretRobot | undefined {
    return this.#robots[index];
  }

  replica(index: number): SecretReplica {
    return this.#replicas[index]!;
  }

  begin(index: number, generation: number, clockMs: number): void {
    const id = this.#config.roster.at(index);
    const replica = makeReplica(this.#config, id);
    this.#replicas[index] = replica;
    const protocol = this.#config.runner?.createBehavior(replica);
    this.#robots[index] = makeRobot(this.#config, replica, protocol, id, generation, clockMs);
  }

  end(index: number): void {
    this.#robots[index] = undefined;
    this.#replicas[index] = undefined;
  }

  prefetch(indexes: Int32Array, count: number): number {
    let sum = 0;
    for (let i = 0; i < count; i++) sum ^= this.#robots[indexes[i]!]?.lamport ?? 0;
    for (let i = 0; i < count; i++) sum ^= this.#replicas[indexes[i]!]?.known.count ?? 0;
    return sum;
  }
}

/** Offsets in a row of {@linkcode SharedState}, in 32-bit integers. */
const IS_UP = 2 * SUSPENDED_STATE_LENGTH;
const KNOWN = IS_UP + 1;

/**
 * Loads each robot's state on demand into one shared object. Callers must not keep references to
 * the returned robots or replicas.
 */
export class SharedState implements RobotStates {
  readonly #robot: SecretRobot;
  readonly #replica: SecretReplica;
  readonly #protocol: ProtocolBehavior | undefined;
  /** In the order of the robots' first starts, which the garbage collector then keeps in memory. */
  readonly #protocolStates: ProtocolState[] = [];
  /** The position of each robot in that list. */
  readonly #slots: Int32Array;
  readonly #config: RobotConfig;
  /**
   * Two views of one table. A robot's row has its engine state, a flag that says whether it is up,
   * and its bitset. They are adjacent, so that loading a robot takes few cache misses.
   */
  readonly #floats: Float64Array;
  readonly #integers: Int32Array;
  /** Length of a row in 32-bit integers. It is even, because a float takes two of them. */
  readonly #width: number;
  /** Index of the robot whose state is loaded into the shared `#robot` object, or -1 if none. */
  #loaded = -1;

  constructor(config: RobotConfig) {
    const { scenario, roster } = config;
    this.#config = config;
    this.#replica = makeReplica(config, roster.at(0));
    this.#protocol = config.runner?.createBehavior(this.#replica);
    this.#slots = new Int32Array(this.#protocol ? scenario.robots : 0);
    this.#robot = makeRobot(config, this.#replica, this.#protocol, roster.at(0), 0, 0);
    this.#width = 2 * Math.ceil((KNOWN + scenario.words / 32) / 2);
    this.#integers = new Int32Array(scenario.robots * this.#width);
    this.#floats = new Float64Array(this.#integers.buffer);
  }

  robot(index: number): SecretRobot | undefined {
    if (this.#integers[index * this.#width + IS_UP] === 0) return undefined;
    if (this.#loaded !== index) this.#load(index);
    return this.#robot;
  }

  replica(index: number): SecretReplica {
    if (this.#loaded !== index) this.#load(index);
    return this.#replica;
  }

  begin(index: number, generation: number, clockMs: number): void {
    this.#unload();
    const fresh = makeRobot(
      this.#config,
      this.#replica,
      this.#protocol,
      this.#robot.id,
      generation,
      clockMs,
    );
    const row = index * this.#width;
    fresh.suspend(this.#floats, row / 2);
    this.#integers[row + IS_UP] = 1;
    this.#integers.fill(0, row + KNOWN, row + this.#width);
    if (this.#protocol === undefined) return;
    if (generation === 1) this.#slots[index] = this.#protocolStates.length;
    this.#protocolStates[this.#slots[index]!] = new ProtocolState();
  }

  end(index: number): void {
    if (this.#loaded === index) this.#loaded = -1;
    this.#integers[index * this.#width + IS_UP] = 0;
  }

  prefetch(indexes: Int32Array, count: number): number {
    const integers = this.#integers;
    const width = this.#width;
    let sum = 0;
    for (let i = 0; i < count; i++) {
      const row = indexes[i]! * width;
      sum ^= integers[row]! ^ integers[row + width - 1]!;
    }
    if (this.#protocol === undefined) return sum;
    // Each loop follows the references one step further. Testing a type reads the object.
    const slots = this.#slots;
    const states = this.#protocolStates;
    for (let i = 0; i < count; i++) sum ^= Number(typeof states[slots[indexes[i]!]!] === "object");
    for (let i = 0; i < count; i++)
      sum ^= Number(typeof states[slots[indexes[i]!]!]?.handlers === "object");
    for (let i = 0; i < count; i++)
      sum ^= Number(typeof states[slots[indexes[i]!]!]?.handlers?.onMessage === "function");
    return sum;
  }

  #load(index: number): void {
    this.#unload();
    const row = index * this.#width;
    this.#robot.resume(index, this.#floats, row / 2);
    this.#replica.resume(this.#robot.id, this.#integers, row + KNOWN);
    if (this.#protocol) this.#protocol.state = this.#protocolStates[this.#slots[index]!]!;
    this.#loaded = index;
  }

  #unload(): void {
    if (this.#loaded < 0) return;
    const row = this.#loaded * this.#width;
    this.#robot.suspend(this.#floats, row / 2);
    this.#replica.suspend(this.#integers, row + KNOWN);
    this.#loaded = -1;
  }
}
