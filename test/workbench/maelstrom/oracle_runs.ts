/**
 * Loads histories and results recorded by Maelstrom (test/oracle/maelstrom).
 *
 * @module
 */
import { readdirSync, readFileSync } from "node:fs";
import { gunzipSync } from "node:zlib";
import type { HistoryEvent } from "../../../workbench/checkers/history.ts";

export interface RecordedRun {
  readonly name: string;
  readonly results: RecordedResults;
  /** Client events only, without nemesis events. */
  readonly history: readonly HistoryEvent[];
}

/** The parts of results.json that tests compare. */
export interface RecordedResults {
  readonly availability: object;
  readonly net: { readonly [side: string]: RecordedCounts };
  readonly stats: object;
  readonly workload: { readonly "stable-latencies"?: object };
}

export interface RecordedCounts {
  readonly "send-count": number;
  readonly "recv-count": number;
  readonly "msg-count": number;
}

const DIRECTORY = new URL("../../oracle/maelstrom/", import.meta.url);
const HISTORY = ".history.jsonl.gz";

export function recordedRuns(directory: URL = DIRECTORY): RecordedRun[] {
  const names = readdirSync(directory).filter((file) => file.endsWith(HISTORY));
  return names.toSorted().map((file) => {
    const name = file.slice(0, -HISTORY.length);
    const results = JSON.parse(read(directory, `${name}.results.json.gz`)) as RecordedResults;
    const lines = read(directory, file).trim().split("\n");
    const events = lines.map((line) => JSON.parse(line) as RecordedEvent);
    const history = events
      .filter((event): event is ClientEvent => event.process !== "nemesis")
      .map(({ process, type, f, value, time, "final?": final = false }) => {
        return { process, type, f, value, timeNs: time, ...(final ? { final } : {}) };
      });
    return { name, results, history };
  });
}

type ClientEvent = HistoryEvent & { readonly time: number; readonly "final?"?: boolean };
type RecordedEvent = ClientEvent | { readonly process: "nemesis" };

function read(directory: URL, file: string): string {
  return gunzipSync(readFileSync(new URL(file, directory))).toString();
}
