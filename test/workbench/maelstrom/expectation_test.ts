/**
 * Tests parsing and evaluation of `--expect` thresholds.
 *
 * @module
 */
import { describe, expect, test } from "vitest";
import { UserError } from "../../../lib/platform/user_error.ts";
import { evaluate, METRICS, parseExpectations } from "../../../workbench/maelstrom/expectation.ts";

describe("parseExpectations", () => {
  test("parses comparisons with or without spaces", () => {
    expect(parseExpectations("servers.msgs-per-op<30, p50 <= 400.5,workload.lost-count=0")).toEqual(
      [
        { metric: "servers.msgs-per-op", comparison: "<", bound: 30 },
        { metric: "p50", comparison: "<=", bound: 400.5 },
        { metric: "workload.lost-count", comparison: "=", bound: 0 },
      ],
    );
  });

  test("accepts every metric name in METRICS", () => {
    const read = parseExpectations(METRICS.map((metric) => `${metric}>=1`).join());
    expect(read.map(({ metric }) => metric)).toEqual(METRICS);
  });

  test.for(["", "p50", "p50<", "p50<fast", "p50!400", "p50<400,", "p50<4e2"])(
    "rejects %j with a one-line error",
    (text) => {
      expect(() => parseExpectations(text)).toThrow(UserError);
      expect(() => parseExpectations(text)).toThrow(
        /^cannot parse expectations: each entry must .*$/,
      );
    },
  );

  test.for(["p51<1", "servers.p50<1", "workload.<1", "latency<1", "constructor<1"])(
    "rejects the unknown metric in %j and lists the valid ones",
    (text) => {
      expect(() => parseExpectations(text)).toThrow(/must be one of servers\.msgs-per-op, .* rate/);
    },
  );
});

test.for([
  ["<", [true, false, false]],
  ["<=", [true, true, false]],
  [">", [false, false, true]],
  [">=", [false, true, true]],
  ["=", [false, true, false]],
] as const)("evaluates '%s' for values below, at and above the bound", ([comparison, met]) => {
  const results = [1, 2, 3].flatMap((actual) =>
    evaluate([{ metric: "p50", comparison, bound: 2 }], () => actual),
  );
  expect(results.map((each) => each.met)).toEqual(met);
});

test("an expectation fails if it refers to a metric that the run did not report", () => {
  const [result] = evaluate(parseExpectations("p50>=0"), () => undefined);
  expect(result).toMatchObject({ met: false, actual: undefined });
});
