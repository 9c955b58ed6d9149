/**
 * Stores the active fault plan of an attempt.
 *
 * @module
 */
import { randomUUID } from "node:crypto";
import { describeRule } from "../../lib/faults/describe.ts";
import { decodePlan } from "../../lib/faults/parse_plan.ts";
import { type FaultPlan, NO_FAULTS } from "../../lib/faults/plan.ts";
import { type PlanDuration, planDuration } from "../../lib/faults/plan_duration.ts";
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import type { Attempt } from "./attempt.ts";
import { appendEvents } from "./event_stream.ts";

interface StoredFaults {
  readonly version: string | undefined;
  /** The plan, or `undefined` if the stored plan is invalid. */
  readonly plan: FaultPlan | undefined;
}

export interface ActiveFaults extends PlanDuration {
  /** When this process first read the plan, on the {@linkcode monotonicNowMs} clock. */
  readonly sinceMs: number;
}

export class FaultStore {
  readonly #attempt: Attempt;
  #latest: StoredFaults = { version: undefined, plan: NO_FAULTS };
  #active: ActiveFaults | undefined;

  constructor(attempt: Attempt) {
    this.#attempt = attempt;
  }

  /** The timing of the latest valid plan that {@linkcode get} has read. Robots ignore invalid ones. */
  get active(): ActiveFaults | undefined {
    return this.#active;
  }

  /** Returns the active plan. A known version is not read again, so polling is cheap. */
  async get(): Promise<StoredFaults> {
    const { redis, keys } = this.#attempt;
    const known = this.#latest.version;
    if (known !== undefined && known === (await redis.hget(keys.faults, "version")))
      return this.#latest;
    const [version, json] = await redis.hmget(keys.faults, "version", "plan");
    if (!version) return this.#latest;
    const plan = json ? decodePlan(json) : NO_FAULTS;
    if (plan !== undefined) this.#active = { ...planDuration(plan), sinceMs: monotonicNowMs() };
    return (this.#latest = { version, plan });
  }

  /** Activates a plan and emits a `planned` event. Robots pick up the plan within a second. */
  async set(plan: FaultPlan): Promise<void> {
    const { redis, keys } = this.#attempt;
    const json = JSON.stringify(plan);
    const inWords = plan.rules.map(describeRule).join("; ");
    const fields = Object.entries({ version: randomUUID(), plan: json, inWords }).flat();
    await this.#attempt.write("HSET", keys.faults, ...fields);
    const event = { kind: "planned", robot: "", reason: json, atMs: monotonicNowMs() } as const;
    await appendEvents(redis, keys, [event], this.#attempt);
  }
}
