/**
 * Generates small transaction histories that are close to valid, for the brute-force tests.
 *
 * @module
 */
import type { HistoryEvent } from "../../../../workbench/checkers/history.ts";
import { type Random, randomBelow } from "../../../../lib/random.ts";
import type { Step, Txn, Value } from "./definitions.ts";

export type Timing = Omit<Txn, "steps">;

/**
 * Schedules operations on up to four clients. Unless `hasSessions` is set, a client gets a new
 * process ID after an `info`.
 */
export function randomTimings(random: Random, count: number, hasSessions = false): Timing[] {
  const clients = Array.from({ length: 1 + randomBelow(random, 4) }, (_, process) => ({
    process,
    freeAt: 0,
  }));
  return Array.from({ length: count }, (): Timing => {
    const client = clients[randomBelow(random, clients.length)]!;
    const { process } = client;
    const start = client.freeAt + 0.01 + random();
    client.freeAt = start + 0.01 + 2 * random();
    const drawn = random();
    const outcome = drawn < 0.1 ? "fail" : drawn < 0.25 ? "info" : "ok";
    if (outcome === "info" && !hasSessions) client.process += clients.length;
    return { process, outcome, start, end: client.freeAt };
  });
}

/**
 * Generates transactions that a hidden commit order almost explains. Some read stale snapshots or a
 * different snapshot for each read, and a few reads are corrupted.
 */
export function randomTransactions(
  random: Random,
  write: "w" | "append",
  count: number,
  hasSessions = false,
): Txn[] {
  const pick = <T>(items: readonly T[]): T => items[randomBelow(random, items.length)]!;
  const keys = ["x", "y", "z"].slice(0, pick([1, 2, 2, 2, 3]));
  const jitter = pick([0, 3, 30]);
  const staleRate = pick([0.1, 0.4, 0.8]);
  const corruptionRate = pick([0, 0, 0, 0.15]);
  let value = 0;
  const planned = randomTimings(random, count, hasSessions)
    .map((timing) => ({
      ...timing,
      commitAt: timing.end - random() * jitter,
      isApplied: random() < { ok: 1, info: 0.7, fail: 0.1 }[timing.outcome],
      steps: Array.from({ length: 1 + randomBelow(random, 4) }, (): Step => {
        return random() < 0.5 ? ["r", pick(keys), null] : [write, pick(keys), ++value];
      }),
    }))
    .toSorted((a, b) => a.commitAt - b.commitAt);
  return planned.map((txn, position) => {
    const drawSize = (): number =>
      random() < staleRate ? randomBelow(random, position + 1) : position;
    const snapshotSize = drawSize();
    const style = pick(["snapshot", "snapshot", "per key", "any"]);
    const sizes = new Map(
      keys.map((key) => [key, style === "per key" ? drawSize() : snapshotSize]),
    );
    const read = (key: string, at: number): Value => {
      const own = written(txn.steps.slice(0, at), key);
      let size = style === "any" ? drawSize() : sizes.get(key)!;
      if (write === "append" && own.length > 0 && random() < 0.9) size = position;
      if (random() < corruptionRate) size = count;
      const visible = planned.slice(0, size).filter(({ isApplied }) => isApplied);
      const list = [...visible.flatMap(({ steps }) => written(steps, key)), ...own];
      if (random() < corruptionRate) {
        const removed = list.splice(randomBelow(random, list.length + 1), 1);
        list.push(...pick([[], [], removed, [1 + randomBelow(random, value + 1)]]));
      }
      if (write === "w") return list.at(-1) ?? null;
      return list.length === 0 ? pick([null, []]) : list;
    };
    const steps = txn.steps.map((step, at): Step =>
      step[0] === "r" && txn.outcome === "ok" ? ["r", step[1], read(step[1], at)] : step,
    );
    return { ...txn, steps };
  });
}

function written(steps: readonly Step[], key: string): number[] {
  return steps.filter(([f, other]) => f !== "r" && other === key).map((step) => Number(step[2]));
}

/** Converts operations to events. About half of the indeterminate ones never complete. */
export function eventsOf<T extends Timing>(
  operations: readonly T[],
  contentOf: (operation: T, type: HistoryEvent["type"]) => Pick<HistoryEvent, "f" | "value">,
): HistoryEvent[] {
  const timed = operations.flatMap((operation, at) => {
    const { process, outcome, start, end } = operation;
    const events = [
      [start, { process, type: "invoke", ...contentOf(operation, "invoke") }],
      [end, { process, type: outcome, ...contentOf(operation, outcome) }],
    ] as const;
    const isLast = operations.every((other) => other.process !== process || other.start <= start);
    return events.slice(0, outcome === "info" && isLast && at % 2 === 0 ? 1 : 2);
  });
  return timed.toSorted((a, b) => a[0] - b[0]).map(([, event]) => event);
}

export function transactionEvents(transactions: readonly Txn[]): HistoryEvent[] {
  return eventsOf(transactions, ({ steps }, type) => ({
    f: "txn",
    value: steps.map(([f, key, value]) => [f, key, f === "r" && type !== "ok" ? null : value]),
  }));
}
