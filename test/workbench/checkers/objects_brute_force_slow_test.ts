/**
 * Compares the set, counter, ID and echo models with their definitions in docs/workbench/models.md.
 */
import { test } from "vitest";
import type { Verdict } from "../../../workbench/testing/mod.ts";
import { type Call, type Dice, expectAgreement, type Intent } from "./small_histories.ts";
import { interleave, subsetsOf } from "./small_histories.ts";

test.each([
  ["only grows", [0, 1, 1, 2, 3]],
  ["also shrinks", [-3, -2, -1, 1, 1, 2, 5]],
])("counter is valid exactly if it is linearizable, when it %s", (_, deltas) => {
  expectAgreement(
    "counter",
    (dice) => {
      const totals = [0];
      const intents = mixed(dice, 4 + dice(6), () => deltas[dice(deltas.length)]!);
      return interleave(dice, intents, ({ f, input }) => {
        if (f === "add") totals.push(totals.at(-1)! + Number(input));
        if (f === "add") return input;
        return dice(3) > 0 ? totals.at(-1)! : (totals.at(-2) ?? 0) + dice(2);
      });
    },
    (calls) => {
      const reads = okReads(calls);
      if (reads.length === 0) return "unknown";
      return canLinearize([...possibleAdds(calls), ...reads], 0);
    },
  );
});

test.each([
  ["g-counter", [0, 2, 2, 4, 6, 7]],
  ["pn-counter", [-5, -2, -1, 0, 2, 4]],
] as const)("%s agrees with an enumeration of the subsets of adds", (model, deltas) => {
  expectAgreement(
    model,
    (dice) => {
      const applied: number[] = [];
      const intents = [...mixed(dice, 2 + dice(5), () => deltas[dice(6)]!), ...finals(dice, true)];
      return interleave(dice, intents, ({ f, input, final }) => {
        if (f === "add") applied.push(Number(input));
        if (f === "add") return input;
        return sum(applied.filter(() => dice(final ? 8 : 2) > 0)) + Number(dice(14) === 0);
      });
    },
    (calls) => {
      const adds = possibleAdds(calls);
      const isExplained = (read: Call): boolean =>
        subsetsOf(adds.filter(({ start }) => start < read.end)).some(
          (seen) =>
            sum(seen.map(({ input }) => Number(input))) === read.output &&
            (!read.final || adds.every((add) => seen.includes(add) || !precedes(add, read))),
        );
      if (!okReads(calls).every(isExplained)) return false;
      if (new Set(settledReads(calls).map(({ output }) => output)).size > 1) return false;
      return finalReadsSuffice(calls) || "unknown";
    },
  );
});

test.each(["set", "set-full", "g-set"] as const)("%s agrees with its definition", (model) => {
  expectAgreement(
    model,
    (dice) => {
      const applied = new Set<number>();
      const intents = [...mixed(dice, 3 + dice(4), () => dice(4)), ...finals(dice, dice(2) === 0)];
      return interleave(dice, intents, ({ f, input }) => {
        if (f === "add") applied.add(Number(input));
        if (f === "add") return input;
        return [...[...applied].filter(() => dice(9) > 0), ...(dice(20) === 0 ? [dice(4)] : [])];
      });
    },
    (calls) => setVerdict(withFinalReads(model, calls), model === "g-set"),
  );
});

test("unique-ids agrees with a comparison of all pairs", () => {
  const ids = [0, 1, "1", "a", true, [1], [[1]], 2 ** 53, { a: 1, b: 2 }, { b: 2, a: 1 }, null];
  expectAgreement(
    "unique-ids",
    (dice) => {
      const intents = Array.from({ length: 1 + dice(7) }, () => ({ f: "generate", input: null }));
      return interleave(dice, intents, () => ids[dice(ids.length)]!);
    },
    (calls) => {
      const texts = calls
        .filter(({ outcome }) => outcome === "ok")
        .map(({ output }) => JSON.stringify(output, ["a", "b"]));
      if (texts.some((text, at) => texts.indexOf(text) < at)) return false;
      return texts.length === 0 || texts.includes("null") ? "unknown" : true;
    },
  );
});

test("echo is valid exactly if every request gets its own payload back", () => {
  const payloads = ["a", "1", 1, [1], null];
  expectAgreement(
    "echo",
    (dice) => {
      const payload = () => payloads[dice(payloads.length)] ?? null;
      const intents = Array.from({ length: 1 + dice(3) }, () => ({ f: "echo", input: payload() }));
      return interleave(dice, intents, ({ input }) => ({ echo: dice(5) > 0 ? input : payload() }));
    },
    (calls) =>
      calls.every(
        ({ outcome, input, output }) =>
          outcome === "ok" && JSON.stringify(output) === JSON.stringify({ echo: input }),
      ),
  );
});

function mixed(dice: Dice, length: number, argument: () => number): Intent[] {
  return Array.from({ length }, (_, at) =>
    at === 0 || dice(2) === 0 ? { f: "add", input: argument() } : { f: "read", input: null },
  );
}

function finals(dice: Dice, final: boolean): Intent[] {
  return Array.from({ length: [0, 1, 2, 2, 2, 3][dice(6)]! }, (_, at) => ({
    f: "read",
    input: null,
    final,
    isLate: at === 0,
  }));
}

function okReads(calls: readonly Call[]): Call[] {
  return calls.filter(({ f, outcome }) => f === "read" && outcome === "ok");
}

function possibleAdds(calls: readonly Call[]): Call[] {
  return calls.filter(({ f, outcome }) => f === "add" && outcome !== "fail");
}

function precedes(earlier: Call, later: Call): boolean {
  return earlier.outcome === "ok" && earlier.end < later.start;
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0);
}

/** Tries every order that respects real time. Indeterminate adds may be left over. */
function canLinearize(left: readonly Call[], total: number): boolean {
  if (left.every(({ outcome }) => outcome === "info")) return true;
  return left.some(
    (next) =>
      !left.some((other) => precedes(other, next)) &&
      (next.f === "add" || next.output === total) &&
      canLinearize(
        left.filter((other) => other !== next),
        total + Number(next.input),
      ),
  );
}

function settledReads(calls: readonly Call[]): Call[] {
  return okReads(calls).filter(
    ({ final, start }) => final && possibleAdds(calls).every(({ end }) => end < start),
  );
}

function finalReadsSuffice(calls: readonly Call[]): boolean {
  const all = calls.filter(({ final }) => final);
  const acknowledged = possibleAdds(calls).filter(({ outcome }) => outcome === "ok");
  const isRetried = (read: Call) =>
    okReads(all).some(({ process, start }) => process === read.process && start >= read.start);
  return (
    okReads(all).some((read) => acknowledged.every((add) => precedes(add, read))) &&
    all.every(isRetried)
  );
}

/** Marks the reads that the model treats as final although the history does not. */
function withFinalReads(model: string, calls: readonly Call[]): Call[] {
  const isImplied = (read: Call): boolean => {
    if (model === "set")
      return read.outcome === "ok" && okReads(calls).every(({ end }) => end <= read.end);
    if (model !== "g-set" || calls.some(({ final }) => final)) return false;
    return calls.every(
      ({ f, process, start, end }) =>
        (process !== read.process || start <= read.start) &&
        (f === "read" || end === Infinity || end < read.start),
    );
  };
  return calls.map((call) =>
    call.f === "read" && isImplied(call) ? { ...call, final: true } : call,
  );
}

function elementsOf({ f, input, output }: Call): readonly unknown[] {
  return f === "add" ? [input] : (output as readonly unknown[]);
}

function covers(read: Call, other: Call): boolean {
  return elementsOf(other).every((element) => elementsOf(read).includes(element));
}

function setVerdict(calls: readonly Call[], needsFinalReads: boolean): Verdict {
  const reads = okReads(calls);
  const last = reads.at(-1);
  const successful = calls.filter(({ outcome }) => outcome === "ok");
  const settled = settledReads(calls);
  for (const read of reads) {
    const elements = elementsOf(read);
    const adds = possibleAdds(calls).filter(({ start }) => start < read.end);
    if (new Set(elements).size < elements.length) return false;
    if (!elements.every((element) => adds.some(({ input }) => input === element))) return false;
    const mustCover = (other: Call): boolean =>
      (settled.includes(read) && settled.includes(other)) ||
      (precedes(other, read) &&
        (read.final || read === last || (other.f === "read" && other.process === read.process)));
    if (successful.some((other) => mustCover(other) && !covers(read, other))) return false;
  }
  if (last === undefined || elementsOf(last).length === 0) return "unknown";
  if (!successful.every((other) => covers(last, other))) return "unknown";
  const hasFinalReads = needsFinalReads || calls.some(({ final }) => final);
  return !hasFinalReads || finalReadsSuffice(calls) || "unknown";
}
