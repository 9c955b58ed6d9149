/**
 * Measures what the rateless IBLT (RIBLT) needs to find the difference between two large sets. The
 * baselines are a Merkle tree and the lower bound of one 64-bit ID per difference. The results are
 * counts, so they are the same on every machine.
 *
 * When 10% of the entries differ, RIBLT cannot send 10x less than a Merkle tree, because that would
 * be below the lower bound.
 *
 * @module
 */
import { LOWER_BOUND_BYTES_PER_DIFFERENCE } from "../tools/reconciliation/reconciliation.ts";
import {
  measureStrategies,
  type StrategyCost,
} from "../tools/reconciliation/reconciliation_table.ts";
import { atLeast, atMost, type Benchmark, type Row } from "./benchmark.ts";
import { figure } from "./report.ts";

export const reconcile: Benchmark = {
  name: "reconcile",
  description: "bytes to find a set difference vs. a Merkle tree",
  run({ quick, progress }) {
    const entries = quick ? 20_000 : 1_000_000;
    const plan = { sizes: [entries], differences: () => [100, 1000, entries / 10] };
    const costs = [...measureStrategies(plan, progress)];
    const trees = costs.filter(({ strategy }) => strategy === "merkle");
    const riblts = costs.filter(({ strategy }) => strategy === "riblt");
    return Promise.resolve({ rows: riblts.flatMap((riblt, i) => rowsOf(riblt, trees[i]!)) });
  },
};

function rowsOf(riblt: StrategyCost, tree: StrategyCost): Row[] {
  const { entries, differences, discoveryBytes, discoveryTrips } = riblt;
  const size = `${figure(differences)} of ${figure(entries)} entries differ`;
  const floor = LOWER_BOUND_BYTES_PER_DIFFERENCE * differences;
  const ours = `${figure(discoveryBytes)} B`;
  return [
    {
      label: `${size}: bytes`,
      ours,
      baseline: `${figure(floor)} B lower bound`,
      value: discoveryBytes / floor,
      target: atMost(2.5),
    },
    {
      label: `${size}: savings`,
      ours,
      baseline: `${figure(tree.discoveryBytes)} B Merkle tree`,
      value: tree.discoveryBytes / discoveryBytes,
      target: atLeast(10),
    },
    {
      label: `${size}: round trips`,
      ours: String(discoveryTrips),
      value: discoveryTrips,
      unit: "count",
      target: atMost(1),
    },
  ];
}
