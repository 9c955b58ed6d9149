/**
 * Parses Jepsen histories in EDN, JSON or JSONL.
 *
 * @module
 */
import { isNumber, parseJson } from "../../../lib/json.ts";
import type { HistoryEvent, Json } from "../../checkers/history.ts";
import { parseEdn } from "./edn.ts";
import { HistorySyntaxError, RecordScanner, type SourceRecord } from "./scanner.ts";

export interface HistoryFile {
  /** Client events in file order. `checkHistory` validates their fields. */
  readonly history: readonly HistoryEvent[];
  /** One-based line number of each event. */
  readonly lines: readonly number[];
}

type Fields = Readonly<Record<string, Json>>;

/** JSON records start with a quoted key, whereas EDN records start with a keyword. */
const JSON_START = /^[\s[]*\{\s*"/;

/**
 * Parses a history in any supported format and drops its nemesis operations.
 *
 * @throws HistorySyntaxError if the source is malformed.
 */
export function parseHistory(source: string): HistoryFile {
  const format = JSON_START.test(source) ? "json" : "edn";
  const history: HistoryEvent[] = [];
  const lines: number[] = [];
  for (const record of new RecordScanner(source, format).records()) {
    const fields = parseRecord(record, format);
    if (fields["process"] === "nemesis") continue;
    history.push(toEvent(fields));
    lines.push(record.line);
  }
  return { history, lines };
}

function parseRecord({ line, text, tokens }: SourceRecord, format: "edn" | "json"): Fields {
  try {
    return (format === "json" ? parseJson(text) : parseEdn(tokens)) as Fields;
  } catch (error) {
    // The position in V8's message is relative to the record, not the file.
    throw new HistorySyntaxError(line, (error as Error).message.replace(/ at position .*/, ""));
  }
}

function toEvent(fields: Fields): HistoryEvent {
  // Elle's histories may omit `f`, and Knossos's may omit `value`.
  const { process, type, f = "txn", value = null, error } = fields;
  const time = fields["time"] ?? fields["timeNs"];
  return {
    process,
    type,
    f,
    value,
    ...(isNumber(time) && { timeNs: Number(time) }),
    ...((fields["final?"] ?? fields["final"]) === true && { final: true }),
    ...(error !== undefined && { error }),
  } as HistoryEvent;
}
