// If Redis is down for over six seconds, a watchdog cancels the reconnect timer of the worker's
// blocking connection, which then stays closed. https://github.com/taskforcesh/bullmq/issues/4585
import assert from "node:assert/strict";

export default async function (sim) {
  await sim.redis("redis");
  const options = { connection: { host: "redis" } };
  const done = [];
  const noticed = sim.sometimes("the worker reported an error");
  await sim.client("worker", async () => {
    const { Worker } = await sim.import("bullmq");
    const worker = new Worker("orders", async (job) => done.push(job.name), options);
    await worker.on("error", noticed).waitUntilReady();
  });
  await sim.injectFaults({
    durationMs: 2000,
    outageMs: 10_000,
    kinds: ["crash"],
    hosts: ["redis"],
  });
  const { Queue } = await sim.import("bullmq");
  await new Queue("orders", options).add("order", {});
  // BullMQ waits up to 20 seconds between attempts to reconnect.
  await sim.sleep(60_000);
  assert.ok(done.includes("order"), "a worker takes no more jobs");
}
