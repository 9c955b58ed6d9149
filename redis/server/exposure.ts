/**
 * Finds out whether strangers can read what a Redis server holds.
 *
 * @module
 */
import type { ConnectionOptions } from "node:tls";
import type { Redis } from "ioredis";

import { isLoopbackIp } from "../../lib/platform/reachable_host.ts";
import { close } from "../connect.ts";
import { socketOf } from "../library_patches.ts";

/** Checks whether a server lets a client on another address than loopback read `key` without credentials. */
export async function isOpenToNetwork(redis: Redis, key: string): Promise<boolean> {
  const { password } = redis.options;
  const tls = redis.options.tls as ConnectionOptions | undefined;
  if (!password && !tls?.cert) return isReachableFromNetwork(redis);
  // A server that needs no credentials accepts a client that sends some.
  const stranger = redis.duplicate({
    username: undefined,
    password: undefined,
    tls: tls && { ...tls, cert: undefined, key: undefined },
  });
  stranger.on("error", () => {});
  try {
    await stranger.connect();
    await stranger.exists(key);
    return await isReachableFromNetwork(stranger);
  } catch (error) {
    // A cluster node redirects only a client that it has admitted.
    return (
      (error as Error).message.startsWith("MOVED ") && (await isReachableFromNetwork(stranger))
    );
  } finally {
    await close(stranger);
  }
}

async function isReachableFromNetwork(redis: Redis): Promise<boolean> {
  if (!isLoopbackIp(socketOf(redis)?.remoteAddress ?? "")) return true;
  // A port that a container publishes is on loopback here, but the container's own address is not.
  const read = (name: string): Promise<string> =>
    redis.config("GET", name).then((reply) => String(Object.values(reply as object).at(-1)));
  // A server that denies CONFIG is behind a proxy, and no more can be learned about it.
  const [mode, bind = ""] = await Promise.all([read("protected-mode"), read("bind")]).catch(
    () => [],
  );
  return mode === "no" && !bind.split(" ").every((ip) => isLoopbackIp(ip.replace(/^-/, "")));
}
