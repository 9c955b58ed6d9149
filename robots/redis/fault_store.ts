/**
 * Stores the active fault plan of an attempt, and the partitions that its observer has ordered.
 *
 * @module
 */
import { randomUUID } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { describeRule } from "../../lib/faults/describe.ts";
import { decodePlan } from "../../lib/faults/parse_plan.ts";
import { type FaultPlan, isProcessRule, isStoreRule, NO_FAULTS } from "../../lib/faults/plan.ts";
import { type PlanDuration, planDuration } from "../../lib/faults/plan_duration.ts";
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import type { Attempt } from "./attempt.ts";
import { KEY_TTL_MS } from "../../redis/client.ts";
import { APPEND_FUNCTION, entryOf } from "./event_stream.ts";

/** The plan and its event are stored together, so that the displays cannot miss or reorder a change. */
const SET_SCRIPT = `${APPEND_FUNCTION}
if ARGV[1] ~= '*' and ARGV[1] ~= (redis.call('HGET', KEYS[1], 'version') or '') then return 0 end
redis.call('HSET', KEYS[1], 'version', ARGV[2], 'plan', ARGV[3], 'inWords', ARGV[4])
append(KEYS[2], attempt, unpack(ARGV, 5))
for _, key in ipairs(KEYS) do redis.call('PEXPIRE', key, ${KEY_TTL_MS}) end
return 1`;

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
  #partitions = { version: null as string | null, plan: NO_FAULTS };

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

  /** Returns the observer's partitions. The object is reused until they change. */
  async partitions(): Promise<FaultPlan> {
    const { redis, keys } = this.#attempt;
    const version = await redis.hget(keys.faults, "aimedVersion");
    if (version !== this.#partitions.version) {
      const json = await redis.hget(keys.faults, "aimed");
      this.#partitions = { version, plan: decodePlan(json ?? "") ?? NO_FAULTS };
    }
    return this.#partitions.plan;
  }

  /** Replaces the observer's partitions. They are no part of the plan, which users may replace. */
  async setPartitions(plan: FaultPlan): Promise<void> {
    const fields = ["aimedVersion", randomUUID(), "aimed", JSON.stringify(plan)];
    await this.#attempt.write("HSET", this.#attempt.keys.faults, ...fields);
  }

  /**
   * Activates a plan and emits a `planned` event. Robots pick up the plan within a second.
   *
   * @param previous The faults from which the plan was derived. If another client has replaced them
   *   meanwhile, this method changes nothing and returns `false`.
   */
  async set(plan: FaultPlan, previous?: StoredFaults): Promise<boolean> {
    const attempt = this.#attempt;
    const json = JSON.stringify(plan);
    const inWords = plan.rules.map(describeRule).join("; ");
    const continues =
      previous?.plan && isDeepStrictEqual(processPartOf(previous.plan), processPartOf(plan));
    const prefix = (continues && processVersionOf(previous.version)) || randomUUID();
    const event = { kind: "planned", robot: "", reason: json } as const;
    const expected = previous ? (previous.version ?? "") : "*";
    const entry = entryOf(event, attempt, monotonicNowMs());
    const values = [expected, `${prefix}/${randomUUID()}`, json, inWords, ...entry];
    return (
      (await attempt.eval(SET_SCRIPT, [attempt.keys.faults, attempt.keys.events], values)) === 1
    );
  }
}

/**
 * Returns the part of a version that changes only with the rules for processes and the store. Those
 * have state, such as a robot that is down, which must outlast a change of the network.
 */
export function processVersionOf(version: string | undefined): string | undefined {
  return version?.split("/")[0];
}

function processPartOf({ seed, rules }: FaultPlan): unknown {
  return [seed, rules.filter((rule) => isProcessRule(rule) || isStoreRule(rule))];
}
