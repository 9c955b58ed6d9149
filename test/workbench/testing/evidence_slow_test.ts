/** Tests that a pass shows its evidence, and that a test without evidence is inconclusive. */
import { describe, expect, test } from "vitest";
import type { Rule } from "../../../lib/faults/plan.ts";
import type { NodeProgram } from "../../../workbench/node/node.ts";
import {
  type CheckOptions,
  checkHistory,
  HistoryRecorder,
  type Model,
  testNode,
  type TestNodeOptions,
} from "../../../workbench/testing/mod.ts";

type Call = readonly [f: string, input: unknown, output?: unknown];

const THROWS = Symbol("throws");

async function check(
  model: CheckOptions["model"],
  calls: readonly Call[],
  isDefinite = false,
  settings: Partial<CheckOptions> = {},
) {
  const recorder = new HistoryRecorder({ isDefiniteFailure: () => isDefinite });
  for (const [f, input, output] of calls) {
    const action = () => (output === THROWS ? Promise.reject(new Error("syntax error")) : output);
    const options = { final: model === "g-counter" && f === "read" };
    await recorder
      .client("a")
      .record(f, input, action, options)
      .catch(() => {});
  }
  return checkHistory(recorder.history, { model, ...settings });
}

const CELL: Model = {
  init: () => null,
  step: (state, { f, input, output }) =>
    f === "store" ? [true, input] : [output === undefined || output === state, state],
};

const txn = (...step: unknown[]): unknown[] => [step];

type ModelRow = [CheckOptions["model"], update: Call, read: Call, before: unknown, after: unknown];

const BUILT_IN_MODELS: ModelRow[] = [
  ["register", ["write", 1], ["read", null], null, 1],
  ["cas-register", ["cas", [null, 1]], ["read", null], null, 1],
  ["kv", ["append", "a"], ["get", null], null, "a"],
  ["queue", ["enqueue", 1], ["dequeue", null], null, 1],
  ["counter", ["add", 1], ["read", null], 0, 1],
  ["g-counter", ["add", 1], ["read", null], 0, 1],
  ["set", ["add", 1], ["read", null], [], [1]],
  [
    "bank",
    ["transfer", { from: "a", to: "b", amount: 1 }],
    ["read", null],
    { a: 1, b: 1 },
    { a: 0, b: 2 },
  ],
  [
    "multi-register",
    ["txn", txn("write", "x", 1)],
    ["txn", txn("read", "x", null)],
    txn("read", "x", null),
    txn("read", "x", 1),
  ],
  [
    "rw-register",
    ["txn", txn("w", "x", 1)],
    ["txn", txn("r", "x", null)],
    txn("r", "x", null),
    txn("r", "x", 1),
  ],
  [
    "list-append",
    ["txn", txn("append", "x", 1)],
    ["txn", txn("r", "x", null)],
    txn("r", "x", null),
    txn("r", "x", [1]),
  ],
];

describe.each(BUILT_IN_MODELS)(
  "the model %s",
  (model, [update, argument], [read, input], before) => {
    test("is unknown if no read or no update was attempted", async () => {
      const reads = await check(model, [[read, input, before]]);
      const updates = await check(model, [[update, argument, argument]]);
      expect([reads.valid, updates.valid]).toEqual(["unknown", "unknown"]);
    });
  },
);

describe.each<ModelRow>([...BUILT_IN_MODELS, [CELL, ["store", 1], ["load", null], null, 1]])(
  "the model %s",
  (model, [update, argument], [read, input], before, after) => {
    test.each([false, true])(
      "is unknown if every update threw (definite: %s)",
      async (isDefinite) => {
        const calls: Call[] = [
          [update, argument, THROWS],
          [read, input, before],
        ];
        const { valid, explanation } = await check(model, calls, isDefinite);
        expect(valid).toBe("unknown");
        expect(explanation).toContain('1 ended with error "syntax error"');
      },
    );

    test("is unknown if every read threw", async () => {
      const { valid } = await check(model, [
        [update, argument, argument],
        [read, input, THROWS],
      ]);
      expect(valid).toBe("unknown");
    });

    test("is unknown if only a read before the first update succeeded", async () => {
      const { valid, isolationLevel } = await check(model, [
        [read, input, before],
        [update, argument, argument],
        [read, input, THROWS],
      ]);
      // The reads and updates of a user's model cannot be told apart.
      expect(valid).toBe(model === CELL || "unknown");
      expect(isolationLevel ?? null).toBeNull();
    });

    test("is valid if a read observed an indeterminate update", async () => {
      const calls: Call[] = [
        [read, input, before],
        [update, argument, THROWS],
        [read, input, after],
      ];
      expect(await check(model, calls)).toMatchObject({
        valid: true,
        warnings: [],
        evidence: {
          okCount: 2,
          failCount: 0,
          indeterminateCount: 1,
          commonestError: { text: 'error "syntax error"', count: 1 },
        },
      });
    });
  },
);

test("a valid history gets a warning if one of its operations never succeeded", async () => {
  const calls: Call[] = [
    ["write", 1],
    ["cas", [1, 2], THROWS],
    ["read", null, 1],
  ];
  expect(await check("cas-register", calls)).toMatchObject({
    valid: true,
    warnings: [expect.stringContaining("no cas succeeded in 1 attempt")],
  });
});

const OWN_WRITE = [
  ["w", "x", 1],
  ["r", "x", 1],
];

test.each<[CheckOptions["model"], reason: string, Call[]]>([
  ["rw-register", "every transaction is empty", [["txn", [], []]]],
  ["list-append", "every transaction is empty", [["txn", [], []]]],
  ["multi-register", "every transaction is empty", [["txn", [], []]]],
  [
    "rw-register",
    "syntax error",
    [
      ["txn", txn("w", "x", 0), txn("w", "x", 0)],
      ["txn", [OWN_WRITE[0], ["r", "x", null]], OWN_WRITE],
      ["txn", txn("r", "x", null), THROWS],
    ],
  ],
  [
    "counter",
    "syntax error",
    [
      ["add", 0],
      ["add", 1, THROWS],
      ["read", null, 0],
    ],
  ],
  [
    "kv",
    "read each key",
    [
      ["append", ""],
      ["get", null, ""],
    ],
  ],
  [
    "cas-register",
    "read each key",
    [
      ["cas", [null, null]],
      ["read", null, null],
    ],
  ],
  [
    "bank",
    "read each key",
    [
      ["transfer", { from: "a", to: "a", amount: 1 }],
      ["read", null, { a: 1 }],
    ],
  ],
  [
    "register",
    "read each key",
    [
      ["write", ["a", 1], ["a", 1]],
      ["read", ["b", null], ["b", null]],
    ],
  ],
])("a %s history that tests no update is unknown: %s (%#)", async (model, reason, calls) => {
  const { valid, explanation, isolationLevel } = await check(model, calls);
  expect(valid).toBe("unknown");
  expect(explanation).toContain(reason);
  expect(isolationLevel ?? null).toBeNull();
});

test("adding 0 to a set is an update", async () => {
  const { valid } = await check("set", [
    ["add", 0],
    ["read", null, [0]],
  ]);
  expect(valid).toBe(true);
});

test.each([false, true])("writes alone show no isolation level (compat: %s)", (compat) => {
  const history = (["invoke", "ok"] as const).map((type) => ({
    process: 0,
    type,
    f: "txn",
    value: [["w", "x", 1]],
  }));
  expect(checkHistory(history, { model: "rw-register", compat }).isolationLevel).toBeNull();
});

const ECHO = { workload: "echo", nodeCount: 3, rate: 20, timeLimitMs: 2000 } as const;

const rule = (each: Rule): Partial<TestNodeOptions> => ({ faults: { rules: [each] } });

const echo: NodeProgram = (node) =>
  node.on("echo", ({ body }) => ({ type: "echo_ok", echo: body["echo"] }));

/** Sends numbered heartbeats, on which no operation depends. */
const beating: NodeProgram = async (node) => {
  await echo(node);
  node.on("beat", () => {});
  node.every(50, () => node.peers.forEach((to) => node.send(to, { type: "beat", at: node.now() })));
};

/** Sends its set to every peer once per period. */
const gossiping =
  (periodMs: number): NodeProgram =>
  (node) => {
    const elements = new Set<unknown>();
    node.on("add", ({ body }) => (elements.add(body["element"]), { type: "add_ok" }));
    node.on("read", () => ({ type: "read_ok", value: [...elements] }));
    node.on<{ all: unknown[] }>("gossip", ({ body }) =>
      body.all.forEach((each) => elements.add(each)),
    );
    node.every(periodMs, () => {
      for (const peer of node.peers) node.send(peer, { type: "gossip", all: [...elements] });
    });
  };

describe.each([
  ["rw-register", "w"],
  ["list-append", "append"],
] as const)("%s transactions that never see each other", (model, f) => {
  function checkBlind(readCount: number, ...more: Call[]) {
    const read: Call = ["txn", txn("r", "x", null), txn("r", "x", null)];
    const write: Call = ["txn", txn(f, "x", 1), txn(f, "x", 1)];
    const calls = [write, ...Array.from({ length: readCount }, () => read), ...more];
    return check(model, calls, false, { consistencyModels: ["read-committed"] });
  }

  test("are unknown after ten reads", async () => {
    const { valid, explanation, isolationLevel } = await checkBlind(10);
    expect([valid, isolationLevel]).toEqual(["unknown", null]);
    expect(explanation).toContain("no transaction saw another's update");
  });

  test("cause a warning after fewer reads, as in an example of a stale read", async () => {
    expect(await checkBlind(9)).toMatchObject({ valid: true, warnings: [expect.any(String)] });
  });

  test("are valid once one read sees the update", async () => {
    const seen: Call = ["txn", txn("r", "x", null), txn("r", "x", f === "w" ? 1 : [1])];
    expect(await checkBlind(10, seen)).toMatchObject({ valid: true, warnings: [] });
  });
});

test("a transaction that writes the initial value tests nothing", async () => {
  const calls: Call[] = [
    ["txn", txn("write", "x", 0), txn("write", "x", 0)],
    ["txn", txn("read", "x", null), txn("read", "x", 0)],
  ];
  const { valid } = await check("multi-register", calls, false, { initialValue: 0 });
  expect(valid).toBe("unknown");
});

const readOnly: NodeProgram = (node) =>
  node.on<{ txn: unknown[][] }>("txn", ({ body }) => {
    if (body.txn.some(([f]) => f !== "r")) throw node.error("abort", "read only");
    return { type: "txn_ok", txn: body.txn };
  });

const refusing: NodeProgram = (node) => {
  node.on("add", ({ body }) => {
    if (body["delta"] !== 0) throw node.error("abort", "typo");
    return { type: "add_ok" };
  });
  node.on("read", () => ({ type: "read_ok", value: 0 }));
};

describe("testNode", () => {
  test("shows the effect of each fault", async () => {
    const options = { ...ECHO, workload: "g-set", nemesis: ["partition", "pause"] } as const;
    const { valid, evidence, explanation } = await testNode(gossiping(100), options);
    expect(valid, explanation).toBe(true);
    expect(evidence.operations.okCount).toBeGreaterThan(10);
    expect(explanation).toMatch(
      /partition: fired once, dropped \d+ of \d+ messages, longest outage 2 s/,
    );
    expect(explanation).toMatch(/pause: fired once, delayed \d+ of \d+ messages, longest outage/);
  });

  test("passes a node that gossips every 5 s under the partitions of every seed", async () => {
    const options = {
      ...ECHO,
      workload: "g-set",
      timeLimitMs: 20_000,
      nemesis: ["partition"],
    } as const;
    for (let seed = 1; seed <= 10; seed++) {
      const { valid, explanation } = await testNode(gossiping(5000), { ...options, seed });
      expect(valid, explanation).toBe(true);
    }
  });

  test("lists every kind of error reply with its count", async () => {
    let id = 0;
    const { explanation } = await testNode(
      (node) =>
        node.on("generate", () => {
          if (++id <= 2) throw node.error("abort", `conflict ${id}`);
          if (id <= 5) throw node.error("temporarily-unavailable", "no leader");
          return { type: "generate_ok", id };
        }),
      { ...ECHO, workload: "unique-ids" },
    );
    expect(explanation).toMatch(
      /errors +3 ended with error 11 temporarily-unavailable: "no leader"\n +2 ended with error 14 abort\n/,
    );
  });

  test.each<[reason: string, NodeProgram, Partial<TestNodeOptions>]>([
    [
      "it affected no message",
      gossiping(5000),
      { workload: "g-set", ...rule({ kind: "cut", from: ["n0"], to: ["n2"] }) },
    ],
    [
      "no node read its clock while",
      beating,
      rule({ kind: "clock-jump", everyMs: 600_000, jumpMs: 5 }),
    ],
    ["did not occur", echo, rule({ kind: "crash", everyMs: 600_000, downMs: 1 })],
    [
      "no restarted node served a request",
      echo,
      rule({ kind: "crash", everyMs: 500, downMs: 60_000, robots: ["n0"] }),
    ],
    [
      "no resumed node served a request",
      echo,
      { concurrency: 1, ...rule({ kind: "pause", everyMs: 500, forMs: 10, robots: ["n1"] }) },
    ],
  ])("is unknown if a fault was not tested: %s", async (reason, node, options) => {
    expect(await testNode(node, { ...ECHO, ...options })).toMatchObject({
      valid: "unknown",
      anomalies: [{ anomaly: "untested", what: expect.stringContaining(reason) }],
    });
  });

  test.each<[reason: string, NodeProgram, Partial<TestNodeOptions>]>([
    ["there is only one node", echo, { nodeCount: 1, nemesis: ["partition"] }],
    ["the nodes sent each other no messages", echo, { nemesis: ["partition"] }],
    ["the nodes sent each other no messages", echo, rule({ kind: "loss", rate: 1 })],
  ])("only notes a fault that does not apply: %s (%#)", async (reason, node, options) => {
    const result = await testNode(node, { ...ECHO, ...options });
    expect(result).toMatchObject({ valid: true, warning: undefined });
    expect(result.explanation).toMatch(new RegExp(`note +".*" does not apply: ${reason}`));
  });

  test("is unknown if a counter only accepts a delta of 0", async () => {
    const { valid, explanation } = await testNode(refusing, { ...ECHO, workload: "g-counter" });
    expect(valid).toBe("unknown");
    expect(explanation).toContain("no successful read followed");
  });

  test("is unknown if every transaction with a write is refused", async () => {
    const { valid, explanation } = await testNode(readOnly, {
      ...ECHO,
      workload: "txn-list-append",
    });
    expect(valid).toBe("unknown");
    expect(explanation).toContain("no update succeeded");
  });
});
