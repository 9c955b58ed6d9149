// Tests that server.mjs loses no acknowledged addition. Run it with `hearsay sim`.
import assert from "node:assert/strict";

export default async (sim) => {
  const flags = process.env.FIXED ? ["--persist"] : [];
  await sim.host("a", "./server.mjs", { args: [...flags, "b"] });
  await sim.host("b", "./server.mjs", { args: [...flags, "a"] });
  const client = sim.client("client", async () => {
    let acknowledged = 0;
    for (const host of "ababababab") {
      await sim.sleep(1000 * sim.random());
      const request = { method: "POST", signal: AbortSignal.timeout(1000) };
      const response = await fetch(`http://${host}:8080`, request).catch(() => undefined);
      if (response?.ok) acknowledged += 1;
    }
    return acknowledged;
  });
  const [acknowledged] = await Promise.all([client, sim.injectFaults({ durationMs: 5000 })]);

  await sim.sleep(3000);
  for (const host of "ab") {
    const total = Number(await (await fetch(`http://${host}:8080`)).text());
    assert.ok(total >= acknowledged, `${host} has ${total} of ${acknowledged} additions`);
  }
};
