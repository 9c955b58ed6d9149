/**
 * A world: robots with the real engine and the real replica in virtual time. Nothing in it depends on
 * anything but the scenario, so the same scenario gives the same steps, to the byte.
 *
 * @module
 */
import { type Draft, emptyDraft, type Message } from "../../../robots/engine/message.ts";
import { KeyedRandom } from "../../../robots/engine/random.ts";
import { InvariantViolation } from "../../../robots/engine/replica.ts";
import type { RobotEvent } from "../../../robots/engine/robot.ts";
import type { RobotId } from "../../../robots/engine/ids.ts";
import { ON_TIME } from "../../../robots/faults/tick_faults.ts";
import { decodeMessage } from "../../../robots/runtime/envelope.ts";
import type { Cancel } from "../../../robots/engine/surroundings.ts";
import { EVENT, SOON_US } from "./events.ts";
import { SimulatedProcesses } from "./processes.ts";
import { touch } from "./touch.ts";
import type { WorldOptions, Publishing } from "./world_options.ts";
import { Medium } from "./medium.ts";
import type { WorldEffects } from "./population.ts";
import { InboxDelivery } from "./inbox_delivery.ts";
import { NodeTimers } from "./node_timers.ts";
import type { SkippedTick } from "./scenario.ts";
import { EventBatch } from "./timing_wheel.ts";
import type { RuleFault } from "./world_faults.ts";

/** From this many robots on there are no observers. */
export const CROWD = 1000;

/** Sets the draw of a robot's phase apart from those of its ticks. */
const PHASE = -1;

export class World<Summary, Update, View> implements WorldEffects<Summary, Update> {
  readonly draft: Draft<Summary, Update> = emptyDraft();
  readonly medium: Medium<Summary, Update>;
  readonly generations: SimulatedProcesses;
  readonly #options: WorldOptions<Summary, Update, View>;
  readonly #robots: number;
  readonly #gossipUs: number;
  readonly #healUs: number;
  readonly #reception: InboxDelivery;
  readonly #publishing: Publishing | undefined;
  readonly #timers: NodeTimers;
  readonly #peers: KeyedRandom;
  readonly #incoming: Draft<Summary, Update> = emptyDraft();
  /** Ticks of each robot, over all its incarnations. */
  readonly #ticks: Int32Array;
  readonly #skipped: ReadonlySet<number>;
  readonly #complete: Uint8Array;
  readonly #done: Uint8Array;
  #completeCount = 0;
  #doneCount = 0;
  #acting = 0;
  #nowUs = 0;
  #events = 0;
  #healed: boolean;
  #over = false;
  #convergedUs: number | undefined;
  /** Kept, so that no compiler may leave the looking out. */
  touched = 0;

  constructor(options: WorldOptions<Summary, Update, View>) {
    const { scenario, population, codec, wheel, faults, witness, wire } = options;
    this.#options = options;
    this.#robots = scenario.robots;
    this.#gossipUs = Math.round(scenario.gossipMs * 1000);
    this.#healUs = Math.round(scenario.faultsMs * 1000);
    this.#healed = this.#healUs === 0;
    this.#peers = new KeyedRandom(`${scenario.seed}:peers`);
    this.#ticks = new Int32Array(this.#robots);
    this.#skipped = new Set((scenario.skippedTicks ?? []).map(tickKey));
    this.#complete = new Uint8Array(this.#robots);
    this.#done = new Uint8Array(this.#robots);
    this.medium = new Medium({
      scenario,
      population,
      codec,
      wheel,
      injector: faults.injector,
      witness,
      wire,
    });
    this.#reception = new InboxDelivery({
      scenario,
      population,
      wheel,
      faults,
      witness,
      inFlight: this.medium.inFlight,
      acts: (robot) => this.generations.acts(robot),
      receive: (slot) => this.#receive(slot),
    });
    this.generations = new SimulatedProcesses({
      population,
      wheel,
      witness,
      draws: new KeyedRandom(`${scenario.seed}:lives`),
      faults,
      began: (robot) => this.#began(robot),
      resumed: (robot, nowUs) => {
        this.#timers.resume(robot, nowUs);
        this.#reception.drain(robot, nowUs);
      },
      ended: (robot) => this.#ended(robot),
    });
    this.#timers = new NodeTimers({
      population,
      wheel,
      acts: (robot) => this.generations.acts(robot),
      call: (robot, action) => {
        this.#acting = robot;
        action(faults.clockMs(robot, this.#nowUs));
      },
    });
    this.#publishing = options.publishing?.(this.generations, () => this.#nowUs);
  }

  get events(): number {
    return this.#events;
  }

  get nowUs(): number {
    return this.#nowUs;
  }

  /** Gossip periods from healing to convergence; from the start if convergence is all that counts. */
  get rounds(): number | undefined {
    if (this.#convergedUs === undefined) return undefined;
    const fromUs = this.#options.untilConverged ? 0 : this.#healUs;
    return Math.ceil(Math.max(0, this.#convergedUs - fromUs) / this.#gossipUs);
  }

  run(): void {
    const { wheel, witness, population } = this.#options;
    this.#start();
    const batch = new EventBatch();
    while (!this.#over) {
      wheel.take(batch, SOON_US);
      if (batch.size === 0) break;
      if (batch.size > 1) this.touched = touch(batch, this.medium.inFlight, population);
      for (let i = 0; i < batch.size && !this.#over; i++) {
        this.#nowUs = batch.atUs[i]!;
        witness.at(this.#nowUs);
        this.#events += 1;
        this.#perform(batch.kinds[i]!, batch.subjects[i]!, batch.details[i]!);
        if (witness.failed) this.#over = true;
      }
    }
    witness.over((robot) => this.generations.generations(robot));
  }

  send(to: RobotId, message: Message<Summary, Update>, position: number): void {
    const { witness, population } = this.#options;
    if (witness.looks && population.ids[position] !== to) {
      throw new Error(`a robot must mean the one that it names: ${to} is not at ${position}`);
    }
    this.medium.send(this.#acting, position, message, this.#nowUs);
  }

  after(delayMs: number, action: (nowMs: number) => void): Cancel {
    const robot = this.#acting;
    const lateUs = this.#options.faults.slowUs(robot, this.#nowUs);
    const atUs = this.#nowUs + Math.max(Math.round(delayMs * 1000) + lateUs, SOON_US);
    return this.#timers.set(robot, atUs, action);
  }

  event(event: RobotEvent): void {
    if (event.kind === "merged") this.#options.witness.learned(this.#acting);
    if (event.kind !== "converged") return;
    this.#complete[this.#acting] = 1;
    this.#completeCount += 1;
    this.#options.witness.converged(this.#acting);
    this.#lookAround();
  }

  done(): void {
    const robot = this.#acting;
    this.#options.witness.done(robot);
    this.#done[robot] = 1;
    this.#doneCount += 1;
    if (this.#options.untilConverged) return;
    if (this.#publishing === undefined) {
      this.#lookAround();
      return;
    }
    // Not at once, because it is in the middle of a tick.
    const generation = this.#options.population.generations[robot]!;
    this.#options.wheel.schedule(this.#nowUs + SOON_US, EVENT.victory, robot, generation);
  }

  #start(): void {
    const { wheel, scenario, faults } = this.#options;
    for (let robot = 0; robot < this.#robots; robot++) {
      const lateMs = this.#healed ? 0 : faults.generations.lateStartMs(robot);
      if (lateMs > 0) wheel.schedule(Math.round(lateMs * 1000), EVENT.begin, robot, 0);
      else this.generations.begin(robot, 0);
    }
    for (const [number, { atMs }] of faults.strikes.entries()) {
      wheel.schedule(Math.round(atMs * 1000), EVENT.strike, number, 0);
    }
    if (!this.#healed) wheel.schedule(this.#healUs, EVENT.heal, 0, 0);
    const patienceUs = Math.max(scenario.convergenceRoundsMax, 1) * this.#gossipUs;
    wheel.schedule(this.#healUs + patienceUs, EVENT.end, 0, 0);
  }

  #perform(kind: number, subject: number, detail: number): void {
    const nowUs = this.#nowUs;
    switch (kind) {
      case EVENT.tick:
        this.#tickDue(subject, detail);
        return;
      case EVENT.lateTick:
        if (this.#isNow(subject, detail)) this.#tick(subject, this.#ticks[subject]!, 0);
        return;
      case EVENT.arrive:
        this.#reception.arrive(subject, nowUs);
        return;
      case EVENT.serve:
        if (this.#isNow(subject, detail)) this.#reception.serve(subject, nowUs);
        return;
      case EVENT.begin:
        this.generations.beginAfter(subject, detail, nowUs);
        return;
      case EVENT.strike:
        if (!this.#healed) this.#strike(this.#options.faults.strikes[subject]!);
        return;
      case EVENT.resume:
        this.generations.resume(subject, detail, nowUs);
        return;
      case EVENT.die:
        if (!this.#healed) this.generations.die(subject, detail, nowUs);
        return;
      case EVENT.heal:
        this.#heal();
        return;
      case EVENT.end:
        this.#over = true;
        return;
      case EVENT.timer:
        this.#timers.fire(subject);
        return;
      default:
        this.#victory(kind, subject, detail);
    }
  }

  /** Whether a robot acts and is in the life that an event was meant for. */
  #isNow(robot: number, generation: number): boolean {
    return (
      this.#options.population.generations[robot] === generation && this.generations.acts(robot)
    );
  }

  /** A robot takes the next step to publish its result; a paused one does so when it resumes. */
  #victory(kind: number, robot: number, generation: number): void {
    const { wheel, population } = this.#options;
    if (population.generations[robot] !== generation || !this.generations.generations(robot))
      return;
    if (!this.generations.acts(robot)) {
      wheel.schedule(this.#nowUs + this.#gossipUs, kind, robot, generation);
      return;
    }
    this.#acting = robot;
    this.#publishing?.perform(kind, robot, generation, this.#nowUs);
    this.#lookAround();
  }

  #tickDue(robot: number, generation: number): void {
    const { population, wheel, faults, witness } = this.#options;
    if (population.generations[robot] !== generation || !this.generations.generations(robot))
      return;
    wheel.schedule(this.#nowUs + this.#gossipUs, EVENT.tick, robot, generation);
    const tick = this.#ticks[robot]!++;
    // A paused robot misses its ticks.
    if (!this.generations.acts(robot)) return;
    if (this.#skipped.size > 0 && this.#skipped.has(tickKey({ robot, tick }))) return;
    const slowUs = faults.slowUs(robot, this.#nowUs);
    if (slowUs === 0 && (this.#healed || faults.ticks.idle)) {
      this.#tick(robot, tick, 0);
      return;
    }
    const fate = this.#healed ? ON_TIME : faults.ticks.fate(robot, tick, this.#nowUs / 1000);
    const { ticks } = fate;
    if (ticks === 0) witness.tickLost(robot);
    const lateUs = slowUs + Math.round(fate.delayMs * 1000);
    for (let copy = 0; copy < ticks; copy++) {
      const soonUs = this.#nowUs + Math.max(lateUs, SOON_US);
      if (lateUs <= 0) this.#tick(robot, tick, copy);
      else wheel.schedule(soonUs, EVENT.lateTick, robot, generation);
      if (!this.generations.acts(robot)) return;
    }
  }

  #tick(robot: number, tick: number, copy: number): void {
    const { population, faults, witness } = this.#options;
    this.#acting = robot;
    witness.ticking(robot);
    this.#peers.select(population.keys[robot]!, tick, copy);
    const nowMs = faults.clockMs(robot, this.#nowUs);
    population.robot(robot)!.tick(nowMs, this.#peers.next, this);
    witness.ticked(robot);
  }

  #receive(slot: number): void {
    const { population, faults, witness } = this.#options;
    const { inFlight } = this.medium;
    const robot = inFlight.to(slot);
    const sender = inFlight.from(slot);
    const bytes = inFlight.bytes(slot);
    let message: Message<Summary, Update> = this.#incoming;
    if (bytes === undefined) {
      inFlight.load(slot, population.ids[sender]!, this.#incoming);
    } else {
      const decoded = decodeMessage(bytes, this.#options.codec);
      if (!decoded.ok) {
        const id = inFlight.messageId(slot, population.ids[sender]!);
        inFlight.drop(slot);
        witness.refused(robot, sender, id, decoded.problem);
        return;
      }
      ({ message } = decoded);
    }
    inFlight.drop(slot);
    this.#acting = robot;
    witness.receiving(robot, sender, message);
    const nowMs = faults.clockMs(robot, this.#nowUs);
    try {
      population.robot(robot)!.receive(message, nowMs, this, sender);
    } catch (error) {
      if (!(error instanceof InvariantViolation)) throw error;
      this.generations.panic(robot, error.message, this.#nowUs);
      return;
    }
    witness.received(robot, message);
  }

  #began(robot: number): void {
    const { population, wheel, scenario } = this.#options;
    this.#peers.select(population.keys[robot]!, population.generations[robot], PHASE);
    // A crowd is spread evenly over the period, as hosts hand out ticks: neighbours in memory tick in turn.
    const spread =
      this.#robots >= CROWD ? (robot + this.#peers.next()) / this.#robots : this.#peers.next();
    const phaseUs = scenario.synchronous ? 0 : Math.floor(spread * this.#gossipUs);
    const generation = population.generations[robot]!;
    wheel.schedule(
      this.#nowUs + Math.max(phaseUs, this.#nowUs === 0 ? 0 : SOON_US),
      EVENT.tick,
      robot,
      generation,
    );
    this.#reception.drain(robot, this.#nowUs);
    this.#acting = robot;
    population.robot(robot)!.start?.(this.#options.faults.clockMs(robot, this.#nowUs), this);
  }

  #ended(robot: number): void {
    this.#completeCount -= this.#complete[robot]!;
    this.#doneCount -= this.#done[robot]!;
    this.#complete[robot] = 0;
    this.#done[robot] = 0;
    this.#publishing?.ended(robot);
  }

  #strike(strike: RuleFault): void {
    if (strike.kind !== "store-amnesia") this.generations.strike(strike, this.#nowUs);
    else if (this.#publishing?.forget(this.#nowUs) === true) this.#options.faults.note(strike.rule);
  }

  #heal(): void {
    this.#healed = true;
    this.#options.faults.heal();
    this.#options.population.heal?.();
    this.medium.heal();
    this.#options.witness.healed();
    this.generations.heal(this.#nowUs);
    this.#lookAround();
  }

  /** Notes convergence, and ends the run when there is nothing left to wait for. */
  #lookAround(): void {
    const { untilConverged } = this.#options;
    if (this.#completeCount < this.#robots || !(this.#healed || untilConverged)) return;
    this.#convergedUs ??= this.#nowUs;
    if (untilConverged) this.#over = true;
    else if (this.#doneCount === this.#robots && this.#publishing?.announced !== false)
      this.#over = true;
  }
}

function tickKey({ robot, tick }: SkippedTick): number {
  return robot * 2 ** 32 + tick;
}
