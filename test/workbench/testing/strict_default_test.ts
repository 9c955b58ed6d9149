/** Tests that `testNode` is strict by default, and says when Maelstrom's verdict differs. */
import { expect, test } from "vitest";
import type { NodeProgram } from "../../../workbench/node/node.ts";
import { checkHistory, testNode, type TestNodeOptions } from "../../../workbench/testing/mod.ts";
import kafkaSingle from "../../../apps/glomers/kafka/single.ts";
import forgetsCommits from "../maelstrom/broken/kafka_forgets_commits.ts";
import nullReads from "../maelstrom/parts/null_reads.ts";

const OPTIONS = { nodeCount: 1, concurrency: 2, rate: 20, timeLimitMs: 5000 };

type Step = [f: string, key: number, value: unknown];

/** Executes transactions correctly, but reports one step too many. */
const addsStep: NodeProgram = (node) => {
  const values = new Map<number, unknown>();
  node.on<{ txn: Step[] }>("txn", ({ body }) => {
    const txn = body.txn.map(([f, key, value]): Step => {
      if (f === "w") values.set(key, value);
      return [f, key, values.get(key) ?? null];
    });
    // The extra read makes every response differ from its request.
    return { type: "txn_ok", txn: [...txn, ["r", -1, null]] };
  });
};

test.each<Pick<TestNodeOptions, "workload" | "consistencyModels">>([
  { workload: "lin-kv" },
  { workload: "broadcast" },
  { workload: "g-set" },
  { workload: "g-counter" },
  { workload: "pn-counter" },
  { workload: "kafka" },
  { workload: "txn-list-append" },
  { workload: "txn-rw-register" },
  { workload: "txn-list-append", consistencyModels: ["read-uncommitted"] },
  { workload: "txn-rw-register", consistencyModels: ["read-uncommitted"] },
])("a node whose reads return null is invalid: %j", async (workload) => {
  for (const nemesis of [[], ["kill", "pause"]] as const) {
    const options = { ...OPTIONS, ...workload, nemesis, args: [workload.workload] };
    const strict = await testNode(nullReads, options);
    const compat = await testNode(nullReads, { ...options, compat: true });
    expect(strict.valid, strict.explanation).toBe(false);
    expect(strict.maelstromVerdict).toBe(compat.valid === false ? undefined : compat.valid);
    expect(strict.explanation.includes("Maelstrom's checkers")).toBe(compat.valid !== false);
    expect(compat.maelstromVerdict).toBeUndefined();
  }
});

test.each<[string, NodeProgram, TestNodeOptions["workload"]]>([
  ["adds a step to transactions", addsStep, "txn-rw-register"],
  ["forgets committed offsets", forgetsCommits, "kafka"],
])("says that Maelstrom accepts a node that %s", async (_, node, workload) => {
  const options = { ...OPTIONS, workload };
  expect(await testNode(node, options)).toMatchObject({ valid: false, maelstromVerdict: true });
  expect((await testNode(node, { ...options, compat: true })).valid).toBe(true);
});

test("does not mention Maelstrom if it agrees with a pass", async () => {
  const result = await testNode(kafkaSingle, { ...OPTIONS, workload: "kafka" });
  expect(result).toMatchObject({ valid: true, maelstromVerdict: undefined });
});

test.each([true, false])("rejects the option strict: %s, and names compat", async (strict) => {
  const options = { workload: "echo", strict } as const;
  await expect(testNode(nullReads, options)).rejects.toThrow(/strict by default.*compat: true/);
  const checkOptions = { model: "echo", strict } as const;
  expect(() => checkHistory([], checkOptions)).toThrow(/strict by default.*compat: true/);
});
