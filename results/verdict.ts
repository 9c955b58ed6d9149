/**
 * Decides the verdict on a run: its status, its answer and its caveats. Every output, including the
 * exit code, only formats the verdict.
 *
 * @module
 */
import { formatThousands, pluralize } from "../lib/format.ts";
import type { Caveat, RunVerdict } from "../lib/gossip/result.ts";
import { describeAnswer } from "./answer.ts";
import { type CaveatRule, CAVEATS } from "./caveats.ts";
import type { RunFacts } from "./facts.ts";
import { FLAGS, type Spelling } from "../robots/settings.ts";

export const EXIT_CODES = { passed: 0, failed: 1, inconclusive: 3 } as const;

/** The color of each status in a terminal. */
export const STATUS_STYLES = { passed: "green", failed: "red", inconclusive: "yellow" } as const;

const RULES = new Map<string, CaveatRule>(Object.entries(CAVEATS));
const CODES = [...RULES.keys()];

/** An observer's notes could differ in every run, so several runs keep only the first ones. */
const ITEMS_MAX = 5;

export interface VerdictOptions {
  /** Names the options in advice. @default their flags */
  readonly spell?: Spelling | undefined;
  /** The caveats of several runs. `run` then has only the facts that these share. */
  readonly counts?: CaveatCounts;
  /** What those runs have found. */
  readonly finding?: string | undefined;
}

/** Returns the verdict on a run, or on several. The caveats that decide its status come first. */
export function verdictOf(run: RunFacts, options: VerdictOptions = {}): RunVerdict {
  const { spell, counts } = options;
  const caveats = [...caveatsOf(run, spell), ...(counts?.caveats ?? [])].sort(
    (a, b) => rankOf(a) - rankOf(b),
  );
  const [first] = caveats;
  const level = first && statusOf(first);
  const status = run.purpose === "secret" && level !== "failed" ? "passed" : (level ?? "passed");
  const { result, setup, real } = run;
  const finding = options.finding ?? (result && describeAnswer(result, setup!.robots)) ?? "";
  if (status === "inconclusive") return { status, answer: `Inconclusive: ${first!.fact}`, caveats };
  if (status === "passed" || options.finding !== undefined) {
    const isLate =
      real?.result.overload && result!.deliveries?.p50Ms && !result!.observation?.answer;
    return { status, answer: finding + (isLate ? " (overloaded)" : ""), caveats };
  }
  // The state that such a run has reached says more than its reason, which can be long.
  if (first!.code === "no-secret" && result!.ending.kind !== "failed")
    return { status, answer: finding, caveats };
  const subject =
    real && result!.ending.kind === "won" ? `${result!.ending.winner} won, but the` : "The";
  const reason = real?.end.cause === "violation" ? result!.violations.at(-1)?.what : undefined;
  return { status, answer: `${subject} run failed: ${reason ?? first!.fact}`, caveats };
}

/** Lists the caveats that the facts give rise to. With `isOneOfMany`, it omits those that runs share. */
export function caveatsOf(run: RunFacts, spell: Spelling = FLAGS, isOneOfMany = false): Caveat[] {
  const caveats: Caveat[] = [];
  for (const [code, rule] of RULES) {
    const found = !(isOneOfMany && rule.isShared) && rule.find(run, spell);
    if (!found) continue;
    const findings = (typeof found[0] === "string" ? [found] : found) as [string, string?][];
    for (const [fact, advice] of findings) caveats.push({ code, fact, advice: advice || null });
  }
  return caveats;
}

/** Counts the caveats of several runs, and keeps one example of those that differ only in details. */
export class CaveatCounts {
  #runs = 0;
  readonly #groups = new Map<string, { caveat: Caveat; runs: number; isVarying: boolean }[]>();

  add(caveats: readonly Caveat[]): void {
    this.#runs += 1;
    const counted = new Set<object>();
    for (const caveat of caveats) {
      const groups = this.#groups.getOrInsert(caveat.code, []);
      const isItemized = RULES.get(caveat.code)?.isItemized;
      const group = groups.find((each) => !isItemized || each.caveat.fact === caveat.fact);
      if (group === undefined) {
        if (groups.length < ITEMS_MAX) groups.push({ caveat, runs: 1, isVarying: false });
        counted.add(groups.at(-1)!);
      } else if (!counted.has(group)) {
        counted.add(group);
        group.runs += 1;
        group.isVarying ||= group.caveat.fact !== caveat.fact;
      }
    }
  }

  /** Adds runs that differ only in their seeds. A fault that fired in any of them was measured. */
  addSeeds(runs: readonly (readonly Caveat[])[]): void {
    const neverFired = runs.flat().filter(({ code }) => code === "never-fired");
    const groups = Map.groupBy(neverFired, ({ fact }) => fact);
    const hasFired = ({ fact }: Caveat): boolean =>
      (groups.get(fact)?.length ?? Infinity) < runs.length;
    for (const caveats of runs)
      this.add(
        caveats.map((each) =>
          hasFired(each) ? { ...each, code: "idle-faults", advice: null } : each,
        ),
      );
  }

  /** The caveats, whose facts say how many of the runs had them. */
  get caveats(): Caveat[] {
    return [...this.#groups.values()].flat().map(({ caveat, runs, isVarying }) => {
      const share = `in ${formatThousands(runs)} of ${pluralize(this.#runs, "run")}`;
      const prefix = this.#runs > 1 ? `${share}${isVarying ? ", for example" : ""}: ` : "";
      return { ...caveat, fact: prefix + caveat.fact };
    });
  }
}

/** Returns the caveats that have kept a run from passing. */
export function causesOf({ status, caveats }: RunVerdict): Caveat[] {
  return status === "passed" ? [] : caveats.filter((caveat) => statusOf(caveat) === status);
}

/** Checks whether something that the user did not ask for has voided the measurements. */
export function isDamaged({ caveats }: RunVerdict): boolean {
  return caveats.some(({ code }) => RULES.get(code)?.level === "damaged");
}

/** Joins a caveat's fact and its advice. */
export function caveatText({ fact, advice }: Caveat): string {
  return advice ? `${fact}; ${advice}` : fact;
}

/** Returns the label and the text with which every display lists each caveat. */
export function caveatRows(verdict: RunVerdict): [label: string, text: string][] {
  const causes = causesOf(verdict);
  return verdict.caveats.map((caveat) => {
    const level = RULES.get(caveat.code)?.level ?? "note";
    const label = level === "note" || level === "inconclusive" ? "note" : "warning";
    return [causes.includes(caveat) ? verdict.status : label, caveatText(caveat)];
  });
}

/** Returns the rows for a page that shows the answer, without one that would only repeat it. */
export function caveatRowsBelowAnswer(verdict: RunVerdict): [label: string, text: string][] {
  return caveatRows(verdict).filter(([, text]) => !verdict.answer.endsWith(text));
}

function statusOf({ code }: Caveat): RunVerdict["status"] {
  const level = RULES.get(code)?.level;
  if (level === "failed") return level;
  return level === "damaged" || level === "inconclusive" ? "inconclusive" : "passed";
}

/** A code that another release has stored comes last. */
function rankOf({ code }: Caveat): number {
  return RULES.has(code) ? CODES.indexOf(code) : CODES.length;
}
