/** Compares the kafka model with a search for logs that explain the whole history. */
import { test } from "vitest";
import type { Verdict } from "../../../../workbench/testing/mod.ts";
import { type Call, type Dice, expectAgreement, type Intent } from "../small_histories.ts";
import { interleave } from "../small_histories.ts";

type Pair = readonly [offset: number, message: number];
type Offsets = Readonly<Record<string, number>>;
type Step = readonly ["send", string, number | Pair] | readonly ["poll", Record<string, Pair[]>?];

/** The offset of each message that is in a log. Messages are unique across keys. */
type Placement = ReadonlyMap<number, number>;

const KEYS = ["a", "b"];

test("kafka is valid exactly if some logs explain every send and poll", () => {
  expectAgreement(
    "kafka",
    (dice) => interleave(dice, logIntents(dice), faultyLog(dice)),
    verdictOf,
  );
});

test("kafka accepts exactly the listings that the commits explain", () => {
  expectAgreement(
    "kafka",
    (dice) => {
      const committed = [-1];
      const others = Array.from({ length: 3 + dice(5) }, () =>
        dice(2) === 0
          ? { f: "commit_offsets", input: { a: dice(4) } }
          : { f: "list_committed_offsets", input: ["a"] },
      );
      const intents = [
        { f: "send", input: [["send", "a", 0]], isLate: true },
        { f: "poll", input: [["poll"]], isLate: true },
        ...others,
      ];
      let polled: Pair[] = [];
      return interleave(dice, intents, ({ f, input }) => {
        if (f === "send") polled = [[0, 0]];
        if (f === "send") return [["send", "a", [0, 0]]];
        if (f === "poll") return [["poll", { a: polled }]];
        if (f === "commit_offsets") committed.push((input as Offsets)["a"]!);
        if (f === "commit_offsets") return input;
        const choices = [committed.at(-1)!, Math.max(...committed), committed.at(-2), dice(5) - 1];
        const offset = choices[dice(4)] ?? -1;
        return offset === -1 ? {} : { a: offset };
      });
    },
    (calls) => calls.every((call) => isListingLegal(call, calls)) && verdictOf(calls),
  );
});

function logIntents(dice: Dice): Intent[] {
  let messages = 0;
  const send = () => ["send", KEYS[Number(dice(4) === 0)]!, messages++];
  const poll = { f: "poll", input: [["poll"]] };
  const choices = [
    () => ({ f: "send", input: [send()] }),
    () => ({ f: "txn", input: dice(2) === 0 ? [send(), send()] : [["poll"], send()] }),
    () => poll,
    () => ({ f: "assign", input: dice(3) === 0 ? ["a"] : KEYS }),
  ];
  const thread = dice(3);
  const late = { thread, isLate: true };
  return [
    ...Array.from({ length: 2 + dice(5) }, () =>
      choices[dice(messages < 3 ? 4 : 2) + (messages < 3 ? 0 : 2)]!(),
    ),
    { f: "crash", input: null, ...late },
    { f: "assign", input: KEYS, ...late },
    ...Array.from({ length: 1 + dice(2) }, () => ({ ...poll, final: true, ...late })),
  ];
}

/** Returns a log server that occasionally misplaces, drops, repeats or invents a message. */
function faultyLog(dice: Dice): (call: Call) => Call["output"] {
  const logs = new Map(KEYS.map((key): [string, Pair[]] => [key, []]));
  const consumers = new Map<number, Record<string, number>>();
  const lies = () => dice(30) === 0;
  const append = (key: string, message: number): Pair => {
    const log = logs.get(key)!;
    const offset = (log.at(-1)?.[0] ?? -1) + 1 + Number(dice(5) === 0);
    if (!lies()) log.push([offset, message]);
    return [lies() ? offset - 1 : offset, message];
  };
  const poll = (next: Record<string, number>, isFinal: boolean) =>
    KEYS.filter((key) => key in next || lies()).map((key): [string, Pair[]] => {
      const from = (next[key] ?? 0) + (lies() ? dice(3) - 1 : 0);
      const all = logs.get(key)!.filter(([offset]) => offset >= from && !lies());
      if (lies()) all.push([(all.at(-1)?.[0] ?? from - 1) + 1, dice(4)]);
      const pairs = all.slice(0, isFinal && !lies() ? Infinity : dice(3));
      if (pairs.length > 0 && key in next) next[key] = pairs.at(-1)![0] + 1;
      return [key, pairs];
    });
  return ({ f, input, process, final }) => {
    if (f === "crash") return null;
    if (f === "assign") {
      const starts = Object.fromEntries(
        (input as string[]).map((key) => [key, Number(dice(8) === 0)]),
      );
      consumers.set(process, { ...starts });
      return dice(4) === 0 ? input : starts;
    }
    if (!consumers.has(process)) consumers.set(process, { a: 0, b: 0 });
    return (input as Step[]).map((step) =>
      step[0] === "send"
        ? ["send", step[1], append(step[1], step[2] as number)]
        : ["poll", Object.fromEntries(poll(consumers.get(process)!, final))],
    );
  };
}

function stepsOf({ f, output }: Call): readonly Step[] {
  return ["send", "poll", "txn"].includes(f) ? (output as Step[]) : [];
}

function sendsOf(call: Call) {
  return stepsOf(call).flatMap((step) => {
    if (step[0] !== "send") return [];
    const [offset, message] = typeof step[2] === "number" ? [undefined, step[2]] : step[2];
    return [{ call, key: step[1], offset, message }];
  });
}

function pollsOf(call: Call): [key: string, pairs: Pair[]][] {
  return stepsOf(call).flatMap((step) => (step[0] === "poll" ? Object.entries(step[1] ?? {}) : []));
}

function messagesOf(call: Call): number[] {
  return pollsOf(call).flatMap(([, pairs]) => pairs.map(([, message]) => message));
}

function verdictOf(calls: readonly Call[]): Verdict {
  const sends = calls.flatMap(sendsOf);
  const polled = calls.flatMap(messagesOf);
  let placements: Placement[] = [new Map()];
  const seen = calls.flatMap(pollsOf).flatMap(([, pairs]) => pairs.map(([offset]) => offset));
  // The message of an indeterminate send may be at any polled offset, after all of them, or absent.
  for (const { call, offset, message } of sends) {
    const anywhere = [...new Set(seen), 100 + message, undefined];
    const choices = { ok: [offset], fail: [undefined], info: anywhere }[call.outcome];
    placements = placements.flatMap((placement) =>
      choices.map((at) => (at === undefined ? placement : new Map(placement).set(message, at))),
    );
  }
  const unread = placements
    .filter((placement) => explains(placement, calls))
    .map((placement) =>
      sends.filter(({ message }) => placement.has(message) && !polled.includes(message)),
    );
  const isFollowedByPoll = ({ call }: { call: Call }) =>
    calls.some(
      (other) =>
        other.outcome === "ok" &&
        stepsOf(other).some(([kind]) => kind === "poll") &&
        other.start > (call.outcome === "ok" ? call.end : call.start),
    );
  if (!hasCausalOrder(calls) || unread.every((some) => some.some(isFollowedByPoll))) return false;
  return (polled.length > 0 && unread.some(({ length }) => length === 0)) || "unknown";
}

function explains(placement: Placement, calls: readonly Call[]): boolean {
  const sends = calls.flatMap(sendsOf).filter(({ message }) => placement.has(message));
  const offsetOf = ({ message }: { message: number }) => placement.get(message)!;
  const polled = calls.flatMap(messagesOf);
  const isAtomic = (call: Call) =>
    new Set(sendsOf(call).map(({ message }) => placement.has(message))).size < 2;
  const isOrdered = sends.every((later, at) =>
    sends.slice(0, at).every((earlier) => {
      if (earlier.key !== later.key) return true;
      if (
        polled.includes(later.message) &&
        !polled.includes(earlier.message) &&
        offsetOf(earlier) < offsetOf(later)
      )
        return false;
      if (
        polled.includes(earlier.message) &&
        !polled.includes(later.message) &&
        offsetOf(later) < offsetOf(earlier)
      )
        return false;
      return earlier.call.process === later.call.process &&
        (offsetOf(earlier) < 100 || earlier.call !== later.call)
        ? offsetOf(earlier) < offsetOf(later)
        : offsetOf(earlier) !== offsetOf(later);
    }),
  );
  const logOf = (key: string): Pair[] =>
    sends
      .filter((send) => send.key === key)
      .map((send): Pair => [offsetOf(send), send.message])
      .toSorted(([a], [b]) => a - b);
  const consumers = Map.groupBy(calls, ({ process }) => process);
  return (
    isOrdered &&
    calls.every(isAtomic) &&
    [...consumers.values()].every((own) => readsInOrder(own, logOf, calls))
  );
}

/** Replays one process. Each poll must return the next messages of the log, without gaps. */
function readsInOrder(
  own: readonly Call[],
  logOf: (key: string) => Pair[],
  calls: readonly Call[],
) {
  let keys: readonly string[] | undefined;
  let next: Record<string, number | undefined> = {};
  for (const call of own) {
    const { f, outcome, input, output } = call;
    if (outcome !== "ok") continue;
    if (f === "crash") [keys, next] = [undefined, {}];
    if (f === "assign") {
      keys = input as string[];
      const starts = Array.isArray(output) ? next : (output as Offsets);
      next = Object.fromEntries(keys.map((key) => [key, starts[key]]));
    }
    for (const [key, pairs] of pollsOf(call).filter(([, { length }]) => length > 0)) {
      const from = next[key] ?? pairs[0]![0];
      const expected = logOf(key).filter(([offset]) => offset >= from);
      if (keys?.includes(key) === false) return false;
      if (String(expected.slice(0, pairs.length)) !== String(pairs)) return false;
      next[key] = pairs.at(-1)![0] + 1;
    }
    if (!call.final || call !== own.at(-1) || messagesOf(call).length > 0) continue;
    const earlier = calls.filter((other) => other.outcome === "ok" && other.end < call.start);
    const isUnread = ({ key, offset }: { key: string; offset: number | undefined }) =>
      keys !== undefined && offset! >= (next[key] ?? Infinity);
    if (earlier.flatMap(sendsOf).some(isUnread)) return false;
  }
  return true;
}

/** Returns whether the operations can be ordered by real time with each send before its polls. */
function hasCausalOrder(left: readonly Call[]): boolean {
  const next = left.find((call) => !left.some((other) => waitsFor(call, other)));
  return next === undefined
    ? left.length === 0
    : hasCausalOrder(left.filter((call) => call !== next));
}

function offsetIn(offsets: Call["output"]): number {
  return (offsets as Offsets)["a"] ?? -1;
}

function isListingLegal(listing: Call, calls: readonly Call[]): boolean {
  if (!isListing(listing)) return true;
  const offset = offsetIn(listing.output);
  const commits = calls.filter(({ f, outcome }) => f === "commit_offsets" && outcome !== "fail");
  const sources = commits.filter(
    ({ input, start }) => offsetIn(input) === offset && start < listing.end,
  );
  const acknowledged = commits.filter(
    ({ outcome, end }) => outcome === "ok" && end < listing.start,
  );
  const isHighest = acknowledged.every(({ input }) => offsetIn(input) <= offset);
  const isLatest = sources.some((source) =>
    acknowledged.every((other) => mayFollow(source, other)),
  );
  const previous = calls.findLast(
    (call) => isListing(call) && call.process === listing.process && call.start < listing.start,
  );
  const before = previous === undefined ? -1 : offsetIn(previous.output);
  const replaced = commits.filter(({ input }) => offsetIn(input) === before);
  const staysUp =
    before <= Math.max(0, offset) ||
    sources.some((source) => replaced.some((other) => mayFollow(source, other)));
  return (sources.length > 0 || offset <= 0) && (isHighest || isLatest) && staysUp;
}

function waitsFor(call: Call, other: Call): boolean {
  return (
    (other.outcome === "ok" && other.end < call.start) ||
    sendsOf(other).some(({ message }) => messagesOf(call).includes(message))
  );
}

function isListing({ f, outcome }: Call): boolean {
  return f === "list_committed_offsets" && outcome === "ok";
}

function mayFollow(source: Call, other: Call): boolean {
  return source.outcome === "info" || source.end > other.start;
}
