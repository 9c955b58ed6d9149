/** Tests that a run is no plain pass if it hid a violation, and that faults are tested. */
import { describe, expect, test } from "vitest";
import type { NodeProgram } from "../../../workbench/node/node.ts";
import { checkHistory, testNode, type TestNodeOptions } from "../../../workbench/testing/mod.ts";
import type { Rule } from "../../../lib/faults/plan.ts";
import { seeds } from "../../support/runs.ts";

type Options = Partial<TestNodeOptions>;

const ECHO = { workload: "echo", nodeCount: 3, rate: 20, timeLimitMs: 2000 } as const;

const echo: NodeProgram = (node) =>
  node.on("echo", ({ body }) => ({ type: "echo_ok", echo: body["echo"] }));

const rule = (each: Rule): Options => ({ faults: { rules: [each] } });

const forgetful: NodeProgram = (node) =>
  node.on("echo", ({ body }) =>
    node.random() < 0.1 ? undefined : { type: "echo_ok", echo: body["echo"] },
  );

const sloppy: NodeProgram = (node) =>
  node.on("generate", () => ({
    type: node.random() < 0.2 ? "ok" : "generate_ok",
    id: node.random(),
  }));

const counter: NodeProgram = (node) => {
  let next = 0;
  node.on("generate", () => ({ type: "generate_ok", id: `${node.id}-${next++}` }));
};

/** Tells its peers of each request before it responds. */
const gossiping: NodeProgram = (node) => {
  node.on("generate", () => {
    for (const peer of node.peers) node.send(peer, { type: "notice" });
    return { type: "generate_ok", id: node.random() };
  });
  node.on("notice", () => {});
};

describe.each([2000, 10_000])("in a test of %i ms", (timeLimitMs) => {
  const options = { workload: "unique-ids", nodeCount: 3, rate: 50, timeLimitMs } as const;

  test("kill exposes an in-memory counter", async () => {
    for (const seed of seeds(8, 200)) {
      const { valid } = await testNode(counter, { ...options, nemesis: ["kill"], seed });
      expect({ seed, valid }).toEqual({ seed, valid: false });
    }
  });
});

// In a shorter test, too few requests would remain for each of the four faults.
test("all nemesis faults together are exercised", async () => {
  const nemesis = ["partition", "one-way", "kill", "pause"] as const;
  for (const seed of seeds(3, 100)) {
    const { valid, evidence } = await testNode(gossiping, {
      workload: "unique-ids",
      rate: 50,
      timeLimitMs: 10_000,
      nodeCount: 5,
      nemesis,
      seed,
    });
    const missed = evidence.faults
      .filter(({ reason }) => reason !== undefined)
      .map(({ fault }) => fault);
    // The only node that a one-way partition mutes may be down.
    expect([[], ["one-way"]]).toContainEqual(missed);
    expect({ seed, valid }).toEqual({ seed, valid: missed.length === 0 || "unknown" });
  }
});

describe.each(["kill", "pause"] as const)("echo under %s", (fault) => {
  const options = { ...ECHO, nemesis: [fault], timeLimitMs: 60_000, rate: 5 };

  test("does not blame a correct node for the requests that it missed", async () => {
    const { valid, explanation, history } = await testNode(echo, options);
    expect(history.map(({ error }) => error)).toContain("node-down");
    expect(valid, explanation).toBe(true);
    expect(checkHistory(history, { model: "echo" }).valid).toBe(true);
  });

  test("still blames a running node that ignores a request", async () => {
    expect((await testNode(forgetful, options)).anomalies[0]?.anomaly).toBe("wrong-echo");
  });
});

const twice =
  (second: (echoed: unknown) => { type: string }): NodeProgram =>
  (node) =>
    node.on("echo", (request) => {
      node.reply(request, { type: "echo_ok", echo: request.body["echo"] });
      node.reply(request, second(request.body["echo"]));
    });

/** Answers the requests of n1 from n0, which can only guess when they are sent. */
const guessing: NodeProgram = (node) => {
  let client = "";
  node.on("generate", ({ src }) => {
    if (node.id === "n0") return { type: "generate_ok", id: node.random() };
    if (client === "") node.send("n0", { type: "client", client: (client = src) });
    return undefined;
  });
  node.on<{ client: string }>("client", ({ body }) => {
    let id = 0;
    node.every(500, () =>
      node.send(body.client, { type: "generate_ok", id: node.random(), in_reply_to: ++id }),
    );
  });
};

const forwarding: NodeProgram = (node) => {
  node.on("echo", (request) => node.send(node.peers[0]!, { type: "forward", request }));
  node.on<{ request: Parameters<typeof node.reply>[0] & { body: { echo: string } } }>(
    "forward",
    ({ body: { request } }) =>
      node.send(request.src, {
        type: "echo_ok",
        echo: request.body.echo,
        in_reply_to: request.body.msg_id,
      }),
  );
};

describe("responses", () => {
  test.each<[reason: string, NodeProgram, Options]>([
    ["duplicate response", twice((echoed) => ({ type: "echo_ok", echo: echoed })), {}],
    ["contradictory response", twice(() => ({ type: "echo_ok", echo: "other" })), {}],
    ["contradictory response", twice(() => ({ type: "error", code: 14 })), {}],
    ["never received the request", guessing, { workload: "unique-ids", nodeCount: 2 }],
  ])(
    "a wrong one is invalid, and a warning in compat mode: %s (%#)",
    async (reason, node, options) => {
      const compat = await testNode(node, { ...ECHO, ...options, compat: true });
      expect(compat).toMatchObject({ valid: true, warning: expect.stringMatching(/^strict mode/) });
      expect(compat.strictViolations[0]?.what).toContain(reason);
      expect((await testNode(node, { ...ECHO, ...options })).valid).toBe(false);
    },
  );

  test("a malformed one also fails a later check of the history", async () => {
    const { valid, history } = await testNode(sloppy, {
      ...ECHO,
      workload: "unique-ids",
    });
    expect(valid).toBe(false);
    const strict = checkHistory(history, { model: "unique-ids" });
    expect([strict.valid, strict.anomalies[0]?.anomaly]).toEqual([false, "malformed-answer"]);
    expect(checkHistory(history, { model: "unique-ids", compat: true })).toMatchObject({
      valid: true,
      warnings: [expect.stringContaining("malformed-answer")],
    });
  });

  test("another node may answer a forwarded request, even twice", async () => {
    const duplicate = rule({ kind: "duplicate", rate: 0.5, copies: 1 });
    const result = await testNode(forwarding, { ...ECHO, ...duplicate });
    expect(result).toMatchObject({ valid: true, warning: undefined });
  });
});
