/**
 * Records a simulation that is too large for a record of each robot and message. Like a group in a
 * real run, all robots become one node, with a histogram of their knowledge.
 *
 * @module
 */
import { robotName } from "../../lib/ids.ts";
import { emptyHistogram, knowledgeLevel, REPORTED_WORDS_MAX } from "../../lib/knowledge.ts";
import type { Bitset } from "../../robots/secret/bitset.ts";
import { BlockWriter } from "../../ui/web/block_writer.ts";
import type { KnownWordsRecord } from "../../ui/web/client/panel_data.ts";
import type { RunBlock } from "../../ui/web/client/run.ts";
import type { KnowledgeListener } from "../simulator/step_dispatcher.ts";
import type { RobotScenario } from "../simulator/scenario.ts";
import { PermanentCrashes } from "../../lib/faults/permanent_crashes.ts";

/** Enough samples for a smooth chart of a run that takes ten rounds. */
const SAMPLES_PER_ROUND = 25;

const DOWN = -1;

export class HistogramRecording implements KnowledgeListener {
  readonly node: string;
  /** The words of the first survivor, which represents the others in the secret panel. */
  readonly knownWords: KnownWordsRecord[] = [];
  readonly #scenario: RobotScenario;
  readonly #crashes: PermanentCrashes;
  readonly #firstSurvivor: number;
  readonly #writer = new BlockWriter();
  readonly #histogram = emptyHistogram();
  /** The number of words that each robot knows, or `DOWN`. */
  readonly #known: Int32Array;
  #knownSum = 0;
  #ticks = 0;
  #nextSampleMs = 0;

  constructor(scenario: RobotScenario) {
    this.#scenario = scenario;
    this.#crashes = new PermanentCrashes(scenario.plan, scenario);
    this.#known = new Int32Array(scenario.robots).fill(DOWN);
    this.#firstSurvivor = this.#known.findIndex((_, robot) => this.#crashes.survives(robot));
    this.node = `${robotName(0)}-${robotName(scenario.robots - 1)}`;
  }

  ticked(atMs: number, robot: number): void {
    if (!this.#crashes.survives(robot)) return;
    this.#advance(atMs);
    this.#ticks += 1;
  }

  changed(atMs: number, robot: number, known: Bitset | undefined): void {
    if (!this.#crashes.survives(robot)) return;
    this.#advance(atMs);
    this.#count(robot, -1);
    this.#known[robot] = known?.count ?? DOWN;
    this.#count(robot, 1);
    if (robot !== this.#firstSurvivor) return;
    this.knownWords.push({
      atS: atMs / 1000,
      node: this.node,
      robot: robotName(robot),
      isWinner: false,
      count: known?.count ?? 0,
      bitset: [...(known?.toBytes(REPORTED_WORDS_MAX / 8) ?? [])],
    });
  }

  /** Returns the recording of a run that ended at `endMs`. */
  end(endMs: number): RunBlock {
    this.#sample(endMs);
    return this.#writer.take();
  }

  #count(robot: number, sign: 1 | -1): void {
    const known = this.#known[robot]!;
    if (known === DOWN) return;
    this.#histogram[knowledgeLevel(known, this.#scenario.words)]! += sign;
    this.#knownSum += sign * known;
  }

  #advance(atMs: number): void {
    if (atMs <= this.#nextSampleMs) return;
    this.#sample(this.#nextSampleMs);
    const stepMs = this.#scenario.gossipMs / SAMPLES_PER_ROUND;
    this.#nextSampleMs = Math.ceil(atMs / stepMs) * stepMs;
  }

  #sample(atMs: number): void {
    const { survivors } = this.#crashes;
    const atUs = Math.round(atMs * 1000);
    this.#writer.robot(atUs, 0, "up", this.#knownSum / survivors, [...this.#histogram]);
    this.#writer.rounds(atUs, this.#ticks / survivors);
  }
}
