/**
 * Converts simulation steps to the recording format of the player in ui/web.
 *
 * @module
 */
import { robotName } from "../../../lib/ids.ts";
import { isPartitionRule } from "../../../lib/faults/plan.ts";
import { BlockWriter } from "../../../ui/web/block_writer.ts";
import type { DeliveryOutcome } from "../../../ui/web/client/delivery_outcome.ts";
import type { Condition } from "../../../ui/web/client/robots.ts";
import type { RunBlock } from "../../../ui/web/client/run.ts";
import { PAYLOAD } from "../../../ui/recording/event_recording.ts";
import { ranges } from "../../../ui/terminal/printable.ts";
import type { RobotScenario } from "../robots/scenario.ts";
import type { MessageStep, MessageRoute, SimulationStep } from "../core/step.ts";

export class RunRecording {
  readonly #scenario: RobotScenario;
  readonly #emit: (block: RunBlock) => void;
  readonly #writer = new BlockWriter();
  readonly #conditions: Condition[];
  readonly #known: number[];

  /**
   * Creates an empty recording.
   *
   * @param emit Called with each completed block of events. {@linkcode end} flushes the last block.
   */
  constructor(scenario: RobotScenario, emit: (block: RunBlock) => void) {
    this.#scenario = scenario;
    this.#emit = emit;
    this.#conditions = Array.from({ length: scenario.robots }, () => "down");
    this.#known = Array.from({ length: scenario.robots }, () => 0);
  }

  /**
   * Records a simulation step. This is an arrow function so that it can be passed directly as the
   * `recorder` option.
   */
  readonly step = (step: SimulationStep): void => {
    const atUs = Math.round(step.atMs * 1000);
    switch (step.kind) {
      case "generation-started":
        this.#change(atUs, step.robot, "up", step.knows?.length ?? 0);
        break;
      case "generation-ended":
        this.#change(atUs, step.robot, "down", 0);
        break;
      case "learned":
        this.#change(atUs, step.robot, this.#conditions[step.robot]!, step.knows?.length ?? 0);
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
        this.#message(atUs, step.kind, step);
        break;
      case "lost":
        this.#message(atUs, this.#isPartition(step.rule) ? "cut" : "loss", step);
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
    if (this.#writer.isFull) this.#emit(this.#writer.take());
  };

  end(): void {
    this.#emit(this.#writer.take());
  }

  #change(atUs: number, robot: number, condition: Condition, known = this.#known[robot]!): void {
    this.#conditions[robot] = condition;
    this.#known[robot] = known;
    this.#writer.robot(atUs, robot, condition, known);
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

  #isPartition(rule: number): boolean {
    return isPartitionRule(this.#scenario.plan.rules[rule]!);
  }

  #duplicates(rule: number): boolean {
    const { kind } = this.#scenario.plan.rules[rule]!;
    return kind === "duplicate" || kind === "replay" || kind === "echo";
  }
}

/** Serializes a message as JSON for display and search in the sequence diagram. */
function bodyOf(step: MessageStep | MessageRoute): string {
  if (!("lamport" in step)) return JSON.stringify("content" in step ? step.content : null);
  const { summary, update, wantsUpdate } = step;
  const type = update !== undefined ? PAYLOAD : wantsUpdate ? "request" : "summary";
  return JSON.stringify({
    type,
    ...(update !== undefined && { words: ranges(update) }),
    ...(summary !== undefined && { knows: ranges(summary) }),
  });
}
