/**
 * Writes the Prometheus text exposition format.
 *
 * @module
 */

export const METRICS_CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8";

/** Samples distinguished by one label. Label values must not contain quotes, backslashes or newlines. */
interface LabeledSamples {
  readonly label: string;
  readonly values: Iterable<readonly [labelValue: string, value: number]>;
}

/** Formats the metric `hearsay_<name>` with its HELP and TYPE lines. */
export function formatMetric(
  name: string,
  type: "gauge" | "counter",
  help: string,
  samples: number | LabeledSamples,
): string {
  const fullName = `hearsay_${name}`;
  const lines =
    typeof samples === "number"
      ? [`${fullName} ${samples}\n`]
      : [...samples.values].map(
          ([key, value]) => `${fullName}{${samples.label}="${key}"} ${value}\n`,
        );
  return `# HELP ${fullName} ${help}\n# TYPE ${fullName} ${type}\n${lines.join("")}`;
}
