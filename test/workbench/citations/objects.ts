/**
 * The clauses of explanations of sets, counters, IDs, echoes and registers.
 *
 * @module
 */
import type { Json } from "../../../workbench/checkers/history.ts";
import { ACTOR, type Audit, type Call, parse, shows, VALUE as V, VALUES } from "./audit.ts";

const isRead = ({ f, type }: Call): boolean => f === "read" && type === "ok";

export function auditSet(audit: Audit): string | undefined {
  const { calls } = audit;
  const element = JSON.stringify(audit.anomaly.value);
  const copiesIn = ({ value }: Call): number =>
    (value as Json[]).filter((v) => shows(element, v)).length;
  const has = (call: Call): boolean => isRead(call) && copiesIn(call) > 0;
  const lacks = (call: Call): boolean => isRead(call) && copiesIn(call) === 0;
  const adds = (call: Call): boolean => call.f !== "read" && shows(element, call.input);
  const confirms = (call: Call): boolean => has(call) || (adds(call) && call.type === "ok");
  const attemptsBefore = (read: Call): Call[] => calls.filter((c) => adds(c) && c.start < read.end);
  const finals = calls.filter((call) => call.isFinal && isRead(call));
  const faults: Record<string, (read: Call) => unknown> = {
    "contains it more than once": (read) => copiesIn(read) > 1,
    "contains it, but no add had been invoked": (read) =>
      has(read) && attemptsBefore(read).length === 0,
    "contains it, but every attempt to add it failed": (read) =>
      has(read) && audit.find(adds) && attemptsBefore(read).every(({ type }) => type === "fail"),
    "lacks it, although the same process read it earlier": (read) =>
      lacks(read) && audit.find((c) => has(c) && c.process === read.process && c.end < read.start),
    "is a final read and lacks it, although it was already acknowledged or read": (read) =>
      read.isFinal && lacks(read) && audit.find((c) => confirms(c) && c.end < read.start),
    "is a final read and lacks it, although another final read contains it": (read) =>
      read.isFinal && lacks(read) && audit.find((c) => c.isFinal && has(c)),
  };
  return audit.firstFault([
    [
      `${V} was (first read by|acknowledged to) ${ACTOR}, (?:never read|last read by ${ACTOR}), and is missing from the read by ${ACTOR}`,
      (v, how, first, last, reader) => {
        const known = audit.actor(
          first,
          (c) => confirms(c) && has(c) === (how === "first read by"),
        );
        const isLast = (call: Call): boolean =>
          has(call) && !calls.some((c) => has(c) && c.start > call.start);
        return (
          v === element &&
          known &&
          audit.actor(reader, (c) => lacks(c) && c.start > known.end) &&
          (last === undefined ? !calls.some(has) : audit.actor(last, isLast))
        );
      },
    ],
    ["missing from all final reads", () => finals.every(lacks)],
    [
      String.raw`missing from (\d+) of (\d+) final reads: process(?:es)? ${VALUES}`,
      (count, total, clients) =>
        finals.filter(lacks).length === Number(count) &&
        finals.length === Number(total) &&
        clients.split(", ").every((p) => finals.some((c) => lacks(c) && c.process === Number(p))),
    ],
    [
      `${V}: the read by ${ACTOR} (.*)`,
      (v, reader, fault) =>
        v === element && audit.actor(reader, (c) => isRead(c) && faults[fault]?.(c)),
    ],
    [
      `${V} was confirmed to ${ACTOR}, but no successful read began after that, so it was not checked`,
      (v, name) =>
        v === element &&
        audit.actor(
          name,
          (known) => confirms(known) && !calls.some((c) => isRead(c) && c.start > known.end),
        ),
    ],
    [
      `the final read by ${ACTOR} did not succeed, so convergence was not checked on its node`,
      (name) => audit.actor(name, (c) => c.isFinal && c.type !== "ok"),
    ],
  ]);
}

export function auditCounter(audit: Audit): string | undefined {
  /** Lists the sums that a read may return. Only a final read must include the earlier adds. */
  const sumsFor = (read: Call): Set<number> => {
    let sums = new Set([0]);
    for (const { f, type, input, start, end } of audit.calls) {
      if (f !== "add" || type === "fail" || start > read.end) continue;
      const added = new Set([...sums].map((sum) => sum + Number(input)));
      sums = read.isFinal && type === "ok" && end < read.start ? added : sums.union(added);
    }
    return sums;
  };
  const returned = (name: string, v: string, test: (sums: Set<number>) => boolean = () => true) =>
    audit.actor(name, (c) => isRead(c) && shows(v, c.value) && test(sumsFor(c)));
  return audit.firstFault([
    [
      String.raw`the final read by ${ACTOR} returned ${V}, expected ${V} \((\d+) too (low|high)\)`,
      (name, v, sum, gap, side) =>
        Number(v) - Number(sum) === Number(gap) * (side === "low" ? -1 : 1) &&
        returned(name, v, (sums) => [...sums].join() === sum)?.isFinal,
    ],
    [
      String.raw`the (?:final )?read by ${ACTOR} returned ${V}, which is not a possible sum of the additions(?: invoked so far)? \(nearest: ([^)]*)\)`,
      (name, v, nearest) =>
        returned(
          name,
          v,
          (sums) =>
            !sums.has(Number(v)) && nearest.split(" or ").every((sum) => sums.has(Number(sum))),
        ),
    ],
    [
      `the final read by ${ACTOR} returned ${V}, but the one by ${ACTOR} returned ${V}`,
      (a, v, b, other) => v !== other && returned(a, v)?.isFinal && returned(b, other)?.isFinal,
    ],
  ]);
}

export function auditIds(audit: Audit): string | undefined {
  return audit.firstFault([
    [
      String.raw`id ${V} was issued (\d+) times, first to ${ACTOR}, then to ${ACTOR}`,
      (id, count, a, b) => {
        const all = audit.calls
          .filter(({ type, value }) => type === "ok" && shows(id, value))
          .sort((x, y) => x.end - y.end);
        return (
          all.length === Number(count) &&
          audit.actor(a, (c) => c === all[0]) &&
          audit.actor(b, (c) => c === all[1])
        );
      },
    ],
  ]);
}

export function auditEcho(audit: Audit): string | undefined {
  return audit.firstFault([
    [
      `${ACTOR} sent ${V} and got ${V}`,
      (name, sent, got) =>
        audit.actor(
          name,
          ({ input, value }) => shows(sent, input) && shows(got, value) && !got.includes(sent),
        ),
    ],
  ]);
}

/** @param isKeyed Whether each value is a pair of a key and the register's value. */
export function auditRegister(audit: Audit, isKeyed: boolean): string | undefined {
  const [prefix = "", key = ""] = /^key (\d+): /.exec(audit.anomaly.what) ?? [];
  const isOfKey = ({ input }: Call): boolean => !isKeyed || shows(key, (input as Json[])[0]);
  const valueOf = ({ f, input, value }: Call): Json => {
    const given = f === "read" ? value : input;
    return isKeyed ? (given as Json[])[1]! : given;
  };
  const needs = (call: Call) =>
    call.f === "cas" ? (valueOf(call) as Json[])[0] : call.f === "read" ? valueOf(call) : undefined;
  const leaves = (call: Call) =>
    call.f === "cas"
      ? (valueOf(call) as Json[])[1]
      : call.f === "write"
        ? valueOf(call)
        : undefined;
  const producers = (v: string): Call[] =>
    audit.calls.filter(
      (c) => isOfKey(c) && c.type !== "fail" && shows(v, leaves(c)) && c !== named[0],
    );
  const holdsValue = (call: Call) => leaves(call) ?? needs(call);

  // Replace the name of each operation with its position in `named`.
  const named: Call[] = [];
  const name = new RegExp(
    String.raw`process (\d+)'s (\w+) ${V}( -> [\w-]+)?(?: \(events? (\d+)(?: to (\d+)|, outcome unknown)\))?`,
    "g",
  );
  const text = audit.anomaly.what
    .slice(prefix.length)
    .replaceAll(
      name,
      (
        whole,
        client: string,
        f: string,
        v: string,
        error?: string,
        start?: string,
        end?: string,
      ) => {
        const candidates =
          start === undefined
            ? [...new Set(named)]
            : audit.calls.filter(
                (c) =>
                  c.start === Number(start) &&
                  (c.type === "info" ? end === undefined : c.end === Number(end)),
              );
        const fitting = candidates.filter(
          (c) =>
            isOfKey(c) &&
            c.process === Number(client) &&
            c.f === f &&
            shows(v, valueOf(c)) &&
            (c.type === "fail") === (error !== undefined),
        );
        return fitting.length === 1 ? `#${named.push(audit.cite(fitting[0])) - 1}` : whole;
      },
    );
  const OP = String.raw`(#\d+|it)`;
  const op = (token: string): Call => named[token === "it" ? 0 : Number(token.slice(1))]!;
  const precedes = (a: string, b: string): boolean =>
    op(a).type !== "info" && op(a).end < op(b).start;
  const STATE = String.raw`${V} \((?:initial state|written by ${OP})\)`;
  const isState = (v?: string, by?: string): boolean =>
    v === undefined ||
    (by === undefined
      ? v === "null"
      : shows(v, leaves(op(by))) && op(by).type !== "fail" && op(by).start < op("it").end);
  const isReachable = (call: Call): boolean => {
    const states = new Set<Json | undefined>([undefined, null]);
    for (const state of states)
      for (const c of audit.calls)
        if (isOfKey(c) && c.type !== "fail" && c !== op("it") && needs(c) === state)
          states.add(leaves(c));
    return states.has(needs(call));
  };
  const isNeeded = (v: string): boolean => shows(v, needs(op("it")));
  return audit.firstFault(
    [
      // The tests that compare the checker with a search by brute force cover this claim.
      [`${OP} cannot be linearized`, () => true],
      [
        "no order of the earlier and concurrent operations leads to a state that allows it",
        () => true,
      ],
      [
        `the state (?:must|could) be ${STATE}(?: or ${STATE})?`,
        (a, byA, b, byB) =>
          isState(a, byA) &&
          isState(b, byB) &&
          [a, b].some((v) => v && isNeeded(v)) === text.includes("It fits"),
      ],
      [
        `The last operation that could produce ${V} is ${OP}`,
        (v, by) =>
          isNeeded(v) &&
          producers(v).findLast((c) => isReachable(c) && c.start < op("it").end) === op(by),
      ],
      [`If registers start at ${V}, pass .*`, (v) => audit.find((c) => shows(v, needs(c)))],
      [
        String.raw`no (\w+) succeeded in \d+ attempts?; .*`,
        (f) => !audit.calls.some((c) => c.f === f && c.type === "ok"),
      ],
      [
        `It fits the state ${V}, but then the operations that overlap it do not`,
        (v) =>
          isNeeded(v) &&
          named.some((c) => c !== op("it") && c.start < op("it").end && c.end > op("it").start),
      ],
      [
        `${OP} would produce ${V}, but needs a state that the other operations never reach`,
        (by, v) => isNeeded(v) && producers(v).includes(op(by)) && !isReachable(op(by)),
      ],
      [`${V} is only the initial state`, (v) => v === "null" && isNeeded(v)],
      [
        `${V} comes from ${OP}, which was invoked later`,
        (v, by) => isNeeded(v) && producers(v).find(isReachable) === op(by) && precedes("it", by),
      ],
      [
        `No operation in the history produces ${V}`,
        (v) => isNeeded(v) && producers(v).length === 0,
      ],
      [
        `The value matches ${OP}`,
        (by) => op(by).type === "fail" && leaves(op(by)) === needs(op("it")),
      ],
      [
        `${OP} needs a value that was never written`,
        (a) => producers(JSON.stringify(needs(op(a)))).length === 0,
      ],
      [
        `${OP} needs ${V}, but the state was ${V} (?:at the start|after ${OP}), and no operation can have written ${V} in between`,
        (a, v, held, anchor) =>
          shows(v, needs(op(a))) &&
          v !== held &&
          (anchor === undefined
            ? held === "null"
            : shows(held, holdsValue(op(anchor))) && precedes(anchor, a)),
      ],
      [
        `${OP} would have to replace the same value as ${OP}, but that value is written only once`,
        (a, b) =>
          needs(op(a)) === needs(op(b)) && producers(JSON.stringify(needs(op(a)))).length <= 1,
      ],
      [
        `${OP} completed before ${OP} began(?:, but the values show that it took effect afterward)?`,
        precedes,
      ],
      [
        String.raw`But ${OP} \w+ the initial value, as if ${OP} had not happened`,
        (a, b) => needs(op(a)) === null && leaves(op(b)) !== undefined,
      ],
      [
        `So ${V}, which is written only once, would have to come both before and after ${V}`,
        (older, newer) =>
          [older, newer].every(
            (v) =>
              producers(v).length <= 1 &&
              named.some((c) => [needs(c), leaves(c)].includes(parse(v))),
          ),
      ],
    ],
    text,
  );
}
