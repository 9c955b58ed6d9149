/**
 * Tests that the Kafka checker has no false positives on a correct log.
 *
 * @module
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { HistoryEvent, Json } from "../../../../workbench/checkers/history.ts";
import { kafka } from "../../../../workbench/checkers/kafka/kafka.ts";
import { done } from "../oracle.ts";

test("accepts histories from a correct log implementation in compat and strict mode", async () => {
  const step = fc.record({
    kind: fc.constantFrom(
      "send",
      "indeterminate",
      "fail",
      "poll",
      "assign",
      "commit",
      "list",
      "crash",
    ),
    client: fc.nat(2),
    key: fc.constantFrom("k", "l"),
    size: fc.nat(3),
    gap: fc.integer({ min: 1, max: 3 }),
  });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 80 }), (steps) => {
      const history = correctHistory(steps);
      const compat = kafka(history, "compat");
      expect(compat.errorTypes.filter((name) => name !== "empty-transaction-graph")).toEqual([]);
      expect(kafka(history, "strict").errorTypes).toEqual([]);
      expect(kafka(history, "strict").valid).not.toBe(false);
    }),
    { numRuns: 300 },
  );
});

interface Step {
  readonly kind: string;
  readonly client: number;
  readonly key: string;
  readonly size: number;
  readonly gap: number;
}

/**
 * Simulates clients of a correct log. Each client polls from its current position or from the
 * committed offset. A final poll reads all messages.
 */
function correctHistory(steps: readonly Step[]): HistoryEvent[] {
  const logs = new Map<string, [number, number][]>([
    ["k", []],
    ["l", []],
  ]);
  const committed = new Map<string, number>();
  const clients = [0, 1, 2].map((process) => ({ process, at: new Map<string, number>() }));
  const history: HistoryEvent[] = [];
  for (const [value, { kind, client, key, size, gap }] of steps.entries()) {
    const { process, at } = clients[client]!;
    const log = logs.get(key)!;
    const offset = (log.at(-1)?.[0] ?? -1) + gap;
    const step = ["send", key, value];
    if (kind === "send" || (kind === "indeterminate" && gap > 1)) log.push([offset, value]);
    if (kind === "send")
      history.push(...done(process, "send", [step], [["send", key, [offset, value]]]));
    if (kind === "fail") history.push(...done(process, "send", [step], [step], "fail"));
    if (kind === "indeterminate") history.push(...done(process, "send", [step], [step], "info"));
    if (kind === "assign") {
      history.push(...done(process, "assign", [key]));
      at.clear();
      at.set(key, committed.get(key) ?? 0);
    }
    if (kind === "poll") {
      const seen: Record<string, Json> = {};
      for (const [logKey, from] of at) {
        const messages = logs
          .get(logKey)!
          .filter(([position]) => position >= from)
          .slice(0, size);
        seen[logKey] = messages;
        const last = messages.at(-1)?.[0];
        if (last !== undefined) at.set(logKey, last + 1);
      }
      history.push(...done(process, "poll", [["poll"]], [["poll", seen]]));
    }
    if (kind === "commit") {
      const offsets = Object.fromEntries([...at].map(([logKey, next]) => [logKey, next - 1]));
      history.push(...done(process, "commit_offsets", offsets));
      for (const [logKey, next] of at)
        committed.set(logKey, Math.max(committed.get(logKey) ?? 0, next - 1));
    }
    if (kind === "list")
      history.push(
        ...done(process, "list_committed_offsets", ["k", "l"], Object.fromEntries(committed)),
      );
    if (kind === "crash" || kind === "indeterminate") {
      clients[client] = { process: process + 3, at: new Map() };
    }
  }
  const everything = Object.fromEntries([...logs].filter(([, log]) => log.length > 0));
  return [...history, ...done(9999, "poll", [["poll"]], [["poll", everything]])];
}
