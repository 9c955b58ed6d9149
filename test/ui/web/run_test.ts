/** Tests the player's run model and the layout of the diagram and ring. */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";

import { BlockWriter } from "../../../ui/web/block_writer.ts";
import { CONDITIONS } from "../../../ui/web/client/robots.ts";
import { diagramHeight } from "../../../ui/web/client/diagram.ts";
import { separateGroups, layOutRing } from "../../../ui/web/client/ring_layout.ts";
import { carriesWords, RunData } from "../../../ui/web/client/run.ts";

const METADATA = {
  endS: 10,
  nodes: ["r1", "r2", "r3"],
  services: [],
  faults: [],
  gossip: { words: 4, payload: "words" },
};

function body(): string {
  return '{"type":"words"}';
}

describe("RunData", () => {
  it("leaves the messages after the end out of the last bar of its activity", () => {
    const writer = new BlockWriter();
    for (const [id, atUs] of [1, 600_000, 1_000_000, 1_000_001, 1_200_000].entries())
      writer.message(atUs, "sent", `${id}`, { src: "r1", dest: "r2", body });
    const run = new RunData(METADATA);
    run.add(writer.take());
    expect([...run.messages.activity(1, 2)]).toEqual([1, 2]);
  });

  it("returns each robot's state and word count at any point in time", async () => {
    const change = fc.record({
      stepUs: fc.nat(100_000),
      robot: fc.nat(2),
      condition: fc.constantFrom(...CONDITIONS),
      known: fc.nat(4),
    });
    await fc.assert(
      fc.property(fc.array(change), fc.nat(1_000_000), (changes, queryUs) => {
        const writer = new BlockWriter();
        const expected = METADATA.nodes.map(() => ({ condition: "absent", known: 0 }));
        let atUs = 0;
        for (const { stepUs, robot, condition, known } of changes) {
          atUs += stepUs;
          writer.robot(atUs, robot, condition, known);
          if (atUs <= queryUs) expected[robot] = { condition, known };
        }
        const run = new RunData(METADATA);
        run.add(writer.take());
        const atS = queryUs / 1e6;
        expect(METADATA.nodes.map((_, robot) => run.robots.at(robot, atS))).toEqual(expected);
        const sum = expected.reduce((total, { known }) => total + known, 0);
        const population = expected.filter(({ condition }) => condition !== "removed").length;
        expect(run.robots.populationAt(atS)).toBe(population);
        expect(run.robots.shareAt(atS)).toBeCloseTo(sum / Math.max(1, 4 * population));
        expect(run.robots.completeAt(atS)).toBe(expected.filter(({ known }) => known === 4).length);
      }),
    );
  });

  it("finds in-flight messages whose send and receive events are in different blocks", () => {
    const run = new RunData(METADATA);
    const writer = new BlockWriter();
    const count = 3000;
    const metadata = { src: "r1", dest: "r3", body };
    for (let i = 0; i < 2 * count; i++) {
      if (i < count) writer.message(i * 1000, "sent", i, metadata);
      if (i >= 5 && i < count + 5) writer.message(i * 1000, "received", i - 5, metadata);
      if (i % 1000 === 0) run.add(writer.take());
    }
    run.add(writer.take());
    run.messages.end(10);
    expect(run.messages.deliveries.count).toBe(count);
    const inFlight = run.messages.deliveries.list(2, 2).map(({ message }) => message);
    expect(inFlight).toEqual([1995, 1996, 1997, 1998, 1999, 2000]);
    expect(run.slotsOf(0)).toEqual([0, 2]);
    expect(carriesWords(run, 0)).toBe(true);
  });
});

describe("diagramHeight", () => {
  it.each([1, 10, 101, 1000])("keeps the diagram for %i robots under 700 pixels tall", (count) => {
    const names = Array.from({ length: count }, (_, i) => `r${i + 1}`);
    expect(diagramHeight({ names, of: [] })).toBeLessThan(700);
  });
});

describe("ring layout", () => {
  it.each([1, 2, 10, 40, 100, 333, 1000])(
    "positions %i robots so that their circles do not overlap",
    (count) => {
      const { x, y, radius } = layOutRing(count, 600);
      const positions = Array.from(x, (each, i) => [each, y[i]!] as const);
      const nearest = positions.map(([x1, y1], i) =>
        Math.min(...positions.map(([x2, y2], j) => (i === j ? 600 : Math.hypot(x1 - x2, y1 - y2)))),
      );
      expect(Math.min(...nearest)).toBeGreaterThanOrEqual(2 * radius);
      expect(Math.max(...positions.map(([a, b]) => Math.hypot(a, b)))).toBeLessThanOrEqual(
        300 - radius,
      );
    },
  );

  it("visually separates partition groups unless they are interleaved on the ring", () => {
    const layout = layOutRing(100, 600);
    const halves = separateGroups(
      layout,
      [...layout.x.keys()].map((i) => (i < 50 ? 0 : 1)),
      40,
    );
    expect(Math.min(...halves.x.slice(0, 50))).toBeGreaterThan(
      Math.max(...halves.x.slice(50)) + 30,
    );
    const mixed = separateGroups(
      layout,
      [...layout.x.keys()].map((i) => i % 2),
      40,
    );
    expect(Math.max(...mixed.x.map((x, i) => Math.abs(x - layout.x[i]!)))).toBeLessThan(3);
  });
});

it.each([3, 5, 7, 10])("keeps %d robots apart on a phone-sized ring", (count) => {
  const { x, y, radius } = layOutRing(count, 100);
  expect(Math.hypot(x[1]! - x[0]!, y[1]! - y[0]!)).toBeGreaterThan(2 * radius);
});
