/**
 * Injects faults from outside the robot processes: random kills (`--kill-every`), the faults
 * scheduled by the fault plan, and those that an observer orders.
 *
 * @module
 */
import { describeRandomKills } from "../../lib/faults/describe.ts";
import { seededRandom } from "../../lib/random.ts";
import type { HearsayEvent } from "../../lib/events.ts";
import { AimedNemesis } from "./aimed_faults.ts";
import { FaultNemesis, type FaultNemesisOptions } from "./planned_faults.ts";
import type { Host } from "../host/host.ts";
import { DisruptionBudget, startRandomKills } from "./random_kills.ts";
import { type ControlCommand, sendControl } from "../host/control.ts";
import { groupOf } from "../../robots/redis/robot_groups.ts";

export interface NemesesOptions extends Omit<FaultNemesisOptions, "executeLocally"> {
  /** The host in this process, if any. Commands for its robots bypass Redis. */
  readonly host: Host | undefined;
  readonly killEveryMs: number | undefined;
  /** Names of the run's initial robot processes that have a survivor. */
  readonly slots: readonly string[];
}

export class Nemeses {
  readonly aimed: AimedNemesis;
  readonly #options: NemesesOptions;
  readonly #faults: FaultNemesis;
  readonly #budget: DisruptionBudget;
  #seedSuffix = "";
  #isWritten = false;
  #stopKilling: (() => void) | undefined;

  constructor(options: NemesesOptions) {
    this.#options = options;
    this.#budget = new DisruptionBudget(options.slots);
    const shared = { ...options, executeLocally: this.#executeLocally.bind(this) };
    this.#faults = new FaultNemesis(shared);
    this.aimed = new AimedNemesis(shared, this.#faults);
  }

  /** Number of times an injected fault deleted the winner key from Redis. */
  get deletedClaims(): number {
    return this.#faults.deletedClaims;
  }

  /**
   * Prepares to continue the faults of an earlier coordinator. Pass the run's past events to
   * {@linkcode onEvent} afterward, and then call {@linkcode start}.
   *
   * @param term Distinguishes the coordinators, so that each picks its own sequence of victims.
   */
  async resume(term: number): Promise<void> {
    this.#seedSuffix = `:${term}`;
    await this.#faults.resume();
  }

  start(): void {
    const { killEveryMs: everyMs, store, config, elapsedMs } = this.#options;
    this.#faults.start();
    if (everyMs === undefined || this.#isWritten) return;
    this.#stopKilling = startRandomKills({
      everyMs,
      elapsedMs,
      budget: this.#budget,
      random: seededRandom(`${config.seed}:nemesis${this.#seedSuffix}`),
      // As in the simulator, a kill is skipped if its victim has crashed for good.
      // Robots that are down or on other hosts are drawn too, so that each has the same risk.
      victims: () => store.roster.slots(),
      kill: async (robot) => {
        const entry = await store.roster.get(groupOf(config, robot));
        if (entry?.state !== "running" || (await store.isReplaced())) return;
        const command = { command: "kill", robot, reason: describeRandomKills(everyMs) } as const;
        if (!this.#executeLocally(command)) await sendControl(store, command);
      },
    });
  }

  /** Passes an event to the fault injector. Call this for every event of the run. */
  onEvent(event: HearsayEvent): void {
    // Once the file is written, a kill could only delay its upload.
    this.#isWritten ||= event.kind === "written";
    if (this.#isWritten) this.#stopKilling?.();
    this.#budget.onEvent(event);
    this.#faults.onEvent(event);
    this.aimed.onEvent(event);
  }

  /** Stops injecting faults and waits for any injection in progress. Idempotent. */
  async stop(): Promise<void> {
    this.#stopKilling?.();
    this.aimed.stop();
    await this.#faults.stop();
  }

  #executeLocally(command: ControlCommand): boolean {
    return this.#options.host?.execute(command) ?? false;
  }
}
