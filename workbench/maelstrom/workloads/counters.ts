/**
 * The `g-counter` (grow-only) and `pn-counter` workloads: clients add deltas at individual nodes,
 * and every node must converge on the sum.
 *
 * @module
 */
import { randomBelow } from "../../../lib/random.ts";
import { counter, type CounterError, type CounterErrorKind } from "../../checkers/counter.ts";
import type { Range } from "../../checkers/counter_sums.ts";
import type { HistoryEvent, Json, CheckMode } from "../../checkers/history.ts";
import type { TestPlan } from "../plan.ts";
import type { Client, Anomaly, OperationGenerator, Workload, WorkloadResult } from "../workload.ts";
import { validateResponse, integer } from "./response_schema.ts";
import { type InvocationFactory, FINAL_READ, mixOf, oncePerThread, read } from "./sources.ts";
import { PROBLEMS_MAX, eventOf, eventsOf, gapProblem, runChecker } from "./verdicts.ts";
import { formatProcessAt } from "./format.ts";
import { quote } from "../../../lib/format.ts";

/** Creates the `pn-counter` workload, with deltas from -5 to 4. */
export function pnCounter(plan: TestPlan): Workload {
  return counterOf("pn-counter", plan, () => mixOf([addition(-5), read]));
}

/**
 * Creates the `g-counter` workload, with deltas from 0 to 4. Reads are twice as frequent as
 * additions. Maelstrom has the same ratio, because it reuses the `pn-counter` generator and
 * discards negative deltas.
 */
export function gCounter(plan: TestPlan): Workload {
  return counterOf("g-counter", plan, () => mixOf([addition(0), read, read]));
}

/** Generates `add` operations with a random delta between `min` and 4, inclusive. */
function addition(min: number): InvocationFactory {
  return (random) => ({ f: "add", value: min + randomBelow(random, 5 - min) });
}

function counterOf(
  name: "g-counter" | "pn-counter",
  { checkMode }: TestPlan,
  source: () => OperationGenerator,
): Workload {
  return {
    name,
    newClient: () => CLIENT,
    source,
    finalSource: () => oncePerThread(FINAL_READ),
    // As in Maelstrom, reads are not treated as idempotent: a read that times out is recorded as
    // indeterminate, and its client process is replaced.
    idempotent: [],
    check: (history) => runChecker(() => checkCounter(history, checkMode)),
  };
}

const CLIENT: Client = {
  *perform({ f, value }) {
    if (f === "read") {
      const body = yield { type: "read" };
      return { type: "ok", value: validateResponse(body, "read_ok", { value: integer }).value };
    }
    validateResponse(yield { type: "add", delta: value }, "add_ok", {});
    return { type: "ok", value };
  },
};

/** Error kinds, most severe first. */
const KINDS: readonly CounterErrorKind[] = ["final-read", "impossible-read", "diverged"];

/** Checks a history of `add` and `read` operations on an eventually consistent counter. */
export function checkCounter(
  history: readonly HistoryEvent[],
  checkMode: CheckMode,
): WorkloadResult {
  const { valid, finalReads, acceptable, gap, errorCount, errors } = counter(history, checkMode);
  const problems = KINDS.flatMap((kind) =>
    errors
      .filter((error) => error.kind === kind)
      .slice(0, PROBLEMS_MAX)
      .map((error) => problemOf(history, error, acceptable)),
  );
  const more = errorCount - problems.length;
  if (more > 0) {
    const what = `${more} more incorrect reads (${errorCount} total)`;
    problems.push({ anomaly: problems.at(-1)!.anomaly, what, events: [], count: more });
  }
  if (valid === "unknown")
    problems.push(gap === undefined ? TOO_MANY_SUMS : gapProblem(history, gap));
  return {
    valid,
    results: {
      "valid?": valid,
      errors: errors.length === 0 ? null : errors.map((error) => eventOf(history, error.operation)),
      "final-reads": finalReads,
      acceptable: acceptable.map(([low, high]) => [low, high]),
    },
    problems,
  };
}

const TOO_MANY_SUMS: Anomaly = {
  anomaly: "undecided",
  what: "the additions have too many possible sums to enumerate, so some reads were only checked against the lowest and the highest sum",
  events: [],
};

function problemOf(
  history: readonly HistoryEvent[],
  { kind, operation, value, nearest, other }: CounterError,
  acceptable: readonly Range[],
): Anomaly {
  const reader = formatProcessAt(history, operation);
  const near = nearest.length === 0 ? "" : ` (nearest: ${nearest.join(" or ")})`;
  const result = `read by ${reader} returned ${quote(value)}`;
  const descriptions: Readonly<Record<CounterErrorKind, string>> = {
    "final-read": `the final ${result}, ${formatExpected(value, acceptable, nearest, near)}`,
    "impossible-read": `the ${result}, which is not a possible sum of the additions invoked so far${near}`,
    diverged: `the final ${result}, but the one by ${formatProcessAt(history, other ?? operation)} returned ${nearest.join()}`,
  };
  const reads = other === undefined ? [operation] : [operation, other];
  const events = reads.flatMap((at) => eventsOf(history, at));
  return { anomaly: kind, what: descriptions[kind], events };
}

function formatExpected(
  value: Json,
  acceptable: readonly Range[],
  nearest: readonly number[],
  near: string,
): string {
  const [low, high] = acceptable[0]!;
  if (acceptable.length > 1 || low !== high || nearest.some((sum) => sum !== low))
    return `which is not a possible sum of the additions${near}`;
  const expectation = `expected ${low}`;
  if (typeof value !== "number") return expectation;
  return value < low
    ? `${expectation} (${low - value} too low)`
    : `${expectation} (${value - low} too high)`;
}
