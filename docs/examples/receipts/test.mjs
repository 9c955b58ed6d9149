import assert from "node:assert/strict";

export default async function (sim) {
  const sent = new Set();
  const onEmail = (email) => {
    assert.ok(!sent.has(email), `${email} was sent twice`);
    sent.add(email);
  };
  await sim.redis("redis");
  await sim.host("mailer", "./mailer.mjs", { onOutput: onEmail });
  const env = { FIXED: process.env.FIXED ?? "" };
  const onOutput = (line) => line.endsWith("stalled") && sim.count("stalled jobs");
  for (const name of ["a", "b"]) await sim.host(name, "./worker.mjs", { env, onOutput });
  const shop = sim.client("shop", async () => {
    const { Queue } = await sim.import("bullmq");
    const queue = new Queue("receipts", { connection: { host: "redis" } });
    for (let order = 1; order <= 4; order++) {
      await queue.add("receipt", { order });
      await sim.sleep(2000);
    }
    await queue.close();
  });
  await sim.injectFaults({ durationMs: 8000, kinds: ["pause"], hosts: ["a", "b"] });
  await shop;
  await sim.sleep(3000);
  assert.equal(sent.size, 4, "a receipt is missing");
}
