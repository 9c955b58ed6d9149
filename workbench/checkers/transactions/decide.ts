/**
 * The final phase of strict mode. Elle's inference finds most violations and names them, but it
 * misses some. If it finds none, this module decides whether a commit order exists, and otherwise
 * reports a minimal set of transactions that has none. Compat mode runs only Elle's inference.
 *
 * For lists, strict mode first replays the transactions in dependency order (`list_replay.ts`), and
 * skips both phases if that execution satisfies the requested models.
 *
 * @module
 */
import type { Verdict } from "../history.ts";
import { type Budget, shrink } from "../shrink.ts";
import { STEP_LIMIT_ADVICE } from "../search_limits.ts";
import { type CommittedHistory, committedHistory, restrict } from "./committed.ts";
import { describeCycle, explainStep } from "./explain.ts";
import type { AnomalyFindings, CycleStep } from "./findings.ts";
import { type Dependency, forcedCycle, premisesOf } from "./forced_cycle.ts";
import { formatValue } from "./format.ts";
import { type IsolationLevel, LEVELS } from "./levels.ts";
import type { ConsistencyModel } from "./models.ts";
import { searchCommitOrder } from "./order_search.ts";
import type { Transactions } from "./transactions.ts";
import { hasCommitOrder } from "./weak_levels.ts";

/** Search steps for a group of transactions of any size. They take a few seconds. */
const BASE_STEPS = 20_000_000;
/** Additional search steps per transaction. */
const STEPS_PER_TRANSACTION = 2000;
/** The cost of preparing one transaction for a check, in search steps. */
const SETUP_STEPS = 50;

/** Decides each model, unless `findings` already has a violation, and records the outcome there. */
export function decideModels(
  table: Transactions,
  isList: boolean,
  models: readonly ConsistencyModel[],
  findings: AnomalyFindings,
  stepsMax: number | undefined,
): void {
  const isInvalid = (): boolean => findings.result().valid === false;
  if (isInvalid()) return;
  const history = committedHistory(table, isList, findings);
  for (const model of new Set(models)) {
    if (isInvalid()) return;
    const level = LEVELS.get(model);
    if (level !== undefined) decideModel(table, history, model, level, findings, stepsMax);
    else {
      findings.add("unsupported-model", () => ({
        sentence: `There is no complete check for ${model}. Only the anomalies that Elle forbids for it were ruled out.`,
        transactions: [],
      }));
    }
  }
}

function decideModel(
  table: Transactions,
  history: CommittedHistory,
  model: ConsistencyModel,
  level: IsolationLevel,
  findings: AnomalyFindings,
  stepsMax: number | undefined,
): void {
  const undecided: CommittedHistory[] = [];
  for (const members of independentGroups(history, level)) {
    const group = restrict(history, members);
    const verdict = decide(group, level, { steps: stepsMax ?? defaultSteps(group) });
    if (verdict === "unknown") undecided.push(group);
    if (verdict !== false) continue;
    const core = coreOf(group, level);
    const [anomaly, rule] = VIOLATIONS[level.reads];
    const cycle =
      level.reads === "serial" && !history.isList ? cycleIn(table, core, level) : undefined;
    const claim = `${describe(table, core, level)}. These transactions have no order in which ${rule}, as ${model} requires.`;
    const draft = {
      sentence: cycle === undefined ? claim : `${claim} ${cycle.proof}`,
      transactions: core.transactions.map(({ id }) => id),
      ...(cycle && { steps: cycle.steps }),
    };
    findings.addViolation(anomaly, () => draft, model);
    return;
  }
  for (const { transactions } of undecided) {
    findings.add("undecided", () => ({
      sentence:
        `No anomaly was found, but ${model} was not established: the search for a commit order of ${transactions.length} ` +
        `transactions, starting with T${transactions[0]!.id}, reached its step limit. ${STEP_LIMIT_ADVICE}`,
      transactions: [],
    }));
  }
}

/** Explains a cycle among the transactions, if their dependencies force one. */
function cycleIn(
  table: Transactions,
  core: CommittedHistory,
  level: IsolationLevel,
): { steps: CycleStep[]; proof: string } | undefined {
  const cycle = forcedCycle(table, core, level);
  if (cycle === undefined) return undefined;
  const idOf = (t: number): number => core.transactions[t]!.id;
  const explain = ({ from, to, relation, reason }: Dependency): CycleStep =>
    explainStep(table, idOf(from), idOf(to), relation, { wrote: "wrote", find: () => reason });
  const premises = [...premisesOf(cycle)]
    .map(explain)
    .map(({ from, to, sentence }) => `T${from} precedes T${to}: ${sentence}. `);
  const steps = cycle.map(explain);
  return {
    steps,
    proof: `Suppose that they had one. ${premises.join("")}Then ${describeCycle(steps)}`,
  };
}

/** The anomaly that is reported at each level, and the rule that its transactions break. */
const VIOLATIONS: Readonly<Record<IsolationLevel["reads"], readonly [string, string]>> = {
  uncommitted: ["no-commit-order", "each one follows the writes that it replaced"],
  committed: ["no-commit-order", "each one follows the writes that it read or replaced"],
  monotonic: ["fractured-read", "a reader that has seen one write of a transaction sees the rest"],
  atomic: ["fractured-read", "each reader sees all writes of a transaction or none"],
  causal: ["causality-violation", "each reader sees every write that it causally depends on"],
  snapshot: [
    "no-snapshot-order",
    "each one reads from a snapshot and no two concurrent ones write the same key",
  ],
  serial: ["no-serial-order", "each one reads the latest write of every key"],
};

function defaultSteps({ transactions }: CommittedHistory): number {
  return BASE_STEPS + STEPS_PER_TRANSACTION * transactions.length;
}

function decide(history: CommittedHistory, level: IsolationLevel, budget: Budget): Verdict {
  if (level.reads !== "snapshot" && level.reads !== "serial") return hasCommitOrder(history, level);
  return searchCommitOrder(history, level, budget);
}

/**
 * Splits a history into groups that share no key, and no process if session order matters. Real
 * time does not connect groups, for the same reason that linearizability is a local property.
 */
function independentGroups({ transactions }: CommittedHistory, level: IsolationLevel): number[][] {
  const parent = [...transactions.keys()];
  const rootOf = (t: number): number => {
    let at = t;
    while (parent[at] !== at) at = parent[at] = parent[parent[at]!]!;
    return at;
  };
  const firstUser = new Map<number | string, number>();
  for (const [t, { process: client, reads, writes }] of transactions.entries()) {
    const session = level.order === "session" ? [`${typeof client} ${client}`] : [];
    for (const shared of [...session, ...reads.map(({ key }) => key), ...writes.keys()]) {
      if (firstUser.has(shared)) parent[rootOf(t)] = rootOf(firstUser.get(shared)!);
      else firstUser.set(shared, t);
    }
  }
  return [...Map.groupBy(transactions.keys(), (t) => rootOf(t)).values()];
}

/** Reduces a history without a commit order to the transactions that prevent one. */
function coreOf(history: CommittedHistory, level: IsolationLevel): CommittedHistory {
  const isViolated = (members: readonly number[], budget: Budget): boolean => {
    const verdict = decide(restrict(history, members), level, budget);
    budget.steps -= SETUP_STEPS * members.length;
    return verdict === false;
  };
  const all = [...history.transactions.keys()];
  return restrict(history, shrink(all, isViolated, { steps: defaultSteps(history) }));
}

/** Maximum number of transactions that an explanation describes. */
const DESCRIBED_MAX = 12;

/** Lists what each transaction did to the keys that it shares with the others, and their order. */
function describe(
  { keys, versions }: Transactions,
  { isList, transactions }: CommittedHistory,
  { order }: IsolationLevel,
): string {
  const described = transactions.slice(0, DESCRIBED_MAX);
  const facts = described.map((transaction) => {
    const { id, reads, writes } = transaction;
    const others = transactions.filter((other) => other !== transaction);
    const isWritten = (key: number): boolean => others.some((other) => other.writes.has(key));
    const isRead = (key: number): boolean =>
      others.some((other) => other.reads.some((read) => read.key === key));
    const steps = reads
      .filter(({ key }) => isWritten(key))
      .map(({ key, value }) => `read ${formatValue(value)} from key ${formatValue(keys[key]!)}`);
    for (const [key, written] of writes) {
      if (!isWritten(key) && !isRead(key)) continue;
      const values = written.map((version) => formatValue(versions.values[version]!));
      const verb = isList ? "appended" : "wrote";
      steps.push(`${verb} ${values.join(", ")} to key ${formatValue(keys[key]!)}`);
    }
    return `T${id} ${[...new Set(steps)].join(" and ")}`;
  });
  const precedes = (a: (typeof described)[number], b: typeof a): boolean =>
    order !== "none" &&
    a.completedAt < b.invokedAt &&
    (order === "realtime" || a.process === b.process);
  for (const a of described) {
    for (const b of described) {
      if (!precedes(a, b) || described.some((c) => precedes(a, c) && precedes(c, b))) continue;
      facts.push(
        order === "session"
          ? `process ${a.process} executed T${a.id} before T${b.id}`
          : `T${a.id} completed before T${b.id} was invoked`,
      );
    }
  }
  const omitted = transactions.length - described.length;
  if (omitted > 0) facts.push(`${omitted} more transactions are involved`);
  return facts.join("; ");
}
