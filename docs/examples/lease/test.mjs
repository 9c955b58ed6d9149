import assert from "node:assert/strict";

export default async function (sim) {
  const invoices = new Set();
  const onOutput = (invoice) => {
    assert.ok(!invoices.has(invoice), `${invoice} was issued twice`);
    invoices.add(invoice);
  };
  await sim.host("store", "./store.mjs", { env: { FIXED: process.env.FIXED ?? "" } });
  for (const name of ["a", "b"]) await sim.host(name, "./worker.mjs", { onOutput });
  await sim.injectFaults({ durationMs: 10_000, kinds: ["pause"], hosts: ["a", "b"] });
  await sim.sleep(3000);
  assert.ok(invoices.size > 0, "the workers made no progress");
}
