/**
 * Benchmarks chat moderation and storage. The baseline for moderation is a direct call to the
 * word-matching library, and the baseline for storage is a JSON Lines file with 100,000 messages.
 *
 * @module
 */
import {
  appendFileSync,
  closeSync,
  fdatasyncSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
} from "node:fs";
import { join } from "node:path";
import { englishDataset, englishRecommendedTransformers, RegExpMatcher } from "obscenity";
import { ChatJournal, readJournal } from "../apps/chat/core/chat_journal.ts";
import { Conversation } from "../apps/chat/core/conversation.ts";
import { type ChatEvent, type Message, readEvent } from "../apps/chat/core/event.ts";
import { Moderator } from "../apps/chat/core/moderation/moderator.ts";
import { searchFor } from "../apps/chat/core/search.ts";
import { atLeast, atMost, type BenchContext, type Benchmark, type Row } from "./benchmark.ts";
import { interleave, ratio } from "./rounds.ts";
import { median, quantile, range } from "../tools/statistics.ts";
import { cpuMs, inThousands, perSecond, wallMs } from "./timing.ts";

const MESSAGE_COUNT = 100_000;

/**
 * Number of concurrent writers. Each waits until its message is on disk before appending the next.
 */
const WRITER_COUNT = 100;

/** Number of lines the baseline writes, with one fsync per line. */
const BASELINE_LINE_COUNT = 200;

const AUTHORS = ["ann", "bob", "carol", "dave"];

const TEXTS = [
  "has anyone seen the new release?",
  "ok",
  "It looks good to me, thanks! I shall try it on the train to Scunthorpe tomorrow morning.",
  "Привет, как дела?",
  "see you at 7:45 👋🏽",
  "what a load of sh1t that was",
  "¿Alguien tiene un minuto para mirar esto? No encuentro el error en la última versión.",
];

const RARE = "needle";

export const chat: Benchmark = {
  name: "chat",
  description: "moderation, storage and rewind for a chat with 100,000 messages",
  async run(context) {
    return [await moderation(context), ...(await storage(context))];
  },
};

async function moderation({ quick, progress }: BenchContext): Promise<Row> {
  progress("moderation");
  const moderator = new Moderator();
  const library = new RegExpMatcher({
    ...englishDataset.build(),
    ...englishRecommendedTransformers,
  });
  const count = quick ? 2000 : 20_000;
  const { ours, bare } = await interleave(quick ? 1 : 7, {
    ours: () => perSecond(count, cpuMs, () => forEachText(count, (text) => moderator.check(text))),
    bare: () =>
      perSecond(count, cpuMs, () => forEachText(count, (text) => library.getAllMatches(text))),
  });
  return {
    label: "messages moderated per core",
    ours: inThousands(ours),
    baseline: `${inThousands(bare)} bare matcher`,
    value: median(ours) / 1000,
    range: range(ours.map((rate) => rate / 1000)),
    unit: "thousand/s",
    target: atLeast(5),
  };
}

async function storage({ quick, progress }: BenchContext): Promise<Row[]> {
  // Avoid /tmp, which may be an in-memory file system and would hide the cost of disk writes.
  const directory = mkdtempSync(join(import.meta.dirname, "bench-chat-"));
  const lines = join(directory, "lines");
  const events = Array.from({ length: MESSAGE_COUNT }, (_, i) => messageOf(i));
  try {
    const rounds = quick ? 1 : 5;
    progress("acknowledged messages");
    const appended = await interleave(rounds, {
      ours: () =>
        perSecond(MESSAGE_COUNT, wallMs, () => appendAll(join(directory, "journal"), events)),
      lines: () =>
        perSecond(BASELINE_LINE_COUNT, wallMs, () =>
          writeLines(lines, events.slice(0, BASELINE_LINE_COUNT), 1),
        ),
    });
    writeLines(lines, events, MESSAGE_COUNT);
    progress("start");
    const started = await interleave(rounds, {
      ours: () => measureCpuMs(() => start(readJournal(join(directory, "journal")))),
      lines: () => measureCpuMs(() => start(readLines(lines))),
    });
    progress("search");
    const found = await interleave(rounds, {
      ours: () => measureCpuMs(() => search(readJournal(join(directory, "journal")))),
      lines: () => measureCpuMs(() => search(readLines(lines))),
    });
    progress("rewind");
    return [
      {
        label: `acknowledged, ${WRITER_COUNT} writers`,
        ours: inThousands(appended.ours),
        baseline: `${inThousands(appended.lines)} JSON Lines, one fsync each`,
        ...ratio(appended.ours, appended.lines),
      },
      timeRow(`startup with ${MESSAGE_COUNT} messages`, started, "JSON Lines"),
      timeRow(`search of ${MESSAGE_COUNT} messages on disk`, found, "JSON Lines"),
      measureRewind(events, quick ? 20 : 200),
    ];
  } finally {
    rmSync(directory, { recursive: true });
  }
}

async function appendAll(directory: string, events: readonly ChatEvent[]): Promise<void> {
  rmSync(directory, { recursive: true, force: true });
  const journal = await ChatJournal.open(directory);
  let next = 0;
  const write = async (): Promise<void> => {
    while (next < events.length) {
      journal.append(events[next++]!);
      await journal.flush();
    }
  };
  await Promise.all(Array.from({ length: WRITER_COUNT }, write));
  await journal.close();
}

function start(events: Iterable<ChatEvent>): void {
  const conversation = new Conversation();
  for (const event of events) conversation.receive(event, 0);
  expectCount(conversation.events.length, MESSAGE_COUNT);
}

function search(events: Iterable<ChatEvent>): void {
  const isFound = searchFor(RARE);
  let count = 0;
  for (const event of events) if (isFound(event)) count++;
  expectCount(count, 1);
}

/** Measures how long it takes to rebuild the chat's state as of an arbitrary earlier message. */
function measureRewind(events: readonly ChatEvent[], count: number): Row {
  const conversation = new Conversation();
  for (const event of events) conversation.receive(event, 0);
  const times = Array.from({ length: count }, (_, i) => {
    const startMs = wallMs();
    conversation.at((i * 7919) % MESSAGE_COUNT);
    return wallMs() - startMs;
  });
  return {
    label: "rewind to any message, p99",
    ours: `${quantile(times, 0.99).toFixed(1)} ms`,
    baseline: `${median(times).toFixed(1)} ms p50`,
    value: quantile(times, 0.99),
    unit: "ms",
    target: atMost(100),
  };
}

function timeRow(
  label: string,
  { ours, lines }: { ours: readonly number[]; lines: readonly number[] },
  baseline: string,
): Row {
  return {
    label,
    ours: `${median(ours).toFixed(0)} ms`,
    baseline: `${median(lines).toFixed(0)} ms ${baseline}`,
    ...ratio(ours, lines),
  };
}

function messageOf(i: number): Message {
  const author = AUTHORS[i % AUTHORS.length]!;
  const seq = Math.floor(i / AUTHORS.length) + 1;
  const seen =
    i === 0
      ? {}
      : { [AUTHORS[(i - 1) % AUTHORS.length]!]: Math.floor((i - 1) / AUTHORS.length) + 1 };
  const text = i === MESSAGE_COUNT / 2 ? `a ${RARE}` : `${TEXTS[i % TEXTS.length]} ${i}`;
  const signature = "s".repeat(86);
  return { kind: "message", author, seq, seen, orderMs: i + 1, wallMs: i + 1, signature, text };
}

function forEachText(count: number, action: (text: string) => void): void {
  for (let i = 0; i < count; i++) action(`${TEXTS[i % TEXTS.length]} ${i}`);
}

/** Writes events as JSON Lines, with one fsync per `batchSize` lines. */
function writeLines(path: string, events: readonly ChatEvent[], batchSize: number): void {
  const file = openSync(path, "w");
  for (let i = 0; i < events.length; i += batchSize) {
    const lines = events.slice(i, i + batchSize).map((event) => `${JSON.stringify(event)}\n`);
    appendFileSync(file, lines.join(""));
    fdatasyncSync(file);
  }
  closeSync(file);
}

function* readLines(path: string): Generator<ChatEvent> {
  for (const line of readFileSync(path, "utf8").split("\n").slice(0, -1))
    yield readEvent(JSON.parse(line))!;
}

function expectCount(actual: number, expected: number): void {
  if (actual !== expected) throw new Error(`expected ${expected} messages, got ${actual}`);
}

/** Returns the CPU time of `action` in milliseconds. */
function measureCpuMs(action: () => void): number {
  const startMs = cpuMs();
  action();
  return cpuMs() - startMs;
}
