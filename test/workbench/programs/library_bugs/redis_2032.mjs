// After a reconnect, the parser of node-redis still holds the start of an incomplete message, and
// appends the new connection's replies to it. https://github.com/redis/node-redis/issues/2032
import assert from "node:assert/strict";

export default async function (sim) {
  await sim.redis("redis");
  const connect = async () => {
    const { createClient } = await sim.import("redis");
    const client = createClient({ url: "redis://redis" });
    client.on("error", (error) => sim.note(error.message));
    await client.connect();
    return client;
  };
  const publisher = await connect();
  const reconnected = sim.sometimes("the subscriber reconnected");
  let latest = "";
  const subscriber = await sim.client("app", async () => {
    const client = await connect();
    client.on("ready", reconnected);
    await client.subscribe("news", (text) => {
      if (text.includes("subscribe")) sim.note("a message contains the reply to SUBSCRIBE");
      latest = text;
    });
    return client;
  });
  const faults = sim.injectFaults({ durationMs: 2000, kinds: ["reset"], hosts: ["app"] });
  // A message of this size takes several round trips, so a reset can cut it off.
  for (let index = 0; index < 10; index++, await sim.sleep(200))
    await publisher.publish("news", "x".repeat(200_000));
  await faults;
  await sim.sleep(5000);
  await publisher.publish("news", "last");
  await sim.sleep(1000);
  assert.ok(latest === "last", "a subscriber gets no more messages");
  await Promise.all([publisher.disconnect(), subscriber.disconnect()]);
}
