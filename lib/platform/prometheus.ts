/**
 * Writes the Prometheus text exposition format.
 *
 * @module
 */

export const METRICS_CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8";

export type MetricType = "gauge" | "counter" | "summary";

export type Labels = Readonly<Record<string, string>>;

export interface Sample {
  readonly value: number;
  readonly labels?: Labels;
  /** The part of a summary that the sample belongs to. */
  readonly suffix?: "_sum" | "_count";
}

/** Formats the metric `hearsay_<name>` with its HELP and TYPE lines. Omits it if it has no samples. */
export function formatMetric(
  name: string,
  type: MetricType,
  help: string,
  samples: number | readonly Sample[],
): string {
  if (typeof samples === "number") return formatMetric(name, type, help, [{ value: samples }]);
  if (samples.length === 0) return "";
  const fullName = `hearsay_${name}`;
  const lines = samples.map(
    ({ value, labels = {}, suffix = "" }) =>
      `${fullName}${suffix}${formatLabels(labels)} ${value}\n`,
  );
  return `# HELP ${fullName} ${help}\n# TYPE ${fullName} ${type}\n${lines.join("")}`;
}

/** Returns samples that are distinguished by one label. */
export function samplesBy(
  label: string,
  values: Iterable<readonly [labelValue: string, value: number]>,
): Sample[] {
  return Array.from(values, ([key, value]) => ({ value, labels: { [label]: key } }));
}

function formatLabels(labels: Labels): string {
  const pairs = Object.entries(labels).map(
    ([name, value]) => `${name}="${value.replaceAll(/["\\]/g, "\\$&").replaceAll("\n", "\\n")}"`,
  );
  return pairs.length === 0 ? "" : `{${pairs.join(",")}}`;
}
