/**
 * The robots of a world: their lives, their shares, and the replicas in which they know what they
 * know. The engine and the replica are the real ones.
 *
 * @module
 */
import type { RobotView } from "../../invariants/checker.ts";
import { type RobotId, robotId } from "../../../../robots/engine/ids.ts";
import { hash32, seededRandom } from "../../../../robots/engine/random.ts";
import { Roster } from "../../../../robots/engine/roster.ts";
import { deal } from "../../../../robots/secret/deal.ts";
import type {
  SecretReplica,
  SecretSummary,
  SecretUpdate,
  Word,
} from "../../../../robots/secret/secret_replica.ts";
import type { Message } from "../../../../robots/engine/message.ts";
import type { Population } from "../population.ts";
import type { SecretContent } from "../step.ts";
import { type Bodies, SharedState, PerRobotState, type SecretRobot } from "./robot_states.ts";
import type { Scenario } from "../scenario.ts";

/** The words that robots are dealt: each different, so that one in the wrong place is seen. */
export function secretWords(count: number): Uint8Array[] {
  const encoder = new TextEncoder();
  return Array.from({ length: count }, (_, index) => encoder.encode(`word${index} `));
}

export class SecretPopulation implements Population<SecretSummary, SecretUpdate, RobotView> {
  readonly ids: readonly RobotId[];
  /** A hash of each name, for draws: a robot has the same luck in a smaller world. */
  readonly keys: Int32Array;
  readonly roster: Roster;
  readonly words: readonly Uint8Array[];
  /** Incarnations so far. */
  readonly generations: Int32Array;
  readonly #bodies: Bodies;
  /** The initial share of each robot. A robot that has lost it begins with nothing. */
  readonly #shares: (SecretUpdate | undefined)[];
  readonly #bornUs: Float64Array;

  /**
   * @param oneBody Whether all robots share one object: then only the robot that acts may be used.
   */
  constructor(scenario: Scenario, oneBody = false) {
    const { robots, words, copies, seed } = scenario;
    this.ids = Array.from({ length: robots }, (_, i) => robotId(`r${i + 1}`));
    this.keys = Int32Array.from(this.ids, (id) => hash32(id));
    this.roster = new Roster(this.ids);
    this.words = secretWords(words);
    this.generations = new Int32Array(robots);
    this.#bornUs = new Float64Array(robots);
    const entries: Word[] = this.words.map((value, index) => ({ index, value }));
    this.#shares = deal(words, robots, copies, seededRandom(`${seed}:deal`)).map((hand) =>
      hand.length === 0 ? undefined : hand.map((index) => entries[index]!),
    );
    const making = { scenario, roster: this.roster, common: [] };
    this.#bodies = oneBody ? new SharedState(making) : new PerRobotState(making);
  }

  get size(): number {
    return this.ids.length;
  }

  /** The robot, while it runs. */
  robot(index: number): SecretRobot | undefined {
    return this.#bodies.robot(index);
  }

  replica(index: number): SecretReplica {
    return this.#bodies.replica(index);
  }

  /** Looks at the memory of a robot, at its first part and then at its second, and changes nothing. */
  glance(index: number): number {
    return this.#bodies.glance(index);
  }

  look(index: number): number {
    return this.#bodies.look(index);
  }

  share(index: number): SecretUpdate {
    return this.#shares[index] ?? [];
  }

  livedMs(index: number, nowUs: number): number {
    return (nowUs - this.#bornUs[index]!) / 1000;
  }

  /** Begins the next incarnation of a robot, with its share. */
  begin(index: number, nowUs: number, clockMs: number): void {
    const generation = (this.generations[index]! += 1);
    this.#bornUs[index] = nowUs;
    this.#bodies.begin(index, generation, clockMs);
    const share = this.#shares[index];
    if (share === undefined) return;
    this.replica(index).merge(share, { from: this.ids[index]!, generation, seq: 0 });
  }

  /** Ends an incarnation: what it had learned is lost. */
  end(index: number): void {
    this.#bodies.end(index);
  }

  /** Whether every word of a robot's share is in another share, too: then it may lose its own. */
  mayForget(index: number): boolean {
    const others = this.#shares.filter((_, other) => other !== index);
    return this.share(index).every((word) => others.some((share) => share?.includes(word)));
  }

  /** Deletes a robot's share for good. */
  forget(index: number): void {
    this.#shares[index] = undefined;
  }

  knows(index: number): number[] {
    return [...this.replica(index).known.values()];
  }

  contentOf(message: Message<SecretSummary, SecretUpdate>): SecretContent {
    const { lamport, wantsUpdate, offersUpdate, summary, update } = message;
    return {
      lamport,
      wantsUpdate,
      offersUpdate,
      summary: summary && [...summary.values()],
      update: update?.map(({ index }) => index),
    };
  }

  /** A robot as checkers see it. */
  view(index: number, clockMs: () => number): RobotView {
    return new View(this, index, clockMs);
  }
}

class View implements RobotView {
  readonly index: number;
  readonly #population: SecretPopulation;
  readonly #clockMs: () => number;

  constructor(population: SecretPopulation, index: number, clockMs: () => number) {
    this.index = index;
    this.#population = population;
    this.#clockMs = clockMs;
  }

  get id(): RobotId {
    return this.#population.ids[this.index]!;
  }

  get generation(): number {
    return this.#population.generations[this.index]!;
  }

  get known(): SecretSummary {
    return this.#population.replica(this.index).known;
  }

  word(index: number): Uint8Array | undefined {
    return this.#population.replica(this.index).word(index);
  }

  get clockMs(): number {
    return this.#clockMs();
  }
}
