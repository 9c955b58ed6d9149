/**
 * Simulated robots that synchronize with a strategy from crdt/reconcile instead of exchanging
 * bitsets.
 *
 * @module
 */
import { ByteReader } from "../../../lib/bytes.ts";
import { envelopeBytes } from "../../../robots/engine/envelope.ts";
import { GSet } from "../../../crdt/types/g_set.ts";
import type { Origin, RobotId } from "../../../lib/ids.ts";
import type { GossipMessage } from "../../../robots/engine/message.ts";
import type { MergeOutcome, Progress } from "../../../robots/engine/replica.ts";
import { Robot } from "../../../robots/engine/robot.ts";
import type { Roster } from "../../../robots/engine/roster.ts";
import { AntiEntropy } from "../../../robots/protocols/anti_entropy.ts";
import { StateReplica } from "../../../crdt/gossip/state_replica.ts";
import { ENTRIES } from "../../../crdt/reconcile/entry_transfer.ts";
import { LAST } from "../../../crdt/reconcile/full_state.ts";
import { STRATEGY_CODES, type StrategyName } from "../../../crdt/reconcile/strategy.ts";
import type { SecretReplica, Word } from "../../../robots/secret/secret_replica.ts";
import type { RobotView } from "../../invariants/checker.ts";
import type { Population } from "../population.ts";
import type { RobotScenario } from "../scenario.ts";
import type { MessageContent } from "../step.ts";
import { SecretPopulation } from "./population.ts";

/** Stores words in a G-Set and mirrors them to the `SecretReplica` that checkers inspect. */
class SyncedReplica extends StateReplica<GSet> {
  readonly #known: SecretReplica;
  readonly #words: ReadonlyMap<string, Word>;

  constructor(known: SecretReplica, words: ReadonlyMap<string, Word>, strategy: StrategyName) {
    super(new GSet(), { strategy });
    this.#known = known;
    this.#words = words;
    for (const [text, { index }] of words) if (known.known.has(index)) this.state.add(text);
  }

  override merge(update: Uint8Array, source: Origin, nowMs: number): MergeOutcome<Uint8Array> {
    const outcome = super.merge(update, source, nowMs);
    if (outcome.kind === "applied") {
      const all = [...this.state.elements()].map((text) => this.#words.get(text)!);
      this.#known.merge(all, source);
    }
    return outcome;
  }

  override progress(): Progress {
    return this.#known.progress();
  }
}

type SyncedRobot = Robot<undefined, Uint8Array>;

export class SyncedPopulation implements Population<undefined, Uint8Array> {
  /**
   * The wrapped `SecretPopulation`, which stores each robot's ID, initial words and known words.
   */
  readonly secret: SecretPopulation;
  readonly #scenario: RobotScenario;
  readonly #strategy: StrategyName;
  readonly #words: ReadonlyMap<string, Word>;
  readonly #robots: (SyncedRobot | undefined)[] = [];

  constructor(scenario: RobotScenario, strategy: StrategyName) {
    this.secret = new SecretPopulation(scenario);
    this.#scenario = scenario;
    this.#strategy = strategy;
    const decoder = new TextDecoder();
    this.#words = new Map(
      this.secret.words.map((value, index) => [decoder.decode(value), { index, value }]),
    );
  }

  get size(): number {
    return this.secret.size;
  }

  get ids(): readonly RobotId[] {
    return this.secret.ids;
  }

  get roster(): Roster {
    return this.secret.roster;
  }

  get keys(): Int32Array {
    return this.secret.keys;
  }

  get generations(): Int32Array {
    return this.secret.generations;
  }

  robot(index: number): SyncedRobot | undefined {
    return this.#robots[index];
  }

  prefetch(indexes: Int32Array, count: number): number {
    return this.secret.prefetch(indexes, count);
  }

  uptimeMs(index: number, nowUs: number): number {
    return this.secret.uptimeMs(index, nowUs);
  }

  begin(index: number, nowUs: number, nowMs: number): void {
    this.secret.begin(index, nowUs, nowMs);
    const { fanout, quietMs } = this.#scenario;
    const id = this.ids[index]!;
    const generation = this.generations[index]!;
    const replica = new SyncedReplica(this.secret.replica(index), this.#words, this.#strategy);
    const robot = new Robot({
      id,
      generation,
      replica,
      quietMs,
      nowMs,
      graph: this.secret.graph,
      behavior: new AntiEntropy({ fanout }),
    });
    robot.setPeers(this.secret.roster);
    this.#robots[index] = robot;
  }

  end(index: number): void {
    this.secret.end(index);
    this.#robots[index] = undefined;
  }

  mayForget(index: number): boolean {
    return this.secret.mayForget(index);
  }

  forget(index: number): void {
    this.secret.forget(index);
  }

  knows(index: number): number[] {
    return this.secret.knows(index);
  }

  view(index: number, clockMs: () => number): RobotView {
    return this.secret.view(index, clockMs);
  }

  wordsIn({ update }: GossipMessage<undefined, Uint8Array>): number {
    if (update === undefined) return 0;
    const reader = new ByteReader(update);
    const strategy = reader.fixed(1);
    const kind = reader.fixed(1);
    if (kind === ENTRIES) return reader.count();
    if (strategy !== STRATEGY_CODES.full_state || kind !== LAST) return 0;
    // Skip the query's ID and the cursor.
    reader.fixed(1);
    reader.number();
    return reader.count();
  }

  bytesOf(message: GossipMessage<undefined, Uint8Array>): number {
    return envelopeBytes(message, 0, message.update?.length ?? 0);
  }

  contentOf(message: GossipMessage<undefined, Uint8Array>): MessageContent {
    const type = this.wordsIn(message) > 0 ? "words" : "request";
    return { content: { type, bytes: message.update?.length ?? 0 } };
  }
}
