/** Tests the options of the Redis transport that the conformance suites do not cover. */
import { expect, onTestFinished, test } from "vitest";

import { robotId } from "../../../lib/ids.ts";
import { connect } from "../../../robots/redis/connect.ts";
import { RedisStreamsTransport } from "../../../robots/transport/redis_streams.ts";
import { eventually } from "../../support/eventually.ts";
import { freshRun, openRedis, redisUrl } from "../../support/redis.ts";

test("skips the entries of another run, and lets the inbox expire", async () => {
  const [self, inbox] = [robotId("r1"), `${freshRun()}:inbox`];
  const commands = await openRedis();
  const open = (runId?: string): RedisStreamsTransport => {
    const blocking = connect(redisUrl(), { role: "blocking" });
    const options = { self, commands, blocking, runId, inboxTtlMs: 3_600_000 };
    const transport = new RedisStreamsTransport({ ...options, inboxKey: () => inbox });
    onTestFinished(() => transport.close());
    return transport;
  };
  const current = open("current");
  await open("earlier").send(self, Uint8Array.of(1));
  await open().send(self, Uint8Array.of(2));
  await current.send(self, Uint8Array.of(3));
  await eventually(async () => (await commands.xlen(inbox)) === 3);
  expect(await commands.pttl(inbox)).toBeGreaterThan(0);

  const received: number[] = [];
  await current.start({
    message: (bytes) => void received.push(...bytes),
    malformed() {},
    lost() {},
  });
  await eventually(() => received.length >= 2);
  expect(received.toSorted((a, b) => a - b)).toEqual([2, 3]);
});
