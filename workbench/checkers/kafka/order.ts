/**
 * Checks that clients see messages in log order, both within an operation and across a process's
 * operations. A `nonmonotonic` anomaly repeats a message or moves backward; a `skip` omits messages
 * known to exist.
 *
 * @module
 */
import type { CheckMode, ProcessId } from "../history.ts";
import { LOG_FINDINGS_SHOWN_MAX } from "./findings.ts";
import type { LogFinding, LogFindings, Sighting } from "./findings.ts";
import type { KafkaLogEntry, Log } from "./log.ts";
import type { LogOperation, KafkaRecord } from "./operations.ts";

interface Observation {
  readonly message: KafkaRecord | undefined;
  readonly at: number;
}

/** A process's last sent or polled message for each key. */
type Positions = Map<string, Observation>;

/**
 * Reports `int-poll-skip`, `int-nonmonotonic-poll`, `int-send-skip` and `int-nonmonotonic-send`
 * within an operation, and `poll-skip`, `nonmonotonic-poll` and `nonmonotonic-send` across a
 * process's operations.
 *
 * Compat mode resets a process's poll position after an empty poll, and its send position when the
 * key is unassigned. Strict mode keeps both. It forgets poll positions when the client crashes or
 * seeks, and it lets an indeterminate send take effect after later ones.
 */
export function checkOrder(
  logs: ReadonlyMap<string, Log>,
  operations: readonly LogOperation[],
  mode: CheckMode,
  findings: LogFindings,
): void {
  const strict = mode === "strict";
  const polledBy = new Map<ProcessId, Positions>();
  const sentBy = new Map<ProcessId, Positions>();
  for (const operation of operations) {
    const { process: client, type, at, sent, polled, assigned } = operation;
    const polls: Positions = polledBy.get(client) ?? new Map();
    const sends: Positions = sentBy.get(client) ?? new Map();
    polledBy.set(client, polls);
    sentBy.set(client, sends);
    if (assigned !== undefined && type !== "fail") {
      retainKeys(polls, assigned);
      if (!strict) retainKeys(sends, assigned);
    }
    if (strict && (operation.losesAssignment || operation.starts !== undefined)) polls.clear();
    for (const [key, messages] of polled) {
      const log = logs.get(key);
      checkInternalOrder(log, key, messages, at, "poll", findings);
      const before = polls.get(key);
      const next = { message: messages[0], at };
      compare(log, key, before, next, ["poll-skip", "nonmonotonic-poll"], findings);
      if (type === "ok" && (messages.length > 0 || !strict))
        polls.set(key, { message: messages.at(-1), at });
    }
    for (const [key, messages] of sent) {
      const log = logs.get(key);
      checkInternalOrder(log, key, messages, at, "send", findings);
      if (type === "fail") continue;
      const next = { message: messages[0], at };
      // Other clients may write to the log between two sends, so a gap in the offsets is not an
      // anomaly.
      compare(log, key, sends.get(key), next, [undefined, "nonmonotonic-send"], findings);
      if (type === "ok" || !strict) sends.set(key, { message: messages.at(-1), at });
    }
  }
}

function retainKeys(positions: Positions, keys: readonly string[]): void {
  const kept = new Set(keys);
  for (const key of positions.keys()) if (!kept.has(key)) positions.delete(key);
}

function checkInternalOrder(
  log: Log | undefined,
  key: string,
  messages: readonly KafkaRecord[],
  at: number,
  kind: "poll" | "send",
  findings: LogFindings,
): void {
  const names = [`int-${kind}-skip`, `int-nonmonotonic-${kind}`] as const;
  for (let index = 1; index < messages.length; index++) {
    const before = { message: messages[index - 1], at };
    compare(log, key, before, { message: messages[index], at }, names, findings);
  }
}

function compare(
  log: Log | undefined,
  key: string,
  before: Observation | undefined,
  next: Observation,
  [skip, nonmonotonic]: readonly [string | undefined, string],
  findings: LogFindings,
): void {
  if (log === undefined || before?.message === undefined || next.message === undefined) return;
  const from = log.indexOf(before.message.identity);
  const to = log.indexOf(next.message.identity);
  if (from === undefined || to === undefined) return;
  const finding = (...gap: Sighting[]): LogFinding => ({
    key,
    operations: before.at === next.at ? [next.at] : [before.at, next.at],
    values: [before.message!.value, next.message!.value],
    offsets: [log.entries[from]!.offset, log.entries[to]!.offset],
    sightings: [
      ...elsewhere(before.message!, log.entries[from]!),
      ...gap,
      ...elsewhere(next.message!, log.entries[to]!),
    ],
  });
  if (to <= from) findings.add(nonmonotonic, finding);
  else if (to > from + 1 && skip !== undefined)
    findings.add(skip, () => ({
      ...finding(log.entries[from + 1]!.values[0]!),
      skipped: log.entries
        .slice(from + 1, Math.min(to, from + 1 + LOG_FINDINGS_SHOWN_MAX))
        .map(({ values }) => values[0]!.value),
    }));
}

/** Returns who put a message at an entry of the log, if its own record has another offset or none. */
function elsewhere({ offset }: KafkaRecord, entry: KafkaLogEntry): readonly Sighting[] {
  return offset === entry.offset ? [] : entry.values.slice(0, 1);
}
