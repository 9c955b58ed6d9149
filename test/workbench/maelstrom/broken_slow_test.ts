/**
 * Tests that every faulty node is reported with the expected anomaly for each seed, and that compat
 * mode detects the same bugs as Maelstrom.
 */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import type { TestPlan, WorkloadName } from "../../../workbench/maelstrom/plan.ts";
import { badLinks, WORKLOADS } from "../../../workbench/maelstrom/plan.ts";
import type { TestResult } from "../../../workbench/maelstrom/run/run_test.ts";
import { BAD_LINKS, KILLS_AND_PAUSES, nodes, PARTITIONS, trial } from "./parts/trial.ts";
import { seeds } from "../../support/runs.ts";

const SEEDS = seeds(1, 3);

/** Minimum number of deliberately broken node programs per workload. */
const BROKEN_MIN = 3;

interface FaultyCase {
  readonly file: string;
  readonly plan?: Partial<TestPlan>;
  /** Expected anomaly in strict mode. */
  readonly anomaly: string;
  /** Pattern that the problem description must match. */
  readonly what?: RegExp;
  /**
   * Expected anomaly in Maelstrom-compatible mode. Defaults to the anomaly expected in strict mode.
   */
  readonly compat?: string | typeof UNDETECTED;
}

/**
 * Marks a bug that Maelstrom does not detect. The workbench must not detect it in
 * Maelstrom-compatible mode either.
 */
const UNDETECTED = Symbol("unseen");

const SLOW: Partial<TestPlan> = { latency: { meanMs: 10, distribution: "exponential" } };
/** A single node with high key contention. */
const CONTENDED: Partial<TestPlan> = { nodes: nodes(1), rate: 200, concurrency: 8, keyCount: 3 };
const READ_COMMITTED: Partial<TestPlan> = { consistencyModels: ["read-committed"] };
const READ_UNCOMMITTED: Partial<TestPlan> = { consistencyModels: ["read-uncommitted"] };

const BROKEN: Readonly<Record<WorkloadName, readonly FaultyCase[]>> = {
  echo: [
    {
      file: "echo_wrong_value",
      anomaly: "wrong-echo",
      what: /process \d+ at \d.* sent "(Please echo \d+)" .*"echo":"\1!"/,
    },
    { file: "echo_previous", anomaly: "wrong-echo", what: /"nothing yet"/ },
    { file: "echo_swapped", anomaly: "wrong-echo", what: /"echo":"Please echo \d+"/ },
    {
      file: "echo_extra_field",
      anomaly: "malformed-answer",
      what: /must have only the fields .*, got "from"/,
      compat: "wrong-echo",
    },
    {
      file: "echo_lost_field",
      anomaly: "malformed-answer",
      what: /must have the field echo/,
      compat: "wrong-echo",
    },
    ...(
      [
        [
          "text",
          /n0 responded to echo: .* in_reply_to must be 1 \(the request's msg_id\), got "1"$/m,
        ],
        ["none", /in_reply_to must be 1 .*, got none$/m],
        ["zero", /in_reply_to must be 1 .*, got 0$/m],
        ["constant", /in_reply_to must be 2 .*, got 1$/m],
        ["elsewhere", /dest must be c\d+ \(the request's src\), got "c99"$/m],
        ["upper_case", /dest must be c(\d+) \(the request's src\), got "C\1"$/m],
        ["itself", /dest must be c\d+ \(the request's src\), got "n0"$/m],
      ] as const
    ).map(([variant, what]) => ({
      file: "echo_missing",
      plan: { nodes: nodes(1), concurrency: 2, args: [variant] },
      anomaly: "malformed-answer",
      what,
    })),
    { file: "echo_crashes", anomaly: "crash", what: /crash on tenth request/ },
  ],
  "unique-ids": [
    {
      file: "unique_ids_without_node",
      anomaly: "duplicated",
      what: /id 0 was issued 3 times, first to process \d+ at .*, then to process \d+ at/,
    },
    { file: "unique_ids_few", plan: { rate: 1000 }, anomaly: "duplicated" },
    {
      file: "unique_ids_after_restart",
      plan: KILLS_AND_PAUSES,
      anomaly: "duplicated",
      what: /id "n\d-0" was issued/,
    },
    { file: "unique_ids_timestamp", plan: { rate: 1000 }, anomaly: "duplicated" },
  ],
  broadcast: [
    { file: "broadcast_drops", anomaly: "lost", what: /acknowledged to process \d+ .*never read/ },
    { file: "broadcast_forgets", anomaly: "forgotten", compat: "lost" },
    {
      file: "broadcast_no_forwarding",
      anomaly: "lost",
      what: /missing from 4 of 6 final reads: processes \d, \d, \d, \d/,
    },
    { file: "broadcast_no_retry", plan: BAD_LINKS, anomaly: "lost" },
    { file: "broadcast_no_retry", plan: PARTITIONS, anomaly: "missing-at-the-end", compat: "lost" },
    {
      file: "broadcast_repeats",
      plan: { faults: badLinks(0, 0.1) },
      anomaly: "duplicated",
      compat: UNDETECTED,
    },
    { file: "broadcast_invents", anomaly: "phantom", what: /-1: the read by/, compat: UNDETECTED },
  ],
  "g-set": [
    { file: "g_set_drops", anomaly: "lost", what: /never read/ },
    { file: "g_set_no_retry", plan: { faults: badLinks(0.1) }, anomaly: "lost" },
    { file: "g_set_overwrites", anomaly: "lost" },
    { file: "g_set_flickers", anomaly: "forgotten", what: /lacks it/, compat: UNDETECTED },
    { file: "g_set_repeats", anomaly: "duplicated", compat: UNDETECTED },
    { file: "g_set_invents", anomaly: "phantom", compat: UNDETECTED },
    { file: "g_set_applies_failed_adds", anomaly: "failed-yet-read", compat: UNDETECTED },
  ],
  "g-counter": [
    {
      file: "g_counter_no_retry",
      plan: PARTITIONS,
      anomaly: "final-read",
      what: /final read by process \d+ at .* returned (\d+), expected (\d+) \(\d+ too low\)/,
    },
    {
      file: "g_counter_counts_retries",
      plan: { faults: badLinks(0.1) },
      anomaly: "final-read",
      what: /high/,
    },
    {
      file: "g_counter_counts_retries",
      plan: { faults: badLinks(0.3) },
      anomaly: "impossible-read",
      compat: "final-read",
    },
    {
      file: "g_counter_stale_reads",
      plan: { nodes: nodes(9), concurrency: 18 },
      anomaly: "final-read",
    },
    { file: "g_counter_blind_writes", plan: SLOW, anomaly: "final-read" },
    {
      file: "g_counter_inflated_reads",
      anomaly: "impossible-read",
      what: /returned 10\d\d/,
      compat: UNDETECTED,
    },
  ],
  "pn-counter": [
    { file: "pn_counter_only_grows", anomaly: "final-read" },
    { file: "pn_counter_never_negative", anomaly: "final-read", what: /returned 0, expected -\d+/ },
    { file: "pn_counter_drops", anomaly: "final-read" },
    { file: "pn_counter_diverges", anomaly: "diverged", compat: UNDETECTED },
  ],
  kafka: [
    {
      file: "kafka_loses",
      anomaly: "lost-write",
      what: /key "\d+": message \d+ at offset 1?3 was sent .* never polled/,
    },
    {
      file: "kafka_local_offsets",
      plan: SLOW,
      anomaly: "inconsistent-offsets",
      what: /offset \d+ has conflicting messages: \d+, \d+/,
    },
    { file: "kafka_twice", anomaly: "duplicate" },
    { file: "kafka_reorders", anomaly: "int-nonmonotonic-poll" },
    { file: "kafka_skips", anomaly: "int-poll-skip" },
    { file: "kafka_skips_ahead", anomaly: "poll-skip", what: /skipped \d+/ },
    { file: "kafka_from_the_start", anomaly: "nonmonotonic-poll", what: /to 1 at 0/ },
    { file: "kafka_truncates", anomaly: "unseen", what: /6, 7, 8/ },
    { file: "kafka_applies_failed_sends", anomaly: "G1a" },
    { file: "kafka_invents", anomaly: "phantom", what: /-1/ },
    {
      file: "kafka_forgets_commits",
      anomaly: "committed-backwards",
      what: /offset \d+ was committed .* listing showed nothing/,
      compat: UNDETECTED,
    },
    {
      file: "kafka_commits_ahead",
      anomaly: "committed-unsent",
      what: /10\d\d/,
      compat: UNDETECTED,
    },
  ],
  "lin-kv": [
    {
      file: "lin_kv_local_copies",
      plan: SLOW,
      anomaly: "nonlinearizable",
      what: /key 0: .*cannot be linearized/,
    },
    {
      file: "lin_kv_stale_reads",
      anomaly: "nonlinearizable",
      what: /read \d .*cannot be linearized/,
    },
    { file: "lin_kv_cas_ignores_from", anomaly: "nonlinearizable", what: /cas \[\d,\d\]/ },
    { file: "lin_kv_cas_in_two_steps", anomaly: "nonlinearizable" },
    { file: "lin_kv_drops", anomaly: "nonlinearizable" },
    { file: "lin_kv_applies_failed_writes", anomaly: "nonlinearizable" },
    {
      file: "lin_kv_false_not_found",
      anomaly: "nonlinearizable",
      what: /-> key-does-not-exist/,
      compat: UNDETECTED,
    },
  ],
  "txn-list-append": [
    { file: "txn_list_append_no_isolation", plan: CONTENDED, anomaly: "G0", what: /precedes/ },
    { file: "txn_list_append_lost_update", plan: CONTENDED, anomaly: "lost-update" },
    { file: "txn_list_append_stale_snapshot", plan: CONTENDED, anomaly: "G-single-item-realtime" },
    {
      file: "txn_list_append_aborted",
      anomaly: "G1a",
      what: /T(\d+) read \d+ from key \d+, which T(\d+) wrote, but T\2 failed/,
    },
    {
      file: "txn_list_append_intermediate",
      plan: { nodes: nodes(1), keyCount: 1 },
      anomaly: "G1b",
    },
    { file: "txn_list_append_circular", plan: CONTENDED, anomaly: "G1c" },
    { file: "txn_list_append_own_unseen", plan: CONTENDED, anomaly: "internal" },
    {
      file: "txn_list_append_twice",
      anomaly: "duplicate-elements",
      what: /read \[.*\b(\d+)\b.*\b\1\b.*\] from key \d+, which contains/,
    },
    {
      file: "txn_list_append_local_copies",
      plan: SLOW,
      anomaly: "incompatible-order",
      what: /neither is a prefix of the other/,
    },
    { file: "txn_list_append_write_skew", plan: CONTENDED, anomaly: "G2-item" },
    { file: "txn_list_append_invents", anomaly: "unwritten-value" },
  ],
  "txn-rw-register": [
    { file: "txn_rw_register_aborted", plan: READ_COMMITTED, anomaly: "G1a", what: /failed/ },
    {
      file: "txn_rw_register_intermediate",
      plan: { ...CONTENDED, ...READ_COMMITTED },
      anomaly: "G1b",
      what: /intermediate value/,
    },
    {
      file: "txn_rw_register_circular",
      plan: { ...CONTENDED, ...READ_COMMITTED },
      anomaly: "G1c",
      what: /T(\d+) .*So T\d+ precedes itself/,
    },
    {
      file: "txn_rw_register_reads_the_future",
      plan: { ...CONTENDED, ...READ_UNCOMMITTED, keyCount: 1 },
      anomaly: "cyclic-versions",
    },
    {
      file: "txn_rw_register_own_unseen",
      plan: { ...CONTENDED, ...READ_COMMITTED },
      anomaly: "unseen-own-write",
      what: /T\d+ wrote (\d+) to key \d+ and then read (?!\1\b)/,
      compat: UNDETECTED,
    },
    {
      file: "txn_rw_register_invents",
      plan: READ_UNCOMMITTED,
      anomaly: "unwritten-value",
      what: /read -\d+ from key \d+/,
      compat: UNDETECTED,
    },
    {
      file: "txn_rw_register_late_replica",
      plan: { nodes: nodes(2), concurrency: 4, rate: 200, maxTxnLength: 1 },
      anomaly: "no-serial-order",
      what: /read \d+ from key \d+; .*completed before T\d+ was invoked. These transactions have no order/,
      compat: UNDETECTED,
    },
    { file: "txn_rw_register_lost_update", plan: CONTENDED, anomaly: "lost-update" },
    {
      file: "txn_rw_register_write_skew",
      plan: { ...CONTENDED, maxWritesPerKey: 2 },
      anomaly: "G2-item",
    },
  ],
};

const ALL = WORKLOADS.flatMap((workload) =>
  BROKEN[workload].map((broken) => ({ ...broken, workload })),
);

/** Runs the workload against a faulty node once per seed and yields each result. */
async function* trials(
  { file, workload, plan }: (typeof ALL)[number],
  checkMode: TestPlan["checkMode"],
): AsyncGenerator<TestResult> {
  for (const seed of SEEDS)
    yield await trial(`broken/${file}`, { ...plan, workload, checkMode, seed });
}

describe("faulty nodes", () => {
  it.each(WORKLOADS)(
    "the %s workload has at least three deliberately faulty node programs",
    (workload) => {
      const files = new Set(BROKEN[workload].map(({ file }) => file));
      expect(files.size).toBeGreaterThanOrEqual(BROKEN_MIN);
    },
  );

  it("every node program in broken/ has a test case", () => {
    const files = readdirSync(join(import.meta.dirname, "broken"));
    expect([...new Set(ALL.map(({ file }) => `${file}.ts`))].toSorted()).toEqual(files.toSorted());
  });

  it.each(ALL)(
    "strict mode reports the $anomaly anomaly for the broken node $file $plan.args",
    async (broken) => {
      const { anomaly, what = /./ } = broken;
      for await (const { outcome } of trials(broken, "strict")) {
        const found = new Set(outcome.problems.map((problem) => problem.anomaly));
        expect([...found]).toContain(anomaly);
        expect(outcome.valid).toBe(false);
        const matching = outcome.problems.filter((problem) => problem.anomaly === anomaly);
        expect(matching.map((problem) => problem.what).join("\n")).toMatch(what);
        const { history } = outcome.record;
        for (const { events } of outcome.problems)
          for (const at of events) expect(history[at]).toBeDefined();
      }
    },
  );

  it.each(ALL)("compat mode matches Maelstrom's verdict for $file $plan.args", async (broken) => {
    const { anomaly, compat = anomaly } = broken;
    for await (const { outcome } of trials(broken, "compat")) {
      const found = outcome.problems.map((problem) => problem.anomaly);
      if (compat === UNDETECTED) expect(found).toEqual([]);
      else expect(found).toContain(compat);
      expect(outcome.valid).toBe(compat === UNDETECTED);
    }
  });
});

describe("snapshot isolation", () => {
  it.each(["txn-list-append", "txn-rw-register"] as const)(
    "allows write skew when only snapshot isolation is required (%s)",
    async (workload) => {
      for (const seed of SEEDS) {
        const { outcome } = await trial(`broken/${workload.replaceAll("-", "_")}_write_skew`, {
          ...CONTENDED,
          workload,
          seed,
          consistencyModels: ["snapshot-isolation"],
        });
        expect(outcome.problems).toEqual([]);
        expect(outcome.valid).toBe(true);
      }
    },
  );
});
