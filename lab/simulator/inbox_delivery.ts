/**
 * Delivers messages to robots. Delivery is immediate unless the robot is down, paused or slow, or
 * already has queued messages. Like a Redis stream, an inbox is bounded and survives restarts.
 *
 * @module
 */
import { EVENT, LOOKAHEAD_US } from "./events.ts";
import type { InFlight } from "./in_flight.ts";
import { Inboxes } from "./inboxes.ts";
import type { Population } from "./population.ts";
import type { RobotScenario } from "./scenario.ts";
import type { TimingWheel } from "./timing_wheel.ts";
import type { StepDispatcher } from "./step_dispatcher.ts";
import type { ScenarioFaults } from "../../lib/simulation/scenario_faults.ts";

export interface InboxDeliveryOptions {
  readonly scenario: RobotScenario;
  readonly population: Population;
  readonly wheel: TimingWheel;
  readonly faults: ScenarioFaults;
  readonly steps: StepDispatcher;
  readonly inFlight: InFlight;
  /** Returns whether a robot is up and not paused. */
  readonly isActive: (robot: number) => boolean;
  /** Delivers the in-flight message stored at index `slot` and frees its storage. */
  readonly receive: (slot: number) => void;
}

export class InboxDelivery {
  readonly #options: InboxDeliveryOptions;
  readonly #inboxes: Inboxes;
  readonly #inboxMax: number;

  constructor(options: InboxDeliveryOptions) {
    this.#options = options;
    this.#inboxes = new Inboxes(options.scenario.robots, options.inFlight);
    this.#inboxMax = options.scenario.inboxMax;
  }

  arrive(slot: number, nowUs: number): void {
    const { inFlight, isActive, receive, faults } = this.#options;
    const robot = inFlight.to(slot);
    const hasBacklog = this.#inboxes.backlog(robot) > 0;
    if (isActive(robot) && !hasBacklog && faults.slowUs(robot, nowUs) === 0) receive(slot);
    else this.#queue(robot, slot, nowUs);
  }

  /** Delivers a robot's oldest queued message. */
  serve(robot: number, nowUs: number): void {
    const slot = this.#inboxes.take(robot);
    if (slot < 0) return;
    this.#options.receive(slot);
    if (this.#options.isActive(robot)) this.#scheduleNext(robot, nowUs);
  }

  /** Starts delivering the backlog of a robot that has started or resumed. */
  drain(robot: number, nowUs: number): void {
    this.#scheduleNext(robot, nowUs);
  }

  #queue(robot: number, slot: number, nowUs: number): void {
    const { inFlight, steps, isActive, population } = this.#options;
    const backlog = this.#inboxes.backlog(robot);
    if (backlog >= this.#inboxMax) {
      const from = inFlight.from(slot);
      steps.overflowed(from, robot, inFlight.messageId(slot, population.ids[from]!));
      inFlight.drop(slot);
      return;
    }
    this.#inboxes.add(robot, slot);
    steps.queued(robot, backlog + 1);
    // Only the first queued message needs scheduling; each delivery schedules the next.
    if (backlog === 0 && isActive(robot))
      this.#serveLater(robot, population.generations[robot]!, nowUs);
  }

  /** Schedules the next delivery if the inbox is not empty. */
  #scheduleNext(robot: number, nowUs: number): void {
    if (this.#inboxes.backlog(robot) === 0) return;
    this.#serveLater(robot, this.#options.population.generations[robot]!, nowUs);
  }

  #serveLater(robot: number, generation: number, nowUs: number): void {
    const { faults, wheel } = this.#options;
    wheel.schedule(
      nowUs + Math.max(faults.slowUs(robot, nowUs), LOOKAHEAD_US),
      EVENT.serve,
      robot,
      generation,
    );
  }
}
