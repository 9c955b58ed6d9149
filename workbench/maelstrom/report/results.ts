/**
 * Builds results.json, which has Maelstrom's fields under their original names plus
 * hearsay-specific fields.
 *
 * @module
 */
import type { Json, Verdict } from "../../checkers/history.ts";
import { isRecord } from "../../checkers/json_values.ts";
import type { Latencies } from "../../checkers/latency.ts";
import type { OutcomeCounts, Stats } from "../../checkers/stats.ts";
import type { ExpectationResult } from "../expectation.ts";
import { messagesPerOperation } from "../record/net_tally.ts";
import type { NetCounts, NetStats, RunRecord, TestOutcome } from "../record/record.ts";
import { loggedErrors } from "./failure_summary.ts";
import type { Anomaly } from "../workload.ts";

/** Maximum number of entries per list in results.json. The full lists remain in the run record. */
const LISTED_MAX = 64;

/**
 * Returns the contents of results.json. Times are in nanoseconds since the start of the run, and
 * latencies are in milliseconds.
 *
 * @param version The hearsay version.
 */
export function resultsOf(outcome: Omit<TestOutcome, "results">, version: string): Json {
  const { valid, record, workload, net, stats, availability, latencies, expectations } = outcome;
  const { plan, history, crashes, badOutput, badResponses, lateResponses, faultEvents } = record;
  const invocations = history.filter(({ type }) => type === "invoke").length;
  const { errors, nodeMessageCount, faults } = outcome.evidence;
  const { maelstromVerdict } = outcome;
  return {
    "valid?": valid,
    ...(outcome.warning === undefined ? {} : { warning: outcome.warning }),
    ...(maelstromVerdict === undefined ? {} : { "maelstrom-verdict": maelstromVerdict }),
    workload: { ...(isRecord(workload.results) ? workload.results : {}), "valid?": workload.valid },
    ...(outcome.isolation && { "isolation-level": outcome.isolation.level }),
    availability: {
      "ok-fraction": asFloat32(availability.okFraction),
      "valid?": availability.valid,
    },
    stats: statsOf(stats),
    net: netOf(net, invocations),
    exceptions: { "valid?": true },
    perf: {
      "latency-graph": { "valid?": true },
      "rate-graph": { "valid?": true },
      "valid?": true,
    },
    timeline: { "valid?": true },
    complaints: outcome.problems.slice(0, LISTED_MAX).map(problemOf),
    expectations: expectations.map(expectationOf),
    latencies: latencies.map(latenciesOf),
    faults: faultEvents.map(({ atNs, f, what }) => ({ time: atNs, f, value: what })),
    evidence: { errors, nodeMessageCount, faults: faults.map((fault) => ({ ...fault })) },
    "strict-violations": outcome.strictViolations.slice(0, LISTED_MAX).map(problemOf),
    crashes: crashes.slice(0, LISTED_MAX).map(({ node, atNs, how, lastLines }) => ({
      node,
      time: atNs,
      how,
      "last-lines": lastLines,
    })),
    "logged-errors": loggedErrors(record).slice(0, LISTED_MAX),
    "crash-count": crashes.length,
    "bad-output": badOutput
      .slice(0, LISTED_MAX)
      .map(({ node, atNs, line, text, reason }) => ({ node, time: atNs, line, text, reason })),
    "bad-output-count": badOutput.length,
    "bad-answers": badResponses
      .slice(0, LISTED_MAX)
      .map(({ atNs, node, event, request, response, reason }) => ({
        time: atNs,
        node,
        event,
        request,
        answer: response,
        reason,
      })),
    "bad-answer-count": badResponses.length,
    "too-late": lateResponses
      .slice(0, LISTED_MAX)
      .map(({ atNs, node, client }) => ({ time: atNs, node, client })),
    ...abortFields(record),
    // Scripts read this file, so the field keeps the name that it was released with.
    judgement: plan.checkMode,
    seed: plan.seed,
    hearsay: version,
  };
}

/**
 * Rounds to the shortest decimal that identifies the same 32-bit float, which is how Maelstrom
 * prints fractions.
 *
 * @example
 * ```ts
 * import { asFloat32 } from "./results.ts";
 * console.log(220 / 108, asFloat32(220 / 108)); // 2.037037037037037 2.0370371
 * ```
 */
export function asFloat32(value: number): number {
  const float = Math.fround(value);
  for (let digits = 1; digits < FLOAT32_DIGITS; digits++) {
    const short = Number(float.toPrecision(digits));
    if (Math.fround(short) === float) return short;
  }
  return float;
}

/** Enough significant digits to distinguish any two 32-bit floats. */
const FLOAT32_DIGITS = 10;

function statsOf({ byF, ...all }: Stats): Json {
  const byName = [...byF].map(([f, counts]): [string, Json] => [f, countsOf(counts)]);
  return { ...countsOf(all), "by-f": Object.fromEntries(byName) };
}

function countsOf({
  count,
  okCount,
  failCount,
  infoCount,
  valid,
}: OutcomeCounts): Record<string, Json> {
  return {
    count,
    "ok-count": okCount,
    "fail-count": failCount,
    "info-count": infoCount,
    "valid?": valid,
  };
}

function netOf({ all, clients, servers }: NetStats, invocations: number): Json {
  const withRate = (counts: NetCounts): Json => {
    const rate = messagesPerOperation(counts, invocations);
    return {
      ...netCountsOf(counts),
      ...(rate === undefined ? {} : { "msgs-per-op": asFloat32(rate) }),
    };
  };
  return {
    all: withRate(all),
    clients: netCountsOf(clients),
    servers: withRate(servers),
    "valid?": true,
  };
}

function netCountsOf({ sendCount, recvCount, msgCount }: NetCounts): Record<string, Json> {
  return { "send-count": sendCount, "recv-count": recvCount, "msg-count": msgCount };
}

function problemOf({ anomaly, commonName, what, events, value }: Anomaly): Json {
  const name = commonName === undefined ? {} : { "common-name": commonName };
  return { anomaly, ...name, what, events, ...(value === undefined ? {} : { value }) };
}

function expectationOf({ expectation, met, actual }: ExpectationResult): Json {
  const valid: Verdict = met;
  return { ...expectation, actual: actual ?? null, "valid?": valid };
}

function latenciesOf({ f, type, count, quantilesMs }: Latencies): Json {
  return { f, type, count, quantiles: quantilesMs };
}

function abortFields({ abortReason }: RunRecord): { readonly broken?: string } {
  return abortReason === undefined ? {} : { broken: abortReason };
}
