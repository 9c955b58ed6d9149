/** Tests that integers above 2^53 keep their precision in workloads, services and result files. */
import { describe, expect, it } from "vitest";

import { keyValueRequest } from "../../../workbench/maelstrom/services/key_value_request.ts";
import { parseReplay, replayText } from "../../../lib/simulation/replay_file.ts";
import { TEST_REPLAY } from "../../../workbench/maelstrom/run/case_file.ts";
import { MessageLog, readMessages } from "../../../workbench/maelstrom/record/message_log.ts";
import { readMessage } from "../../../workbench/maelstrom/nodes/node_output.ts";
import { DEFAULT_PLAN, type TestPlan } from "../../../workbench/maelstrom/plan.ts";
import { testInVirtualTime } from "../../../workbench/maelstrom/run/run_test.ts";
import type { Json } from "../../../lib/json.ts";
import { type Node, type NodeProgram, stringifyJson } from "../../../workbench/node/mod.ts";

const PLAN: TestPlan = {
  ...DEFAULT_PLAN,
  nodes: ["n0"],
  concurrency: 4,
  timeLimitMs: 5000,
  rate: 50,
};

/** A Snowflake ID: 41 timestamp bits, 10 node bits and 12 sequence bits. */
const FIRST_ID = 2_133_784_882_202_038_272n;

async function run(changes: Partial<TestPlan>, program: NodeProgram) {
  const { outcome, script, trace } = await testInVirtualTime({
    plan: { ...PLAN, ...changes },
    program,
  });
  const descriptions = outcome.problems.map(({ what }) => what);
  return { ...outcome, descriptions, script, trace };
}

/** Creates a node that issues consecutive IDs, repeating each one `times` times. */
function snowflakes(times: number): NodeProgram {
  return (node) => {
    let count = 0;
    node.on("generate", () => {
      const id = FIRST_ID + BigInt(Math.floor(count++ / times));
      return { type: "generate_ok", id };
    });
  };
}

describe("64-bit IDs", () => {
  it("treats IDs that differ only in the last digit as distinct", async () => {
    const { valid, descriptions, results } = await run({ workload: "unique-ids" }, snowflakes(1));
    expect([valid, descriptions]).toEqual([true, []]);
    expect(stringifyJson(results)).toContain(`"range":[${FIRST_ID},`);
  });

  it("reports a duplicate 64-bit ID without losing precision", async () => {
    const { valid, descriptions } = await run({ workload: "unique-ids" }, snowflakes(2));
    expect(valid).toBe(false);
    expect(descriptions[0]).toContain(`id ${FIRST_ID} was issued 2 times`);
  });
});

describe("Kafka log that uses nanosecond timestamps as offsets", () => {
  const START_NS = 1_765_984_653_123_456_789n;

  /** A node program that stores its Kafka-style logs in memory, without replication. */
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

  it.each(["compat", "strict"] as const)("passes in %s mode", async (checkMode) => {
    const { valid, descriptions, stats, script, trace } = await run(
      { workload: "kafka", checkMode },
      log,
    );
    expect([valid, descriptions]).toEqual([true, []]);
    expect(stats.okCount).toBeGreaterThan(100);
    // Committed offsets are big integers and must survive a round trip through the replay file.
    const file = { plan: PLAN, script, trace, module: "n.ts", anomaly: "none" };
    expect(parseReplay(replayText(TEST_REPLAY, file), TEST_REPLAY)).toMatchObject({
      replay: { script },
    });
  });
});

describe("services", () => {
  it.each(["lin-kv", "seq-kv", "lww-kv"])(
    "%s stores and compares big integers exactly",
    async (service) => {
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
    },
  );

  it("preserves a large float instead of converting it to an integer", () => {
    // Python distinguishes 1.7659846531234568e+18 from the equivalent integer.
    const line =
      '{"src":"n0","dest":"lin-kv","body":{"type":"write","key":"x","value":1.7659846531234568e+18}}';
    const message = readMessage(line);
    const request = typeof message === "string" ? undefined : keyValueRequest(message);
    expect(request?.kind === "valid" && stringifyJson(request.step(undefined).next)).toBe(
      "1.7659846531234568e+18",
    );
  });
});

it("preserves big integers in the message log and finds them by value", () => {
  const chunks: string[] = [];
  const log = new MessageLog((lines) => chunks.push(lines));
  const body = { type: "generate_ok", in_reply_to: FIRST_ID + 1n, id: FIRST_ID };
  log.sent({ id: 0, src: "n0", dest: "c1", body }, 5);
  log.flush();
  const [event] = readMessages(chunks, String(FIRST_ID));
  expect(event?.body).toEqual(body satisfies Json);
});
