import assert from "node:assert/strict";

async function pay(order) {
  const headers = process.env.FIXED ? { "idempotency-key": crypto.randomUUID() } : {};
  for (;;) {
    try {
      const signal = AbortSignal.timeout(1000);
      const response = await fetch(`http://bank/${order}`, { method: "POST", headers, signal });
      return await response.json();
    } catch {
      await new Promise((resolve) => setTimeout(resolve, 200));
    }
  }
}

export default async function (sim) {
  await sim.host("bank", "./bank.mjs");
  const orders = ["a", "b", "c", "d", "e"];
  const shop = sim.client("shop", async () => {
    let charges;
    for (const order of orders) {
      await sim.sleep(1000);
      charges = await pay(order);
    }
    return charges;
  });
  await sim.injectFaults({ durationMs: 6000 });
  const charges = (await shop).sort();
  assert.ok(charges.join() === orders.join(), `the bank charged ${charges.join()}`);
}
