/**
 * `hearsay chat log DIRECTORY`: prints a participant's stored events.
 *
 * @module
 */
import { Command, Option } from "commander";
import { byAuthor, countMissing, findGaps } from "../../apps/chat/core/authors.ts";
import { readRecords } from "../../apps/chat/core/chat_journal.ts";
import type { ChatEvent } from "../../apps/chat/core/event.ts";
import { type NameBinding, NameBindings } from "../../apps/chat/core/name_bindings.ts";
import { createLabeler, labelsOf, participants } from "../../apps/chat/core/participants.ts";
import { searchFor } from "../../apps/chat/core/search.ts";
import { completenessText } from "../../apps/chat/screen.ts";
import { nodeOf } from "../../lib/generation_name.ts";
import { printable } from "../../ui/terminal/printable.ts";
import { exitOnClosedPipe } from "../shared/signals.ts";
import { printNotice } from "../../ui/terminal/wrap.ts";

/** Formatter for local timestamps, such as `2026-03-01 17:05:09`. */
const TIME_FORMAT = new Intl.DateTimeFormat("sv", { dateStyle: "short", timeStyle: "medium" });

/**
 * Largest timestamp that `Date` supports. Event timestamps come from untrusted peers, so they are
 * clamped to this value.
 */
const DATE_MS_MAX = 8.64e15;

interface Flags {
  readonly search?: string;
  readonly json?: boolean;
}

export function chatLogCommand(): Command {
  return new Command("log")
    .description(
      "Print the saved chat messages in the order they were received. You can run this command while the chat is open.",
    )
    .argument(
      "<directory>",
      "directory containing the chat history (the path passed to 'hearsay chat --data-dir')",
    )
    .addOption(
      new Option(
        "--search <text>",
        "show only entries that contain this text, ignoring case and accents",
      ),
    )
    .addOption(new Option("--json", "print one JSON object per line"))
    .summary("Print the saved messages")
    .addHelpText(
      "after",
      "\nExamples:\n  hearsay chat log alice-data\n  hearsay chat log alice-data --search lunch --json",
    )
    .action(printLog);
}

function printLog(directory: string, { search = "", json = false }: Flags): void {
  exitOnClosedPipe();
  const all = participants.create();
  const authors = byAuthor.create();
  const found: ChatEvent[] = [];
  const matches = searchFor(search);
  const bindings: NameBinding[] = [];
  for (const record of readRecords(directory)) {
    if (record.kind === "binding") {
      bindings.push(record);
      continue;
    }
    participants.add(all, record);
    byAuthor.add(authors, record);
    if (search === "" || matches(record)) found.push(record);
  }
  const labels = labelsOf(all, createLabeler(all, new NameBindings(bindings).owners));
  for (const event of found) {
    const line = json
      ? JSON.stringify(event)
      : formatLogLine(event, labels.get(nodeOf(event.author))!);
    process.stdout.write(`${line}\n`);
  }
  const missing = countMissing(findGaps(authors));
  const uncertainty = "saved history is not compared with peers";
  printNotice(completenessText({ missing, uncertainty, isStable: false }));
}

/**
 * Formats an event as one line. Names cannot contain a colon, so a chat message can never be
 * mistaken for a "joined" notice.
 */
function formatLogLine(event: ChatEvent, label: string): string {
  const time = TIME_FORMAT.format(Math.min(event.wallMs, DATE_MS_MAX));
  return printable(`${time}  ${label}${describeEvent(event)}`);
}

/** Returns the part of a log line that follows the participant's name. */
function describeEvent(event: ChatEvent): string {
  if (event.kind === "message") return `: ${event.text}`;
  if (event.kind === "left") return " left";
  return event.kind === "joined" ? ` joined as ${event.name}` : ` is now known as ${event.name}`;
}
