/**
 * Opens the same transport stack that robots use: Redis Streams, wrapped in a fault injection layer
 * with no faults configured.
 *
 * @module
 */
import { close, connect, whenReady } from "../robots/redis/connect.ts";
import type { RobotId } from "../lib/ids.ts";
import { FaultyTransport } from "../lib/faults/faulty_transport.ts";
import { RedisStreamsTransport } from "../robots/transport/redis_streams.ts";
import type { Transport } from "../lib/transport/transport.ts";

/**
 * Maximum number of entries in an inbox. It is high enough that no messages are rejected during a
 * benchmark.
 */
const INBOX_ENTRIES_MAX = 10_000_000;

/**
 * Opens a transport for the robot named `self`. Benchmarks that share a Redis server must use
 * different namespaces.
 */
export async function openTransport(options: {
  redisUrl: string;
  self: RobotId;
  namespace: string;
  packing: boolean;
}): Promise<{ transport: Transport; end: () => Promise<void> }> {
  const { redisUrl, self, namespace, packing } = options;
  const commands = connect(redisUrl, { role: "commands" });
  const blocking = connect(redisUrl, { role: "blocking" });
  await Promise.all([whenReady(commands), whenReady(blocking)]);
  const inner = new RedisStreamsTransport({
    self,
    commands,
    blocking,
    inboxKey: (robot) => `hearsay:${namespace}:inbox:{${robot}}`,
    inboxEntriesMax: INBOX_ENTRIES_MAX,
    packing,
  });
  const transport = new FaultyTransport({ inner, seed: "bench" });
  const end = async (): Promise<void> => {
    await transport.close();
    await close(commands);
  };
  return { transport, end };
}
