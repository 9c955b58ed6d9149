/** Tests each transition of the clock's state machine. Times are in seconds from the true time. */
import { expect, test } from "vitest";

import type { MeshTime } from "../../../mesh/membership/clock_state.ts";
import { MeshClock } from "../../../mesh/membership/mesh_clock.ts";
import { decodeProbePayload, encodeProbePayload } from "../../../mesh/membership/probe_payload.ts";

const ORIGIN_MS = 1_800_000_000_000;
const AGE_MS = 100_000;

/** A step of the wall clock, a change of the member count, or a report from a peer. */
type Input =
  | { wallS: number }
  | { liveCount: number }
  | ({ from: string; timeS?: number; probedAtMs?: number } & Partial<MeshTime>);

const JUMP = { wallS: 60 };
const ALONE = { liveCount: 1 };
const PING = { from: "b" };
const ACK = { from: "b", probedAtMs: AGE_MS };
const OLDER = { from: "b", timeS: 30, originMs: ORIGIN_MS - 50_000 };
const YOUNGER = { from: "b", timeS: 30, originMs: ORIGIN_MS + 50_000 };
const OUTVOTED = [JUMP, ACK, { from: "c" }];

function majorityAt(skewMs: number): Input[] {
  return ["b", "c"].map((from) => ({ from, skewMs }));
}

test.each<[string, "steady" | "jumped", number, Input[]]>([
  ["a step below one second", "steady", 0, [{ wallS: 0.999 }]],
  ["a jump", "jumped", 60, [JUMP]],
  ["two jumps", "jumped", 90, [JUMP, { wallS: 90 }]],
  ["a jump that is undone", "steady", 0, [JUMP, { wallS: 0 }]],
  ["a step back", "steady", 0, [{ wallS: -60 }]],
  ["a step back and a jump", "jumped", 20, [{ wallS: -60 }, { wallS: -40 }]],
  ["a step back that is undone", "steady", 0, [{ wallS: -60 }, { wallS: 0 }]],
  ["a jump that an ack contradicts", "steady", 0, [JUMP, ACK]],
  ["a jump that a peer confirms", "steady", 60, [JUMP, { ...PING, timeS: 60 }]],
  ["a jump and a ping", "jumped", 60, [JUMP, PING]],
  ["a jump and an old ack", "jumped", 60, [JUMP, { ...ACK, probedAtMs: AGE_MS - 1 }]],
  ["a jump and the ack of a jumped peer", "jumped", 60, [JUMP, { ...ACK, hasJumped: true }]],
  ["a jump and an ack with another clock", "steady", 30, [JUMP, { ...ACK, ...YOUNGER }]],
  ["a delayed report", "steady", 0, [{ ...PING, timeS: -5 }]],
  ["a report that is ahead", "steady", 5, [{ ...PING, timeS: 5 }]],
  ["an impossible report", "steady", 0, [{ ...PING, nowMs: 2 ** 50 }]],
  ["an older clock", "steady", 30, [OLDER]],
  ["a younger clock", "steady", 0, [YOUNGER]],
  ["a younger clock that was corrected", "steady", 30, [{ ...YOUNGER, epoch: 1 }]],
  ["an older clock that the majority contradicts", "steady", 0, [{ from: "c" }, OLDER]],
  ["the same with a forged epoch", "steady", 0, [{ from: "c" }, { ...OLDER, epoch: 2 ** 52 - 1 }]],
  ["one wall clock that disagrees", "steady", 0, [{ ...PING, skewMs: 60_000 }]],
  ["a majority that is ahead", "steady", 60, majorityAt(60_000)],
  ["a majority that is behind", "steady", -60, majorityAt(-60_000)],
  ["a jump without peers", "steady", 60, [ALONE, JUMP]],
  ["a step back without peers", "steady", -60, [ALONE, { wallS: -60 }]],
  ["being outvoted and left alone", "steady", 0, [...OUTVOTED, ALONE]],
  ["the same and a jump", "jumped", 10, [...OUTVOTED, ALONE, { wallS: 70 }]],
  ["the same and a correction", "jumped", 10, [...OUTVOTED, ALONE, { wallS: 70 }, { wallS: 10 }]],
])("after %s, the clock is %s at %i s", (_, state, expectedS, inputs) => {
  const machine = { monotonicMs: 0, wallS: 0, liveCount: 3 };
  const clock = new MeshClock({
    self: "a",
    monotonicMs: () => machine.monotonicMs,
    wallMs: () => ORIGIN_MS + machine.monotonicMs + 1000 * machine.wallS,
    liveCount: () => machine.liveCount,
    onJump: () => {},
  });
  machine.monotonicMs = AGE_MS;
  for (const input of inputs) {
    if ("from" in input) {
      const nowMs = ORIGIN_MS + AGE_MS + 1000 * (input.timeS ?? 0);
      const time = { nowMs, epoch: 0, originMs: ORIGIN_MS, skewMs: 0, hasJumped: false, ...input };
      clock.observe({ ...input, time });
    } else {
      Object.assign(machine, input);
      clock.update();
    }
  }
  const report = decodeProbePayload(
    encodeProbePayload({ time: clock.time, digest: 0, liveHash: 0 }),
  )!;
  expect(report.time.hasJumped ? "jumped" : "steady").toBe(state);
  expect((clock.nowMs() - ORIGIN_MS - AGE_MS) / 1000).toBe(expectedS);
});
