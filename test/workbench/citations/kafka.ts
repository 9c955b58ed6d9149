/**
 * The clauses of explanations of logs.
 *
 * @module
 */
import type { Json } from "../../../workbench/checkers/history.ts";
import {
  ACTOR,
  type Audit,
  type Call,
  parse,
  parseAll,
  shows,
  VALUE as V,
  VALUES,
} from "./audit.ts";

type Entry = readonly [offset: number | undefined, message: Json];
type Step = readonly [f: string, subject?: string | Record<string, Entry[]>, sent?: Entry | number];

const N = String.raw`(-?\d+)`;
const BY = String.raw`\(${ACTOR}\)`;

const stepsOf = ({ f, value }: Call): Step[] =>
  ["send", "poll", "txn"].includes(f) ? (value as unknown as Step[]) : [];
const has = (entries: Entry[], v: string, offset?: string): boolean =>
  entries.some(([at, m]) => shows(v, m) && (offset === undefined || at === Number(offset)));

export function auditKafka(audit: Audit): string | undefined {
  const { calls } = audit;
  let key = "";
  const sent = (call: Call, name = key): Entry[] =>
    stepsOf(call).flatMap(([f, k, m]) =>
      f === "send" && k === name ? [typeof m === "object" ? m : [undefined, m!]] : [],
    );
  const polled = (call: Call, name = key): Entry[] =>
    stepsOf(call).flatMap(([f, byKey]) =>
      f === "poll" && typeof byKey === "object" ? (byKey?.[name] ?? []) : [],
    );
  const isPolled = (v: string): boolean => calls.some((c) => c.type === "ok" && has(polled(c), v));
  const saw = (call: Call, v: string, offset: string): boolean =>
    has([...sent(call), ...polled(call)], v, offset);
  const logOf = (): Entry[] => calls.flatMap((c) => [...sent(c), ...polled(c)]);
  const isSeen = (v: string, offset: string) => audit.find((c) => saw(c, v, offset));

  /** Tests that a client went from one message straight to another. An offset may be left open. */
  const went = (
    scope: string,
    name: string,
    [a = "", from]: (string | undefined)[],
    [b = "", to]: (string | undefined)[],
  ) => {
    const entriesOf = scope.includes("send") ? sent : polled;
    return audit.actor(name, (call) => {
      const own = entriesOf(call);
      if (scope.startsWith("one"))
        return own.some(
          (entry, at) => has([entry], a, from) && has(own.slice(at + 1, at + 2), b, to),
        );
      return (
        has(own.slice(0, 1), b, to) &&
        audit.find(
          (c) =>
            c.process === call.process &&
            c.end < call.start &&
            has(entriesOf(c).slice(-1), a, from),
        )
      );
    });
  };
  const SCOPE = "(one (?:poll|send)|consecutive (?:poll|send)s by one process) went from message";
  const FAULT = `(?: and skipped ${VALUES}|, so the offset did not increase) ${BY}`;
  const isFault = (from: string, to: string, skipped?: string): boolean => {
    if (skipped === undefined) return Number(to) <= Number(from);
    const isBetween = (entries: Entry[], v: Json) =>
      entries.some(([at = NaN, m]) => m === v && at > Number(from) && at < Number(to));
    const all = parseAll(skipped);
    const log = logOf();
    return (
      all.every((v) => isBetween(log, v)) &&
      audit.find((c) => isBetween([...sent(c), ...polled(c)], all[0]!)) !== undefined
    );
  };
  return audit.firstFault([
    [`key ${V}`, (name) => (key = parse(name) as string)],
    [
      `${ACTOR} saw ${V} at offset ${N}`,
      (name, v, offset) => audit.actor(name, (c) => saw(c, v, offset)),
    ],
    [
      `message ${V} at offset ${N} was sent ${BY} but never polled, although polls reached offset ${N} ${BY}`,
      (v, offset, sender, reached, reader) =>
        !isPolled(v) &&
        Number(offset) <= Number(reached) &&
        audit.actor(sender, (c) => c.type !== "fail" && has(sent(c), v, offset)) &&
        audit.actor(reader, (c) => polled(c).some(([at = NaN]) => at >= Number(reached))),
    ],
    [
      `acknowledged but never polled: ${VALUES}; the first was sent by ${ACTOR}`,
      (values, name) =>
        values
          .split(", ")
          .every((v) => !isPolled(v) && audit.find((c) => c.type === "ok" && has(sent(c), v))) &&
        audit.actor(name, (c) => has(sent(c), values.split(", ")[0]!)),
    ],
    [
      `offset ${N} has conflicting messages: ${VALUES}`,
      (offset, values) =>
        values.split(", ").every((v, at) => (at < 2 ? isSeen(v, offset) : has(logOf(), v, offset))),
    ],
    [
      `message ${V} appears at multiple offsets: ${VALUES}`,
      (v, offsets) =>
        offsets
          .split(", ")
          .every((offset, at) => (at === 0 ? isSeen(v, offset) : has(logOf(), v, offset))),
    ],
    [
      `message ${V} was polled ${BY}, but its send failed ${BY}`,
      (v, reader, sender) =>
        audit.actor(reader, (c) => has(polled(c), v)) &&
        audit.actor(sender, (c) => c.type === "fail" && has(sent(c), v)),
    ],
    [
      `message ${V} was polled ${BY} but never sent`,
      (v, reader) =>
        audit.actor(reader, (c) => has(polled(c), v)) && !calls.some((c) => has(sent(c), v)),
    ],
    [
      `message ${V} was polled by the operation that sent it ${BY}`,
      (v, name) => audit.actor(name, (c) => has(polled(c), v) && has(sent(c), v)),
    ],
    [
      `${SCOPE} ${V} at offset ${N} to ${V} at ${N}${FAULT}`,
      (scope, a, from, b, to, skipped, name) =>
        went(scope, name, [a, from], [b, to]) && isFault(from, to, skipped),
    ],
    [
      String.raw`${SCOPE} ${V} to ${V} \(which the log has at offsets ${N} and ${N}\)${FAULT}`,
      (scope, a, b, from, to, skipped, name) =>
        went(scope, name, [a], [b]) &&
        isSeen(a, from) &&
        isSeen(b, to) &&
        isFault(from, to, skipped),
    ],
    ["cyclic information flow", () => true],
    [
      `message ${V} was polled ${BY} before its send began ${BY}`,
      (v, reader, sender) =>
        audit.actor(
          reader,
          (poll) =>
            has(polled(poll), v) &&
            audit.actor(sender, (c) => has(sent(c), v) && poll.end < c.start),
        ),
    ],
    [
      `${ACTOR} sent ${V} to key ${V}, which ${ACTOR} polled`,
      (sender, v, name, reader) =>
        audit.actor(sender, (c) => has(sent(c, parse(name) as string), v)) &&
        audit.actor(reader, (c) => has(polled(c, parse(name) as string), v)),
    ],
    [
      `${ACTOR} completed before ${ACTOR} began`,
      (a, b) => audit.actor(a)!.end < audit.actor(b)!.start,
    ],
  ]);
}
