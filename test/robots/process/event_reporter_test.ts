/**
 * What a life reports: with the true time, once, and not lost while Redis is away.
 *
 * @module
 */
import { expect, onTestFinished, test } from "vitest";
import { close, connect, whenReady } from "../../../robots/redis/connect.ts";
import { EventReader } from "../../../robots/redis/event_stream.ts";
import { runKeys } from "../../../robots/redis/keys.ts";
import { Reports } from "../../../robots/process/event_reporter.ts";
import { robotId } from "../../../robots/engine/ids.ts";
import { freshRun, redisUrl, startRedis } from "../../support/redis.ts";
import { BOUNDED_MS } from "../../support/eventually.ts";

async function fixture(url = redisUrl) {
  const [redis, blocking] = [connect(url), connect(url, { role: "blocking" })];
  onTestFinished(async () => void (await Promise.all([close(redis), close(blocking)])));
  await Promise.all([whenReady(redis, BOUNDED_MS), whenReady(blocking, BOUNDED_MS)]);
  const keys = runKeys(freshRun());
  const reports = new Reports({ redis, keys }, robotId("r1"), 2, "here");
  return { reports, reader: new EventReader(blocking, keys) };
}

test("notes this machine's time whatever a wrong clock shows", async () => {
  const { reports, reader } = await fixture();
  const beforeMs = Date.now() - 1;
  reports.add("converged", beforeMs - 3_600_000, { alone: true });
  reports.note("faulted", { reason: "stop r1", count: 3 });
  await reports.send();
  const events = await reader.read(1000);
  expect(events).toMatchObject([
    { kind: "converged", robot: "r1", generation: 2, host: "here" },
    { kind: "faulted", count: 3, reason: "stop r1" },
  ]);
  for (const { atMs } of events) expect(atMs).toBeGreaterThanOrEqual(beforeMs);
});

test("what could not be sent is sent later, in order", async () => {
  const server = await startRedis();
  const { reports } = await fixture(server.url);
  reports.note("started", { alone: true });
  process.kill(server.pid, "SIGKILL");
  await server.exited;
  await expect(reports.send()).rejects.toThrow(Error);
  reports.note("stopped", { alone: true });
  expect(reports.drain().map(({ kind }) => kind)).toEqual(["started", "stopped"]);
});
