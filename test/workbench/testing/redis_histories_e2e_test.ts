/**
 * Records 50 clients of a real Redis. It replies in batches, so many writes overlap, and a search
 * for their order would not finish.
 */
import { Redis } from "ioredis";
import { describe, expect, onTestFinished, test } from "vitest";
import {
  checkHistory,
  type HistoryEvent,
  HistoryRecorder,
  type ModelName,
} from "../../../workbench/testing/mod.ts";
import { randomBelow, seededRandom } from "../../../lib/random.ts";
import { eventually } from "../../support/eventually.ts";
import { LOOPBACK, type RedisNode, startNode } from "../../support/redis_node.ts";
import { expectProofs } from "../checkers/proofs.ts";

const CLIENT_COUNT = 50;
const OPERATIONS_PER_CLIENT = 40;
const KEY = "x";

const COMPARE_AND_SET = `
  if redis.call("GET", KEYS[1]) ~= ARGV[1] then return 0 end
  redis.call("SET", KEYS[1], ARGV[2])
  return 1`;

function connect({ port }: RedisNode): Redis {
  const redis = new Redis(port, LOOPBACK);
  onTestFinished(() => redis.disconnect());
  return redis;
}

/** Records random operations. Each client compares with the last value that it read. */
async function record(
  names: readonly string[],
  primary: RedisNode,
  readFrom: RedisNode,
  halfway?: () => Promise<unknown>,
): Promise<HistoryEvent[]> {
  const recorder = new HistoryRecorder({ isDefiniteFailure: (error) => error === REFUSED });
  const run = async (id: number): Promise<void> => {
    const client = recorder.client(id);
    const writer = connect(primary);
    const reader = connect(readFrom);
    const random = seededRandom(`client ${id}`);
    let seen = "";
    for (let count = 0; count < OPERATIONS_PER_CLIENT; count++) {
      if (id === 0 && count === OPERATIONS_PER_CLIENT / 2) await halfway?.();
      const f = names[randomBelow(random, names.length)]!;
      const value = `${id}.${count} `;
      if (f === "read" || f === "get")
        seen = (await client.record(f, null, () => reader.get(KEY))) ?? "";
      else if (f === "append")
        await client.record(f, value, async () => void (await writer.append(KEY, value)));
      else if (f !== "cas") await client.record(f, value, () => writer.set(KEY, value));
      else {
        const cas = async (): Promise<void> => {
          if ((await writer.eval(COMPARE_AND_SET, 1, KEY, seen, value)) === 0) throw REFUSED;
        };
        await client.record(f, [seen, value], cas).catch(() => {});
      }
    }
  };
  await Promise.all(Array.from({ length: CLIENT_COUNT }, (_, id) => run(id)));
  return recorder.history;
}

const REFUSED = new Error("precondition-failed");

describe.each<[ModelName, string[]]>([
  ["register", ["read", "write"]],
  ["cas-register", ["read", "write", "cas"]],
  ["kv", ["get", "get", "append", "append", "put"]],
  ["kv", ["get", "append"]],
])("a %s with the operations %j", (model, names) => {
  test("is valid on a primary", async () => {
    const primary = await startNode("standalone", {});
    const history = await record(names, primary, primary);
    expect(checkHistory(history, { model })).toMatchObject({ valid: true, explanation: "" });
  });

  test("is invalid, with a short proof, if reads go to a replica that falls behind", async () => {
    const primary = await startNode("standalone", {});
    const replica = await startNode("standalone", {}, [`replicaof ${LOOPBACK} ${primary.port}`]);
    await eventually(async () =>
      (await replica.redis.info("replication")).includes("master_link_status:up"),
    );
    const history = await record(names, primary, replica, () =>
      replica.redis.replicaof("NO", "ONE"),
    );
    const { valid, anomalies } = checkHistory(history, { model });
    expect(valid).toBe(false);
    expect(anomalies[0]!.events.length).toBeLessThanOrEqual(12);
    expectProofs(history, { model });
  });
});
