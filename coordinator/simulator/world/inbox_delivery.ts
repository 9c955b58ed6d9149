/**
 * Delivers messages from inboxes to robots: at once, unless the robot is down, paused, slow or busy
 * with earlier ones. Like a Redis stream, an inbox is bounded and outlives its robot.
 *
 * @module
 */
import { EVENT, SOON_US } from "./events.ts";
import type { InFlight } from "./in_flight.ts";
import { Inboxes } from "./inboxes.ts";
import type { Nodes } from "./population.ts";
import type { Scenario } from "./scenario.ts";
import type { TimingWheel } from "./timing_wheel.ts";
import type { SimulationObserver } from "./observer.ts";
import type { WorldFaults } from "./world_faults.ts";

export interface InboxDeliveryOptions {
  readonly scenario: Scenario;
  readonly population: Nodes;
  readonly wheel: TimingWheel;
  readonly faults: WorldFaults;
  readonly witness: Pick<SimulationObserver, "overflowed" | "queued">;
  readonly inFlight: Pick<
    InFlight<unknown, unknown>,
    "from" | "to" | "drop" | "link" | "next" | "messageId"
  >;
  /** Whether a robot can receive anything now. */
  readonly acts: (robot: number) => boolean;
  /** Lets its receiver take in the message of a slot, and frees the slot. */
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
    const { inFlight, acts, receive, faults } = this.#options;
    const robot = inFlight.to(slot);
    const waits = this.#inboxes.backlog(robot) > 0;
    if (acts(robot) && !waits && faults.slowUs(robot, nowUs) === 0) receive(slot);
    else this.#queue(robot, slot, nowUs);
  }

  /** A slow robot handles its next message. */
  serve(robot: number, nowUs: number): void {
    const slot = this.#inboxes.take(robot);
    if (slot < 0) return;
    this.#options.receive(slot);
    if (this.#options.acts(robot)) this.#goOn(robot, nowUs);
  }

  /** A robot begins or resumes: it receives the waiting messages. */
  drain(robot: number, nowUs: number): void {
    this.#goOn(robot, nowUs);
  }

  #queue(robot: number, slot: number, nowUs: number): void {
    const { inFlight, witness, acts, population } = this.#options;
    const backlog = this.#inboxes.backlog(robot);
    if (backlog >= this.#inboxMax) {
      const from = inFlight.from(slot);
      witness.overflowed(from, robot, inFlight.messageId(slot, population.ids[from]!));
      inFlight.drop(slot);
      return;
    }
    this.#inboxes.add(robot, slot);
    witness.queued(robot, backlog + 1);
    // If the inbox was empty, the message is next; the others follow.
    if (backlog === 0 && acts(robot))
      this.#serveLater(robot, population.generations[robot]!, nowUs);
  }

  /** Delivers the rest of an inbox. */
  #goOn(robot: number, nowUs: number): void {
    if (this.#inboxes.backlog(robot) === 0) return;
    this.#serveLater(robot, this.#options.population.generations[robot]!, nowUs);
  }

  #serveLater(robot: number, generation: number, nowUs: number): void {
    const { faults, wheel } = this.#options;
    wheel.schedule(
      nowUs + Math.max(faults.slowUs(robot, nowUs), SOON_US),
      EVENT.serve,
      robot,
      generation,
    );
  }
}
