/**
 * The result of one simulated run.
 *
 * @module
 */
import type { Violation } from "../invariants/checker.ts";
import type { SimulationObserver } from "./observer.ts";
import type { World } from "./world.ts";
import type { WorldFaults } from "./world_faults.ts";

export interface SimulationOutcome {
  /** Of everything that happened, in order: 16 hexadecimal digits. */
  readonly traceHash: string;
  /** Ticks, deliveries and everything else that was taken from the timing wheel. */
  readonly events: number;
  readonly virtualMs: number;
  /** Gossip periods from healing until every robot knew every word; `undefined`: they never did. */
  readonly rounds: number | undefined;
  /** Messages handed to the medium, and those of them that carried words. */
  readonly messages: number;
  readonly payloads: number;
  /** Of all messages, if every one was encoded. */
  readonly bytes?: number;
  /** Incarnations, including the first ones. */
  readonly generations: number;
  /** How often each rule of the plan fired, by its index. */
  readonly fired: readonly number[];
  /**
   * Robots that reported "done" while another one still lacked a word: quiescence is a heuristic.
   */
  readonly earlyDone: number;
  /** Robots that reported "done", over all incarnations. */
  readonly done: number;
  readonly violations: readonly Violation[];
}

/** @param quiescence How often robots reported "done", for systems that have it. */
export function outcomeOf<Summary, Update, View>(
  world: World<Summary, Update, View>,
  witness: SimulationObserver<Summary, Update, View>,
  faults: WorldFaults,
  quiescence: Pick<SimulationOutcome, "done" | "earlyDone"> = { done: 0, earlyDone: 0 },
): SimulationOutcome {
  return {
    traceHash: witness.traceHash,
    events: world.events,
    virtualMs: world.nowUs / 1000,
    rounds: world.rounds,
    messages: world.medium.messages,
    payloads: world.medium.payloads,
    ...(world.medium.bytes > 0 && { bytes: world.medium.bytes }),
    generations: world.generations.begun,
    fired: faults.injector.fired,
    ...quiescence,
    violations: witness.violations,
  };
}
