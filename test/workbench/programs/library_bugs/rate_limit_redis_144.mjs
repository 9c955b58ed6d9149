// The store loads its Lua script only in its constructor, but Redis forgets it when it restarts.
// https://github.com/express-rate-limit/rate-limit-redis/issues/144
export default async function (sim) {
  await sim.redis("redis");
  await sim.client("app", async () => {
    const { Redis } = await sim.import("ioredis");
    const { default: RedisStore } = await sim.import("rate-limit-redis");
    const redis = new Redis("redis://redis").on("error", () => {});
    const store = new RedisStore({ sendCommand: (...args) => redis.call(...args) });
    // express-rate-limit calls `init` once, and `increment` for each request.
    store.init({ windowMs: 60_000 });
    await store.increment("user");
    await sim.injectFaults({ durationMs: 2000, kinds: ["crash"], hosts: ["redis"] });
    // A single error would be acceptable if the store recovered from it.
    await store.increment("user").catch(() => {});
    await sim.sleep(10_000);
    await store.increment("user");
    redis.disconnect();
  });
}
