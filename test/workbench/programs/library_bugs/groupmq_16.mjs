// GroupMQ loads each Lua script once per client, but Redis forgets its scripts when it restarts.
// https://github.com/Openpanel-dev/groupmq/issues/16
export default async function (sim) {
  await sim.redis("redis");
  await sim.client("shop", async () => {
    const { Redis } = await sim.import("ioredis");
    const { Queue } = await sim.import("groupmq");
    const redis = new Redis("redis://redis").on("error", () => {});
    const queue = new Queue({ redis, namespace: "orders" });
    const add = () => queue.add({ groupId: "customer", data: {} });
    await add();
    if (!process.env.NO_FAULTS)
      await sim.injectFaults({ durationMs: 2000, kinds: ["crash"], hosts: ["redis"] });
    // A single error would be acceptable if the queue recovered from it.
    await add().catch(() => {});
    await sim.sleep(10_000);
    await add();
    redis.disconnect();
  });
}
