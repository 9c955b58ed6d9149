/**
 * `hearsay sim --model vector`: simulates very large clusters in synchronous rounds.
 *
 * @module
 */
import type { FaultPlan } from "../../lib/faults/plan.ts";
import { formatSeconds } from "../../coordinator/observe/footer.ts";
import { pluralize, formatThousands } from "../../lib/format.ts";
import { simulateVector, type VectorOptions } from "../../lab/simulator/world/secret/vector.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import type { SimFlags, Simulation } from "./request.ts";

/**
 * Runs the vector model and returns the exit code.
 *
 * @throws UserError (exit code 2) if an option is unsupported.
 */
export function simulateRounds({ series, seedsText }: Simulation, flags: SimFlags): number {
  const { robots, words, copies, exchange, plan } = series.base;
  const unsupported = findUnsupportedOption(flags);
  if (unsupported !== undefined) {
    throw new UserError(`cannot use ${unsupported} with --model vector: ${MODEL_LIMITS}`, 2);
  }
  const options: VectorOptions = {
    robots,
    words,
    copies,
    exchange,
    seed: flags.seed,
    ...lossOf(plan),
  };
  const startMs = performance.now();
  const { rounds, messages, payloads, traceHash } = simulateVector(options);
  const elapsedMs = Math.round(performance.now() - startMs);
  const exitCode = rounds === undefined ? 1 : 0;
  if (flags.json === true) {
    const figures = rounds === undefined ? null : { median: rounds, p99: rounds, max: rounds };
    const result = {
      system: flags.system,
      model: "vector",
      robots,
      words,
      seeds: seedsText,
      seedsDone: 1,
      traceHash,
      elapsedMs,
      rounds: figures,
      messages,
      payloads,
    };
    process.stdout.write(`${JSON.stringify(result)}\n`);
    return exitCode;
  }
  const text =
    rounds === undefined ? "never converged" : `converged after ${pluralize(rounds, "round")}`;
  process.stdout.write(
    `seed ${seedsText}: ${pluralize(robots, "robot")}, ${pluralize(words, "word")}, ${exchange}: ${text}\n` +
      `messages    ${formatThousands(messages)}, ${formatThousands(payloads)} of which carried words\n` +
      `time        ${formatSeconds(elapsedMs)}\n` +
      `trace       ${traceHash}\n`,
  );
  return exitCode;
}

const MODEL_LIMITS =
  "this model requires a single seed and a fanout of 1, and its only supported fault is uniform loss of messages or updates";

/** Returns the first option that the vector model does not support, if any. */
function findUnsupportedOption(flags: SimFlags): string | undefined {
  const { seeds, swarm, trace, fanout, faultMs, out, jobs, shrink } = flags;
  if (seeds !== undefined) return "--seeds";
  if (swarm === true) return "--swarm";
  if (trace === true) return "--trace";
  if (faultMs !== undefined) return "--fault-ms";
  if (jobs !== undefined) return "--jobs";
  if (out !== undefined) return "--out";
  if (!shrink) return "--no-shrink";
  return fanout === 1 ? undefined : `--fanout ${fanout}`;
}

/**
 * Extracts the message loss settings from a fault plan.
 *
 * @throws UserError (exit code 2) if the vector model does not support the plan.
 */
function lossOf({ rules }: FaultPlan): Pick<VectorOptions, "loss" | "lossOf"> {
  const [rule, ...more] = rules;
  if (rule === undefined) return {};
  if (rule.kind === "loss" && more.length === 0) {
    const { kind: _, rate, carrying, ...scope } = rule;
    if (Object.keys(scope).length === 0 && carrying !== "summary") {
      return { loss: rate, ...(carrying === "update" && { lossOf: "updates" }) };
    }
  }
  throw new UserError(`cannot use this fault plan with --model vector: ${MODEL_LIMITS}`, 2);
}
