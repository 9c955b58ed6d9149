/**
 * Formats stream records as text.
 *
 * @module
 */
import { pluralize, ranges } from "../../lib/format.ts";
import { hexdump, showValue } from "../../ui/terminal/printable.ts";
import type { PlainEvent, PlainMessage, StreamRecord } from "./inspect_records.ts";
import { describeShown } from "../../lib/events.ts";
import { describeObservedRound } from "../../lib/gossip/observed_event.ts";

const WORDS_MAX = 12;

/** A membership table in `data` can fill dozens of screens. `--json` prints all of it. */
const DATA_CHARACTERS_MAX = 1024;

/** Maximum number of valid messages to show from an entry of a group, which can have hundreds. */
const GROUP_MESSAGES_MAX = 2;

/** Maximum number of bytes to show from an invalid message. This is four lines of a hex dump. */
const HEX_DUMP_BYTES_MAX = 64;

/**
 * Formats a stream record as lines of text. The first line contains the time, the stream name and
 * the robot name. The caller must escape the lines before printing them.
 *
 * @param robot The recipient whose messages to show from an entry of a group.
 */
export function describeRecord(record: StreamRecord, robot = ""): string[] {
  const { id, stream } = record;
  const head = `${formatTime(record.atMs)}  ${stream.padEnd(10)}  ${record.robot}`;
  if (record.stream === "events") {
    return [`${head}  ${record.event === null ? "invalid event" : describeEvent(record.event)}`];
  }
  if (record.stream === "quarantine") {
    const evidence = Buffer.from(record.evidence, "base64");
    const size = evidence.length === 0 ? "" : `, ${evidence.length} bytes`;
    const details = `entry ${id}, source ${record.source}${size}`;
    return [`${head}  ${record.reason}  (${details})`, ...dump(record.evidence)];
  }
  const { from, to, text, kinds, ids, messages } = record;
  const recipients = to?.split(" ");
  const isSelected = recipients?.includes(robot)
    ? (i: number) => recipients[i] === robot
    : (i: number) => recipients === undefined || i < GROUP_MESSAGES_MAX;
  const shown = messages.filter(({ problem }, i) => problem !== undefined || isSelected(i));
  const names = recipients?.filter((_, i) => isSelected(i)) ?? [];
  const omitted = (recipients?.length ?? 0) - names.length;
  const more = omitted > 0 ? ` and ${omitted} more` : "";
  const fields =
    to === undefined
      ? { from, ...(text && { text }), kinds, ids }
      : { from, ...(text && { text }), to: names.join(" ") + more };
  const details = Object.entries(fields).map(([name, value]) => `${name} ${value || "-"}`);
  const lines = shown.flatMap(describeMessage).map((line) => `    ${line}`);
  return [`${head}  ${details.join("  ")}  (entry ${id})`, ...lines];
}

function describeMessage(message: PlainMessage): string[] {
  if (message.problem !== undefined)
    return [`invalid message: ${message.problem}`, ...dump(message.evidence)];
  const { id, generation, seq, lamport, wantsUpdate, offersUpdate, summary, update } = message;
  const flags = [wantsUpdate && "wants an update", offersUpdate && "offers an update"];
  const lines = [
    [
      id,
      message.name ?? "",
      `generation ${generation}`,
      `seq ${seq}`,
      `lamport ${lamport}`,
      ...flags,
    ]
      .filter(Boolean)
      .join("  "),
  ];
  if (message.indexes !== undefined) lines.push(`  indexes  ${ranges(message.indexes) || "none"}`);
  if (message.data !== undefined) {
    const cut = message.data.length > DATA_CHARACTERS_MAX ? "… (--json prints all)" : "";
    lines.push(`  data     ${message.data.slice(0, DATA_CHARACTERS_MAX)}${cut}`);
  }
  if (summary !== undefined) {
    const known = summary.count === 0 ? "" : `: ${ranges(summary.known)}`;
    lines.push(`  summary  ${summary.count} of ${summary.wordCount} words known${known}`);
  }
  if (update !== undefined) {
    const words = update
      .slice(0, WORDS_MAX)
      .map(
        (word) => `${word.index} ${"text" in word || "hex" in word ? showValue(word) : "(hidden)"}`,
      );
    if (update.length > WORDS_MAX) words.push(`… ${update.length - WORDS_MAX} more`);
    lines.push(`  update   ${pluralize(update.length, "word")}: ${words.join(", ")}`);
  }
  return lines;
}

function describeEvent(event: PlainEvent): string {
  const { kind, robot: _, atMs: __, passages: ___, knownWords: ____, ...details } = event;
  const { violation, file, known, total, learned, observation, appearances, ...rest } = details;
  const parts = [kind.padEnd(8)];
  for (const [name, value] of Object.entries(rest)) parts.push(`${name} ${String(value)}`);
  if (observation) parts.push(describeObservedRound(observation.row));
  if (observation?.violation) parts.push(`violation ${observation.violation}`);
  if (appearances) parts.push(describeShown(appearances));
  if (learned?.length) parts.push(`learned ${ranges(learned)}`);
  if (total) parts.push(`known ${known ?? 0} of ${total}`);
  if (violation) {
    const { what, index, knownValue, givenValue, messageId } = violation;
    // Words are never empty, so an empty value means that the robot has hidden it.
    const isHidden = "text" in knownValue && knownValue.text === "";
    const values = isHidden
      ? "(hidden)"
      : `known ${showValue(knownValue)} given ${showValue(givenValue)}`;
    parts.push(`${what ?? ""}: word ${index ?? 0} ${values} by ${messageId}`);
  }
  if (file)
    parts.push(
      `file ${file.path ?? ""} bytes ${file.bytes}${file.sha256 ? ` sha256 ${file.sha256}` : ""}`,
    );
  return parts.join("  ");
}

function dump(evidence: string): string[] {
  return hexdump(Buffer.from(evidence, "base64"), HEX_DUMP_BYTES_MAX).map((line) => `    ${line}`);
}

/** Formats a Redis timestamp in the local time zone. */
function formatTime(atMs: number): string {
  const time = new Date(atMs);
  const local = new Date(atMs - time.getTimezoneOffset() * 60_000);
  return local.toISOString().slice(11, 23);
}
