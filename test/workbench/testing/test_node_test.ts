import { expect, onTestFinished, test, vi } from "vitest";
import { testNode } from "../../../workbench/testing/mod.ts";
import noRetry from "../maelstrom/broken/broadcast_no_retry.ts";
import echo from "../maelstrom/correct/echo.ts";

const ECHO = { workload: "echo", nodeCount: 1, timeLimitMs: 2000 } as const;

test("finds a bug only under faults, identically in concurrent runs", async () => {
  const options = { workload: "broadcast", timeLimitMs: 5000 } as const;
  const lossy = { ...options, faults: { rules: [{ kind: "loss", rate: 0.8 }] } } as const;
  const [healthy, first, second] = await Promise.all(
    [options, lossy, lossy].map((each) => testNode(noRetry, { ...each })),
  );
  expect(healthy!.valid).toBe(true);
  expect(first).toMatchObject({ valid: false, explanation: expect.stringMatching(/^INVALID/) });
  expect(second).toEqual(first);
});

test("lets a node use the test runner's console, which reads the clock", async () => {
  const log = vi.spyOn(console, "log").mockImplementation(() => void Date.now());
  onTestFinished(() => log.mockRestore());
  const { valid, explanation } = await testNode((node) => {
    console.log("starting");
    echo(node);
  }, ECHO);
  expect(valid, explanation).toBe(true);
});

test("reports a node's unhandled rejection in the verdict, not to the test runner", async () => {
  const { valid, explanation } = await testNode((node) => {
    echo(node);
    node.after(500, () => void Promise.reject(new Error("detached")));
  }, ECHO);
  expect(valid).toBe(false);
  expect(explanation).toContain("detached");
});

test.each<[object, string]>([
  [{ nemesys: ["kill"] }, "nemesys"],
  [{ nemesis: ["kil"] }, "nemesis[0]"],
  [{ workload: undefined }, "workload"],
  [{ rate: 0 }, "rate"],
  [{ consistencyModels: ["prefix"] }, "consistencyModels[0]"],
  [{ faults: { rules: [{ kind: "loss", rate: 1, to: ["n9"] }] } }, "unknown node n9"],
])("rejects the options %j", async (options, message) => {
  await expect(testNode(echo, { ...ECHO, ...options })).rejects.toThrow(message);
});

test("gives each seed, node and restart its own Math.random(), also in concurrent runs", async () => {
  const [first, again, other] = await Promise.all(
    [1, 1, 2].map(async (seed) => {
      const { valid, explanation, history } = await testNode(
        (node) => node.on("generate", () => ({ type: "generate_ok", id: Math.random() })),
        { workload: "unique-ids", nemesis: ["kill"], seed },
      );
      expect(valid, explanation).toBe(true);
      return history.filter(({ type }) => type === "ok").map(({ value }) => value);
    }),
  );
  expect(again).toEqual(first);
  expect(other).not.toContain(first![0]);
});
