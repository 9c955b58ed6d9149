/**
 * Goal: numbers beyond 2^53 go through a whole test, its services and its files as they are.
 */
import { describe, expect, it } from "vitest";

import { keyValueRequest } from "../../../coordinator/workbench/services/key_value_request.ts";
import { parseReplay, replayText } from "../../../coordinator/simulator/experiment/replay_file.ts";
import { TEST_REPLAY } from "../../../coordinator/workbench/run/case_file.ts";
import { MessageLog, readMessages } from "../../../coordinator/workbench/record/message_log.ts";
import { readMessage } from "../../../coordinator/workbench/nodes/node_output.ts";
import { DEFAULT_PLAN, type TestPlan } from "../../../coordinator/workbench/plan.ts";
import { testInVirtualTime } from "../../../coordinator/workbench/run/run_test.ts";
import type { Json } from "../../../robots/engine/json.ts";
import { type Node, type NodeProgram, stringifyJson } from "../../../robots/node/mod.ts";

const PLAN: TestPlan = {
  ...DEFAULT_PLAN,
  nodes: ["n0"],
  concurrency: 4,
  timeLimitMs: 5000,
  rate: 50,
};

/** 41 bits of milliseconds, 10 of the node, 12 that count. */
const FIRST_ID = 2_133_784_882_202_038_272n;

async function run(changes: Partial<TestPlan>, program: NodeProgram) {
  const { outcome, script, trace } = await testInVirtualTime({
    plan: { ...PLAN, ...changes },
    program,
  });
  const told = outcome.complaints.map(({ what }) => what);
  return { ...outcome, told, script, trace };
}

/** Ids that go up by one, `times` each. */
function snowflakes(times: number): NodeProgram {
  return (node) => {
    let count = 0;
    node.on("generate", () => {
      const id = FIRST_ID + BigInt(Math.floor(count++ / times));
      return { type: "generate_ok", id };
    });
  };
}

describe("ids", () => {
  it("are different when their last digit is", async () => {
    const { valid, told, results } = await run({ workload: "unique-ids" }, snowflakes(1));
    expect([valid, told]).toEqual([true, []]);
    expect(stringifyJson(results)).toContain(`"range":[${FIRST_ID},`);
  });

  it("that are given out twice are told with all digits", async () => {
    const { valid, told } = await run({ workload: "unique-ids" }, snowflakes(2));
    expect(valid).toBe(false);
    expect(told[0]).toContain(`id ${FIRST_ID} was given out 2 times`);
  });
});

describe("a log with nanoseconds as offsets", () => {
  const START_NS = 1_765_984_653_123_456_789n;

  /** One node with everything in memory. */
  function log(node: Node): void {
    const sent = new Map<string, [offset: bigint, message: unknown][]>();
    const committed = new Map<string, number | bigint>();
    let count = 0n;
    node.on<{ key: string; msg: unknown }>("send", ({ body: { key, msg } }) => {
      const offset = START_NS + count++;
      sent.set(key, [...(sent.get(key) ?? []), [offset, msg]]);
      return { type: "send_ok", offset };
    });
    node.on<{ offsets: Record<string, number | bigint> }>("poll", ({ body: { offsets } }) => {
      const msgs: Record<string, unknown> = {};
      for (const [key, from] of Object.entries(offsets))
        msgs[key] =
          sent
            .get(key)
            ?.filter(([offset]) => offset >= from)
            .slice(0, 3) ?? [];
      return { type: "poll_ok", msgs };
    });
    node.on<{ offsets: Record<string, number | bigint> }>("commit_offsets", ({ body }) => {
      for (const [key, offset] of Object.entries(body.offsets)) committed.set(key, offset);
      return { type: "commit_offsets_ok" };
    });
    node.on<{ keys: string[] }>("list_committed_offsets", ({ body: { keys } }) => {
      const known = keys.filter((key) => committed.has(key));
      const offsets = Object.fromEntries(known.map((key) => [key, committed.get(key)!]));
      return { type: "list_committed_offsets_ok", offsets };
    });
  }

  it.each(["compat", "strict"] as const)("is valid, judged %s", async (judgement) => {
    const { valid, told, stats, script, trace } = await run({ workload: "kafka", judgement }, log);
    expect([valid, told]).toEqual([true, []]);
    expect(stats.okCount).toBeGreaterThan(100);
    // What clients commit are such numbers, and a replay asks for the same again.
    const file = { plan: PLAN, script, trace, module: "n.ts", anomaly: "none" };
    expect(parseReplay(replayText(TEST_REPLAY, file), TEST_REPLAY)).toMatchObject({
      replay: { script },
    });
  });
});

describe("services", () => {
  it.each(["lin-kv", "seq-kv", "lww-kv"])("%s keeps and compares them", async (service) => {
    const seen: unknown[] = [];
    const { valid } = await run({ workload: "echo", rate: 1, concurrency: 1 }, (node) => {
      const kv = node.kv(service);
      node.on("echo", async ({ body }) => {
        const key = FIRST_ID + BigInt(seen.length);
        await kv.write(key, FIRST_ID);
        const wrong = await kv.compareAndSet(key, FIRST_ID + 1n, 0).catch(() => false);
        seen.push([wrong, service === "lww-kv" ? FIRST_ID : await kv.read(key)]);
        return { type: "echo_ok", echo: body["echo"] };
      });
    });
    expect(valid).toBe(true);
    expect(seen.length).toBeGreaterThan(1);
    expect(new Set(seen.map(String))).toEqual(new Set([`false,${FIRST_ID}`]));
  });

  it("give back a float as a float", () => {
    // Python tells 1.7659846531234568e+18 from the whole number of these digits.
    const line =
      '{"src":"n0","dest":"lin-kv","body":{"type":"write","key":"x","value":1.7659846531234568e+18}}';
    const message = readMessage(line);
    const request = typeof message === "string" ? undefined : keyValueRequest(message);
    expect(request?.kind === "valid" && stringifyJson(request.step(undefined).next)).toBe(
      "1.7659846531234568e+18",
    );
  });
});

it("are in the log of messages what they were, and are found there", () => {
  const pieces: string[] = [];
  const log = new MessageLog((lines) => pieces.push(lines));
  const body = { type: "generate_ok", in_reply_to: FIRST_ID + 1n, id: FIRST_ID };
  log.sent({ id: 0, src: "n0", dest: "c1", body }, 5);
  log.flush();
  const [event] = readMessages(pieces, String(FIRST_ID));
  expect(event?.body).toEqual(body satisfies Json);
});
