/**
 * Tests that strict mode catches a node that lies in any response of the echo, unique-ids, set,
 * counter and kafka workloads, and that `checkHistory` gives each run's verdict again.
 */
import { describe, expect, it } from "vitest";
import { ERROR_CODES, isDefinite } from "../../../workbench/node/message.ts";
import type { Content, NodeProgram } from "../../../workbench/node/node.ts";
import { checkHistory } from "../../../workbench/testing/mod.ts";
import { DEFAULT_PLAN, type TestPlan } from "../../../workbench/maelstrom/plan.ts";
import { testInVirtualTime } from "../../../workbench/maelstrom/run/run_test.ts";
import { runs, seeds } from "../../support/runs.ts";
import broadcast from "./correct/broadcast.ts";
import echo from "./correct/echo.ts";
import gCounter from "./correct/g_counter.ts";
import gSet from "./correct/g_set.ts";
import kafka from "./correct/kafka.ts";
import pnCounter from "./correct/pn_counter.ts";
import uniqueIds from "./correct/unique_ids.ts";
import { interceptRequests, type Middleware } from "./parts/intercept.ts";
import { nodes } from "./parts/trial.ts";

const CORRECT = {
  echo,
  "unique-ids": uniqueIds,
  broadcast,
  "g-set": gSet,
  "g-counter": gCounter,
  "pn-counter": pnCounter,
  kafka,
} satisfies Record<string, NodeProgram>;

type Name = keyof typeof CORRECT;
type Pairs = readonly (readonly [offset: number, message: number])[];

/** A lie that node n0 tells in response to one type of request, and the anomaly that exposes it. */
type Lie = readonly [workload: Name, type: string, lie: string, anomaly: RegExp, tell: Middleware];

/** Changes one field of each response. */
function rewrite(field: string, change: (value: never) => unknown): Middleware {
  return async (request, handle) => {
    const response = (await handle(request)) as Content;
    return { ...response, [field]: change(response[field] as never) };
  };
}

/** Changes each entry of an object in the response. */
function rewriteEach(field: string, change: (value: never) => unknown): Middleware {
  return rewrite(field, (entries: Record<string, never>) =>
    Object.fromEntries(Object.entries(entries).map(([key, value]) => [key, change(value)])),
  );
}

/** Handles a request with different fields. */
function misapply(change: (body: Content) => object): Middleware {
  return (request, handle) =>
    handle({ ...request, body: { ...request.body, ...change(request.body) } });
}

/** Reports success without handling the request. */
function pretend(fields: object = {}): Middleware {
  return ({ body }) => Promise.resolve({ type: `${body.type}_ok`, ...fields });
}

/** Handles a request and then reports that it definitely failed. */
function deny(code: number): Middleware {
  return async (request, handle) => {
    await handle(request);
    return { type: "error", code };
  };
}

function shift(offsets: unknown, by: number): object {
  const entries = Object.entries(offsets as Record<string, number>);
  return { offsets: Object.fromEntries(entries.map(([key, at]) => [key, Math.max(0, at + by)])) };
}

const twice: Middleware = async (request, handle) => {
  await handle(request);
  return handle(request);
};

function setLies(workload: Name, add: string, element: string, field: string): Lie[] {
  const read = (lie: string, anomaly: RegExp, change: (all: number[]) => number[]): Lie => [
    workload,
    "read",
    lie,
    anomaly,
    rewrite(field, change),
  ];
  return [
    [workload, add, "stores nothing", /lost/, pretend()],
    [workload, add, "stores another element", /phantom/, misapply(() => ({ [element]: -1 }))],
    read("omits an element", /missing-at-the-end/, (all) => all.slice(1)),
    read("returns nothing", /missing-at-the-end/, () => []),
    read("forgets for a while", /forgotten/, (all) => (all.length < 30 ? all.slice(-3) : all)),
    read("invents an element", /phantom/, (all) => [...all, -1]),
    read("predicts an element", /phantom/, (all) => [...new Set([...all, 20])]),
    read("repeats an element", /duplicated/, (all) => [...all, ...all.slice(0, 1)]),
  ];
}

function counterLies(workload: Name): Lie[] {
  const more = misapply(({ delta }) => ({ delta: Number(delta) + 1 }));
  const early: Middleware = (request, handle) =>
    Number(request.body.msg_id) < 10 ? pretend({ value: 1000 })(request, handle) : handle(request);
  return [
    [workload, "add", "stores nothing", /final-read/, pretend()],
    [workload, "add", "stores another delta", /final-read/, more],
    [workload, "add", "stores the delta twice", /final-read/, twice],
    [workload, "read", "adds one", /final-read/, rewrite("value", (value: number) => value + 1)],
    [workload, "read", "returns zero", /final-read/, pretend({ value: 0 })],
    [workload, "read", "invents an early value", /impossible-read/, early],
  ];
}

function pollLie(lie: string, anomaly: RegExp, change: (pairs: Pairs) => Pairs): Lie {
  return ["kafka", "poll", lie, anomaly, rewriteEach("msgs", change)];
}

const LIST = "list_committed_offsets";

const WRONG_RESPONSES: readonly Lie[] = [
  ["echo", "echo", "changes the payload", /wrong-echo/, rewrite("echo", (text) => [text])],
  ["echo", "echo", "returns null", /wrong-echo/, pretend({ echo: null })],
  ["unique-ids", "generate", "repeats an ID", /duplicated/, pretend({ id: 1 })],
  ["unique-ids", "generate", "returns null", /duplicated/, pretend({ id: null })],
  ["unique-ids", "generate", "returns no ID", /malformed-answer/, pretend()],
  ...setLies("broadcast", "broadcast", "message", "messages"),
  ...setLies("g-set", "add", "element", "value"),
  ...counterLies("g-counter"),
  ...counterLies("pn-counter"),
  ["kafka", "send", "stores nothing", /unseen|lost-write/, pretend({ offset: 0 })],
  ["kafka", "send", "stores another message", /phantom/, misapply(() => ({ msg: -1 }))],
  ["kafka", "send", "uses another key", /unseen/, misapply(() => ({ key: "other" }))],
  ["kafka", "send", "stores the message twice", /duplicate/, twice],
  ["kafka", "send", "adds to the offset", /duplicate/, rewrite("offset", (at: number) => at + 1)],
  ["kafka", "send", "negates the offset", /duplicate/, rewrite("offset", (at: number) => ~at)],
  pollLie("changes the messages", /phantom/, (all) => all.map(([at]) => [at, -1])),
  pollLie("changes the offsets", /duplicate/, (all) => all.map(([at, each]) => [at + 1, each])),
  pollLie("reverses the messages", /int-nonmonotonic-poll/, (all) => all.toReversed()),
  pollLie("repeats a message", /int-nonmonotonic-poll/, (all) => [...all, ...all.slice(-1)]),
  pollLie("omits a message", /poll-skip/, (all) => all.filter(([at]) => at !== 1)),
  pollLie("omits the first message", /misplaced-poll/, (all) => all.filter(([at]) => at !== 0)),
  pollLie("omits the tail", /stalled-poll/, (all) => all.filter(([at]) => at < 2)),
  ["kafka", "poll", "returns nothing", /stalled-poll/, pretend({ msgs: {} })],
  ["kafka", "poll", "starts early", /nonmonotonic-poll/, misapply((b) => shift(b["offsets"], -1))],
  [
    "kafka",
    "poll",
    "adds a key",
    /unassigned-poll/,
    misapply(({ offsets }) => ({ offsets: { 9: 0, ...(offsets as object) } })),
  ],
  ["kafka", "commit_offsets", "stores nothing", /committed-backwards/, pretend()],
  [
    "kafka",
    "commit_offsets",
    "stores another offset",
    /committed-unsent/,
    misapply(({ offsets }) => shift(offsets, 1)),
  ],
  ["kafka", LIST, "returns nothing", /committed-backwards/, pretend({ offsets: {} })],
  ["kafka", LIST, "adds one", /committed-unsent/, rewriteEach("offsets", (at: number) => at + 1)],
  ["kafka", LIST, "returns zero", /committed-backwards/, rewriteEach("offsets", () => 0)],
];

const DEFINITE_CODES = Object.values(ERROR_CODES).filter(isDefinite);

const FALSE_FAILURES = DEFINITE_CODES.slice(0, runs(1, Infinity)).flatMap((code) =>
  (
    [
      ["echo", "echo", /wrong-echo/],
      ["broadcast", "broadcast", /failed-yet-read/],
      ["g-set", "add", /failed-yet-read/],
      ["g-counter", "add", /final-read/],
      ["pn-counter", "add", /final-read/],
      ["kafka", "send", /G1a/],
      ["kafka", "commit_offsets", /committed-unsent/],
    ] as const
  ).map(([name, type, anomaly]): Lie => [name, type, `reports error ${code}`, anomaly, deny(code)]),
);

const LIES = [...WRONG_RESPONSES, ...FALSE_FAILURES];

/** Runs a workload and asserts that checking its history again gives the same verdict. */
async function run(workload: Name, program: NodeProgram, changes: Partial<TestPlan>) {
  const plan: TestPlan = {
    ...DEFAULT_PLAN,
    workload,
    nodes: nodes(2),
    concurrency: 4,
    timeLimitMs: 2000,
    rate: workload === "kafka" ? 300 : 50,
    checkMode: "strict",
    ...changes,
  };
  const { outcome } = await testInVirtualTime({ program, plan });
  const compat = plan.checkMode === "compat";
  const again = checkHistory(outcome.record.history, { model: workload, compat });
  const isMalformed = !compat && outcome.record.badResponses.length > 0;
  expect(again.valid).toBe(isMalformed ? false : outcome.workload.valid);
  return { valid: outcome.valid, anomalies: outcome.problems.map(({ anomaly }) => anomaly) };
}

/** Returns the workload's correct program, with the middleware installed on the given nodes. */
function liar(workload: Name, type: string, tell: Middleware, liars = ["n0"]): NodeProgram {
  return (node) =>
    CORRECT[workload](liars.includes(node.id) ? interceptRequests(node, type, tell) : node);
}

describe.each(seeds(1, 3))("with seed %s", (seed) => {
  it.each(LIES)("%s is invalid if %s %s", async (workload, type, _, anomaly, tell) => {
    // A commit that another node repeats hides the lie, so every node tells it.
    const liars = type === "commit_offsets" ? nodes(2) : undefined;
    const { valid, anomalies } = await run(workload, liar(workload, type, tell, liars), { seed });
    expect(anomalies.join()).toMatch(anomaly);
    expect(valid).toBe(false);
  });

  it.each(["broadcast", "g-set", "g-counter", "pn-counter"] as const)(
    "%s is unknown if one node refuses every read",
    async (workload) => {
      const result = await run(workload, liar(workload, "read", deny(ERROR_CODES.abort)), { seed });
      expect(result).toMatchObject({ valid: "unknown", anomalies: ["failed-final-read"] });
    },
  );

  it.each(Object.keys(CORRECT) as Name[])("%s is valid without a lie", async (workload) => {
    for (const checkMode of ["strict", "compat"] as const)
      expect(await run(workload, CORRECT[workload], { seed, checkMode })).toEqual({
        valid: true,
        anomalies: [],
      });
  });
});
