/** Tests, in virtual time, when a Redis that rejects requests fails a run. */
import { expect, onTestFinished, test, vi } from "vitest";

import { Prober } from "../../../redis/server/probe.ts";
import { RejectionDetector } from "../../../coordinator/lifecycle/rejection_detector.ts";
import { ReadOnlyReplicaError, RedisRejectedError } from "../../../redis/errors.ts";
import { freshRun } from "../../support/redis.ts";
import { merged, viewOf } from "../terminal/views.ts";

function setUp(error = new RedisRejectedError("full")) {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const probe = vi.spyOn(Prober.prototype, "visitPrimaries").mockRejectedValue(error);
  const { tally } = viewOf({ known: [1] });
  const rejections: string[] = [];
  const detector = new RejectionDetector("redis://a", freshRun(), (reason) =>
    rejections.push(reason),
  );
  /** Lets the robot tick, and checks the run, every 100 ms. */
  const runFor = async (durationMs: number) => {
    for (let ms = 0; ms < durationMs; ms += 100) {
      tally.apply({ kind: "ticked", robot: "r1" });
      detector.check(tally);
      await vi.advanceTimersByTimeAsync(100);
    }
  };
  return { probe, tally, rejections, detector, runFor };
}

test.for([
  [4000, RedisRejectedError],
  [15_000, ReadOnlyReplicaError],
] as const)("fails a stalled run after %i ms of rejections", async ([limitMs, Rejection]) => {
  const { probe, rejections, detector, runFor } = setUp(new Rejection("no"));
  await runFor(2000 + limitMs);
  // Each check connects to a replica twice, because it may have been demoted just then.
  const visitsPerCheck = Rejection === ReadOnlyReplicaError ? 2 : 1;
  expect(probe).toHaveBeenCalledTimes((visitsPerCheck * limitMs) / 500);
  expect([detector.reason, rejections]).toEqual(["no", []]);
  await runFor(100);
  expect(rejections).toEqual(["no"]);
});

test.for(["progress", "success", "an outage"])("forgets a rejection after %s", async (change) => {
  const { probe, tally, detector, runFor } = setUp();
  await runFor(3000);
  if (change === "progress") tally.apply(merged("r1", 2, 20));
  else if (change === "success") probe.mockResolvedValue(undefined);
  else probe.mockRejectedValue(new Error("down"));
  await runFor(500);
  expect(detector.reason).toBeUndefined();
});

test("does not mistake the quiet period for a stall", async () => {
  const { probe, tally, runFor } = setUp();
  tally.apply(merged("r1", 20, 20));
  await runFor(3000);
  expect(probe).not.toHaveBeenCalled();
});
