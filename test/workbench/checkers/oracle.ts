/**
 * Loads recorded histories with Maelstrom's verdicts, and builds short histories for tests.
 *
 * @module
 */
import { readFileSync } from "node:fs";
import { gunzipSync } from "node:zlib";
import type { CompletionType, HistoryEvent, Json } from "../../../workbench/checkers/history.ts";

/** A recorded history and the reference checker's results. */
export interface OracleCase<Results> {
  readonly id: number;
  readonly source?: string;
  readonly workload?: string;
  readonly results: Results;
  readonly history: readonly HistoryEvent[];
}

/** Loads the cases from a file in test/oracle. */
export function loadCases<Results>(name: string): OracleCase<Results>[] {
  const file = new URL(`../../oracle/${name}.jsonl.gz`, import.meta.url);
  const lines = gunzipSync(readFileSync(file)).toString().trim().split("\n");
  return lines.map((line) => {
    const { history, ...rest } = JSON.parse(line) as Recorded<Results>;
    const events = history.map(({ time, "final?": final, ...event }) => ({
      ...event,
      ...(time === undefined ? {} : { timeNs: time }),
      ...(final === undefined ? {} : { final }),
    }));
    return { ...rest, history: events };
  });
}

interface Recorded<Results> extends Omit<OracleCase<Results>, "history"> {
  readonly history: readonly (HistoryEvent & {
    readonly time?: number;
    readonly "final?"?: boolean;
  })[];
}

/** Returns the two history events of a completed operation: its invocation and its completion. */
export function done(
  process: number,
  f: string,
  argument: Json,
  value: Json = argument,
  type: CompletionType = "ok",
  more: { readonly final?: boolean } = {},
): HistoryEvent[] {
  return [
    { process, type: "invoke", f, value: argument, ...more },
    { process, type, f, value, ...more },
  ];
}

/** Counts the occurrences of each name. */
export function tally(names: Iterable<string>): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const name of names) counts[name] = (counts[name] ?? 0) + 1;
  return counts;
}
