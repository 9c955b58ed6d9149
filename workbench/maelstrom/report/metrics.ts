/**
 * Computes the run metrics that expectations can refer to.
 *
 * @module
 */
import type { AvailabilityResult } from "../../checkers/availability.ts";
import type { HistoryEvent, Json } from "../../checkers/history.ts";
import { operationsOf } from "../../checkers/history.ts";
import { isRecord } from "../../checkers/json_values.ts";
import { quantiles } from "../../checkers/latency.ts";
import type { Quantiles } from "../../checkers/latency.ts";
import type { Stats } from "../../checkers/stats.ts";
import { NS_PER_MS, NS_PER_S } from "../../clock/clock.ts";
import { QUANTILE_KEYS, SIDES, WORKLOAD_PREFIX } from "../expectation.ts";
import type { Metrics, NET_METRICS } from "../expectation.ts";
import { messagesPerOperation } from "../record/net_tally.ts";
import type { NetCounts, NetStats } from "../record/record.ts";

/** Inputs for computing metrics. */
export interface Measurements {
  readonly history: readonly HistoryEvent[];
  readonly net: NetStats;
  readonly stats: Stats;
  readonly availability: AvailabilityResult;
  /** The workload's section of results.json. */
  readonly results: Json;
  /** Operation types excluded from latency metrics. */
  readonly unchecked: readonly string[];
}

/** Returns a lookup function for a run's metrics. */
export function metricsOf(measured: Measurements): Metrics {
  const { net, stats, availability, history, results } = measured;
  const invocations = history.filter(({ type }) => type === "invoke").length;
  const latencies = operationLatencies(measured);
  return (metric) => {
    if (metric === "availability") return availability.okFraction;
    if (metric === "ok-count") return stats.okCount;
    if (metric === "rate") return rateOf(history);
    if (metric.startsWith(WORKLOAD_PREFIX))
      return numberIn(results, metric.slice(WORKLOAD_PREFIX.length));
    const [first = "", second = ""] = metric.split(".");
    if (isQuantile(first))
      return numberIn(fieldOf(results, "stable-latencies"), QUANTILE_KEYS[first]);
    if (first === "latency" && isQuantile(second)) return latencies?.[QUANTILE_KEYS[second]];
    const side = SIDES.find((each) => each === first);
    if (side === undefined || !isNetMetric(second)) return undefined;
    return NET_METRIC_READERS[second](net[side], invocations);
  };
}

const NET_METRIC_READERS = {
  "msgs-per-op": messagesPerOperation,
  "msg-count": ({ msgCount }: NetCounts) => msgCount,
  "send-count": ({ sendCount }: NetCounts) => sendCount,
  "recv-count": ({ recvCount }: NetCounts) => recvCount,
} satisfies Record<
  (typeof NET_METRICS)[number],
  (counts: NetCounts, invocations: number) => number | undefined
>;

function isNetMetric(name: string): name is keyof typeof NET_METRIC_READERS {
  return Object.hasOwn(NET_METRIC_READERS, name);
}

function isQuantile(name: string): name is keyof typeof QUANTILE_KEYS {
  return Object.hasOwn(QUANTILE_KEYS, name);
}

function fieldOf(value: Json | undefined, name: string): Json | undefined {
  return isRecord(value) && Object.hasOwn(value, name) ? value[name] : undefined;
}

function numberIn(value: Json | undefined, name: string): number | undefined {
  const field = fieldOf(value, name);
  return typeof field === "number" ? field : undefined;
}

function operationLatencies({ history, unchecked }: Measurements): Quantiles | undefined {
  const ended = operationsOf(history).filter(
    ({ f, completedNs }) => completedNs !== Infinity && !unchecked.includes(f),
  );
  return quantiles(
    ended.map(({ invokedNs, completedNs }) => (completedNs - invokedNs) / NS_PER_MS),
  );
}

function rateOf(history: readonly HistoryEvent[]): number | undefined {
  const operations = operationsOf(history).filter(({ final, type }) => !final && type === "ok");
  const lastNs = operations.reduce((last, { completedNs }) => Math.max(last, completedNs), 0);
  const seconds = (lastNs - (operations[0]?.invokedNs ?? 0)) / NS_PER_S;
  return seconds > 0 ? operations.length / seconds : undefined;
}
