/**
 * The clauses of explanations of transactions. An edge that lacks its proof matches none of them.
 *
 * @module
 */
import type { Json } from "../../../workbench/checkers/history.ts";
import {
  type Audit,
  type Call,
  type Claim,
  parse,
  parseAll,
  shows,
  VALUE,
  VALUES,
} from "./audit.ts";

type Step = readonly [f: string, key: Json, value: Json];

const T = String.raw`T(\d+)`;
const V = VALUE;
const PATH = String.raw`(T\d+ precedes T\d+(?:, which precedes T\d+)*)`;

const stepsOf = (call: Call, key: string): Step[] =>
  ((call.type === "ok" ? call.value : call.input) as Step[]).filter(([, k]) => shows(key, k));
const readsIn = (steps: Step[]): Json[] => steps.flatMap(([f, , v]) => (f === "r" ? [v] : []));
const writesIn = (steps: Step[]): Json[] => steps.flatMap(([f, , v]) => (f === "r" ? [] : [v]));
const has = (values: readonly Json[], text: string): boolean => values.some((v) => shows(text, v));

export function auditTransactions(audit: Audit, isList: boolean): string | undefined {
  const txn = (t: string): Call => audit.cite(audit.calls[Number(t)]);
  const steps = (t: string, key: string): Step[] => stepsOf(txn(t), key);
  const reads = (t: string, key: string): Json[] =>
    txn(t).type === "ok" ? readsIn(steps(t, key)) : [];
  const lists = (t: string, key: string): Json[][] => reads(t, key).map(elementsOf);
  const elementsOf = (read: Json): Json[] =>
    isList ? ((read ?? []) as Json[]) : read === null ? [] : [read];
  const returned = (t: string, key: string, text: string): boolean =>
    has(reads(t, key), text) || (isList && has(lists(t, key), text));
  const saw = (t: string, key: string, v: string): boolean => lists(t, key).some((l) => has(l, v));
  const wrote = (t: string, key: string, v: string): boolean => has(writesIn(steps(t, key)), v);
  const didWrite = (t: string, key: string, v: string): boolean =>
    wrote(t, key, v) && txn(t).type !== "fail";
  const endingWith = (t: string, key: string, v: string): Json[][] =>
    lists(t, key).filter((list) => shows(v, list.at(-1)));
  const readInOrder = (t: string, key: string, first: string, second: string): boolean =>
    lists(t, key).some((list) => {
      const at = list.indexOf(parse(first));
      return at !== -1 && at < list.indexOf(parse(second));
    });
  /** Tests each read of a key, together with the transaction's steps on that key around it. */
  const someRead = (
    t: string,
    key: string,
    test: (read: Json, before: Step[], after: Step[]) => unknown,
  ) =>
    txn(t).type === "ok" &&
    steps(t, key).some(
      ([f, , v], at, all) => f === "r" && test(v, all.slice(0, at), all.slice(at + 1)),
    );
  const replaced = (t: string, key: string, old: string, next: string): boolean =>
    someRead(t, key, (read, _, after) => shows(old, read) && has(writesIn(after), next));
  const precedesInTime = (a: string, b: string): boolean =>
    txn(a).type === "ok" && txn(a).end < txn(b).start;

  /** The edges that have been proved, and those of them that form the cycle. */
  const proved = new Set<string>();
  let cycle: (readonly [from: string, to: string])[] = [];
  let promised: string | undefined;
  const edge = (from: string, to: string, holds: boolean): boolean => {
    if (promised === undefined) cycle.push([from, to]);
    else if (promised !== `${from} ${to}`) return false;
    promised = undefined;
    proved.add(`${from} ${to}`);
    return holds;
  };
  const isProved = (path: string, from: string, to: string): boolean => {
    const ts = path.match(/\d+/g)!;
    return (
      ts[0] === from &&
      ts.at(-1) === to &&
      ts.slice(1).every((t, at) => proved.has(`${ts[at]} ${t}`))
    );
  };
  /** Tests `T3 read 1 before 2`, or `T3 read 1 without 2`. */
  const showsOrder = (
    t: string,
    key: string,
    a: string,
    b: string,
    [first, second, missing]: string[],
  ) =>
    first === a &&
    (second ?? missing) === b &&
    (second === undefined
      ? lists(t, key).some((l) => has(l, a) && !has(l, b))
      : readInOrder(t, key, a, b));
  const ORDER = `${T} read ${V} (?:before ${V}|without ${V}, and a list grows only at its end)`;
  const WW = String.raw`${T} (?:appended|wrote) ${V} \(key ${V}\), ${T} (?:appended|wrote) ${V} after it, because`;
  const RW = `${T} read key ${V} in the state after ${V}, ${T} (?:appended|wrote) ${V} after that, because`;
  const isWw = (a: string, v: string, key: string, b: string, next: string): boolean =>
    edge(a, b, didWrite(a, key, v) && didWrite(b, key, next));
  const isRw = (a: string, key: string, v: string, b: string, next: string): boolean =>
    edge(a, b, endingWith(a, key, v).length > 0 && didWrite(b, key, next));
  let cycleKey = "";
  let cycleValues: Json[] = [];

  const claims: Claim[] = [
    [
      String.raw`${T} (?:appended|wrote) ${V} \(key ${V}\), which ${T} read`,
      (a, v, key, b) => edge(a, b, didWrite(a, key, v) && saw(b, key, v)),
    ],
    [
      `${WW} ${ORDER}`,
      (a, v, key, b, next, t, ...order) =>
        isList && isWw(a, v, key, b, next) && showsOrder(t, key, v, next, order),
    ],
    [
      `${WW} ${T} read ${V} before that write`,
      (a, v, key, b, next, t, old) =>
        isWw(a, v, key, b, next) && old === v && replaced(t, key, v, next),
    ],
    [
      `${WW} ${T} read ${V} although ${PATH}`,
      (a, v, key, b, next, t, read, path) =>
        isProved(path, a, t) && isWw(a, v, key, b, next) && read === next && saw(t, key, next),
    ],
    [
      `${T} read key ${V} in its initial state, ${T} (?:appended|wrote) ${V} after that`,
      (a, key, b, next) =>
        edge(a, b, lists(a, key).some(({ length }) => length === 0) && didWrite(b, key, next)),
    ],
    [
      `${RW} that read lacks ${V}`,
      (a, key, v, b, next, missing) =>
        isList &&
        isRw(a, key, v, b, next) &&
        missing === next &&
        endingWith(a, key, v).some((list) => !has(list, next)),
    ],
    [
      `${RW} ${ORDER}`,
      (a, key, v, b, next, t, ...order) =>
        isList && isRw(a, key, v, b, next) && showsOrder(t, key, v, next, order),
    ],
    [
      `${RW} ${T} read ${V} before that write`,
      (a, key, v, b, next, t, old) =>
        isRw(a, key, v, b, next) && old === v && replaced(t, key, v, next),
    ],
    [
      `${RW} ${T} wrote ${V} and ${PATH}`,
      (a, key, v, b, next, t, old, path) =>
        isProved(path, t, b) && isRw(a, key, v, b, next) && old === v && didWrite(t, key, v),
    ],
    [
      String.raw`${T} completed \(event (\d+)\) before ${T} was invoked \(event (\d+)\)`,
      (a, end, b, start) =>
        edge(
          a,
          b,
          precedesInTime(a, b) && txn(a).end === Number(end) && txn(b).start === Number(start),
        ),
    ],
    [`${T} completed before ${T} was invoked`, precedesInTime],
    [
      String.raw`process (\d+) executed ${T} before ${T}`,
      (client, a, b) =>
        edge(a, b, precedesInTime(a, b) && [a, b].every((t) => txn(t).process === Number(client))),
    ],
    ["Suppose that they had one", () => (cycle = [])],
    [`${T} precedes ${T}`, (a, b) => (promised = `${a} ${b}`)],
    [
      `So ${T} precedes itself, a contradiction`,
      (t) =>
        cycle[0]?.[0] === t &&
        cycle.every(([, to], at) => to === cycle[(at + 1) % cycle.length]![0]),
    ],
    [
      `The values ${VALUES} of key ${V} form a cycle`,
      (values, key) => ((cycleKey = key), (cycleValues = parseAll(values))),
    ],
    [
      `${T} read ${V} before it wrote ${V}`,
      (t, old, next) => edge(old, next, replaced(t, cycleKey, old, next) && has(cycleValues, next)),
    ],

    [
      `${T} read ${V} from key ${V}, which ${T} wrote, but ${T} failed`,
      (t, v, key, by, same) =>
        saw(t, key, v) && wrote(by, key, v) && same === by && txn(by).type === "fail",
    ],
    [
      `${T} read intermediate value ${V} of key ${V}, written by ${T}: ${T} later wrote that key again`,
      (t, v, key, by, same) =>
        endingWith(t, key, v).length > 0 &&
        same === by &&
        has(writesIn(steps(by, key)).slice(0, -1), v),
    ],
    [
      `${T} read ${V} from key ${V}, but no transaction wrote that value`,
      (t, v, key) =>
        saw(t, key, v) && !audit.calls.some((call) => has(writesIn(stepsOf(call, key)), v)),
    ],
    [
      `${T} and ${T} both wrote ${V} to key ${V}: the test must never .*`,
      (a, b, v, key) => wrote(a, key, v) && wrote(b, key, v),
    ],
    [
      `${T} read ${V} from key ${V}, which contains ${VALUES} more than once`,
      (t, list, key, values) =>
        lists(t, key).some(
          (l) => shows(list, l) && parseAll(values).every((v) => l.indexOf(v) < l.lastIndexOf(v)),
        ),
    ],
    [
      `${T} read ${V} from key ${V} and ${T} read ${V}: neither is a prefix of the other`,
      (a, first, key, b, second) =>
        lists(a, key).some(
          (x) =>
            shows(first, x) &&
            lists(b, key).some(
              (y) => shows(second, y) && x.some((v, at) => at < y.length && v !== y[at]),
            ),
        ),
    ],
    [
      `Key ${V} contained ${V} in this order when ${T} read it: ${T} appended the first element and failed, but ${T} appended the last and committed`,
      (key, list, t, a, b) => {
        const values = (parse(list) as Json[]).map(String);
        return (
          values.slice(1).every((v, at) => readInOrder(t, key, values[at]!, v)) &&
          wrote(a, key, values[0]!) &&
          txn(a).type === "fail" &&
          wrote(b, key, values.at(-1)!) &&
          txn(b).type === "ok"
        );
      },
    ],
    [
      String.raw`(T\d+(?:, T\d+)+)(?: and \d+ more)? all read the same state of key ${V} and then wrote it, so none of them saw the others' updates`,
      (names, key) => {
        const ts = names.match(/\d+/g)!;
        const state = JSON.stringify(lists(ts[0], key)[0]);
        return ts.every((t) =>
          someRead(
            t,
            key,
            (read, _, after) =>
              JSON.stringify(elementsOf(read)) === state && writesIn(after).length > 0,
          ),
        );
      },
    ],
    [
      `${T} read ${V} from key ${V}, but given its own earlier reads and appends it should have read (a list that ends with )?${V}`,
      (t, list, key, isSuffix, expected) =>
        someRead(t, key, (read, before) => {
          const since = before.findLastIndex(([f]) => f === "r");
          const own = [
            ...elementsOf(before[since]?.[2] ?? null),
            ...writesIn(before.slice(since + 1)),
          ];
          const part = isSuffix && read !== null ? elementsOf(read).slice(-own.length) : read;
          return (
            shows(list, read) &&
            shows(expected, own) &&
            (since === -1) === Boolean(isSuffix) &&
            JSON.stringify(part) !== JSON.stringify(own)
          );
        }),
    ],
    [
      `${T} (read|wrote) ${V} (?:from|to) key ${V} and then read ${V}`,
      (t, verb, first, key, second) =>
        first !== second &&
        someRead(
          t,
          key,
          (read, before) =>
            shows(second, read) &&
            shows(first, (verb === "read" ? readsIn : writesIn)(before).at(-1)),
        ),
    ],
    [
      `${T} read ${V} from key ${V} before its own append of ${V}`,
      (t, list, key, v) =>
        someRead(
          t,
          key,
          (read, _, after) =>
            shows(list, read) && has(elementsOf(read), v) && has(writesIn(after), v),
        ),
    ],
    [
      `${T} read ${V} from key ${V} before its own write of that value`,
      (t, v, key) =>
        someRead(
          t,
          key,
          (read, _, after) =>
            shows(v, read) && writesIn(after).some((own) => elementsOf(read).includes(own)),
        ),
    ],
    [
      `${T} appended ${VALUES} to key ${V} and then read ${V}, (missing its own write|which does not end with that element)`,
      (t, values, key, list, fault) =>
        someRead(
          t,
          key,
          (read, before) =>
            shows(list, elementsOf(read)) &&
            parseAll(values).every(
              (v) =>
                writesIn(before).includes(v) &&
                (fault.startsWith("missing")
                  ? !elementsOf(read).includes(v)
                  : elementsOf(read).at(-1) !== v),
            ),
        ),
    ],
    [
      `${T} appended ${V} to key ${V}, but ${T} read ${V}, which skips, separates or reorders these elements`,
      (a, elements, key, t, list) => {
        const own = writesIn(steps(a, key));
        return (
          shows(elements, own) &&
          lists(t, key).some((l) => {
            const from = l.findIndex((v) => own.includes(v));
            return (
              shows(list, l) &&
              from !== -1 &&
              l.slice(from, from + own.length).some((v, at) => v !== own[at])
            );
          })
        );
      },
    ],
    [
      String.raw`${T} ((?:(?:read|wrote|appended) [^;.]*? (?:from|to) key (?:\d+|"\w+")(?: and )?)+)`,
      (t, deeds) =>
        deeds.split(" and ").every((deed) => {
          const [, verb, values = "", key = ""] = /^(\w+) (.*) \w+ key (.*)$/.exec(deed)!;
          return verb === "read"
            ? returned(t, key, values)
            : values.split(", ").every((v) => didWrite(t, key, v));
        }),
    ],
    [String.raw`\d+ more transactions are involved`, () => true],
    // The tests that compare the checkers with a search by brute force cover this claim.
    ["These transactions have no order in which [^.]*", () => true],
    [
      String.raw`\[(T\d+: .*)\]`,
      (positions) =>
        [...positions.matchAll(/T(\d+): process (\d+), events (\d+) (?:to (\d+))?/g)].every(
          ([, t = "", client, start, end = "Infinity"]) =>
            [txn(t).process, txn(t).start, txn(t).end].join() === [client, start, end].join(),
        ),
    ],
  ];
  const fault = audit.firstFault(claims, audit.anomaly.what.replace(". Then ", ". "));
  const isOpen =
    cycleKey !== "" && cycle.some(([, to], at) => to !== cycle[(at + 1) % cycle.length]![0]);
  return fault ?? (isOpen ? "the values form no cycle" : undefined);
}
