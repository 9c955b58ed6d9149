/**
 * Model of a FIFO queue. A search would have to try every order of the concurrent enqueues in the
 * backlog, so a history of distinct items is decided directly, in one pass.
 *
 * The pass leaves the order of the enqueues open, as in Herlihy and Wing's abstraction of a queue
 * (1990, section 4). An item may leave once every item whose enqueue had completed before its own
 * began has left. Removing an item never prevents anything, so each dequeue takes effect as early
 * as it can.
 *
 * @module
 */
import { type CheckMode, errorNameOf, type Json, type Operation } from "../history.ts";
import { canonical, same } from "../json_values.ts";
import { type Budget, shrinkFromEnd } from "../shrink.ts";
import { ILLEGAL, query, type Solution, type StateModel } from "./general_machine.ts";

/**
 * A queue, as the range of `items` from `head` up to `tail`. Successive states share the array, so
 * that replaying a history does not copy the backlog for every operation.
 */
interface QueueState {
  readonly items: Json[];
  readonly head: number;
  readonly tail: number;
}

/** Number of items that a report shows at each end of a long queue. */
const SHOWN_PER_END = 20;

/** A FIFO queue with `enqueue` and `dequeue`. A dequeue returns null if the queue is empty. */
export function fifoQueue(mode: CheckMode): StateModel<QueueState> {
  const isEmpty = query<QueueState>("empty", ({ head, tail }) => head === tail);
  return {
    init: { items: [], head: 0, tail: 0 },
    identityOf: ({ items, head, tail }) => canonical(items.slice(head, tail)),
    describe({ items, head, tail }) {
      const gapStart = head + SHOWN_PER_END;
      const gapEnd = tail - SHOWN_PER_END;
      if (gapEnd <= gapStart) return items.slice(head, tail);
      const gap = `… ${gapEnd - gapStart} more …`;
      return [...items.slice(head, gapStart), gap, ...items.slice(gapEnd, tail)];
    },
    actionOf({ f, type, argument, value, error }) {
      if (type === "fail") {
        const claimsEmpty = mode === "strict" && f === "dequeue" && errorNameOf(error) === "empty";
        return claimsEmpty ? isEmpty : undefined;
      }
      if (f === "enqueue")
        return {
          identity: `enqueue ${canonical(argument)}`,
          step: (queue) => withItem(queue, argument),
        };
      if (type === "info") return { identity: "dequeue", step: withoutHead };
      if (value === null) return isEmpty;
      return {
        identity: `dequeue ${canonical(value)}`,
        step: (queue) =>
          queue.head < queue.tail && same(queue.items[queue.head]!, value)
            ? withoutHead(queue)
            : ILLEGAL,
      };
    },
    solve,
  };
}

function withItem({ items, head, tail }: QueueState, item: Json): QueueState {
  // Appending changes no existing state. If another state has appended already, this one forks.
  if (items.length === tail) return { items, head, tail: items.push(item) };
  return { items: [...items.slice(head, tail), item], head: 0, tail: tail - head + 1 };
}

function withoutHead(queue: QueueState): QueueState {
  return queue.head === queue.tail ? queue : { ...queue, head: queue.head + 1 };
}

/** A dequeue that took effect just after event `at`, and the enqueue of the item that it removed. */
interface Removal {
  readonly at: number;
  readonly dequeue: Operation;
  readonly enqueue: Operation | undefined;
}

/** Decides a history, unless an item is enqueued twice. */
function solve(operations: readonly Operation[]): Solution | undefined {
  const items = operations.filter(({ f }) => f === "enqueue").map(itemOf);
  if (new Set(items).size < items.length) return undefined;
  const { order, offending } = scan(operations);
  if (offending === undefined) return { order };
  return { order, violation: { offending, proof: proofOf(operations, offending) } };
}

/** Operations that may be scanned for a proof: a constant, plus a multiple of the history. */
const PROOF_STEPS = 100_000;
const PROOF_STEPS_PER_OPERATION = 16;

/**
 * Finds a few items whose operations are invalid. Removing all operations on one item never makes a
 * valid history invalid, so the other items cannot make up for them.
 */
function proofOf(operations: readonly Operation[], offending: Operation): Operation[] {
  const { known = [], unknown = [] } = Object.groupBy(operations, ({ f, type }) =>
    f === "dequeue" && type === "info" ? "unknown" : "known",
  );
  const groups = [...Map.groupBy(known, (operation) => itemOf(operation) ?? operation).values()];
  const own = groups.find((group) => group.includes(offending))!;
  const others = groups.filter(
    (group) => group !== own && group[0]!.invokedAt < offending.completedAt,
  );
  const isViolated = (kept: readonly Operation[][], budget: Budget): boolean => {
    const part = [own, unknown, ...kept].flat().sort((a, b) => a.invokedAt - b.invokedAt);
    budget.steps -= part.length;
    return scan(part).offending !== undefined;
  };
  const steps = PROOF_STEPS + PROOF_STEPS_PER_OPERATION * operations.length;
  return [own, ...shrinkFromEnd(others, isViolated, { steps })].flat();
}

/** Identifies the item that an operation added or returned, if any. */
function itemOf({ f, type, argument, value }: Operation): string | undefined {
  if (f === "enqueue") return canonical(argument);
  return type === "ok" && value !== null ? canonical(value) : undefined;
}

/** Returns a linearization, or the longest valid prefix and the operation that ends it. */
function scan(operations: readonly Operation[]): { order: Operation[]; offending?: Operation } {
  const enqueues = operations.filter(({ f }) => f === "enqueue");
  const enqueueOf = new Map(enqueues.map((enqueue) => [canonical(enqueue.argument), enqueue]));
  const dequeues = operations.filter(({ f }) => f === "dequeue");
  /** The enqueue of the item that each dequeue returned, or `undefined` if there is none. */
  const sourceOf = new Map(
    dequeues
      .filter(({ type, value }) => type === "ok" && value !== null)
      .map((dequeue) => [dequeue, enqueueOf.get(canonical(dequeue.value))]),
  );
  const seen = new Set(sourceOf.values());
  const completed = enqueues
    .filter(({ type }) => type === "ok")
    .sort((a, b) => a.completedAt - b.completedAt);
  // Items that no client saw can leave only through dequeues with an unknown outcome.
  const unseen = completed.filter((enqueue) => !seen.has(enqueue));
  const indeterminate = dequeues.filter(({ type }) => type === "info");
  const removals: Removal[] = [];
  const removed = new Set<Operation | undefined>();
  let oldest = 0;
  let unseenRemoved = 0;

  /** Removes an item, or observes an empty queue, if that is legal just after event `at`. */
  const tryRemove = (at: number, dequeue: Operation, enqueue: Operation | undefined): boolean => {
    while (oldest < completed.length && removed.has(completed[oldest])) oldest += 1;
    const since = enqueue?.invokedAt ?? at;
    if (since > at || (completed[oldest]?.completedAt ?? Infinity) <= since) return false;
    if (enqueue !== undefined && removed.has(enqueue)) return false;
    removed.add(enqueue);
    removals.push({ at, dequeue, enqueue });
    return true;
  };
  const tryKnown = (at: number, dequeue: Operation): boolean => {
    const enqueue = sourceOf.get(dequeue);
    const isInvented = enqueue === undefined && sourceOf.has(dequeue);
    return !isInvented && tryRemove(at, dequeue, enqueue);
  };
  const tryIndeterminate = (at: number): void => {
    const dequeue = indeterminate[unseenRemoved];
    const enqueue = unseen[unseenRemoved];
    if (dequeue === undefined || enqueue === undefined || dequeue.invokedAt > at) return;
    if (tryRemove(at, dequeue, enqueue)) unseenRemoved += 1;
  };

  const pending = new Set<Operation>();
  for (const [at, operation] of eventsOf(operations)) {
    if (operation.f === "dequeue" && operation.type !== "info") {
      if (at === operation.invokedAt) pending.add(operation);
      else if (pending.has(operation))
        return { order: linearize(removals, completed, at), offending: operation };
    }
    for (let count = -1; count < removals.length;) {
      count = removals.length;
      tryIndeterminate(at);
      for (const dequeue of pending) if (tryKnown(at, dequeue)) pending.delete(dequeue);
    }
  }
  return { order: linearize(removals, completed, Infinity) };
}

/** Lists invocations and definite completions by their position in the history. */
function eventsOf(operations: readonly Operation[]): (readonly [at: number, Operation])[] {
  return operations
    .flatMap((operation) =>
      [operation.invokedAt, ...(operation.type === "info" ? [] : [operation.completedAt])].map(
        (at) => [at, operation] as const,
      ),
    )
    .sort(([a], [b]) => a - b);
}

/**
 * Orders the enqueues as their items left the queue, and places each as late as it can be.
 *
 * @param completed The successful enqueues, in order of completion.
 * @param endAt The position in the history up to which operations are included.
 */
function linearize(
  removals: readonly Removal[],
  completed: readonly Operation[],
  endAt: number,
): Operation[] {
  const queue = [...new Set([...removals.flatMap(({ enqueue }) => enqueue ?? []), ...completed])];
  const positions = new Map(queue.map((enqueue, position) => [enqueue, position]));
  const order: Operation[] = [];
  let placedCount = 0;
  let completedCount = 0;
  const place = (enqueue: Operation): void => {
    while (placedCount <= positions.get(enqueue)!) order.push(queue[placedCount++]!);
  };
  const placeCompleted = (at: number): void => {
    while (completedCount < completed.length && completed[completedCount]!.completedAt <= at)
      place(completed[completedCount++]!);
  };
  for (const { at, dequeue, enqueue } of removals) {
    placeCompleted(at);
    if (enqueue !== undefined) place(enqueue);
    order.push(dequeue);
  }
  placeCompleted(endAt);
  return order;
}
