/**
 * `hearsay chat log FOLDER`: what a participant has kept on disk, decoded.
 *
 * @module
 */
import { Command, Option } from "commander";
import { readJournal } from "../../apps/chat/core/chat_journal.ts";
import type { ChatEvent } from "../../apps/chat/core/event.ts";
import { labelsOf, participants } from "../../apps/chat/core/participants.ts";
import { searchFor } from "../../apps/chat/core/search.ts";
import { nodeOf } from "../../robots/crdt/lives.ts";
import { printable } from "../../coordinator/ui/terminal/printable.ts";
import { endOnClosedPipe } from "../shared/signals.ts";

/** Such as 2026-03-01 17:05:09, in the time zone of this machine. */
const CLOCK = new Intl.DateTimeFormat("sv", { dateStyle: "short", timeStyle: "medium" });

/** The last day that a Date knows. Whoever writes an event may say anything. */
const DATE_MS_MAX = 8.64e15;

interface Flags {
  readonly search?: string;
  readonly json?: boolean;
}

export function chatLogCommand(): Command {
  return new Command("log")
    .description(
      "Print what a participant has kept on disk, as it came; also while the chat goes on.",
    )
    .argument("<folder>", "where it was kept")
    .addOption(new Option("--search <text>", "only what has this, whatever its case and accents"))
    .addOption(new Option("--json", "print one JSON object a line"))
    .action(perform);
}

function perform(directory: string, { search = "", json = false }: Flags): void {
  endOnClosedPipe();
  const all = participants.begin();
  const found: ChatEvent[] = [];
  const isWanted = searchFor(search);
  for (const event of readJournal(directory)) {
    participants.add(all, event);
    if (search === "" || isWanted(event)) found.push(event);
  }
  const labels = labelsOf(all);
  for (const event of found) {
    const line = json ? JSON.stringify(event) : lineOf(event, labels.get(nodeOf(event.author))!);
    process.stdout.write(`${line}\n`);
  }
}

/** No name has a colon, so nobody can say that somebody has joined. */
function lineOf(event: ChatEvent, label: string): string {
  const time = CLOCK.format(Math.min(event.wallMs, DATE_MS_MAX));
  return printable(`${time}  ${label}${whatOf(event)}`);
}

/** A participant is called by the name that it has now. */
function whatOf(event: ChatEvent): string {
  if (event.kind === "message") return `: ${event.text}`;
  if (event.kind === "left") return " left";
  return event.kind === "joined" ? ` joined as ${event.name}` : ` took the name ${event.name}`;
}
