/**
 * Converts simulation steps to the recording format of the player in ui/web.
 *
 * @module
 */
import { robotName } from "../../lib/ids.ts";
import { AppearanceHistory } from "../../lib/gossip/appearance.ts";
import { isPartitionRule } from "../../lib/faults/plan.ts";
import { BlockWriter } from "../../ui/web/block_writer.ts";
import type { DeliveryOutcome } from "../../ui/web/client/delivery_outcome.ts";
import type { Condition } from "../../ui/web/client/robots.ts";
import type { RunBlock } from "../../ui/web/client/run.ts";
import { PAYLOAD } from "../../ui/recording/event_recording.ts";
import { senderOf, wordRanges } from "../../ui/recording/word_records.ts";
import type { Learning } from "../../ui/web/client/panel_data.ts";
import { ranges } from "../../lib/format.ts";
import type { RobotScenario } from "../simulator/scenario.ts";
import type { MessageStep, MessageRoute, SimulationStep } from "../simulator/step.ts";
import { PermanentCrashes } from "../../lib/faults/permanent_crashes.ts";

/** Largest run whose report has every robot and message. Each robot adds about a kilobyte. */
export const DETAILED_ROBOTS_MAX = 2000;

/**
 * Maximum number of messages and ticks in a recording, which must fit in a browser tab. It allows
 * 1,000 robots 100 rounds at the highest fanout.
 */
export const RECORDED_EVENTS_MAX = 750_000;

/** Maximum total length of the messages' `data`, of which one message alone can have 64 KiB. */
const DATA_CHARACTERS_MAX = 50_000_000;

export class RunRecording {
  /** The completed blocks of events. {@linkcode end} adds the last one. */
  readonly blocks: RunBlock[] = [];
  /** What each robot has learned, and from which message. */
  readonly learnings: Learning[] = [];
  readonly #scenario: RobotScenario;
  readonly #crashes: PermanentCrashes;
  readonly #writer = new BlockWriter();
  readonly #appearances = new AppearanceHistory();
  readonly #conditions: Condition[];
  readonly #known: (readonly number[])[];
  readonly #generations: number[] = [];
  /** The message that the next `learned` step refers to. A publication has the number 0. */
  #receivedId = "";
  #ticks = 0;
  #events = 0;
  #dataCharacters = 0;

  constructor(scenario: RobotScenario) {
    this.#scenario = scenario;
    this.#crashes = new PermanentCrashes(scenario.plan, scenario);
    this.#conditions = Array.from({ length: scenario.robots }, () => "down");
    this.#known = Array.from({ length: scenario.robots }, () => []);
  }

  /** Whether the run is too large to record. Later steps are ignored. */
  get isTruncated(): boolean {
    return this.#events > RECORDED_EVENTS_MAX || this.#dataCharacters > DATA_CHARACTERS_MAX;
  }

  /**
   * Records a simulation step. This is an arrow function so that it can be passed directly as the
   * `recorder` option.
   */
  readonly step = (step: SimulationStep): void => {
    if (step.kind === "sent" || step.kind === "ticked") this.#events += 1;
    if (step.kind === "sent" && "data" in step) this.#dataCharacters += step.data?.length ?? 0;
    if (this.isTruncated) return;
    const atUs = Math.round(step.atMs * 1000);
    switch (step.kind) {
      case "generation-started":
        this.#generations[step.robot] = step.generation;
        this.#learn(atUs, step.robot, step.knows);
        this.#change(atUs, step.robot, "up");
        break;
      case "generation-ended":
        this.#known[step.robot] = [];
        this.#change(atUs, step.robot, "down");
        break;
      case "published":
        this.#receivedId = `${robotName(step.robot)}-${this.#generations[step.robot]}-0`;
        break;
      case "learned":
        this.#learn(atUs, step.robot, step.knows, this.#receivedId);
        this.#change(atUs, step.robot, this.#conditions[step.robot]!);
        break;
      case "ticked":
        if (this.#crashes.survives(step.robot))
          this.#writer.rounds(atUs, ++this.#ticks / this.#crashes.survivors);
        break;
      case "done":
      case "paused":
        this.#change(atUs, step.robot, step.kind);
        break;
      case "resumed":
        this.#change(atUs, step.robot, "up");
        break;
      case "wrote":
        this.#change(atUs, step.robot, "winner");
        break;
      case "sent":
      case "received":
        if (step.kind === "received") this.#receivedId = step.messageId;
        this.#message(atUs, step.kind, step);
        break;
      case "lost":
        this.#message(atUs, this.#isPartition(step.rule) ? "cut" : "loss", step);
        break;
      case "unsent":
        this.#message(atUs, "loss", step);
        break;
      case "undelivered":
        this.#message(atUs, "down", step);
        break;
      case "rejected":
      case "overflowed":
        this.#message(atUs, "refused", step);
        break;
      case "refused":
        // In a "refused" step, `robot` is the receiver and `peer` is the sender, so swap them.
        this.#message(atUs, "refused", { ...step, robot: step.peer, peer: step.robot });
        break;
      case "altered":
        if (this.#duplicates(step.rule)) {
          for (let copy = 0; copy < step.count; copy++) this.#message(atUs, "duplicated", step);
        }
        break;
      default:
    }
    if (this.#writer.isFull) this.blocks.push(this.#writer.take());
  };

  /** Records a robot's appearance. Pass it as the option of the same name. */
  readonly onShown = this.#appearances.add.bind(this.#appearances);

  end(): void {
    const { messages, robots } = this.#writer.take();
    this.blocks.push({ messages, robots: { ...robots, ...this.#appearances.take() } });
  }

  #change(atUs: number, robot: number, condition: Condition): void {
    this.#conditions[robot] = condition;
    this.#writer.robot(atUs, robot, condition, this.#known[robot]!.length);
  }

  #learn(atUs: number, robot: number, knows: readonly number[] = [], messageId?: string): void {
    const before = new Set(this.#known[robot]);
    this.#known[robot] = knows;
    this.learnings.push({
      atS: atUs / 1e6,
      robot: robotName(robot),
      generation: this.#generations[robot]!,
      words: wordRanges(knows.filter((word) => !before.has(word))),
      known: knows.length,
      ...(messageId && { from: senderOf(messageId), message: this.#writer.indexOf(messageId) }),
    });
  }

  #message(
    atUs: number,
    outcome: Exclude<DeliveryOutcome, "in flight">,
    step: MessageStep | MessageRoute,
  ): void {
    const { robot, peer } = step;
    const [from, to] = outcome === "received" ? [peer, robot] : [robot, peer];
    this.#writer.message(atUs, outcome, step.messageId, {
      src: robotName(from),
      dest: robotName(to),
      body: () => bodyOf(step),
    });
  }

  #isPartition(rule: number | undefined): boolean {
    return rule === undefined || isPartitionRule(this.#scenario.plan.rules[rule]!);
  }

  #duplicates(rule: number): boolean {
    const { kind } = this.#scenario.plan.rules[rule]!;
    return kind === "duplicate" || kind === "replay" || kind === "echo";
  }
}

/** Serializes a message as JSON for display and search in the sequence diagram. */
function bodyOf(step: MessageStep | MessageRoute): string {
  if (!("lamport" in step)) return JSON.stringify("content" in step ? step.content : null);
  const { name, summary, update, wantsUpdate, data } = step;
  const type = name ?? (update !== undefined ? PAYLOAD : wantsUpdate ? "request" : "summary");
  return JSON.stringify({
    type,
    ...(update !== undefined && { words: wordRanges(update) }),
    ...(summary !== undefined && { [name === undefined ? "knows" : "indexes"]: ranges(summary) }),
    ...(data !== undefined && { data: JSON.parse(data) as unknown }),
  });
}
