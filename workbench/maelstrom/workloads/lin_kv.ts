/**
 * The `lin-kv` workload: clients perform read, write and compare-and-set operations on independent
 * registers, each of which must be linearizable.
 *
 * @module
 */
import { randomBelow } from "../../../lib/random.ts";
import type { Random } from "../../../lib/random.ts";
import { stringifyJson } from "../../../lib/json.ts";
import type { HistoryEvent, Json } from "../../checkers/history.ts";
import { isList } from "../../checkers/json_values.ts";
import { checkLinearizability } from "../../checkers/linearizability/linearizability.ts";
import type { KeyResult } from "../../checkers/linearizability/linearizability.ts";
import { casRegister } from "../../checkers/register_model.ts";
import type { TestPlan } from "../plan.ts";
import type {
  Invocation,
  Client,
  ClientProtocol,
  OperationGenerator,
  WorkerContext,
  Workload,
  WorkloadResult,
} from "../workload.ts";
import { anything, validateResponse } from "./response_schema.ts";
import { eventOf, runChecker, keyOf } from "./verdicts.ts";
import { linearizabilityProblems } from "./linearizability_verdict.ts";

/** Creates the `lin-kv` workload. */
export function linKv(plan: TestPlan): Workload {
  return {
    name: "lin-kv",
    newClient: () => new RegisterClient(),
    source: () => new RegisterSource(plan),
    idempotent: ["read"],
    // Use a short timeout so that faults do not stall clients. Each pending operation makes
    // checking more expensive.
    timeoutMs: Math.max(TIMEOUT_MS_MIN, TIMEOUT_LATENCY_FACTOR * plan.latency.meanMs),
    check: (history) => runChecker(() => check(history, plan)),
  };
}

const TIMEOUT_MS_MIN = 1000;
const TIMEOUT_LATENCY_FACTOR = 10;

/** Number of distinct values, kept small so that `cas` often succeeds. */
const VALUE_COUNT = 5;

/**
 * Maximum number of client processes per key. Each process leaves at most one indeterminate
 * operation, so this bounds the cost of checking a key.
 */
const PROCESSES_PER_KEY_MAX = 20;

/** A group of client threads that all operate on the same key. */
interface Group {
  readonly size: number;
  key: number;
  readonly processes: Set<number>;
}

/**
 * Generates operations like jepsen.tests.linearizable-register. With n nodes, each key is assigned
 * a group of 2n client threads. Half of them perform `read`; the rest perform `write` and `cas`. If
 * the last group is smaller, its threads perform all three operations.
 */
class RegisterSource implements OperationGenerator {
  readonly #nodes: number;
  readonly #concurrency: number;
  readonly #groups: Group[] = [];
  #nextKey = 0;

  constructor({ nodes, concurrency }: TestPlan) {
    this.#nodes = nodes.length;
    this.#concurrency = concurrency;
    const size = 2 * this.#nodes;
    for (let first = 0; first < concurrency; first += size)
      this.#groups.push({
        size: Math.min(size, concurrency - first),
        key: this.#nextKey++,
        processes: new Set(),
      });
  }

  next({ thread, process: client }: WorkerContext, random: Random): Invocation {
    const full = 2 * this.#nodes;
    const group = this.#groups[Math.floor((thread % this.#concurrency) / full)]!;
    this.#admit(client, group);
    const reads = group.size < full ? random() < 1 / 2 : thread % full < this.#nodes;
    if (reads) return { f: "read", value: [group.key, null] };
    const value = randomBelow(random, VALUE_COUNT);
    if (randomBelow(random, 3) === 0) return { f: "write", value: [group.key, value] };
    return { f: "cas", value: [group.key, [value, randomBelow(random, VALUE_COUNT)]] };
  }

  /**
   * Adds a client process to the group. If too many processes have used the group's key, the group
   * switches to a new key. The process limit always exceeds the group's size, so that timed-out
   * processes can be replaced.
   */
  #admit(client: number, group: Group): void {
    const { processes, size } = group;
    if (!processes.has(client) && processes.size >= Math.max(PROCESSES_PER_KEY_MAX, 2 * size)) {
      group.key = this.#nextKey++;
      processes.clear();
    }
    processes.add(client);
  }
}

class RegisterClient implements Client {
  *perform({ f, value }: Invocation): ClientProtocol {
    if (!isList(value) || value.length !== 2)
      throw new RangeError(
        `the value of a ${f} operation must be a [key, value] pair, got ${stringifyJson(value)}`,
      );
    const key = value[0]!;
    const argument = value[1]!;
    switch (f) {
      case "read": {
        const { value: read } = validateResponse(yield { type: "read", key }, "read_ok", {
          value: anything,
        });
        return { type: "ok", value: [key, read] };
      }
      case "write":
        validateResponse(yield { type: "write", key, value: argument }, "write_ok", {});
        return { type: "ok", value };
      case "cas": {
        const [from, to] = isList(argument) ? argument : [];
        validateResponse(yield { type: "cas", key, from, to }, "cas_ok", {});
        return { type: "ok", value };
      }
      default:
        throw new RangeError(`operation must be read, write or cas, got ${f}`);
    }
  }
}

function check(history: readonly HistoryEvent[], { checkMode }: TestPlan): WorkloadResult {
  const { valid, failures, results } = checkLinearizability(history, {
    model: casRegister(checkMode),
    keyed: true,
    finishesRound: true,
  });
  const byKey = results.map((result) => [keyOf(result.key), resultOf(result, history)] as const);
  return {
    valid,
    results: { "valid?": valid, failures, results: Object.fromEntries(byKey) },
    problems: linearizabilityProblems(results),
  };
}

function resultOf(result: KeyResult, history: readonly HistoryEvent[]): Json {
  const { valid, operations, configurations, failure, reason } = result;
  const linearizable: Record<string, Json> = { "valid?": valid, operations, configurations };
  if (reason !== undefined) linearizable["reason"] = reason;
  if (failure !== undefined) {
    const { value, completedAt, invokedAt } = failure.operation;
    const { value: _, ...op } = eventOf(history, completedAt ?? invokedAt);
    linearizable["op"] = { ...op, value };
    linearizable["configs"] = failure.states.map(({ state }) => ({ model: { value: state } }));
    linearizable["explanation"] = failure.explanation;
  }
  return { "valid?": valid, linearizable };
}
