/**
 * Draws a cycle of transactions as text. Each arrow leads to a transaction that must come later.
 *
 * ```text
 * +-> T0 r x null, w y 1
 * |    |  rw: did not see 2 in key "x", written by
 * |    v
 * |   T1 r y null, w x 2
 * |    |  rw: did not see 1 in key "y", written by
 * +----+
 * ```
 *
 * @module
 */
import type { Operation } from "../../checkers/history.ts";
import { formatValue } from "../../checkers/linearizability/report.ts";
import type { CycleStep } from "../../checkers/transactions/findings.ts";
import { clip } from "../format.ts";
import { diagramEntry } from "./anomaly_text.ts";

/** Maximum number of transactions drawn, as in a timeline. */
const TRANSACTIONS_MAX = 12;

/** Maximum length of a key or value on an arrow, so that three of them fit on a line. */
const VALUE_LENGTH_MAX = 12;

/** A transaction of a cycle, and the label of the arrow that leaves it. */
export interface CycleRow {
  readonly transaction: string;
  readonly arrow: string;
}

/** Labels a cycle's transactions and arrows. The last row of a long cycle stands for the rest. */
export function cycleRows(
  cycle: readonly CycleStep[],
  operations: readonly Operation[],
): CycleRow[] {
  const drawnCount = cycle.length > TRANSACTIONS_MAX ? TRANSACTIONS_MAX - 1 : cycle.length;
  const rows = cycle.slice(0, drawnCount).map((step) => ({
    transaction: diagramEntry(operations[step.from]!, operations).text,
    arrow: arrowLabel(step),
  }));
  if (drawnCount === cycle.length) return rows;
  const transaction = `${cycle.length - drawnCount} more transactions, of which the last`;
  return [...rows, { transaction, arrow: arrowLabel(cycle.at(-1)!) }];
}

/** Draws a cycle in lines of at most `columns` characters. */
export function drawCycle(
  cycle: readonly CycleStep[],
  operations: readonly Operation[],
  columns: number,
): string[] {
  const lines = cycleRows(cycle, operations).flatMap(({ transaction, arrow }, at) => [
    ...(at === 0 ? [`+-> ${transaction}`] : ["|    v", `|   ${transaction}`]),
    `|    |  ${arrow}`,
  ]);
  return [...lines, "+----+"].map((line) => clip(line, columns));
}

/** Returns words that form a sentence with the transactions at both ends of the arrow. */
function arrowLabel({ relation, key, value = null, next = null, witness }: CycleStep): string {
  if (relation === "realtime") return "real time: completed before the start of";
  if (relation === "process") return "session: ran on the same client before";
  if (key === undefined) return relation;
  const [name, first, second] = [key, value, next].map((v) => formatValue(v, VALUE_LENGTH_MAX));
  // Such an edge needs a witness only if the reader saw both elements, in the opposite order.
  if (relation === "rw" && witness !== undefined)
    return `rw: read key ${name} up to ${first}, followed by ${second} from`;
  if (relation === "rw") return `rw: did not see ${second} in key ${name}, written by`;
  if (relation === "wr") return `wr: wrote ${first} to key ${name}, read by`;
  return `ww: wrote ${first} to key ${name}, followed by ${second} from`;
}
