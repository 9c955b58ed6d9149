/**
 * Tests that a run completes regardless of node behavior and that the history records what clients
 * observed.
 */
import { describe, expect, it } from "vitest";

import type { HistoryEvent } from "../../../../workbench/checkers/history.ts";
import type { Script } from "../../../../workbench/maelstrom/run/execute.ts";
import { badLinks, DEFAULT_PLAN, type TestPlan } from "../../../../workbench/maelstrom/plan.ts";
import {
  type TestResult,
  testInVirtualTime,
} from "../../../../workbench/maelstrom/run/run_test.ts";
import { summaryLines } from "../../../../workbench/maelstrom/report/failure_summary.ts";
import type { Node, NodeProgram } from "../../../../workbench/node/node.ts";

const ECHO: TestPlan = {
  ...DEFAULT_PLAN,
  workload: "echo",
  nodes: ["n0", "n1"],
  concurrency: 4,
  rate: 20,
  timeLimitMs: 5000,
};

function run(
  changes: Partial<TestPlan>,
  program: NodeProgram,
  script?: Script,
): Promise<TestResult> {
  return testInVirtualTime({
    plan: { ...ECHO, ...changes },
    program,
    ...(script === undefined ? {} : { script }),
  });
}

function echo(node: Node): void {
  node.on("echo", ({ body }) => ({ type: "echo_ok", echo: body["echo"] }));
}

/**
 * Creates a node that responds after `ms` milliseconds. It uses `send` instead of `reply`, because
 * `reply` drops responses to expired requests.
 */
function respondAfter(ms: number, slowCount = Infinity): NodeProgram {
  return (node) => {
    let requests = 0;
    node.on("echo", ({ src, body }) => {
      const response = { type: "echo_ok", echo: body["echo"], in_reply_to: body.msg_id };
      requests += 1;
      node.after(requests > slowCount ? 0 : ms, () => node.send(src, response));
    });
  };
}

function historyOf({ outcome }: TestResult): readonly HistoryEvent[] {
  return outcome.record.history;
}

/** Returns the completion events of the history. */
function completions(tested: TestResult): HistoryEvent[] {
  return historyOf(tested).filter(({ type }) => type !== "invoke");
}

describe("clients", () => {
  it("sustains the configured rate until the time limit", async () => {
    const tested = await run({ rate: 100, timeLimitMs: 20_000 }, echo);
    expect(tested.outcome.valid).toBe(true);
    const invocations = historyOf(tested).filter(({ type }) => type === "invoke");
    expect(invocations.length).toBeGreaterThan(1900);
    expect(invocations.length).toBeLessThan(2100);
    expect(invocations.at(-1)!.timeNs).toBeGreaterThan(19.8e9);
    expect(new Set(invocations.map(({ process: id }) => id)).size).toBe(4);
    expect(historyOf(tested).length).toBe(2 * invocations.length);
  });

  it("records an operation as indeterminate after a five-second timeout", async () => {
    const tested = await run({}, (node) => node.on("echo", () => {}));
    expect(tested.outcome.valid).not.toBe(true);
    const [first] = completions(tested);
    expect(first).toMatchObject({ type: "info", error: "net-timeout" });
    const invoked = historyOf(tested).find(({ process: id }) => id === first!.process)!;
    expect(first!.timeNs! - invoked.timeNs!).toBe(5e9);
    // All four threads are blocked on their first operation until the time limit.
    expect(historyOf(tested)).toHaveLength(8);
  });

  it("assigns a new client process ID after each indeterminate operation", async () => {
    const tested = await run({ timeLimitMs: 20_000 }, (node) => node.on("echo", () => {}));
    const processes = historyOf(tested)
      .filter(({ type }) => type === "invoke")
      .map(({ process: id }) => id);
    expect(new Set(processes).size).toBe(processes.length);
    expect(Math.max(...[...processes].map(Number))).toBeGreaterThan(8);
  });

  it("does not match a late response to a newer request", async () => {
    const tested = await run({ timeLimitMs: 30_000 }, respondAfter(6000));
    expect(completions(tested).every(({ type }) => type === "info")).toBe(true);
  });

  it.each(["exact", "maelstrom"] as const)(
    "reports a response that arrives after the client has closed (--delivery %s)",
    async (delivery) => {
      // Delay only the first response, so that it arrives after the client has timed out and
      // closed.
      const late = respondAfter(5500, 1);
      const tested = await run({ nodes: ["n0"], delivery, timeLimitMs: 20_000 }, late);
      const { problems, record } = tested.outcome;
      expect(record.lateResponses).toHaveLength(1);
      const { atNs } = record.lateResponses[0]!;
      const succeeded = completions(tested).filter(
        ({ type, timeNs }) => type === "ok" && timeNs! > atNs,
      );
      const expected =
        /^n0 responded to closed client c\d at 5\.\d+ s: Maelstrom ignores all further output from n0/;
      if (delivery === "maelstrom") {
        expect(succeeded).toEqual([]);
        expect(problems[0]).toMatchObject({
          anomaly: "unread",
          what: expect.stringMatching(expected),
        });
      } else {
        expect(succeeded.length).toBeGreaterThan(100);
        expect(problems.map(({ anomaly }) => anomaly)).not.toContain("unread");
        const line = summaryLines(tested.outcome).find((each) => each.includes("late response"));
        expect(line?.replace(/^ *late response */, "")).toMatch(expected);
      }
    },
  );

  it("does not mistake a duplicate response for the response to a later request", async () => {
    const tested = await run(
      { nodes: ["n0"], concurrency: 1, rate: 100, checkMode: "compat" },
      (node) => {
        node.on("echo", async (request) => {
          const response = { type: "echo_ok", echo: request.body["echo"] };
          node.after(35, () => node.reply(request, response));
          await node.sleep(20);
          return response;
        });
      },
    );
    expect(completions(tested).length).toBeGreaterThan(100);
    expect(tested.outcome.valid).toBe(true);
  });

  it("records 'fail' for definite errors and 'info' for indeterminate errors", async () => {
    const codes = [11, 13, 14, 1000, "eleven"];
    let requests = 0;
    const tested = await run({ nodes: ["n0"], concurrency: 1 }, (node) => {
      node.on("echo", (request) => {
        const code = codes[requests++ % codes.length];
        node.reply(request, { type: "error", code, text: "no" });
      });
    });
    expect(
      completions(tested)
        .slice(0, 5)
        .map(({ type, error }) => [type, error]),
    ).toEqual([
      ["fail", ["temporarily-unavailable", "no"]],
      ["info", ["crash", "no"]],
      ["fail", ["abort", "no"]],
      ["info", ["unknown", "no"]],
      ["info", ["unknown", "no"]],
    ]);
  });

  it("records a malformed response together with its request", async () => {
    const tested = await run({ checkMode: "strict" }, (node) => {
      node.on("echo", ({ body }) => ({ type: "echo_ok", echo: body["echo"], extra: 1 }));
    });
    const { badResponses } = tested.outcome.record;
    expect(badResponses[0]).toMatchObject({ event: 0, request: { type: "echo" } });
    expect(badResponses[0]!.reason).toContain("extra");
    expect(tested.outcome.valid).toBe(false);
  });
});

describe("early termination", () => {
  it("aborts when a node does not respond to init", async () => {
    const tested = await run({}, (node) => (node.id === "n1" ? new Promise(() => {}) : echo(node)));
    expect(tested.outcome.record.abortReason).toMatch(/^n1 must respond to init within 10 s/);
    expect(tested.outcome.valid).toBe(false);
    expect(historyOf(tested)).toEqual([]);
  });

  it("aborts when a node crashes before responding to init", async () => {
    const tested = await run({}, () => {
      throw new Error("startup failed");
    });
    expect(tested.outcome.record.abortReason).toMatch(/startup failed|all nodes have exited/);
    expect(tested.outcome.record.endedNs).toBeLessThan(1e9);
  });

  it("aborts when all nodes have exited", async () => {
    const tested = await run({}, (node) => {
      node.after(1000, () => {
        throw new Error("enough");
      });
      echo(node);
    });
    expect(tested.outcome.record.abortReason).toBe("all nodes have exited");
    expect(tested.outcome.record.endedNs).toBe(1e9);
    expect(tested.outcome.record.crashes).toHaveLength(2);
    expect(tested.outcome.record.crashes[0]!.lastLines.join("\n")).toContain("enough");
  });

  it("treats an unhandled rejection as a crash", async () => {
    const tested = await run({ nodes: ["n0"] }, (node) => {
      echo(node);
      node.after(1000, () => {
        void node.rpc("lin-kv", { type: "read", key: "missing key" });
      });
    });
    expect(tested.outcome.record.crashes).toMatchObject([{ node: "n0", atNs: 1e9 }]);
    expect(tested.outcome.record.crashes[0]!.how).toMatch(/uncaught error/);
  });

  it("stops and reports the verdict 'unknown' when interrupted", async () => {
    const abort = new AbortController();
    const plan = { ...ECHO, timeLimitMs: 60_000 };
    const { outcome } = await testInVirtualTime({
      plan,
      program: (node) => {
        node.after(2000, () => abort.abort());
        echo(node);
      },
      signal: abort.signal,
    });
    expect(outcome.record.abortReason).toBe("interrupted");
    expect(outcome.valid).toBe("unknown");
    expect(outcome.record.endedNs).toBe(2e9);
  });
});

describe("nemesis", () => {
  const nemesis = { faults: ["kill" as const], intervalMs: 1000 };

  it("restarts killed nodes before the final reads", async () => {
    const generations = new Map<string, number>();
    const tested = await run({ workload: "g-set", nemesis, timeLimitMs: 20_000 }, (node) => {
      generations.set(node.id, (generations.get(node.id) ?? 0) + 1);
      const seen: unknown[] = [];
      node.on("add", ({ body }) => {
        seen.push(body["element"]);
        return { type: "add_ok" };
      });
      node.on("read", () => ({ type: "read_ok", value: seen }));
    });
    const { faultEvents, history } = tested.outcome.record;
    const restarts = faultEvents
      .filter(({ f }) => f === "restart")
      .flatMap(({ nodes }) => nodes ?? []);
    expect(restarts.length).toBeGreaterThan(5);
    expect([...generations.values()].reduce((sum, count) => sum + count, 0)).toBe(
      2 + restarts.length,
    );
    expect(tested.outcome.valid).toBe(false);
    expect(tested.outcome.record.crashes).toEqual([]);
    const final = history.filter(({ final: isFinal, type }) => isFinal === true && type === "ok");
    expect(final).toHaveLength(4);
  });

  it("does not run a paused node until it is resumed", async () => {
    const tested = await run(
      { nemesis: { faults: ["pause"], intervalMs: 500 }, timeLimitMs: 20_000, nodes: ["n0"] },
      echo,
    );
    const [pause, resume] = tested.outcome.record.faultEvents;
    expect([pause!.f, resume!.f]).toEqual(["pause", "resume"]);
    const during = completions(tested).filter(
      ({ timeNs, type }) => type === "ok" && timeNs! > pause!.atNs && timeNs! < resume!.atNs,
    );
    expect(during).toEqual([]);
    expect(tested.outcome.workload.valid).toBe(true);
  });

  it("notifies the watcher when the checking phase starts", async () => {
    const phases: string[] = [];
    await testInVirtualTime({
      plan: ECHO,
      program: echo,
      watch: { phase: (name) => void phases.push(name) },
    });
    expect(phases.at(-1)).toBe("checking");
  });

  it("waits ten seconds after the faults end before starting the final reads", async () => {
    const tested = await run(
      { workload: "g-set", nemesis: { faults: ["partition"], intervalMs: 1000 } },
      (node) => {
        node.on("add", () => ({ type: "add_ok" }));
        node.on("read", () => ({ type: "read_ok", value: [] }));
      },
    );
    const first = historyOf(tested).find(({ final }) => final === true)!;
    expect(first.timeNs).toBeGreaterThanOrEqual(15e9);
    const [lastFault] = tested.outcome.record.faultEvents.slice(-1);
    expect(lastFault!.f).toBe("heal");
  });
});

function gossip(node: Node): void {
  const seen = new Set<unknown>();
  node.on("topology", () => ({ type: "topology_ok" }));
  node.on("read", () => ({ type: "read_ok", messages: [...seen] }));
  node.on("broadcast", ({ body }) => {
    seen.add(body["message"]);
    return { type: "broadcast_ok" };
  });
  node.on("gossip", ({ body }) => {
    for (const each of body["seen"] as unknown[]) seen.add(each);
  });
  node.every(100, async () => {
    const [peer] = node.peers;
    if (peer === undefined || node.random() < 0.3) return;
    await node.sleep(10 * node.random());
    node.send(peer, { type: "gossip", seen: [...seen] });
  });
}

describe("determinism", () => {
  const noisy = {
    workload: "broadcast",
    faults: badLinks(0.2, 0.1),
    latency: { meanMs: 20, distribution: "exponential" },
    nemesis: { faults: ["partition", "kill", "pause"], intervalMs: 500 },
  } as const satisfies Partial<TestPlan>;

  it("produces the same trace for the same seed and a different one otherwise", async () => {
    const once = await run(noisy, gossip);
    const again = await run(noisy, gossip);
    const other = await run({ ...noisy, seed: "2" }, gossip);
    expect(again.trace).toBe(once.trace);
    expect(historyOf(again)).toEqual(historyOf(once));
    expect(other.trace).not.toBe(once.trace);
  });

  it("replaying a recorded run reproduces its history and trace", async () => {
    const original = await run(noisy, gossip);
    const replayed = await run(noisy, gossip, original.script);
    expect(historyOf(replayed)).toEqual(historyOf(original));
    expect(replayed.trace).toBe(original.trace);
  });
});
