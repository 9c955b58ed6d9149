/** Tests that retries and suspicions do not sustain an overload (congestion collapse). */
import { expect, test } from "vitest";

import type { Mesh } from "../../mesh/mod.ts";
import { simulateMesh } from "../support/simulated_mesh.ts";
import { IS_LONG } from "../support/runs.ts";

const NODE_COUNT = 50;

/** The bottleneck passes 1,500 datagrams per second. The idle mesh sends about 110. */
const DATAGRAM_MS = 1000 / 1500;

test.runIf(IS_LONG)(
  "50 nodes that start together behind one bottleneck form a mesh and become idle",
  () =>
    simulateMesh(async (sim) => {
      let busyUntilMs = 0;
      const queueMs = (): number => Math.max(0, busyUntilMs - sim.nowMs());
      sim.cluster.network.inject({
        decide: () => {
          busyUntilMs = sim.nowMs() + queueMs() + DATAGRAM_MS;
          return {
            kind: "deliver",
            firings: [],
            copies: [{ delayMs: queueMs(), bytes: undefined, toSender: false }],
          };
        },
      });
      const nodes: Mesh[] = [];
      for (let index = 0; index < NODE_COUNT; index++) {
        nodes.push(await sim.open(`n${index}`, { seeds: ["n0"] }));
        await sim.sleep(100);
      }
      await sim.until(() => {
        expect(queueMs()).toBeLessThan(20_000);
        return queueMs() === 0 && nodes.every((node) => node.status().alive === NODE_COUNT - 1);
      }, 180_000);
    }),
);
