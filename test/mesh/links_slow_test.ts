/** Tests that a mesh recovers promptly when a link becomes slower or comes back after an outage. */
import { expect, test } from "vitest";

import { seededRandom } from "../../lib/random.ts";
import { type MeshSimulation, simulateMesh } from "../support/simulated_mesh.ts";
import { createMemoryNetwork, openWithTransport } from "./membership/membership_helpers.ts";
import { noise } from "./traffic_helpers.ts";

function setLink(sim: MeshSimulation, roundTripMs: number, lossRate = 0): void {
  const random = seededRandom("loss");
  const copies = [{ delayMs: roundTripMs / 2, bytes: undefined, toSender: false }];
  sim.cluster.network.inject({
    decide: () => ({ kind: "deliver", firings: [], copies: random() < lossRate ? [] : copies }),
  });
}

test.each([
  [2, 300, 0.05],
  [2, 300, 0],
  [50, 300, 0.05],
  [200, 300, 0.05],
])(
  "writes at 200 kB/s lag by less than 10 s after the round trip rises from %i to %i ms at a loss rate of %d",
  (beforeMs, afterMs, lossRate) =>
    simulateMesh(async (sim) => {
      const [writer, reader] = await sim.openAll(["writer", "reader"]);
      let worstLagMs = 0;
      reader.on("change", ({ key }) => {
        worstLagMs = Math.max(worstLagMs, sim.nowMs() - Number(key));
      });
      setLink(sim, beforeMs, lossRate);
      for (let index = 0; index < 600; index++) {
        if (index === 200) setLink(sim, afterMs, lossRate);
        writer.set(String(sim.nowMs()), noise(index, 10_000));
        await sim.sleep(50);
      }
      await sim.until(() => reader.status().keyCount === 600);
      expect(worstLagMs).toBeLessThan(10_000);
    }),
);

test.each([
  [900, 7000],
  [3, 2],
  [20, 2],
  [120, 2],
  [120, 7000],
  [3000, 2],
])(
  "members without seeds reconnect within 10 s after an outage of %i s that follows round trips of %i ms",
  (outageSeconds, roundTripMs) =>
    simulateMesh(async (sim) => {
      await sim.open("seed");
      const [a, b] = await sim.openAll(["a", "b"], { seeds: ["seed"] });
      await sim.until(() => a.status().alive === 2 && b.status().alive === 2);
      setLink(sim, roundTripMs);
      await sim.sleep(120_000);
      sim.kill("seed");
      sim.partition(["a"]);
      a.set("key", 1);
      await sim.sleep(1000 * outageSeconds);
      sim.heal();
      expect(await sim.cluster.until(() => b.get("key") === 1, 10_000)).toBe(true);
    }),
);

test("members reconnect after an outage in which their transport's send() throws", () =>
  simulateMesh(async (sim) => {
    const network = createMemoryNetwork(sim);
    const transport = network.transport("a");
    const send = transport.send.bind(transport);
    const a = await openWithTransport(sim, { id: "a", transport });
    const b = await openWithTransport(sim, {
      id: "b",
      peers: ["a"],
      transport: network.transport("b"),
    });
    await sim.until(() => a.status().alive === 1);
    transport.send = () => {
      throw new Error("socket is closed");
    };
    a.set("key", 1);
    await sim.sleep(60_000);
    expect(a.status().sendErrors.lastMessage).toBe("socket is closed");
    transport.send = send;
    await sim.until(() => b.get("key") === 1, 10_000);
  }));
