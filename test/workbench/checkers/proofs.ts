/**
 * Asserts that the operations which an anomaly names prove it, as docs/workbench/check.md defines.
 *
 * @module
 */
import { expect } from "vitest";
import { type Operation, operationsOf } from "../../../workbench/checkers/history.ts";
import {
  type CheckOptions,
  checkHistory,
  type HistoryEvent,
} from "../../../workbench/testing/mod.ts";
import { seededRandom } from "../../../lib/random.ts";

/** The updates that belong to every proof of a model, because each read depends on all of them. */
const IMPLIED: Readonly<Record<string, string>> = {
  counter: "add",
  "g-counter": "add",
  "pn-counter": "add",
  bank: "transfer",
};

const TRANSACTIONAL: readonly unknown[] = ["list-append", "rw-register", "long-fork"];

/** The other anomalies of a log concern what no poll returned, or where a consumer was. */
const SELF_CONTAINED_KAFKA = [
  "inconsistent-offsets",
  "duplicate",
  "G1a",
  "phantom",
  "precommitted-read",
];

/** The probabilities with which the other operations are added back. */
const DENSITIES = [0, 0.3, 0.6, 0.8, 0.9];

/** Checks that each anomaly's operations are invalid, alone and with samples of the others. */
export function expectProofs<State>(
  history: readonly HistoryEvent[],
  options: CheckOptions<State>,
): void {
  const { valid, anomalies } = checkHistory(history, options);
  if (valid !== false) return;
  const { model } = options;
  const operations = operationsOf(history);
  const random = seededRandom(String(history.length));
  const implied = typeof model === "string" ? IMPLIED[model] : undefined;
  for (const { anomaly, what, events, count } of anomalies) {
    if (count !== undefined || INCONCLUSIVE.includes(anomaly)) continue;
    if (model === "kafka" && !SELF_CONTAINED_KAFKA.includes(anomaly)) continue;
    const isNamed = ({ f, invokedAt, completedAt }: Operation) =>
      f === implied || events.includes(invokedAt) || events.includes(completedAt);
    const parts = DENSITIES.map((density) =>
      eventsOf(
        history,
        operations.filter((operation) => isNamed(operation) || random() < density),
      ),
    );
    // A part that lacks a writer is invalid for a trivial reason, so also keep all of the writers.
    if (TRANSACTIONAL.includes(model)) parts.push(withUnknownOutcomes(history, isNamed));
    for (const part of parts) {
      if (checkHistory(part, options).valid === false) continue;
      const lines = [history, part].map((all) =>
        all.map((each) => JSON.stringify(each)).join("\n"),
      );
      expect.fail(`${anomaly} at ${events.join()}: ${what}\n${lines.join("\nnot invalid:\n")}`);
    }
  }
}

/** The reasons for an unknown verdict, which an invalid history of several keys may also list. */
const INCONCLUSIVE = ["never-read", "nothing-read", "nothing-stable", "no-final-read"];

function eventsOf(history: readonly HistoryEvent[], kept: readonly Operation[]): HistoryEvent[] {
  const positions = new Set(kept.flatMap(({ invokedAt, completedAt }) => [invokedAt, completedAt]));
  return history.filter((_, at) => positions.has(at));
}

/** Makes the successful operations that are not named indeterminate, each on a process of its own. */
function withUnknownOutcomes(
  history: readonly HistoryEvent[],
  isNamed: (operation: Operation) => boolean,
): HistoryEvent[] {
  const events: (HistoryEvent | undefined)[] = [...history];
  for (const operation of operationsOf(history)) {
    const { type, invokedAt, completedAt } = operation;
    if (isNamed(operation) || type !== "ok") continue;
    events[invokedAt] = { ...history[invokedAt]!, process: `other ${invokedAt}` };
    events[completedAt] = undefined;
  }
  return events.filter((event) => event !== undefined);
}
