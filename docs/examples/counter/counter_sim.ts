/**
 * Tests that counter.ts loses no acknowledged addition. Run it with `hearsay sim`.
 *
 * @module
 */
import assert from "node:assert/strict";
import type { SimulationTest } from "hearsay/simulation";

/** Returns a test of two servers that run with the given flags. */
export function counterTest(...flags: string[]): SimulationTest {
  return async (sim) => {
    await sim.host("a", "./counter.ts", { args: [...flags, "b"] });
    await sim.host("b", "./counter.ts", { args: [...flags, "a"] });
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
}

/** The default export finds a bug; `counterTest("--persist")` passes. */
export default counterTest();
