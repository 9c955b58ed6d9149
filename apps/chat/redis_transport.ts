/**
 * A chat over Redis Streams: each participant has an inbox there, and finds the others in a list.
 *
 * @module
 */
import { type RobotId, robotId } from "../../robots/engine/ids.ts";
import { FaultyTransport } from "../../robots/faults/faulty_transport.ts";
import { RedisStreamsTransport } from "../../robots/transport/redis/redis_streams.ts";
import { close, connect, whenReady } from "../../robots/redis/connect.ts";
import { type RunName, runKeys } from "../../robots/redis/keys.ts";
import type { OpenTransport } from "./transports.ts";

/** Who has not said for so long that it is there is left out, and its inbox goes. */
const LEASE_MS = 30_000;

/** Faults happen to messages, since Redis loses none. */
export function overRedis(url: string, chat: RunName): OpenTransport {
  return async (id, generation) => {
    const self = robotId(id);
    const keys = runKeys(chat);
    const commands = connect(url, { name: `hearsay-chat-${id}` });
    const blocking = connect(url, { role: "blocking", name: `hearsay-chat-${id}` });
    await Promise.all([whenReady(commands), whenReady(blocking)]);
    const redisMs = async (): Promise<number> => Number((await commands.time())[0]) * 1000;
    const appear = async (): Promise<void> => {
      await commands.hset(keys.roster, id, await redisMs());
      await commands.pexpire(keys.inbox(self), LEASE_MS);
    };
    await appear();
    const timer = setInterval(() => void appear().catch(() => {}), LEASE_MS / 3);
    const roster = Object.entries(await commands.hgetall(keys.roster));
    const sinceMs = (await redisMs()) - LEASE_MS;
    const gone = roster.filter(([, atMs]) => Number(atMs) < sinceMs).map(([name]) => name);
    if (gone.length > 0) await commands.hdel(keys.roster, ...gone);
    const inboxKey = (robot: RobotId): string => keys.inbox(robot);
    const inner = new RedisStreamsTransport({ self, commands, blocking, inboxKey });
    const faults = new FaultyTransport({ inner, seed: generation });
    return {
      transport: faults,
      faults,
      peers: roster.map(([name]) => name).filter((name) => name !== id && !gone.includes(name)),
      async close() {
        clearInterval(timer);
        await commands.hdel(keys.roster, id).catch(() => {});
        await commands.del(keys.inbox(self)).catch(() => {});
        await close(commands);
      },
    };
  };
}
