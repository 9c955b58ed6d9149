/**
 * The verdict on a run: the worst of what the workload's checker, availability, statistics and
 * expectations say, and of what went wrong with the nodes themselves.
 *
 * @module
 */
import { availability } from "../checkers/availability.ts";
import type { AvailabilityResult } from "../checkers/availability.ts";
import type { HistoryEvent, Json, Verdict } from "../checkers/history.ts";
import { worst } from "../checkers/history.ts";
import { latencies } from "../checkers/latency.ts";
import { stats } from "../checkers/stats.ts";
import type { Stats } from "../checkers/stats.ts";
import { evaluate, toldExpectation } from "../expectation.ts";
import type { ExpectationResult } from "../expectation.ts";
import { isRecord } from "../checkers/json_values.ts";
import { metricsOf } from "./metrics.ts";
import { toldAnswer } from "../clients/missed_answers.ts";
import { INTERRUPTED } from "../record/record.ts";
import type { NetStats, RunRecord, TestOutcome } from "../record/record.ts";
import { resultsOf } from "./results.ts";
import { clipped, errorInWords, figure, toldTooLate } from "../words.ts";
import { secondsOf } from "../clock/clock.ts";
import type { Anomaly, Workload } from "../workload.ts";

/** Complaints of one kind: the first ones tell most, and the record has all. */
const COMPLAINTS_MAX = 8;
/** Different errors that are told of one kind of operation. */
const ENDS_MAX = 3;
/** Operations that a complaint points at. */
const EVENTS_MAX = 4;

/**
 * Judges a run.
 *
 * A run that ended before its time is not measured: nobody can expect anything of half a run. When it
 * was interrupted, nobody knows what its checker would have said either: `unknown`, but for nodes that
 * broke by then. Answers of a wrong form count in strict; in compat, as in Maelstrom, they only leave
 * an operation open.
 *
 * @param version Of this program, for results.json.
 */
export function judge(
  record: RunRecord,
  net: NetStats,
  workload: Workload,
  version: string,
): TestOutcome {
  const { plan, history, broken } = record;
  const unjudged = workload.unjudged ?? [];
  const checked = workload.check(history);
  const measured = {
    history,
    net,
    stats: stats(history, unjudged),
    availability: availabilityOf(record, unjudged),
    results: checked.results,
    unjudged,
  };
  const isWhole = broken === undefined;
  const expectations = isWhole ? evaluate(plan.expectations, metricsOf(measured)) : [];
  const complaints = [...crashes(record), ...badOutput(record)];
  if (broken !== undefined && broken !== INTERRUPTED)
    complaints.push(complaint("broken-off", broken));
  const nodesBroke = complaints.length;
  const never = isWhole ? neverOk(history, measured.stats, unjudged) : [];
  const verdicts: Verdict[] = [nodesBroke === 0];
  if (broken === INTERRUPTED) {
    verdicts.push("unknown");
    complaints.push(complaint(INTERRUPTED, "the test was interrupted"));
  } else {
    verdicts.push(checked.valid);
    // That nothing succeeded is why there is nothing to judge; of a run without operations all know why.
    if (checked.valid !== false) complaints.push(...never.splice(0));
    if (isWhole || history.length > 0) complaints.push(...checked.complaints);
  }
  if (plan.judgement === "strict" && record.badAnswers.length > 0) verdicts.push(false);
  if (isWhole) {
    verdicts.push(measured.availability.valid, measured.stats.valid);
    verdicts.push(...expectations.map(({ met }) => met));
    complaints.push(
      ...unavailable(record, measured.availability),
      ...never,
      ...unmet(expectations),
    );
  }
  const valid = worst(verdicts);
  // What else clients saw mostly comes of these.
  if (valid !== true) complaints.splice(nodesBroke, 0, ...unread(record), ...badAnswers(record));
  const judged = {
    valid,
    record,
    workload: checked,
    net,
    stats: measured.stats,
    availability: measured.availability,
    latencies: latencies(history),
    expectations,
    complaints,
  };
  return { ...judged, results: resultsOf(judged, version) };
}

/** Compat counts what cannot succeed, such as `crash`, as Maelstrom does; strict leaves it out. */
function availabilityOf(
  { plan, history }: RunRecord,
  unjudged: readonly string[],
): AvailabilityResult {
  if (plan.judgement === "compat") return availability(history, plan.judgement, plan.availability);
  const judged = [...history.entries()].filter(([, { f }]) => !unjudged.includes(f));
  const events = judged.map(([, event]) => event);
  const result = availability(events, plan.judgement, plan.availability);
  return { ...result, notOk: result.notOk.map((at) => judged[at]![0]) };
}

function complaint(
  anomaly: string,
  what: string,
  events: readonly number[] = [],
  value?: Json,
): Anomaly {
  return { anomaly, what, events, ...(value === undefined ? {} : { value }) };
}

function crashes({ crashes: all }: RunRecord): Anomaly[] {
  return all.slice(0, COMPLAINTS_MAX).map(({ node, atNs, how, lastLines }) => {
    const silent = lastLines.length === 0 ? ", and it had written nothing to stderr" : "";
    const what = `${node} ended at ${secondsOf(atNs)} though nobody had killed it: ${how}${silent}`;
    return complaint("crash", what);
  });
}

function badOutput({ badOutput: all }: RunRecord): Anomaly[] {
  return all.slice(0, COMPLAINTS_MAX).map(({ node, line, text, reason }) => {
    const where = line === 0 ? `${node}'s output` : `line ${line} of ${node}'s output`;
    const what = text === "" ? reason : `${reason}: ${clipped(text)}`;
    return complaint("bad-output", `${where}: ${what}`);
  });
}

function badAnswers({ badAnswers: all }: RunRecord): Anomaly[] {
  const told = all.slice(0, COMPLAINTS_MAX).map(({ node, event, request, answer, reason }) => {
    const type = isRecord(request) ? request["type"] : undefined;
    const what = `${node} answered ${typeof type === "string" ? type : "a request"}: ${reason}`;
    const quotes = [`asked     ${toldAnswer(request)}`, `answered  ${toldAnswer(answer)}`];
    return { ...complaint("malformed-answer", what, [event]), quotes };
  });
  const more = all.length - told.length;
  if (more <= 0) return told;
  const rest = complaint("malformed-answer", `${more} more: ${all.length} in all`);
  return [...told, { ...rest, count: more }];
}

/** Only where it was so; elsewhere the figures tell of it. */
function unread({ plan, tooLate }: RunRecord): Anomaly[] {
  if (plan.delivery !== "maelstrom") return [];
  return tooLate.slice(0, COMPLAINTS_MAX).map((late) => complaint("unread", toldTooLate(late)));
}

function unavailable({ plan }: RunRecord, result: AvailabilityResult): Anomaly[] {
  const { valid, okCount, invokedCount, notOk } = result;
  if (valid === true) return [];
  const asked =
    plan.availability === "total" ? "all were to" : `at least ${plan.availability} of them were to`;
  const what = `${okCount} of ${invokedCount} operations succeeded, and ${asked}`;
  return [complaint("unavailable", what, notOk.slice(0, EVENTS_MAX))];
}

function neverOk(
  history: readonly HistoryEvent[],
  { byF }: Stats,
  unjudged: readonly string[],
): Anomaly[] {
  const never = [...byF].filter(([f, { valid }]) => valid !== true && !unjudged.includes(f));
  return never.map(([f, { count, failCount, infoCount }]) => {
    const ends = endsOf(history, f) ?? `${failCount} failed, ${infoCount} open`;
    const what = `none of ${count} ${f} operations succeeded: ${ends}`;
    const events = [...history.keys()].filter((at) => {
      const event = history[at]!;
      return event.f === f && event.type === "invoke";
    });
    return complaint("never-ok", what, events.slice(0, EVENTS_MAX));
  });
}

/** What clients got in place of an answer, what most got first; undefined if unknown. */
function endsOf(history: readonly HistoryEvent[], f: string): string | undefined {
  const counts = new Map<string, number>();
  for (const { f: name, error } of history) {
    if (name !== f || error === undefined) continue;
    const words = errorInWords(error);
    counts.set(words, (counts.get(words) ?? 0) + 1);
  }
  const told = [...counts].toSorted(([, a], [, b]) => b - a).slice(0, ENDS_MAX);
  if (told.length === 0) return undefined;
  return told.map(([words, count]) => `${count} ended with ${words}`).join(", ");
}

function unmet(expectations: readonly ExpectationResult[]): Anomaly[] {
  return expectations
    .filter(({ met }) => !met)
    .map(({ expectation, actual }) => {
      const was = actual === undefined ? "this run has no such figure" : `it was ${figure(actual)}`;
      return complaint("expectation", `expected ${toldExpectation(expectation)}: ${was}`);
    });
}
