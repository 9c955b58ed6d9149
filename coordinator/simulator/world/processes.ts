/**
 * The processes of a world: which robots run, are paused or are down, and how the process faults of
 * the plan affect them. After a crash the backoff of the real supervisor applies.
 *
 * @module
 */
import type { KeyedRandom } from "../../../robots/engine/random.ts";
import { RestartPolicy } from "../../run/policy/restart_policy.ts";
import { EVENT, SOON_US } from "./events.ts";
import type { Nodes } from "./population.ts";
import type { TimingWheel } from "./timing_wheel.ts";
import type { SimulationObserver } from "./observer.ts";
import type { RuleFault, WorldFaults } from "./world_faults.ts";

const DOWN = 0;
const UP = 1;
const PAUSED = 2;

export interface SimulatedProcessesOptions {
  readonly population: Nodes;
  readonly wheel: TimingWheel;
  readonly witness: Pick<SimulationObserver, "began" | "ended" | "forgot" | "paused" | "resumed">;
  readonly draws: KeyedRandom;
  readonly faults: WorldFaults;
  /** An incarnation has begun: it needs ticks, and the messages in its inbox. */
  readonly began: (robot: number, nowUs: number) => void;
  readonly resumed: (robot: number, nowUs: number) => void;
  readonly ended: (robot: number) => void;
}

export class SimulatedProcesses {
  readonly #options: SimulatedProcessesOptions;
  readonly #states: Uint8Array;
  readonly #policies = new Map<number, RestartPolicy>();
  /** How long each robot that is about to die will be down. */
  readonly #downMs = new Map<number, number>();
  #living = 0;
  #begun = 0;

  constructor(options: SimulatedProcessesOptions) {
    this.#options = options;
    this.#states = new Uint8Array(options.population.size);
  }

  /** Incarnations begun. */
  get begun(): number {
    return this.#begun;
  }

  get all(): boolean {
    return this.#living === this.#states.length;
  }

  generations(robot: number): boolean {
    return this.#states[robot] !== DOWN;
  }

  /** Whether a robot is running. */
  acts(robot: number): boolean {
    return this.#states[robot] === UP;
  }

  begin(robot: number, nowUs: number): void {
    const { population, witness, faults, began, wheel } = this.#options;
    population.begin(robot, nowUs, faults.clockMs(robot, nowUs));
    this.#states[robot] = UP;
    this.#living += 1;
    this.#begun += 1;
    const generation = population.generations[robot]!;
    witness.began(robot, generation);
    began(robot, nowUs);
    if (faults.healed || faults.generations.idle) return;
    const death = faults.generations.deathAfterStart(robot, nowUs / 1000);
    if (death === undefined) return;
    this.#downMs.set(robot, death.downMs);
    wheel.schedule(nowUs + us(death.afterMs), EVENT.die, robot, generation);
  }

  /** Begins the life after the `generation`-th, if that has not happened yet. */
  beginAfter(robot: number, generation: number, nowUs: number): void {
    if (
      this.#states[robot] === DOWN &&
      this.#options.population.generations[robot] === generation
    ) {
      this.begin(robot, nowUs);
    }
  }

  /** Ends a life as kill -9 does; the next one begins after `downMs`. */
  crash(robot: number, downMs: number, why: string, nowUs: number): void {
    this.#end(robot, false, why, undefined);
    this.#restart(robot, downMs, nowUs);
  }

  /** A robot ended its own life over something that must never happen. */
  panic(robot: number, why: string, nowUs: number): void {
    const { population, draws } = this.#options;
    const livedMs = population.livedMs(robot, nowUs);
    this.#end(robot, true, why, undefined);
    let policy = this.#policies.get(robot);
    if (policy === undefined) this.#policies.set(robot, (policy = new RestartPolicy()));
    draws.select(population.keys[robot]!, population.generations[robot], EVENT.begin);
    const delayMs = policy.died(livedMs, draws.next);
    if (delayMs !== undefined) this.#restart(robot, delayMs, nowUs);
  }

  /** A robot in a crash loop dies again. */
  die(robot: number, generation: number, nowUs: number): void {
    const { population } = this.#options;
    if (!this.generations(robot) || population.generations[robot] !== generation) return;
    this.crash(robot, this.#downMs.get(robot)!, "crash-loop", nowUs);
  }

  resume(robot: number, generation: number, nowUs: number): void {
    const { population, witness, resumed } = this.#options;
    if (this.#states[robot] !== PAUSED || population.generations[robot] !== generation) return;
    this.#states[robot] = UP;
    this.#living += 1;
    witness.resumed(robot);
    resumed(robot, nowUs);
  }

  /** A process fault hits. Nothing happens to robots that it cannot hit now. */
  strike({ kind, rule, robot, forMs }: RuleFault, nowUs: number): void {
    const { population, witness, faults } = this.#options;
    if (!this.generations(robot)) return;
    if (kind === "pause") {
      if (this.acts(robot)) {
        faults.note(rule);
        this.#pause(robot, forMs, rule, nowUs);
      }
      return;
    }
    if (kind === "crash-amnesia") {
      // The last copy of a word would be lost for good, which no protocol survives.
      if (!population.mayForget(robot)) return;
      population.forget(robot);
    }
    faults.note(rule);
    this.#end(robot, false, kind, rule);
    if (kind === "crash-amnesia") witness.forgot(robot);
    this.#restart(robot, forMs, nowUs);
  }

  /** Resumes or restarts every robot that is paused or down. */
  heal(nowUs: number): void {
    const { generations } = this.#options.population;
    for (let robot = 0; robot < this.#states.length; robot++) {
      this.resume(robot, generations[robot]!, nowUs);
      if (!this.generations(robot)) this.begin(robot, nowUs);
    }
  }

  #pause(robot: number, forMs: number, rule: number, nowUs: number): void {
    const { wheel, witness, population } = this.#options;
    this.#states[robot] = PAUSED;
    this.#living -= 1;
    witness.paused(robot, rule);
    wheel.schedule(nowUs + us(forMs), EVENT.resume, robot, population.generations[robot]!);
  }

  #end(robot: number, panicked: boolean, why: string, rule: number | undefined): void {
    const { population, witness, ended } = this.#options;
    if (this.#states[robot] === UP) this.#living -= 1;
    this.#states[robot] = DOWN;
    witness.ended(robot, panicked, why, rule);
    ended(robot);
    population.end(robot);
  }

  #restart(robot: number, downMs: number, nowUs: number): void {
    const { wheel, population } = this.#options;
    wheel.schedule(nowUs + us(downMs), EVENT.begin, robot, population.generations[robot]!);
  }
}

function us(timeMs: number): number {
  return Math.max(Math.round(timeMs * 1000), SOON_US);
}
