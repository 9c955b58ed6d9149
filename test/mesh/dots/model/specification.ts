/**
 * The specification of an observed-remove map and an observed-reset counter, as a function of the
 * set of operations that a replica has seen. It shares no code or concepts with the dot store.
 *
 * @module
 */

export type Command =
  | { readonly kind: "write" | "delete"; readonly key: string }
  | { readonly kind: "increment" | "reset"; readonly key: "counter" };

export type Operation = Command & {
  /** Unique number, which is also the value of a write. */
  readonly id: number;
  readonly writer: string;
  /** Amount of an increment. Powers of two keep a loss from canceling out a double count. */
  readonly amount: number;
  /** The operations that the writer had seen. */
  readonly observed: ReadonlySet<Operation>;
};

/** Returns the writes and increments that no write, delete or reset of their key has observed. */
export function survivors(seen: ReadonlySet<Operation>): Operation[] {
  const all = [...seen];
  const isRemoved = (target: Operation): boolean =>
    all.some(
      ({ kind, key, observed }) =>
        kind !== "increment" && key === target.key && observed.has(target),
    );
  return all.filter(
    (each) => (each.kind === "write" || each.kind === "increment") && !isRemoved(each),
  );
}

/** Returns `key=value` for each sibling and `counter/writer=amount` for each writer, sorted. */
export function expectedValues(seen: ReadonlySet<Operation>): string[] {
  const values: string[] = [];
  const amounts = new Map<string, number>();
  for (const { kind, key, id, writer, amount } of survivors(seen)) {
    if (kind === "write") values.push(`${key}=${id}`);
    else amounts.set(writer, (amounts.get(writer) ?? 0) + amount);
  }
  for (const [writer, amount] of amounts) values.push(`counter/${writer}=${amount}`);
  return values.sort();
}
