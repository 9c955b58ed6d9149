/** Tests which reports a round gets from processes that are silent, dead or restarted. */
import { expect, test } from "vitest";

import { RoundAssembler } from "../../../coordinator/observer/round_assembler.ts";
import { robotName } from "../../../lib/ids.ts";
import type { ReportPiece } from "../../../robots/redis/report_streams.ts";

const R1 = robotName(0);

/** Creates an assembler for one process and rounds of 100 ms. A report is the number of its round. */
function setUp(endMs = Infinity) {
  const assembler = new RoundAssembler(new Map([[R1, endMs]]), 100, 9900);
  const header = { piece: 1, pieceCount: 1, generation: 1, firstRound: 0, isLate: false };
  return {
    assembler,
    report: (round: number, fields?: Partial<ReportPiece>) =>
      assembler.add(R1, [{ ...header, round, reports: String(round), ...fields }], {
        atMs: round * 100,
        waitedMs: 0,
      }),
    wait: (waitedMs: number, atMs = 60_000) => assembler.add(R1, [], { atMs, waitedMs }),
    /** Describes each round, with `?` after a stand-in. */
    show: (...rounds: number[]) =>
      rounds.map((round) => {
        const pieces = assembler.assemble(round)?.pieces;
        if (pieces === undefined) return "wait";
        return (
          pieces.map(({ json, isStandIn }) => (isStandIn ? `${json}?` : json)).join() || "down"
        );
      }),
  };
}

test("waits once for a silent process, and then lets its last report stand in", () => {
  const { report, wait, show } = setUp();
  report(0);
  wait(2900, 3200);
  expect(show(0, 1)).toEqual(["0", "wait"]);
  wait(100, 3200);
  expect(show(1, 2, 3)).toEqual(["0?", "0?", "wait"]);
});

test("waits for the last round until a host could have found a hanging protocol", () => {
  const { report, wait, show } = setUp();
  report(0);
  wait(30_000);
  expect(show(98, 99)).toEqual(["0?", "wait"]);
  wait(15_000);
  expect(show(99)).toEqual(["0?"]);
});

test("marks dropped and late rounds, and reads no further ahead than it must", () => {
  const { assembler, report, show } = setUp();
  report(0);
  report(2, { isLate: true });
  report(3);
  expect([assembler.awaited(3), assembler.awaited(4)]).toEqual([[], [R1]]);
  expect(show(1, 2, 3)).toEqual(["0?", "2?", "3"]);
});

test("leaves a process out only between its death and its restart, and uses no half round", () => {
  const { assembler, report, show } = setUp();
  report(0);
  report(1, { pieceCount: 2 });
  assembler.recordExit(R1, 1, 150);
  for (const piece of [1, 2]) report(4, { generation: 2, firstRound: 4, pieceCount: 2, piece });
  expect(show(1, 2, 3, 4)).toEqual(["0?", "down", "down", "4,4"]);
});

test("takes back a presumed death when the process reports again", () => {
  const { assembler, report, wait, show } = setUp();
  report(0);
  assembler.recordExit(R1, 1, 50);
  wait(500);
  expect(show(1)).toEqual(["down"]);
  report(2);
  wait(3000);
  expect(show(2, 3)).toEqual(["2", "2?"]);
});

test("waits for the first report, unless the process was absent at time zero", () => {
  const { assembler, wait, show } = setUp();
  wait(60_000);
  expect(show(0)).toEqual(["wait"]);
  assembler.recordAbsence(R1);
  expect(show(0)).toEqual(["down"]);
});

test("does not wait for a process that has crashed for good", () => {
  const { assembler, report, show } = setUp(100);
  report(0);
  expect(show(0, 1)).toEqual(["0", "down"]);
  expect(assembler.awaited(1)).toEqual([]);
});

test.for<[string, (assembler: RoundAssembler) => void, boolean]>([
  ["has not exited", () => {}, true],
  ["has exited at its crash", (assembler) => assembler.recordExit(R1, 1, 510), true],
  ["was killed earlier", (assembler) => assembler.recordExit(R1, 1, 5), false],
  ["was absent at time zero", (assembler) => assembler.recordAbsence(R1), false],
])("a process that is silent until its crash and %s", ([, record, isMissing]) => {
  const { assembler, wait } = setUp(500);
  record(assembler);
  wait(3000);
  const unreported = isMissing ? [R1] : [];
  expect(assembler.assemble(4)).toEqual({ round: 4, pieces: [], unreported });
  expect(assembler.assemble(5)).toEqual({ round: 5, pieces: [], unreported: [] });
});

test("does not wait for a process while the observer has paused it, even in the last round", () => {
  const { assembler, report, wait, show } = setUp();
  report(0);
  assembler.recordPause(R1, 150, 10_000);
  wait(0);
  expect(show(1, 2, 99)).toEqual(["wait", "0?", "0?"]);
});
