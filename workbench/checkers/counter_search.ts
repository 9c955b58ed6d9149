/**
 * Decides whether a counter history is linearizable. The general linearizability search would try
 * every order of concurrent adds. This one uses three facts about counters instead:
 *
 * - Adds commute, so an add takes effect only when it completes or when a read needs it.
 * - Adds with equal deltas are interchangeable, so the one that completes first is used first.
 * - A read changes nothing, so it takes effect as soon as the counter has its value.
 *
 * The problem contains subset sum, so the search is limited to a number of steps.
 *
 * @module
 */
import { greatestCommonDivisor } from "./counter_sums.ts";
import type { Operation, Verdict } from "./history.ts";
import { VisitedStates } from "./search_limits.ts";

/** Maximum number of steps that a search may take without progress. About two seconds. */
const STEPS_MAX = 3_000_000;

/** Steps that a search earns per operation it gets past. Ten clients need fewer than 100. */
const STEPS_PER_OPERATION = 1000;

/** Number of reads before a suspected violation that are first searched on their own. */
const WINDOW_READS = 50;

export interface CounterSearchResult {
  readonly valid: Verdict;
  /** Unless the history is valid, the read that the search could not get past. */
  readonly stuckAt: Operation | undefined;
}

/**
 * Checks `add` and `read` operations. All deltas and their sums must be safe integers.
 *
 * @param stepsMax The most steps that the exact search may take without progress.
 */
export function searchCounter(
  operations: readonly Operation[],
  stepsMax: number = STEPS_MAX,
): CounterSearchResult {
  // The shortcuts keep a limit, so that they leave time for the exact search.
  const shortcutSteps = Math.min(stepsMax, STEPS_MAX);
  const greedy = new CounterSearch(operations, "greedy", shortcutSteps).run();
  if (greedy.valid === true) return greedy;
  if (greedy.valid === false && !operations.some(isIndeterminateAdd)) return greedy;
  const shortened = windowBefore(greedy.stuckAt, operations);
  const window = new CounterSearch(shortened, "relaxed", shortcutSteps).run();
  return window.valid === false ? window : new CounterSearch(operations, "exact", stepsMax).run();
}

/**
 * Shortens a history, so that refuting it does not require backtracking to its start. An earlier
 * read becomes the initial value, and the adds that may follow that read become optional. If the
 * whole history is linearizable, so is the result.
 */
function windowBefore(
  suspect: Operation | undefined,
  operations: readonly Operation[],
): readonly Operation[] {
  const anchor = operations
    .filter(({ f, type }) => f === "read" && type === "ok")
    .filter(({ completedAt }) => completedAt < (suspect?.invokedAt ?? 0))
    .at(-WINDOW_READS);
  if (anchor === undefined) return operations;
  const initial = { ...anchor, f: "add", argument: anchor.value, invokedAt: -2, completedAt: -1 };
  const rest = operations.flatMap((operation): Operation[] => {
    const { f, type, invokedAt, completedAt } = operation;
    if (invokedAt > anchor.completedAt || type !== "ok") return [operation];
    return f === "add" && completedAt > anchor.invokedAt ? [{ ...operation, type: "info" }] : [];
  });
  return [initial, ...rest];
}

/**
 * The treatment of indeterminate adds, whose combinations make the `exact` search slow. `greedy`
 * tries only one combination per read, so its success is a proof. `relaxed` lets every read use
 * the same adds again, so its failure is a proof.
 */
type Strategy = "greedy" | "relaxed" | "exact";

/** Numbers of adds by delta. */
type Counts = ReadonlyMap<number, number>;

/** The operations that may take effect just before one successful operation completes. */
interface Moment {
  readonly completing: Operation;
  /** Successful operations that are pending, in completion order. */
  readonly pending: readonly Operation[];
  /** Indeterminate adds that have been invoked. */
  readonly indeterminate: Counts;
}

interface Configuration {
  /** Number of successful operations that have completed. */
  readonly position: number;
  readonly total: number;
  /** Pending operations that have already taken effect. */
  readonly early: readonly Operation[];
  /** Indeterminate adds that have taken effect. */
  readonly used: Counts;
}

class CounterSearch {
  readonly #strategy: Strategy;
  readonly #completions: readonly Operation[];
  readonly #upcoming: Iterator<Moment, void>;
  readonly #moments: Moment[] = [];
  readonly #onlyGrows: boolean;
  readonly #stepsMax: number;
  #stepsLeft: number;
  #furthest = 0;
  #stuckAt: Operation | undefined;

  constructor(operations: readonly Operation[], strategy: Strategy, stepsMax: number) {
    this.#stepsMax = stepsMax;
    this.#stepsLeft = stepsMax;
    this.#strategy = strategy;
    this.#completions = operations.filter(({ type }) => type === "ok").toSorted(byCompletion);
    this.#upcoming = this.#momentsOf(operations);
    this.#onlyGrows = operations.every((each) => each.type === "fail" || deltaOf(each) >= 0);
  }

  run(): CounterSearchResult {
    const start: Configuration = { position: 0, total: 0, early: [], used: new Map() };
    const stack: Iterator<Configuration, void>[] = [[start].values()];
    const visited = new VisitedStates();
    while (stack.length > 0 && this.#stepsLeft > 0) {
      const next = stack.at(-1)!.next();
      if (next.done === true) {
        stack.pop();
        continue;
      }
      const configuration = this.#skipCompleted(next.value);
      if (configuration.position === this.#completions.length)
        return { valid: true, stuckAt: undefined };
      const key = this.#keyOf(configuration);
      this.#stepsLeft -= 1 + configuration.early.length;
      if (visited.add(key)) stack.push(this.#successors(configuration));
    }
    return { valid: this.#stepsLeft > 0 ? false : "unknown", stuckAt: this.#stuckAt };
  }

  /** Moves past the completions of operations that have already taken effect. */
  #skipCompleted(configuration: Configuration): Configuration {
    const early = configuration.early.toSorted(byCompletion);
    let { position } = configuration;
    while (early.length > 0 && early[0] === this.#completions[position]) {
      early.shift();
      position++;
    }
    return { ...configuration, position, early };
  }

  #keyOf({ position, total, early, used }: Configuration): string {
    const key = `${position} ${total} ${early.map(({ invokedAt }) => invokedAt).join()}`;
    if (this.#strategy !== "exact") return key;
    this.#stepsLeft -= used.size;
    return `${key} ${[...used].toSorted(([a], [b]) => a - b).join(" ")}`;
  }

  /** Yields the ways to make progress. Those that need no indeterminate add come first. */
  *#successors(from: Configuration): Generator<Configuration, void> {
    const { position, total, early, used } = from;
    while (this.#moments.length <= position) {
      this.#moments.push(this.#upcoming.next().value!);
      if (this.#stepsLeft > 0)
        this.#stepsLeft = Math.min(this.#stepsMax, this.#stepsLeft + STEPS_PER_OPERATION);
    }
    const { completing, pending, indeterminate } = this.#moments[position]!;
    const applied = new Set(early);
    const waiting = pending.filter((operation) => !applied.has(operation));
    this.#stepsLeft -= pending.length;
    let reads = waiting.filter(({ f }) => f === "read");
    const current = reads.filter(({ value }) => Number(value) === total);
    if (current.length > 0) {
      yield { ...from, early: [...early, ...current] };
      return;
    }
    if (this.#onlyGrows)
      reads = reads.toSorted((a, b) => Number(a.value) - Number(b.value)).slice(0, 1);
    if (position >= this.#furthest) [this.#furthest, this.#stuckAt] = [position, reads[0]];
    if (this.#onlyGrows && reads.some(({ value }) => Number(value) < total)) return;
    const adds = Map.groupBy(
      waiting.filter((operation) => deltaOf(operation) !== 0),
      deltaOf,
    );
    const available = new Map([...adds].map(([delta, { length }]) => [delta, length]));
    const serve = (read: Operation, chosen: Counts, nowUsed: Counts): Configuration => ({
      position,
      total: Number(read.value),
      early: [...early, read, ...[...chosen].flatMap(([delta, n]) => adds.get(delta)!.slice(0, n))],
      used: nowUsed,
    });
    for (const read of reads) {
      const gap = Number(read.value) - total;
      for (const chosen of this.#selections(available, gap, gap)) yield serve(read, chosen, used);
    }
    if (completing.f === "add")
      yield { ...from, total: total + deltaOf(completing), early: [...early, completing] };
    if (indeterminate.size === 0) return;
    const unused = new Map([...indeterminate].map(([d, n]) => [d, n - (used.get(d) ?? 0)]));
    const [low, high] = boundsOf(unused);
    this.#stepsLeft -= unused.size;
    for (const read of reads) {
      const gap = Number(read.value) - total;
      for (const chosen of this.#selections(available, gap - high, gap - low)) {
        const rest = gap - sumOf(chosen);
        if (rest === 0) continue;
        for (const extra of this.#selections(unused, rest, rest)) {
          yield serve(read, chosen, this.#strategy === "relaxed" ? used : plus(used, extra));
          if (this.#strategy !== "exact") break;
        }
      }
    }
  }

  /** Yields each selection of the available adds whose sum is between `low` and `high`. */
  *#selections(available: Counts, low: number, high: number): Generator<Counts, void> {
    const groups = [...available].toSorted(([a], [b]) => Math.abs(b) - Math.abs(a));
    this.#stepsLeft -= 1 + groups.length;
    // For each group, summarize what that group and the later ones can contribute.
    const tails = [{ least: 0, most: 0, divisor: 0 }];
    for (const [delta, count] of groups.toReversed()) {
      const { least, most, divisor } = tails.at(-1)!;
      tails.push({
        least: least + Math.min(0, delta * count),
        most: most + Math.max(0, delta * count),
        divisor: count === 0 ? divisor : greatestCommonDivisor(divisor, delta),
      });
    }
    tails.reverse();
    const isReachable = (depth: number, sum: number): boolean => {
      const { least, most, divisor } = tails[depth]!;
      if (sum + least > high || sum + most < low) return false;
      return low < high || divisor === 0 || (low - sum) % divisor === 0;
    };
    const path = isReachable(0, 0) ? [{ sum: 0, count: 0, tried: 0 }] : [];
    while (path.length > 0 && this.#stepsLeft-- > 0) {
      const frame = path.at(-1)!;
      const group = groups[path.length - 1];
      if (group === undefined) {
        path.pop();
        this.#stepsLeft -= path.length;
        yield new Map(path.map(({ count }, depth) => [groups[depth]![0], count]));
      } else if (frame.tried > group[1]) path.pop();
      else {
        // Start with the count that comes closest to the target, to leave other adds for later.
        const [delta, limit] = group;
        const target = Math.min(high, Math.max(low, frame.sum));
        const best = Math.min(limit, Math.max(0, Math.trunc((target - frame.sum) / delta)));
        frame.count = frame.tried <= best ? best - frame.tried : frame.tried;
        frame.tried++;
        const sum = frame.sum + frame.count * delta;
        if (isReachable(path.length, sum)) path.push({ sum, count: 0, tried: 0 });
      }
    }
  }

  *#momentsOf(operations: readonly Operation[]): Generator<Moment, void> {
    let pending: Operation[] = [];
    let indeterminate: Counts = new Map();
    let invoked = 0;
    for (const completing of this.#completions) {
      const more = new Map<number, number>();
      for (; (operations[invoked]?.invokedAt ?? Infinity) < completing.completedAt; invoked++) {
        const operation = operations[invoked]!;
        const delta = deltaOf(operation);
        if (operation.type === "ok") pending.push(operation);
        else if (isIndeterminateAdd(operation)) more.set(delta, (more.get(delta) ?? 0) + 1);
      }
      if (more.size > 0) indeterminate = plus(indeterminate, more);
      pending.sort(byCompletion);
      this.#stepsLeft -= pending.length + (more.size > 0 ? indeterminate.size : 0);
      yield { completing, pending, indeterminate };
      pending = pending.slice(1);
    }
  }
}

function isIndeterminateAdd(operation: Operation): boolean {
  return operation.type === "info" && deltaOf(operation) !== 0;
}

function deltaOf({ f, argument }: Operation): number {
  return f === "add" ? Number(argument) : 0;
}

function byCompletion(a: Operation, b: Operation): number {
  return a.completedAt - b.completedAt;
}

function sumOf(counts: Counts): number {
  const [negative, positive] = boundsOf(counts);
  return negative + positive;
}

/** Returns the lowest and the highest sum of any selection of the adds. */
function boundsOf(counts: Counts): [low: number, high: number] {
  let low = 0;
  let high = 0;
  for (const [delta, count] of counts) {
    if (delta < 0) low += delta * count;
    else high += delta * count;
  }
  return [low, high];
}

function plus(counts: Counts, more: Counts): Counts {
  const all = new Map(counts);
  for (const [delta, count] of more) if (count > 0) all.set(delta, (all.get(delta) ?? 0) + count);
  return all;
}
