/**
 * Chat transport over Redis Streams. Each participant has an inbox stream and discovers its peers
 * through a Redis hash that lists all participants.
 *
 * @module
 */
import { type NodeId, nodeId } from "../../lib/ids.ts";
import { FaultyTransport } from "../../lib/faults/faulty_transport.ts";
import { RedisStreamsTransport } from "../../robots/transport/redis_streams.ts";
import { close, connect, whenReady } from "../../robots/redis/connect.ts";
import { type RunName, runKeys } from "../../robots/redis/keys.ts";
import type { OpenTransport } from "./transports.ts";

/**
 * A participant that sends no heartbeat for this long is removed from the participant list, and its
 * inbox expires.
 */
const LEASE_MS = 30_000;

/**
 * Returns a factory for Redis transports. Redis never drops messages, so the transport simulates
 * the configured network faults itself.
 */
export function overRedis(url: string, chat: RunName): OpenTransport {
  return async (id, generation) => {
    const self = nodeId(id);
    const keys = runKeys(chat);
    const commands = connect(url, { name: `hearsay-chat-${id}` });
    const blocking = connect(url, { role: "blocking", name: `hearsay-chat-${id}` });
    await Promise.all([whenReady(commands), whenReady(blocking)]);
    const redisMs = async (): Promise<number> => Number((await commands.time())[0]) * 1000;
    const heartbeat = async (): Promise<void> => {
      await commands.hset(keys.roster, id, await redisMs());
      await commands.pexpire(keys.inbox(self), LEASE_MS);
    };
    await heartbeat();
    const timer = setInterval(() => void heartbeat().catch(() => {}), LEASE_MS / 3);
    const roster = Object.entries(await commands.hgetall(keys.roster));
    const sinceMs = (await redisMs()) - LEASE_MS;
    const expired = roster.filter(([, atMs]) => Number(atMs) < sinceMs).map(([name]) => name);
    if (expired.length > 0) await commands.hdel(keys.roster, ...expired);
    const inboxKey = (node: NodeId): string => keys.inbox(node);
    const inner = new RedisStreamsTransport({ self, commands, blocking, inboxKey });
    const faults = new FaultyTransport({ inner, seed: generation });
    return {
      transport: faults,
      faults,
      peers: roster.map(([name]) => name).filter((name) => name !== id && !expired.includes(name)),
      async close() {
        clearInterval(timer);
        await commands.hdel(keys.roster, id).catch(() => {});
        await commands.del(keys.inbox(self)).catch(() => {});
        await close(commands);
      },
    };
  };
}
