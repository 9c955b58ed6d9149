/**
 * Benchmarks set reconciliation. Compares each strategy's bytes and round trips with the
 * theoretical minimum for 64-bit IDs, and measures the encoding time of the rateless IBLT (RIBLT).
 *
 * Rows count all bytes except the missing entries. When 10% of the entries differ, RIBLT cannot
 * send 10x less than a Merkle tree, because that would be below the minimum.
 *
 * @module
 */
import { NumberedEntries } from "../tools/reconciliation/numbered_entries.ts";
import {
  LOWER_BOUND_BYTES_PER_DIFFERENCE,
  ORIGINS,
} from "../tools/reconciliation/reconciliation.ts";
import {
  type StrategyCost,
  FULL_PLAN,
  QUICK_PLAN,
  measureStrategies,
} from "../tools/reconciliation/reconciliation_table.ts";
import { CodedSymbols } from "../crdt/reconcile/coded_symbols.ts";
import type { EntryIndex } from "../crdt/reconcile/entry_index.ts";
import { Reconcilable } from "../crdt/reconcile/reconcilable.ts";
import { symbolsFor } from "../crdt/reconcile/riblt.ts";
import { atLeast, atMost, type BenchContext, type Benchmark, type Row } from "./benchmark.ts";
import { median, range } from "../tools/statistics.ts";

/** Minimum number of differing entries for the RIBLT performance targets to apply. */
const TARGET_DIFFERENCES_MIN = 100;
/** Overhead allowed for the `delta` strategy, in bytes per writing node. */
const OVERHEAD_BYTES_PER_ORIGIN = 16;
/**
 * Maximum ratio of the bytes sent by the `delta` strategy to the size of the missing entries,
 * excluding per-node overhead.
 */
const DELTA_SIZE_RATIO_MAX = 1.1;
const LOWER_BOUND_RATIO_MAX = 2.5;
/**
 * Set size at which RIBLT is compared with the Merkle tree strategy. Smaller sets are not compared,
 * because their Merkle trees are cheap to send in full.
 */
const MERKLE_COMPARISON_ENTRIES = 1_000_000;
const MERKLE_SAVINGS_MIN = 10;
const ENCODE_ENTRIES = 1_000_000;
const ENCODE_MS_MAX = 300;
const ENCODED_DIFFERENCES = 1000;
const ENCODE_ROUNDS = 7;

export const reconcile: Benchmark = {
  name: "reconcile",
  description:
    "bytes and round trips used by each reconciliation strategy vs. the theoretical minimum",
  run: ({ quick, progress }: BenchContext) => {
    const plan = quick ? QUICK_PLAN : FULL_PLAN;
    const findings = [...measureStrategies(plan, progress)];
    progress("riblt encoding");
    return Promise.resolve([...rowsOf(findings), measureEncoding(plan.sizes.at(-1)!)]);
  },
};

function rowsOf(findings: readonly StrategyCost[]): Row[] {
  return findings.flatMap((finding) => [costRow(finding), ...targetRows(finding, findings)]);
}

function costRow(finding: StrategyCost): Row {
  const { strategy, differences, overheadBytes, trips } = finding;
  const floor = LOWER_BOUND_BYTES_PER_DIFFERENCE * differences;
  return {
    label: `${title(finding)}: ${strategy}`,
    ours: `${overheadBytes} bytes, ${trips} round trips`,
    baseline: floor === 0 ? "" : `${floor} bytes floor`,
    value: floor === 0 ? overheadBytes : overheadBytes / floor,
    unit: floor === 0 ? "bytes" : "x",
  };
}

function targetRows(finding: StrategyCost, findings: readonly StrategyCost[]): Row[] {
  const { strategy, differences, entries, discoveryBytes, discoveryTrips } = finding;
  const rows: Row[] = [];
  if (strategy === "riblt" && differences >= TARGET_DIFFERENCES_MIN) {
    const floor = LOWER_BOUND_BYTES_PER_DIFFERENCE * differences;
    const tree = findings.find(
      (other) =>
        other.strategy === "merkle" &&
        other.entries === entries &&
        other.differences === differences,
    )!;
    const ours = `${discoveryBytes} bytes, ${discoveryTrips} round trips`;
    rows.push(
      {
        label: "  finding the difference: bytes",
        ours,
        baseline: `${floor} bytes floor`,
        value: discoveryBytes / floor,
        target: atMost(LOWER_BOUND_RATIO_MAX),
      },
      {
        label: "  finding the difference: round trips",
        ours: "",
        baseline: "",
        value: discoveryTrips,
        unit: "round trips",
        target: atMost(1),
      },
      {
        label: "  finding the difference: savings vs. merkle",
        ours,
        baseline: `${tree.discoveryBytes} bytes, ${tree.discoveryTrips} round trips`,
        value: tree.discoveryBytes / discoveryBytes,
        ...(entries === MERKLE_COMPARISON_ENTRIES ? { target: atLeast(MERKLE_SAVINGS_MIN) } : {}),
      },
    );
  }
  if (strategy === "delta" && differences > 0) rows.push(deltaTargetRow(finding));
  return rows;
}

function deltaTargetRow({ missingBytes, overheadBytes }: StrategyCost): Row {
  const sent = missingBytes + overheadBytes - OVERHEAD_BYTES_PER_ORIGIN * ORIGINS.length;
  return {
    label: `  total sent, minus ${OVERHEAD_BYTES_PER_ORIGIN} bytes for each of ${ORIGINS.length} origins`,
    ours: `${sent} bytes`,
    baseline: `${missingBytes} bytes missing`,
    value: sent / missingBytes,
    target: atMost(DELTA_SIZE_RATIO_MAX),
  };
}

/**
 * Measures RIBLT encoding time without a cache. Enough symbols are encoded to find
 * {@linkcode ENCODED_DIFFERENCES} differing entries. The baseline is a single pass over all entry
 * IDs.
 */
function measureEncoding(entries: number): Row {
  const counts = new Map([["r000", entries]]);
  const { index } = new Reconcilable(new NumberedEntries(counts, false));
  const symbols = symbolsFor(ENCODED_DIFFERENCES);
  const timesMs: number[] = [];
  const ratios: number[] = [];
  for (let round = 0; round < ENCODE_ROUNDS; round++) {
    const ours = elapsedMs(() => new CodedSymbols(index).below(symbols));
    const baseline = elapsedMs(() => xorAllIds(index));
    timesMs.push(ours);
    ratios.push(ours / baseline);
  }
  return {
    label: `riblt: ${symbols} symbols of ${entries} entries, uncached`,
    ours: `${median(ratios).toFixed(0)}x one pass over all ids`,
    baseline: `${(median(timesMs) / median(ratios)).toFixed(1)} ms one pass`,
    value: median(timesMs),
    range: range(timesMs),
    unit: "ms",
    ...(entries === ENCODE_ENTRIES ? { target: atMost(ENCODE_MS_MAX) } : {}),
  };
}

function elapsedMs(action: () => unknown): number {
  const fromMs = performance.now();
  action();
  return performance.now() - fromMs;
}

/**
 * XORs all entry IDs together. This serves as a baseline, because any encoder must read every ID at
 * least once.
 */
function xorAllIds({ high, low, slotsEnd }: EntryIndex): number {
  let digest = 0;
  for (let slot = 0; slot < slotsEnd; slot++) digest ^= high[slot]! ^ low[slot]!;
  return digest;
}

function title({ entries, differences }: StrategyCost): string {
  return `n = ${entries}, d = ${differences}`;
}
