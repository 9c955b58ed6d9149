/**
 * Explains the anomalies of a recorded history in plain text.
 *
 * @module
 */
import type { Operation } from "../../checkers/history.ts";
import {
  dependsOnTime,
  descriptionLines,
  diagramEntry,
  firstOfEach,
  listOperations,
  shownOperations,
  summarizeRemaining,
} from "../report/anomaly_text.ts";
import { drawCycle } from "../report/cycle_picture.ts";
import { DIAGRAM_COLUMNS, drawDiagram } from "../report/failure_picture.ts";
import type { Anomaly } from "../workload.ts";

/**
 * Describes the first anomaly of each type, with a diagram and a list of its operations.
 *
 * @param lines The line number of each event, if the history was read from a file.
 */
export function explainAnomalies(
  anomalies: readonly Anomaly[],
  operations: readonly Operation[],
  lines?: readonly number[],
): string[] {
  const shown = firstOfEach(anomalies);
  const text = shown.flatMap((anomaly) => {
    const entries = shownOperations(anomaly, operations).map((each) =>
      diagramEntry(each, operations),
    );
    const hasDiagram = entries.length > 1 && anomaly.value === undefined && dependsOnTime(anomaly);
    const diagram = hasDiagram ? drawDiagram(entries, new Map(), DIAGRAM_COLUMNS - 4) : [];
    const cycle = anomaly.cycle ? drawCycle(anomaly.cycle, operations, DIAGRAM_COLUMNS - 4) : [];
    const details = [...cycle, ...diagram, ...listOperations(anomaly, operations, lines)];
    return [...descriptionLines(anomaly), ...details.map((line) => `    ${line}`)];
  });
  const others = summarizeRemaining(anomalies, shown);
  return others === undefined ? text : [...text, `  also found: ${others}`];
}
