// A failover interrupts the worker's blocking command with an UNBLOCKED error, which ends the
// worker's main loop. https://github.com/taskforcesh/bullmq/issues/648
import assert from "node:assert/strict";

// ioredis documents this setting for failovers. The bug occurs despite it.
const reconnectOnError = (error) => error.message.includes("READONLY") && 2;

export default async function (sim) {
  await sim.redis("redis");
  const options = { connection: { host: "redis", reconnectOnError } };
  const done = [];
  await sim.client("worker", async () => {
    const { Worker } = await sim.import("bullmq");
    const worker = new Worker("orders", async (job) => done.push(job.name), options);
    await worker.on("error", () => {}).waitUntilReady();
    await sim.injectFaults({ durationMs: 2000, kinds: ["failover"] });
  });
  const { Queue } = await sim.import("bullmq");
  await new Queue("orders", options).add("order", {});
  await sim.sleep(60_000);
  assert.ok(done.includes("order"), "a worker takes no more jobs");
}
