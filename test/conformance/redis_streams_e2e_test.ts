/** Runs the conformance suite over Redis Streams, with and without message packing. */
import { randomBytes } from "node:crypto";
import type { RedisClient } from "../../robots/redis/client.ts";

import { close, connect, whenReady } from "../../robots/redis/connect.ts";
import { runKeys } from "../../robots/redis/keys.ts";
import { RedisStreamsTransport } from "../../robots/transport/redis_streams.ts";
import { freshRun, redisUrl } from "../support/redis.ts";
import type { Harness } from "./harness.ts";
import { transportConformance } from "./transport_conformance.ts";
import { BOUNDED_MS } from "../support/eventually.ts";

/** Inbox capacity. It holds the bursts that the tests send, but is small enough to fill quickly. */
const INBOX_ENTRIES_MAX = 1100;

/** Maximum number of messages per stream entry when packing is enabled. */
const ENTRY_MESSAGES_MAX = 64;

for (const packing of [true, false]) {
  transportConformance(`Redis Streams, ${packing ? "packed" : "unpacked"}`, async () => {
    const keys = runKeys(freshRun());
    const clients: RedisClient[] = [];
    const open = async (role: "commands" | "blocking"): Promise<RedisClient> => {
      const redis = connect(redisUrl(), { role, name: `test-${randomBytes(3).toString("hex")}` });
      clients.push(redis);
      await whenReady(redis, BOUNDED_MS);
      return redis;
    };
    const harness: Harness = {
      lossless: true,
      unreadMessagesMax: packing ? INBOX_ENTRIES_MAX * ENTRY_MESSAGES_MAX : INBOX_ENTRIES_MAX,
      async transport(self) {
        return new RedisStreamsTransport({
          self,
          commands: await open("commands"),
          blocking: await open("blocking"),
          inboxKey: (robot) => keys.inbox(robot),
          inboxEntriesMax: INBOX_ENTRIES_MAX,
          packing,
        });
      },
      async dispose() {
        await Promise.all(clients.map(close));
      },
    };
    return harness;
  });
}
