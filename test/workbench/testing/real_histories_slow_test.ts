/** Checks histories that were recorded from PostgreSQL 15, etcd 3.4 and Redis 7. */
import { readFileSync } from "node:fs";
import { gunzipSync } from "node:zlib";
import { describe, expect, test } from "vitest";
import { identifyIsolation } from "../../../workbench/checkers/transactions/isolation.ts";
import { checkRwRegister } from "../../../workbench/checkers/transactions/rw_register.ts";
import { checkHistory, type HistoryEvent, type ModelName } from "../../../workbench/testing/mod.ts";
import { expectProofs } from "../checkers/proofs.ts";

function recorded(name: string): HistoryEvent[] {
  const file = new URL(`../../oracle/recorded/${name}.jsonl.gz`, import.meta.url);
  const lines = gunzipSync(readFileSync(file)).toString().trim().split("\n");
  return lines.map((line) => JSON.parse(line) as HistoryEvent);
}

test.each<[string, ModelName, boolean]>([
  ["etcd_linearizable", "cas-register", true],
  ["etcd_serializable", "cas-register", false],
  ["redis_register_20", "register", true],
  ["redis_register_50", "register", true],
  ["redis_register_replica", "register", false],
  ["redis_kv_20", "kv", true],
  ["redis_kv_50", "kv", true],
  ["redis_counter", "counter", true],
  ["redis_counter_replica", "counter", false],
  ["redis_queue", "queue", true],
  ["redis_mutex", "mutex", true],
  ["postgres_bank_rc", "bank", false],
  ["postgres_bank_rr", "bank", true],
  ["postgres_bank_ser", "bank", true],
])("%s as a %s has the verdict %s", (name, model, expected) => {
  const history = recorded(name);
  expect(checkHistory(history, { model }).valid).toBe(expected);
  expectProofs(history, { model });
});

describe.each([
  ["list", "list-append"],
  ["rw", "rw-register"],
] as const)("PostgreSQL's %s histories", (workload, model) => {
  const LEVELS = ["monotonic-atomic-view", "snapshot-isolation", "serializable"];

  test.each([
    [
      "rc",
      1,
      "read-committed",
      "read committed (and monotonic atomic view); not snapshot isolation",
    ],
    ["rr", 2, "snapshot-isolation", "snapshot isolation; not serializable"],
    ["ser", 3, "strict-serializable", "strict serializable"],
  ])(
    "of level %s satisfy %i models and are %s",
    (name, count, isolationLevel, isolationSummary) => {
      const history = recorded(`postgres_${workload}_${name}`);
      for (const [rank, level] of LEVELS.entries()) {
        expect(checkHistory(history, { model, consistencyModels: [level] })).toMatchObject({
          valid: rank < count,
          isolationLevel,
          isolationSummary,
        });
      }
    },
  );

  test("show write skew as a cycle under snapshot isolation", () => {
    const { explanation } = checkHistory(recorded(`postgres_${workload}_rr`), { model });
    expect(explanation).toContain(" (write skew): ");
    expect(explanation).toMatch(/\+-> T\d+ .*\n.*\|  rw: did not see/);
  });
});

test("does not name an isolation level whose search reached its limit", () => {
  const { level, summary } = identifyIsolation(
    (history, options) => checkRwRegister(history, { ...options, stepsMax: 0 }),
    recorded("postgres_rw_ser"),
  );
  expect(level).toBe("serializable");
  expect(summary).toContain("undecided: strict serializable");
});
