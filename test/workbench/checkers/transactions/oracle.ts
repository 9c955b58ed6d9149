/**
 * Loads transaction histories with Elle's recorded verdicts.
 *
 * @module
 */
import { readFileSync } from "node:fs";
import { gunzipSync } from "node:zlib";
import type { HistoryEvent } from "../../../../workbench/checkers/history.ts";
import type { ConsistencyModel } from "../../../../workbench/checkers/transactions/models.ts";

export interface Recorded {
  readonly valid: boolean | "unknown" | "error";
  readonly maelstrom_valid?: boolean;
  readonly anomalies?: readonly string[];
  readonly not?: readonly string[];
}

export interface OracleCase {
  readonly id: number;
  readonly results: Readonly<Record<string, Recorded>>;
  readonly history: readonly HistoryEvent[];
}

export const ORACLE_MODELS: readonly ConsistencyModel[] = [
  "read-uncommitted",
  "read-committed",
  "serializable",
  "strict-serializable",
];

export function loadCases(name: string): OracleCase[] {
  const file = new URL(`../../../oracle/${name}.jsonl.gz`, import.meta.url);
  const lines = gunzipSync(readFileSync(file)).toString().trimEnd().split("\n");
  return lines.map((line) => {
    const parsed = JSON.parse(line) as OracleCase;
    return { ...parsed, history: parsed.history.map((event) => ({ ...event, f: "txn" })) };
  });
}
