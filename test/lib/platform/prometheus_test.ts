/** Tests the Prometheus text format. */
import { expect, test } from "vitest";

import { formatMetric, samplesBy } from "../../../lib/platform/prometheus.ts";

test("escapes quotes, backslashes and newlines in label values", () => {
  expect(formatMetric("up", "gauge", "Help.", samplesBy("node", [['a"\\\n', 1]]))).toBe(
    '# HELP hearsay_up Help.\n# TYPE hearsay_up gauge\nhearsay_up{node="a\\"\\\\\\n"} 1\n',
  );
});

test("omits a metric that has no samples", () => {
  expect(formatMetric("up", "gauge", "Help.", [])).toBe("");
});
