/** Tests the speed and overhead of bulk transfers on different paths, in virtual time. */
import { expect, test } from "vitest";
import { measureTransfer, modelPath, type Path } from "../../../support/bulk_transfer.ts";
import { simulateMesh } from "../../../support/simulated_mesh.ts";
import { durationMs, fill } from "../../scenarios.ts";

test("a node joins 5 MB within 2.5 s at 50 ms RTT and 1% loss", () =>
  simulateMesh(async (sim) => {
    modelPath(sim, { roundTripMs: 50, lossRate: 0.01 });
    fill(await sim.open("source"), 5000, 1000);
    await sim.sleep(1000);
    const sink = await sim.open("sink", { seeds: ["source"] });
    expect(await durationMs(sim, sink.joined())).toBeLessThan(2500);
    expect(sink.status().keyCount).toBe(5000);
    expect(sim.process("source").usage.bytesSent).toBeLessThan(1.15 * 5e6);
  }));

test.each<[string, number, number, Path]>([
  ["600 ms RTT", 7, 1.05, { roundTripMs: 600 }],
  ["200 ms RTT and 1% loss", 4, 1.1, { roundTripMs: 200, lossRate: 0.01 }],
  ["5% loss", 2, 1.15, { roundTripMs: 50, lossRate: 0.05 }],
  ["30% loss", 12, 1.6, { roundTripMs: 50, lossRate: 0.3 }],
  ["reordering", 1.5, 1.1, { roundTripMs: 50, jitterMs: 40 }],
  ["a short queue", 2.5, 1.2, { roundTripMs: 50, megabitsPerSecond: 20, queueDatagrams: 10 }],
  ["a busy receiver", 1, 1.05, { roundTripMs: 0.2, stallMs: 100 }],
  ["a small socket buffer", 1, 1.3, { roundTripMs: 0.2, stallMs: 40, queueDatagrams: 90 }],
])(
  "2 MB with %s take under %s s and %s times the bytes",
  async (_name, seconds, overhead, path) => {
    const result = await measureTransfer(path, 2e6);
    expect(result.seconds).toBeLessThan(seconds);
    expect(result.overhead).toBeLessThan(overhead);
  },
);

test.each([1, 4])(
  "most probes survive while %i flows fill a 1 Mbit/s bottleneck",
  async (flows) => {
    const path = { roundTripMs: 50, megabitsPerSecond: 1, queueDatagrams: 16 };
    const { seconds, overhead, probeLoss } = await measureTransfer(path, 2e6, flows);
    expect(seconds).toBeLessThan(18);
    expect(overhead).toBeLessThan(1.4);
    expect(probeLoss).toBeLessThan(0.15);
  },
);

test("jitter on a lossless network causes no retransmissions", async () => {
  const { retransmissions } = await measureTransfer({ roundTripMs: 2, jitterMs: 1 }, 50_000);
  expect(retransmissions).toBe(0);
});

test("a sender whose timers fire late keeps its rate", async () => {
  const { seconds } = await measureTransfer(
    { roundTripMs: 50, lossRate: 0.01, senderPauseMs: 40 },
    5e6,
  );
  expect(seconds).toBeLessThan(3);
});
