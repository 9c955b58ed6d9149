/**
 * `hearsay inspect RUN`: decodes and prints the entries of a run's streams.
 *
 * @module
 */
import { RunStore } from "../../robots/redis/run_store.ts";
import { explainError, ignoreOutage } from "../../redis/errors.ts";
import { type Command, Option } from "commander";
import type { RobotId } from "../../lib/ids.ts";
import { secretCodec } from "../../robots/secret/codec.ts";
import { sleep } from "../../lib/platform/deadline.ts";
import { StreamFollower } from "../../robots/redis/stream_follower.ts";
import { groupOf } from "../../robots/redis/robot_groups.ts";
import type { RunName } from "../../robots/redis/keys.ts";
import {
  eventRecord,
  inboxRecord,
  quarantineRecord,
  type StreamRecord,
} from "./inspect_records.ts";
import { describeRecord } from "./inspect_text.ts";
import { checkRobotOrGroup } from "../../coordinator/nemesis/change_faults.ts";
import { commandOnRun, type OpenRun, type JsonRunFlags, withRun } from "./open_run.ts";
import { exitOnClosedPipe } from "../shared/signals.ts";
import { compareIds, newestEntries, newestId } from "../../robots/redis/scan_stream.ts";
import type { StreamEntry } from "../../robots/transport/stream_entry.ts";
import { robotId, integerInRange } from "../shared/values.ts";
import { printNotice } from "../../ui/terminal/wrap.ts";
import { printable, printableJson } from "../../ui/terminal/printable.ts";
import { hasWords } from "../../robots/protocols/choice.ts";

const STREAMS = ["events", "quarantine", "inbox", "all"] as const;

/** Upper limit of `--count`, equal to the maximum length of the event stream. */
const COUNT_MAX = 100_000;

/** Interval at which `--follow` looks for the inboxes of new robots. */
const DISCOVERY_INTERVAL_MS = 250;

interface Flags extends JsonRunFlags {
  readonly stream: (typeof STREAMS)[number];
  readonly robot?: RobotId;
  readonly count: number;
  readonly follow?: boolean;
}

interface Source {
  readonly key: string;
  readonly record: (entry: StreamEntry) => StreamRecord;
}

export function inspectCommand(): Command {
  return commandOnRun(
    "inspect",
    "Print the contents of a run's Redis streams: events, quarantined messages and robot inboxes.",
  )
    .addOption(
      new Option("--stream <name>", "stream to print").choices([...STREAMS]).default("all"),
    )
    .addOption(
      new Option("--robot <name>", "only print entries for this robot or group").argParser(robotId),
    )
    .addOption(
      new Option("--count <n>", "number of recent entries to print per stream")
        .argParser(integerInRange(0, COUNT_MAX))
        .default(20),
    )
    .addOption(new Option("--follow", "keep printing new entries until you press Ctrl-C"))
    .addOption(new Option("--json", "print one JSON object per line"))
    .addHelpText(
      "after",
      `
Examples:
  hearsay inspect demo
  hearsay inspect demo --stream inbox --robot r3 --follow
  hearsay inspect demo --stream quarantine
  hearsay inspect demo --stream events --count 100000 --json |
    jq -c 'select(.event.kind == "lost")'

An inbox keeps its latest messages. A group's inbox keeps no history, so
use --follow there. Only the first messages of each of its batches are shown,
unless you use --json or select a recipient with --robot.
The words of a hidden secret are never printed.`,
    )
    .action(perform);
}

async function perform(run: RunName, flags: Flags): Promise<void> {
  exitOnClosedPipe();
  await withRun(run, flags, async (open) => {
    if (flags.robot !== undefined) {
      await checkRobotOrGroup(open.store, flags.robot, `cannot inspect ${flags.robot}`);
      noteGroupEvents(open, flags.robot, flags);
    }
    // Record the stream positions first, so that entries added while printing are not missed.
    const after = new Map<string, string>();
    const sources = await sourcesOf(open, flags);
    for (const { key } of sources) after.set(key, await newestId(open.store.redis, key));
    await printNewestEntries(open, sources, after, flags);
    if (flags.follow) await follow(open, after, flags);
  });
}

function noteGroupEvents({ description }: OpenRun, robot: RobotId, { stream }: Flags): void {
  const group = groupOf(description.config, robot);
  if (group === robot || (stream !== "all" && stream !== "events")) return;
  printNotice(`including the events of group ${group}, which reports for ${robot}`);
}

async function sourcesOf({ store, description }: OpenRun, flags: Flags): Promise<Source[]> {
  const { keys } = store;
  const isSelected = (name: Flags["stream"]): boolean =>
    flags.stream === "all" || flags.stream === name;
  const sources: Source[] = [];
  if (isSelected("events"))
    sources.push({
      key: keys.events,
      record: (entry) => eventRecord(entry, hasWords(description.config)),
    });
  if (isSelected("quarantine")) sources.push({ key: keys.quarantine, record: quarantineRecord });
  if (isSelected("inbox")) {
    const codec = secretCodec(description.config.secret.wordCount);
    // Another run with this name may have a hidden secret even if this one does not.
    const isHidden = (entry: StreamEntry): boolean =>
      description.config.isSecretHidden === true || !entry.isOfRun(store.id);
    for (const robot of flags.robot === undefined
      ? await store.roster.slots()
      : [groupOf(description.config, flags.robot)]) {
      const record = (entry: StreamEntry): StreamRecord =>
        inboxRecord(robot, entry, codec, isHidden(entry));
      sources.push({ key: keys.inbox(robot, description.config), record });
    }
  }
  return sources;
}

/** Prints the newest entries of all streams in order, except those that `--follow` will print. */
async function printNewestEntries(
  open: OpenRun,
  sources: readonly Source[],
  lastIds: ReadonlyMap<string, string>,
  flags: Flags,
): Promise<void> {
  if (flags.count === 0) return;
  const records: StreamRecord[] = [];
  for (const { key, record } of sources) {
    const matches = (entry: StreamEntry): boolean =>
      (!flags.follow || compareIds(entry.id, lastIds.get(key)!) <= 0) &&
      matchesFilter(open, record(entry), flags);
    const entries = await newestEntries(open.store.redis, key, flags.count, matches);
    records.push(...entries.map(record));
  }
  for (const record of records.sort((a, b) => compareIds(a.id, b.id))) printRecord(record, flags);
}

/** Prints new entries until SIGINT or SIGTERM. */
async function follow(open: OpenRun, after: Map<string, string>, flags: Flags): Promise<void> {
  const sources = new Map<string, Source>();
  const follower = new StreamFollower(open.redis.url, (key, entry) => {
    const record = sources.get(key)!.record(entry);
    if (matchesFilter(open, record, flags)) printRecord(record, flags);
  });
  const stopping = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => stopping.abort());
  let reported: string | undefined;
  const warnOfOutage = (error: unknown): undefined => {
    ignoreOutage(error);
    const problem = explainError(error);
    if (problem !== reported) printNotice(`warning: ${problem}; retrying`);
    reported = problem;
  };
  while (!stopping.signal.aborted) {
    const store = new RunStore(open.store.redis, open.store.run);
    const description = await store.describe().catch(warnOfOutage);
    if (description !== undefined) reported = undefined;
    // A later attempt has its own ID, by which its messages are recognized.
    const latest = description ? { ...open, store, description } : open;
    // If Redis is temporarily unavailable, keep following the known streams.
    for (const source of (await sourcesOf(latest, flags).catch(ignoreOutage)) ?? []) {
      sources.set(source.key, source);
      // If a robot has just joined, read its inbox from the first entry.
      follower.add(source.key, after.get(source.key) ?? "0-0");
    }
    await sleep(DISCOVERY_INTERVAL_MS);
  }
  await follower.close();
}

function matchesFilter({ description }: OpenRun, record: StreamRecord, { robot }: Flags): boolean {
  if (robot === undefined || record.robot === robot) return true;
  if (record.stream === "events") return record.robot === groupOf(description.config, robot);
  return record.stream === "inbox" && record.to?.split(" ").includes(robot) === true;
}

function printRecord(record: StreamRecord, flags: Flags): void {
  const lines = flags.json
    ? [printableJson(record)]
    : describeRecord(record, flags.robot).map(printable);
  process.stdout.write(`${lines.join("\n")}\n`);
}
