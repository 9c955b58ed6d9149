/** A workload with a planted bug: its counters are kept in memory, so a restart loses them. */
import { simulateDeployment } from "./simulate_deployment.ts";

export { scenarioOf } from "./deployment_scenario.ts";

export const simulate = simulateDeployment<{ count: number }>(({ fail, note }) => {
  const expected = new Map<number, number>();
  return {
    open: async () => ({ count: 0 }),
    close: async () => {},
    operate({ index, app }) {
      note(index, "increments");
      app.count += 1;
      expected.set(index, (expected.get(index) ?? 0) + 1);
    },
    async check(nodes) {
      for (const { index, app } of nodes)
        if (app.count < (expected.get(index) ?? 0)) fail("durable", "increments were lost", index);
    },
  };
});
