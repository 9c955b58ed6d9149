/**
 * Translates the `get`, `put` and `append` operations of one key for the zone test.
 *
 * If the result of each `get` splits in only one way into the argument of a `put` and those of some
 * appends, then it reveals which value each of these appends replaced. Any other append leaves a
 * value that no `get` returns, so it acts like a `put` of such a value.
 *
 * @module
 */
import type { Operation } from "../history.ts";
import { type Access, accessesOf, type AccessConflict, INITIAL, isCompleted } from "./access.ts";
import { ANY } from "./model.ts";

/**
 * Translates the operations as they were known at event `endAt`. A failed operation claims that the
 * key is missing. Each value is identified by the position of its last writer, counting from 1.
 *
 * @param all The operations, including the failed updates, which only explanations mention.
 * @returns `undefined` if a result can be split in several ways.
 */
export function appendAccesses(
  operations: readonly Operation[],
  all: readonly Operation[],
  endAt: number,
): Access[] | AccessConflict | undefined {
  const puts = new Arguments(operations, "put");
  const appends = new Arguments(operations, "append");
  if (appends.lengths.includes(0)) return undefined;
  const gets = operations.filter(
    (operation) =>
      operation.f === "get" && operation.type === "ok" && isCompleted(operation, endAt),
  );
  const getOf = new Map(
    gets.flatMap((get) => (typeof get.value === "string" ? [[get.value, get] as const] : [])),
  );
  const valueOf = new Map<string, number>();
  const links = new Map<number, { readonly previous: number; readonly get: Operation }>();
  let longest: Splits | undefined;
  // In this order, a result follows the longer ones that start with it, and reuses their splits.
  for (const text of [...getOf.keys()].sort().reverse()) {
    if (longest?.text.startsWith(text) !== true) longest = new Splits(text, puts, appends);
    const get = getOf.get(text)!;
    const last = longest.endingAt(text.length);
    if (last === undefined) return unwrittenResult(get, all);
    if (last.isAmbiguous) return undefined;
    valueOf.set(text, last.value);
    for (let part = last; part.previous !== undefined && !part.isLinked; part = part.previous) {
      part.isLinked = true;
      const link = links.getOrInsert(part.value, { previous: part.previous.value, get });
      if (link.previous !== part.previous.value)
        return repeatedAppend(operations[part.value - 1]!, link.get, get);
    }
  }
  return accessesOf(operations, endAt, ({ f, type, value }, index) => {
    if (f === "get" || type === "fail") {
      const needs = type === "ok" && typeof value === "string" ? valueOf.get(value) : INITIAL;
      return { needs: needs ?? ANY, leaves: ANY, excludes: ANY, isInferred: false };
    }
    const needs = links.get(index + 1)?.previous ?? ANY;
    return { needs, leaves: index + 1, excludes: ANY, isInferred: needs !== ANY };
  });
}

/** Explains a result that has no split, by a failed update if that gives it one. */
function unwrittenResult(get: Operation, all: readonly Operation[]): AccessConflict {
  const text = get.value as string;
  const attempted = all.map((operation) => ({ ...operation, type: "info" as const }));
  const splits = new Splits(
    text,
    new Arguments(attempted, "put"),
    new Arguments(attempted, "append"),
  );
  let part = splits.endingAt(text.length);
  for (; part !== undefined && !part.isAmbiguous; part = part.previous) {
    const update = all[part.value - 1];
    if (update?.type !== "fail") continue;
    return {
      proof: [get, update],
      explain: (name) => `${name(get)} includes ${name(update)}, which must not have taken effect`,
    };
  }
  return {
    proof: [get],
    explain: (name) =>
      `${name(get)} returns a value that no sequence of the puts and appends gives`,
  };
}

function repeatedAppend(append: Operation, first: Operation, second: Operation): AccessConflict {
  return {
    proof: [append, first, second],
    explain: (name) =>
      first === second
        ? `${name(append)} took effect at most once, but ${name(first)} contains it twice`
        : `${name(append)} took effect at most once, but ${name(first)} and ${name(second)} contain it after different values`,
  };
}

/** Replaces the number of an argument that several operations share, because it identifies none. */
const REPEATED = -1;

/** The arguments of all puts or all appends. */
class Arguments {
  readonly values = new Map<string, number>();
  readonly lengths: readonly number[];

  constructor(operations: readonly Operation[], name: "put" | "append") {
    operations.forEach(({ f, type, argument }, index) => {
      if (f !== name || type === "fail") return;
      const text = argument as string;
      this.values.set(text, this.values.has(text) ? REPEATED : index + 1);
    });
    const lengths = new Set([...this.values.keys()].map(({ length }) => length));
    this.lengths = [...lengths].sort((a, b) => a - b);
  }
}

/** The last part of a split. The first part is a `put` or the initial value. */
interface Part {
  readonly value: number;
  readonly previous: Part | undefined;
  /** Whether the text up to the end of this part has another split too. */
  isAmbiguous: boolean;
  /** Whether this part and the earlier ones have been recorded, for a longer result. */
  isLinked: boolean;
}

/** The splits of every prefix of a text. */
class Splits {
  readonly text: string;
  readonly #parts = new Map<number, Part>();

  constructor(text: string, puts: Arguments, appends: Arguments) {
    this.text = text;
    this.#add(0, INITIAL, undefined);
    this.#extend(0, puts, undefined);
    for (let at = 0; at < text.length; at++) {
      const part = this.#parts.get(at);
      if (part !== undefined) this.#extend(at, appends, part);
    }
  }

  /** Returns the last part of the prefix with this length, or `undefined` if it has no split. */
  endingAt(length: number): Part | undefined {
    return this.#parts.get(length);
  }

  #extend(at: number, { values, lengths }: Arguments, previous: Part | undefined): void {
    for (const length of lengths) {
      if (at + length > this.text.length) return;
      const value = values.get(this.text.slice(at, at + length));
      if (value !== undefined) this.#add(at + length, value, previous);
    }
  }

  #add(end: number, value: number, previous: Part | undefined): void {
    const other = this.#parts.get(end);
    const isAmbiguous = value === REPEATED || previous?.isAmbiguous === true;
    if (other !== undefined) other.isAmbiguous = true;
    else this.#parts.set(end, { value, previous, isAmbiguous, isLinked: false });
  }
}
