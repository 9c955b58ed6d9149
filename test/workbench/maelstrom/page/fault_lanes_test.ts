/** Tests that the fault bars above a chart are labeled and never overlap. */
import { array, assert, integer, property, tuple } from "fast-check";
import { describe, expect, test } from "vitest";

import { type Band, faultLanes } from "../../../../workbench/maelstrom/page/fault_lanes.ts";
import type { FaultSpan } from "../../../../workbench/maelstrom/record/fault_spans.ts";
import { SECOND } from "./outcome.ts";

const END_S = 20;

function span(
  kind: FaultSpan["kind"],
  fromS: number,
  toS: number,
  nodes: readonly string[] = [],
  what = `${kind} ${nodes.join(", ")}`,
): FaultSpan {
  const event = { atNs: fromS * SECOND, f: kind, what, nodes };
  return { kind, fromNs: event.atNs, toNs: toS * SECOND, what, nodes, event };
}

const summarize = ({ span: { kind }, row, name }: Band): [string, number, string] => [
  kind,
  row,
  name,
];

describe("faultLanes", () => {
  test("draws each kind of fault on a separate row", () => {
    const { bands, lanes } = faultLanes(
      [
        span("cut", 1, 9, [], "majority: n0 n1 | n2"),
        span("kill", 2, 8, ["n0"]),
        span("pause", 3, 7, ["n1"]),
      ],
      END_S,
    );
    expect(bands.map(summarize)).toEqual([
      ["cut", 0, "majority"],
      ["kill", 1, "n0"],
      ["pause", 2, "n1"],
    ]);
    expect(lanes.map(({ kind }) => kind)).toEqual(["cut", "kill", "pause"]);
  });

  test("merges simultaneous outages into one bar and stacks partly overlapping outages", () => {
    const both = "kill n0, n1";
    const { bands } = faultLanes(
      [
        span("kill", 1, 4, ["n0"], both),
        span("kill", 1, 4, ["n1"], both),
        span("kill", 3, 8, ["n2"]),
      ],
      END_S,
    );
    expect(bands.map(summarize)).toEqual([
      ["kill", 0, "n0 n1"],
      ["kill", 1, "n2"],
    ]);
  });

  test("moves a fault bar to a new row if it would overlap a label", () => {
    const { bands } = faultLanes(
      [span("cut", 1, 1.1, [], "majorities-ring: all"), span("cut", 1.2, 5, [], "one: n0 | n1")],
      END_S,
    );
    expect(bands.map(summarize)).toEqual([
      ["cut", 0, "majorities-ring"],
      ["cut", 1, "one"],
    ]);
  });

  test("never draws overlapping bars for random fault schedules", async () => {
    const time = integer({ min: 0, max: END_S });
    const faults = array(tuple(time, time, integer({ min: 0, max: 30 })), {
      maxLength: 60,
    });
    await assert(
      property(faults, (intervals) => {
        const spans = intervals
          .map(([a, b, i]) => span("kill", Math.min(a, b), Math.max(a, b), [`n${i}`]))
          .sort((a, b) => a.fromNs - b.fromNs);
        const { bands } = faultLanes(spans, END_S);
        const covered = bands.filter(({ row, span: { fromNs } }, i) =>
          bands.slice(0, i).some((before) => before.row === row && before.span.toNs > fromNs),
        );
        expect(covered).toEqual([]);
      }),
    );
  });

  test("has zero height when there are no faults", () => {
    expect(faultLanes([], END_S)).toEqual({ bands: [], lanes: [], height: 0 });
  });
});
