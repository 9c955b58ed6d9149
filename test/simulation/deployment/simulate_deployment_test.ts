/** Tests how the deployment runner executes steps, notifies workloads and reports violations. */
import { expect, test } from "vitest";

import { COMMON_DEFAULTS } from "../../../lib/simulation/scenario.ts";
import { NO_FAULTS } from "../../../lib/faults/plan.ts";
import { simulateDeployment } from "./simulate_deployment.ts";
import type { DeploymentWorkload } from "./workload.ts";
import type { DeploymentAction, SIMPLE_STEP_KINDS } from "./deployment.ts";
import { Mesh, StorageCorruptError } from "../../../mesh/mod.ts";

type Action = DeploymentAction | (typeof SIMPLE_STEP_KINDS)[number];

/** Runs one action per second on a persistent node. Each operation increments a counter. */
async function run(actions: readonly Action[], overrides: Partial<DeploymentWorkload<Mesh>> = {}) {
  const events: string[] = [];
  const simulate = simulateDeployment<Mesh>(({ count }) => ({
    open: ({ options }) => Mesh.open(options),
    close: ({ app }) => app.close(),
    operate({ app }) {
      app.set("count", Number(app.get("count") ?? 0) + 1);
      return app.flush();
    },
    onEvent: (event) => events.push(event.kind === "exited" ? event.cause : event.kind),
    check: async ([node]) => count("final", Number(node!.app.get("count") ?? 0)),
    ...overrides,
  }));
  const steps = actions.map((action, i) => ({
    atMs: i * 1000,
    node: 0,
    ...(typeof action === "string" ? { kind: action } : action),
  }));
  const nodes = [{ hasDir: true, seeds: [], usesDns: false }];
  const deployment = { isEncrypted: false, nodes, steps };
  const { violations, counters } = await simulate({
    system: "mesh",
    ...COMMON_DEFAULTS,
    plan: NO_FAULTS,
    faultsMs: steps.length * 1000,
    deployment,
  });
  return { events, violations, final: counters?.["final"] };
}

test.each<[string, Action[], string[], number]>([
  [
    "restarts a stopped node on the same disk",
    ["start", "operate", "stop", "start", "operate", "power-cut"],
    ["closed", "power-cut"],
    2,
  ],
  [
    "skips operations while a node is down or paused",
    ["start", "kill", "operate", "start", "pause", "operate"],
    ["killed", "paused", "resumed"],
    0,
  ],
  [
    "rolls a node back to its backup",
    ["start", "operate", "back-up", "operate", { kind: "restore", from: 0 }],
    ["backed-up", "killed", "restored"],
    1,
  ],
  [
    "retries a start that failed on a full disk",
    ["fill-disk", "start"],
    ["disk-filled", "open-failed", "disk-freed"],
    0,
  ],
  [
    "discards a directory that bit flips corrupted",
    ["start", "operate", "stop", ...Array<Action>(8).fill("flip-bit")],
    ["closed", ...Array<string>(8).fill("bit-flipped"), "open-failed", "disk-discarded"],
    0,
  ],
])("%s", async (_, actions, events, final) => {
  expect(await run(actions)).toEqual({ events: [...events, "closed"], violations: [], final });
});

test.each<[string, string, Partial<DeploymentWorkload<Mesh>>]>([
  [
    "no_exception",
    "corruption has no injected cause",
    { open: () => Promise.reject(new StorageCorruptError("corrupt")) },
  ],
  ["no_exception", "an operation rejects", { operate: () => Promise.reject(new Error("bug")) }],
  ["no_exception", "the real clock is read", { operate: ({ app }) => app.set("at", Date.now()) }],
  [
    "no_leak",
    "a timer outlives the application",
    { operate: ({ options }) => void options.platform.after(1e6, () => {}) },
  ],
  ["liveness", "open never settles", { open: () => new Promise(() => {}) }],
  ["liveness", "close never settles", { close: () => new Promise(() => {}) }],
])("reports %s if %s", async (checker, _, overrides) => {
  const { violations } = await run(["start", "operate"], overrides);
  expect(violations).toMatchObject([{ checker }]);
});
