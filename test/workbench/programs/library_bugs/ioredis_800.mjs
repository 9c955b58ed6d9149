// After a reconnect, ioredis queues the rest of a half-answered pipeline, but never sends it.
// Those commands then take the replies to later ones. https://github.com/redis/ioredis/issues/800
import assert from "node:assert/strict";

export default async function (sim) {
  await sim.redis("redis");
  await sim.client("app", async () => {
    const { default: Redis } = await sim.import("ioredis");
    const redis = new Redis("redis://redis").on("error", () => {});
    await redis.ping();
    const faults = sim.injectFaults({ durationMs: 2000, kinds: ["reset"] });
    for (let index = 0; index < 40; index++, await sim.sleep(50)) {
      // The replies to this transaction take several packets, so a reset can separate them.
      const transaction = redis.multi().echo("x".repeat(20_000));
      transaction.exec().catch((error) => sim.note(error.message));
      const check = (reply) =>
        assert.ok(reply === `echo ${index}`, "a command gets the reply to another");
      void redis.echo(`echo ${index}`).then(check);
    }
    await faults;
    assert.equal(await redis.ping(), "PONG");
    redis.disconnect();
  });
}
