/**
 * Converts the kafka checker's output into Maelstrom-format results and problem descriptions.
 *
 * @module
 */
import type { HistoryEvent, Json, CheckMode } from "../../checkers/history.ts";
import { identityOf } from "../../checkers/json_values.ts";
import { kafka as checkKafka, type KafkaResult } from "../../checkers/kafka/kafka.ts";
import type { LogAnomaly, LogFinding } from "../../checkers/kafka/findings.ts";
import { NS_PER_S } from "../../clock/clock.ts";
import type { Anomaly, WorkloadResult } from "../workload.ts";
import { describeFailedPolls, describeUnfinishedPolls } from "./kafka_final_polls.ts";
import { worstLag } from "./kafka_lag.ts";
import { formatFinding } from "./kafka_format.ts";
import { eventOf, limitProblems } from "./verdicts.ts";

export function checkLog(history: readonly HistoryEvent[], checkMode: CheckMode): WorkloadResult {
  const result = checkKafka(history, checkMode);
  const { valid, errorTypes, badErrorTypes, anomalies, remarks } = result;
  const lag = worstLag(history);
  const entries = errorTypes.map(
    (name) => [name, anomalyToJson(name, anomalies[name]!, history)] as const,
  );
  return {
    valid,
    results: {
      "valid?": valid,
      "error-types": errorTypes,
      "bad-error-types": badErrorTypes,
      "info-txn-causes": causesOf(history),
      "worst-realtime-lag": {
        process: lag?.process ?? null,
        key: lag?.key ?? null,
        time: (lag?.timeNs ?? 0) / NS_PER_S,
        lag: (lag?.lagNs ?? 0) / NS_PER_S,
      },
      ...(remarks.length > 0 ? { remarks } : {}),
      ...Object.fromEntries(entries),
    },
    problems: logProblems(result, history),
  };
}

/** Describes the violations, most severe first, or the reason for an `unknown` verdict. */
export function logProblems(
  { valid, badErrorTypes, anomalies, gap }: KafkaResult,
  history: readonly HistoryEvent[],
): Anomaly[] {
  const problems = [
    ...badErrorTypes.toSorted(bySeverity).flatMap((name) => {
      const { count, shown: cases } = anomalies[name]!;
      return limitProblems(
        name,
        count,
        cases.map((finding) => problemOf(name, finding, history)),
      );
    }),
    ...(valid === "unknown" ? [{ anomaly: "never-read", what: gap!, events: [] }] : []),
  ];
  return withFinalPollNote(problems, history);
}

/** Anomalies that rest on what no poll returned, and so depend on the final polls. */
const UNPOLLED_ANOMALIES: readonly string[] = ["lost-write", "unseen", "never-read"];

/** Adds how the final polls ended to the first problem that depends on them. */
function withFinalPollNote(problems: Anomaly[], history: readonly HistoryEvent[]): Anomaly[] {
  const index = problems.findIndex(({ anomaly }) => UNPOLLED_ANOMALIES.includes(anomaly));
  const problem = problems[index];
  if (problem === undefined) return problems;
  // Further polls could have found only the messages at the end of a log, not skipped ones.
  const isOnlyUnseen = problems.every(({ anomaly }) => anomaly === "unseen");
  const note =
    describeFailedPolls(history) ?? (isOnlyUnseen ? describeUnfinishedPolls(history) : undefined);
  if (note === undefined) return problems;
  // A diagram has room for few operations, and the description of `unseen` names only one send.
  const named = problem.anomaly === "unseen" ? problem.events.slice(0, 1) : problem.events;
  const what = `${problem.what}; ${note.text}`;
  return problems.with(index, { ...problem, what, events: [...named, note.at] });
}

/**
 * The order in which anomalies are reported, with likely root causes first. Anomalies that are not
 * listed here come last.
 */
const WORST_FIRST = [
  "lost-write",
  "inconsistent-offsets",
  "phantom",
  "duplicate",
  "G1a",
  "committed-backwards",
  "committed-unsent",
  "precommitted-read",
  "unassigned-poll",
  "poll-skip",
  "int-poll-skip",
  "nonmonotonic-poll",
  "int-nonmonotonic-poll",
  "misplaced-poll",
  "nonmonotonic-send",
  "int-nonmonotonic-send",
  "G1c",
  "G1c-realtime",
  "unseen",
] as const;

function bySeverity(a: string, b: string): number {
  return rankOf(a) - rankOf(b);
}

function rankOf(name: string): number {
  const rank = WORST_FIRST.findIndex((each) => each === name);
  return rank === -1 ? WORST_FIRST.length : rank;
}

function problemOf(
  anomaly: string,
  finding: LogFinding,
  history: readonly HistoryEvent[],
): Anomaly {
  const { operations, sightings = [] } = finding;
  const cited = new Set([...operations, ...sightings.map(({ at }) => at)]);
  const events = [...cited].toSorted((a, b) => a - b);
  return { anomaly, what: formatFinding(anomaly, finding, history), events };
}

/**
 * Converts an anomaly to the results.json format. For `unseen`, the per-key counts and message
 * lists cover only the findings in `shown`.
 */
function anomalyToJson(
  name: string,
  { count, shown: findings }: LogAnomaly,
  history: readonly HistoryEvent[],
): Json {
  if (name === "unseen") {
    const ofKeys = findings.map(({ key = "", values = [] }) => [key, values] as const);
    return {
      unseen: Object.fromEntries(ofKeys.map(([key, values]) => [key, values.length])),
      messages: Object.fromEntries(ofKeys),
    };
  }
  const errs = findings.map(({ operations, sightings: _sightings, flow: _flow, ...finding }) => ({
    ...(finding as { readonly [field: string]: Json }),
    ops: operations.map((at) => eventOf(history, at)),
  }));
  return { count, errs };
}

/** Returns the distinct errors from indeterminate `send` and `poll` operations. */
function causesOf(history: readonly HistoryEvent[]): Json[] {
  const causes = new Map<number | string, Json>();
  for (const { type, f, error } of history)
    if (type === "info" && (f === "send" || f === "poll") && error !== undefined)
      causes.set(identityOf(error), error);
  return [...causes.values()];
}
