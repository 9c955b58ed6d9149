/**
 * Finds, in one pass, a register operation whose result no write can explain. This refutes many
 * histories that are too concurrent for the search, whether or not their values are distinct.
 *
 * An operation's *anchor* is the last to begin of the operations that completed before it began and
 * that determine the value. The operation finds either the value that its anchor left, or that of
 * a write which can take effect between the two.
 *
 * @module
 */
import type { Operation } from "../history.ts";
import { INITIAL } from "./access.ts";
import type { KeyViolation } from "./general_machine.ts";
import { ANY, type RegisterMachine } from "./model.ts";
import { formatValue } from "./report.ts";
import type { TimedAction } from "./window.ts";

/** An operation with its effects. Each value may be {@linkcode ANY}. */
interface ScannedOperation {
  readonly operation: Operation;
  readonly needs: number;
  readonly leaves: number;
  readonly excludes: number;
  readonly invokedAt: number;
  readonly completedAt: number;
  /** For an indeterminate write: the first operation to complete that must have seen its value. */
  observer?: ScannedOperation | undefined;
}

/** Returns the violation that completes first, or `undefined`, which proves nothing. */
export function findUnsupported(
  machine: RegisterMachine,
  operations: readonly Operation[],
  actions: readonly TimedAction[],
): KeyViolation | undefined {
  const all = actions.map(({ action, invokedAt, completedAt }, index): ScannedOperation => ({
    operation: operations[index]!,
    needs: machine.requiredState(action),
    leaves: machine.resultingState(action),
    excludes: machine.excludedState(action),
    invokedAt,
    completedAt,
  }));
  const completed = all
    .filter(({ completedAt }) => completedAt !== Infinity)
    .sort((a, b) => a.completedAt - b.completedAt);
  findObservers(all, completed);
  const anchors = new Map<ScannedOperation, ScannedOperation | undefined>();
  const writes = new WriteDeadlines();
  let latest: ScannedOperation | undefined;
  let begunCount = 0;
  for (const each of completed) {
    for (; (all[begunCount]?.invokedAt ?? Infinity) < each.completedAt; begunCount++) {
      anchors.set(all[begunCount]!, latest);
      writes.add(all[begunCount]!);
    }
    const anchor = anchors.get(each);
    anchors.delete(each);
    const value = anchor === undefined ? INITIAL : valueAfter(anchor);
    const since = anchor?.invokedAt ?? -1;
    const isUnsupported =
      each.needs === ANY
        ? each.excludes === value && writes.lastReplacing(value) < since
        : each.needs !== value && writes.lastWriting(each.needs) < since;
    if (isUnsupported) return violationOf(machine, each, anchor, all);
    if (valueAfter(each) !== ANY && each.invokedAt > (latest?.invokedAt ?? -1)) latest = each;
  }
  return undefined;
}

function valueAfter({ needs, leaves }: ScannedOperation): number {
  return leaves === ANY ? needs : leaves;
}

/** Sets the observer of each indeterminate write that is the only source of its value. */
function findObservers(
  all: readonly ScannedOperation[],
  completed: readonly ScannedOperation[],
): void {
  const writers = Map.groupBy(all, ({ leaves }) => leaves);
  for (const each of completed) {
    const sources = each.needs === ANY || each.needs === INITIAL ? [] : writers.get(each.needs);
    if (sources?.length === 1 && sources[0]!.completedAt === Infinity)
      sources[0]!.observer ??= each;
  }
}

/** The latest times at which the writes that have begun can take effect. */
class WriteDeadlines {
  readonly #byResult = new Map<number, number>();
  /** For the updates that replace a known value with another. */
  readonly #byReplaced = new Map<number, number>();
  /** The latest unconditional write, and the latest time for one with another value. */
  #overwrite = { value: ANY, at: -Infinity, otherAt: -Infinity };

  add({ needs, leaves, completedAt, observer }: ScannedOperation): void {
    if (leaves === ANY) return;
    const at = observer?.completedAt ?? completedAt;
    this.#byResult.set(leaves, Math.max(at, this.lastWriting(leaves)));
    const last = this.#overwrite;
    if (needs !== ANY) {
      if (needs !== leaves)
        this.#byReplaced.set(needs, Math.max(at, this.#byReplaced.get(needs) ?? -Infinity));
    } else if (leaves === last.value) last.at = Math.max(last.at, at);
    else if (at > last.at) this.#overwrite = { value: leaves, at, otherAt: last.at };
    else last.otherAt = Math.max(last.otherAt, at);
  }

  lastWriting(value: number): number {
    return this.#byResult.get(value) ?? -Infinity;
  }

  lastReplacing(value: number): number {
    const { value: written, at, otherAt } = this.#overwrite;
    return Math.max(written === value ? otherAt : at, this.#byReplaced.get(value) ?? -Infinity);
  }
}

function violationOf(
  machine: RegisterMachine,
  offending: ScannedOperation,
  anchor: ScannedOperation | undefined,
  all: readonly ScannedOperation[],
): KeyViolation {
  const { operation, needs, excludes, completedAt } = offending;
  const canHelp = (write: ScannedOperation) =>
    needs === ANY ? write.needs === ANY || write.needs === excludes : write.leaves === needs;
  if (needs !== ANY && needs !== INITIAL && !all.some(canHelp)) {
    return {
      offending: operation,
      proof: [operation],
      explain: (name) => `${name(operation)} needs a value that was never written`,
    };
  }
  // Without its observer, an indeterminate write could take effect late enough.
  const observers = all.flatMap((write) =>
    write.invokedAt < completedAt && canHelp(write) ? (write.observer ?? []) : [],
  );
  const held = formatValue(machine.stateAt(anchor === undefined ? INITIAL : valueAfter(anchor)));
  const missing = needs === ANY ? "another value" : formatValue(machine.stateAt(needs));
  return {
    offending: operation,
    proof: [offending, ...(anchor ? [anchor] : []), ...observers].map((each) => each.operation),
    explain: (name) => {
      const subject = name(operation);
      const start = anchor === undefined ? "at the start" : `after ${name(anchor.operation)}`;
      return `${subject} needs ${missing}, but the state was ${held} ${start}, and no operation can have written ${missing} in between`;
    },
  };
}
