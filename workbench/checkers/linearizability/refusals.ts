/**
 * Fits refusals, such as failed compare-and-sets, into the order that the zone test found. A refusal
 * says that the register did not hold a value at some instant, so it must come before that value is
 * written or after it is replaced. A greedy choice, with a few corrections, almost always succeeds
 * on a valid history. Success is a proof, because the result is a linearization. Failure proves nothing.
 *
 * @module
 */
import { type Access, type Cluster, INITIAL } from "./access.ts";
import { ANY } from "./model.ts";

/**
 * Returns a linearization of the clusters and refusals, or `undefined` if it finds none.
 *
 * @param clusters Clusters without conflicts. That of the initial value is first.
 * @param refusals The refusals, in invocation order.
 * @param spares Indeterminate operations whose values were never read, which may replace a value.
 */
export function placeRefusals(
  clusters: readonly Cluster[],
  refusals: readonly Access[],
  spares: readonly Access[],
): Access[] | undefined {
  let ranks = new Map<number, number>();
  let best = attempt(clusters, refusals, spares, ranks);
  let retries = RETRIED_OPERATIONS_MAX / (clusters.length + refusals.length + best.order.length);
  while (best.horizon < Infinity) {
    // Change one of the last choices, and keep the first change that gets further.
    const stuck = best;
    for (const [step, rank] of alternatives(stuck.optionCounts)) {
      if (retries-- < 1) return undefined;
      const changed = new Map([...ranks].filter(([other]) => other < step)).set(step, rank);
      const next = attempt(clusters, refusals, spares, changed);
      if (next.horizon <= stuck.horizon) continue;
      best = next;
      ranks = changed;
      break;
    }
    if (best === stuck) return undefined;
  }
  return best.order;
}

/** Number of operations that all repeated attempts together may place. They take about a second. */
const RETRIED_OPERATIONS_MAX = 2_000_000;

/** Number of choices before a dead end that are reconsidered. Earlier ones hardly ever matter. */
const RECONSIDERED_MAX = 32;

/** Yields the other ranks that the last steps could have chosen, the latest step first. */
function* alternatives(optionCounts: readonly number[]): Generator<[step: number, rank: number]> {
  const first = Math.max(0, optionCounts.length - RECONSIDERED_MAX);
  for (let step = optionCounts.length - 1; step >= first; step--)
    for (let rank = 1; rank < optionCounts[step]!; rank++) yield [step, rank];
}

interface Attempt {
  readonly order: Access[];
  /** The position in the history that the attempt could not get past, or Infinity. */
  readonly horizon: number;
  /** The number of clusters from which each step could choose. */
  readonly optionCounts: readonly number[];
}

/** @param ranks For the steps that do not take the best cluster, the rank of the one they take. */
function attempt(
  [initial, ...clusters]: readonly Cluster[],
  refusals: readonly Access[],
  spares: readonly Access[],
  ranks: ReadonlyMap<number, number>,
): Attempt {
  const schedule = new Schedule([initial!, ...clusters], refusals);
  const upcoming = clusters.toSorted((a, b) => b.head!.invokedAt - a.head!.invokedAt);
  const dueAt: number[] = [];
  for (const { firstCompletedAt } of upcoming)
    dueAt.push(Math.min(dueAt.at(-1) ?? Infinity, firstCompletedAt));
  const open = new Set<Cluster>();
  const unused = new Set(spares);
  const optionCounts: number[] = [];
  let members: readonly Access[] | undefined = initial!.members;
  while (members !== undefined && schedule.add(members) && schedule.horizon < Infinity) {
    while ((upcoming.at(-1)?.head!.invokedAt ?? Infinity) < schedule.horizon)
      open.add(upcoming.pop()!);
    const options = rankClusters(open, dueAt[upcoming.length - 1] ?? Infinity, schedule);
    const next = options[ranks.get(optionCounts.length) ?? 0];
    optionCounts.push(options.length);
    if (next !== undefined) open.delete(next);
    members = next?.members ?? takeSpare(unused, schedule);
  }
  const { order, horizon } = schedule;
  return { order, horizon, optionCounts };
}

/**
 * Ranks the clusters that no other has to precede. One whose value is about to be refused goes
 * first, while there are still others to replace that value.
 *
 * @param dueAt The first completion in the clusters that are not open yet.
 */
function rankClusters(open: ReadonlySet<Cluster>, dueAt: number, schedule: Schedule): Cluster[] {
  const byCompletion = [...open].sort((a, b) => a.firstCompletedAt - b.firstCompletedAt);
  const deadlineOf = ({ finalValue }: Cluster) =>
    Math.min(schedule.deadlineOf(finalValue), Number.MAX_SAFE_INTEGER);
  return byCompletion
    .filter(({ lastInvokedAt }, at) => {
      const other = byCompletion[at === 0 ? 1 : 0];
      return lastInvokedAt < Math.min(dueAt, other?.firstCompletedAt ?? Infinity);
    })
    .sort((a, b) => deadlineOf(a) - deadlineOf(b));
}

/** Takes an indeterminate operation that can take effect now. An update has no later chance. */
function takeSpare(unused: Set<Access>, { horizon, value }: Schedule): Access[] | undefined {
  const invoked = [...unused].filter(({ invokedAt }) => invokedAt < horizon);
  const spare =
    invoked.find(({ needs }) => needs === value) ?? invoked.find(({ needs }) => needs === ANY);
  if (spare === undefined) return undefined;
  unused.delete(spare);
  return [spare];
}

/** A growing linearization, in which each refusal takes effect as early as it can. */
class Schedule {
  readonly order: Access[] = [];
  /** The value of the register after `order`. */
  value = INITIAL;
  readonly #placed = new Set<Access>();
  /** The operations that must take effect, the first to complete at the end. */
  readonly #required: Access[];
  /** The refusals that have not begun, the first to begin at the end. */
  readonly #upcoming: Access[];
  /** The refusals of each value, the first to complete at the end. */
  readonly #refusalsOf: Map<number, Access[]>;
  /** The refusals in progress that exclude the current value, so they must follow the next write. */
  #blocked: Access[] = [];

  constructor(clusters: readonly Cluster[], refusals: readonly Access[]) {
    this.#required = [...clusters.flatMap(({ members }) => members), ...refusals]
      .filter(({ completedAt }) => completedAt < Infinity)
      .sort((a, b) => b.completedAt - a.completedAt);
    this.#upcoming = refusals.toReversed();
    this.#refusalsOf = Map.groupBy(this.#required, ({ excludes }) => excludes);
    this.#placeRefusals();
  }

  /** The first completion of an operation that has no place yet. Later ones cannot come next. */
  get horizon(): number {
    return this.#firstUnplaced(this.#required);
  }

  /** Returns the time by which a value would have to be replaced if it were written now. */
  deadlineOf(value: number): number {
    return this.#firstUnplaced(this.#refusalsOf.get(value) ?? []);
  }

  /** Appends operations, and returns whether real time allows that. */
  add(accesses: readonly Access[]): boolean {
    for (const access of accesses) {
      if (access.invokedAt > this.horizon) return false;
      this.#place(access);
      if (access.leaves !== ANY) this.value = access.leaves;
      this.#placeRefusals();
    }
    return true;
  }

  #placeRefusals(): void {
    if (this.#blocked[0]?.excludes !== this.value) {
      for (const refusal of this.#blocked) this.#place(refusal);
      this.#blocked = [];
    }
    while ((this.#upcoming.at(-1)?.invokedAt ?? Infinity) < this.horizon) {
      const refusal = this.#upcoming.pop()!;
      if (refusal.excludes === this.value) this.#blocked.push(refusal);
      else this.#place(refusal);
    }
  }

  #place(access: Access): void {
    this.order.push(access);
    this.#placed.add(access);
  }

  #firstUnplaced(stack: Access[]): number {
    while (stack.length > 0 && this.#placed.has(stack.at(-1)!)) stack.pop();
    return stack.at(-1)?.completedAt ?? Infinity;
  }
}
