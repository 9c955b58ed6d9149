/**
 * Tests flow control on a link of limited bandwidth, and under the simulator's random faults.
 *
 * @module
 */
import { expect, test } from "vitest";
import { COMMAND_TIMEOUT_MS } from "../../redis/connect.ts";
import { runs } from "../support/runs.ts";
import { runMutants } from "./mutant_runner.ts";
import type { Edit } from "./mutants/mutant.ts";
import { type LinkSettings, spreadOverLink } from "./shared_link.ts";

/**
 * Gives the simulator's robots a secret of 64 KiB and flow control, whose fields need encoded messages.
 * Random delays set their windows, which never grow again, so the deadline is longer.
 * The model of the exchange is dropped, as it expects requests for all words.
 */
const WITH_FLOW_CONTROL: readonly Edit[] = [
  {
    file: "lab/simulator/simulate.ts",
    find: "  parsePlan(scenario.plan,",
    replace: `  const convergenceRoundsMax = 3 * scenario.convergenceRoundsMax;
  scenario = { ...scenario, words: 64, wordBytes: 1024, convergenceRoundsMax };
  options = { ...options, wire: true };
  parsePlan(scenario.plan,`,
  },
  {
    file: "lab/simulator/robot_states.ts",
    find: "import type { AntiEntropy }",
    replace: `import { seededRandom } from "../../lib/random.ts";
import { LinkWindows, SecretFlowControl } from "../../robots/secret/flow_control.ts";
import { AntiEntropy }`,
  },
  {
    file: "lab/simulator/robot_states.ts",
    find: "const behavior = runner ?? antiEntropy;",
    replace: `const random = seededRandom([scenario.seed, id, generation].join());
  if (typeof replica === "function") replica = replica(id);
  const link = new LinkWindows(1);
  for (const window of [link.upload, link.download])
    for (let i = 0; i < 8 * random(); i++) window.record(window.bytes, 4000 * random() ** 8, 0);
  Object.defineProperty(link, "spacingMs", { value: Math.min(link.spacingMs, 200) });
  const flowControl = new SecretFlowControl(replica, { wordCount: 64, bytes: 65_536 }, link, random);
  const behavior = new AntiEntropy({ ...scenario.protocol.parameters, flowControl });`,
  },
  { file: "lab/invariants/checkers.ts", find: "[new ExchangeModel(truth)]", replace: "[]" },
];

test("without flow control, the queue of a slow link grows and the robots do not converge", () => {
  const { hasConverged, delayMsMax } = spreadOverLink({ hasFlowControl: false, timeoutMs: 26_000 });
  expect(hasConverged).toBe(false);
  expect(delayMsMax).toBeGreaterThan(60_000);
});

test.for<[string, LinkSettings]>([
  ["5 Mbit/s", {}],
  ["1 Mbit/s", { mbitPerSec: 1 }],
  ["100 Mbit/s and 10 MB", { mbitPerSec: 100, words: 2500 }],
  ["half of the robots on a fast link", { slowRobots: 5 }],
  ["push", { exchange: "push" }],
  ["pull", { exchange: "pull" }],
  ["a fanout of 5", { fanout: 5 }],
])("with %s, the link is well used and its queue stays short", ([, settings]) => {
  const { hasConverged, bytesRatio, timeRatio, delayMsMax } = spreadOverLink(settings);
  expect(hasConverged).toBe(true);
  expect(bytesRatio).toBeLessThan(1.3);
  expect(timeRatio).toBeLessThan(2);
  expect(delayMsMax).toBeLessThan(COMMAND_TIMEOUT_MS);
});

test("an injected delay is mistaken for neither loss nor congestion", () => {
  const settings = { slowRobots: 0, injectedDelayMs: 500 };
  const { bytesRatio, timeMs } = spreadOverLink(settings);
  expect(bytesRatio).toBeLessThan(1.3);
  expect(timeMs).toBeLessThan(2 * spreadOverLink({ ...settings, hasFlowControl: false }).timeMs);
});

test("keeps every invariant and converges after random faults, unless requests never expire", async () => {
  const bug = {
    file: "robots/secret/flow_control.ts",
    find: "ageMs > timeoutMs || ageMs < 0",
    replace: "false",
  };
  const [correct, broken] = await runMutants(
    [
      { name: "flow-control", edits: WITH_FLOW_CONTROL, wire: false },
      { name: "requests-never-expire", edits: [...WITH_FLOW_CONTROL, bug], wire: false },
    ],
    { seeds: runs(100, 5000), jobs: 1 },
  );
  expect(correct).toMatchObject({ what: "no violation found", seeds: runs(100, 5000) });
  expect(broken!.checker).toBe("convergence");
});
