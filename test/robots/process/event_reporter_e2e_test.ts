/**
 * Tests that event timestamps are unaffected by a robot's clock skew, and that events survive a
 * Redis outage.
 *
 * @module
 */
import { expect, onTestFinished, test } from "vitest";
import { close, connect, whenReady } from "../../../robots/redis/connect.ts";
import { EventReader } from "../../../robots/redis/event_stream.ts";
import { runKeys } from "../../../robots/redis/keys.ts";
import { EventReporter } from "../../../robots/process/event_reporter.ts";
import { robotId } from "../../../robots/engine/ids.ts";
import { freshRun, redisUrl, startRedis } from "../../support/redis.ts";
import { BOUNDED_MS } from "../../support/eventually.ts";

async function fixture(url = redisUrl) {
  const [redis, blocking] = [connect(url), connect(url, { role: "blocking" })];
  onTestFinished(async () => void (await Promise.all([close(redis), close(blocking)])));
  await Promise.all([whenReady(redis, BOUNDED_MS), whenReady(blocking, BOUNDED_MS)]);
  const keys = runKeys(freshRun());
  const reporter = new EventReporter({ redis, keys }, robotId("r1"), 2, "here");
  return { reporter, reader: new EventReader(blocking, keys) };
}

test("timestamps events with the real time when the robot's clock is skewed", async () => {
  const { reporter, reader } = await fixture();
  const beforeMs = Date.now() - 1;
  reporter.add("converged", beforeMs - 3_600_000, { alone: true });
  reporter.record("faulted", { reason: "stop r1", count: 3 });
  await reporter.send();
  const events = await reader.read(1000);
  expect(events).toMatchObject([
    { kind: "converged", robot: "r1", generation: 2, host: "here" },
    { kind: "faulted", count: 3, reason: "stop r1" },
  ]);
  for (const { atMs } of events) expect(atMs).toBeGreaterThanOrEqual(beforeMs);
});

test("preserves buffered events and their order after a failed send", async () => {
  const server = await startRedis();
  const { reporter } = await fixture(server.url);
  reporter.record("started", { alone: true });
  process.kill(server.pid, "SIGKILL");
  await server.exited;
  await expect(reporter.send()).rejects.toThrow(Error);
  reporter.record("stopped", { alone: true });
  expect(reporter.drain().map(({ kind }) => kind)).toEqual(["started", "stopped"]);
});
