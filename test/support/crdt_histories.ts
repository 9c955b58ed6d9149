/**
 * Generates random sequences of local operations and partial syncs on CRDT replicas. Watcher
 * notifications are checked after every step.
 *
 * @module
 */
import * as fc from "fast-check";
import { ByteWriter, equalBytes } from "../../lib/bytes.ts";
import {
  type Entries,
  type EntryWatcher,
  encodeState,
  joinState,
} from "../../crdt/types/entries.ts";
import { seededRandom, shuffle } from "../../lib/random.ts";

/** A function that applies one local operation to a replica at time `nowMs`. */
export type Operation<S> = (state: S, nowMs: number) => void;

export interface TypeUnderTest<S extends Entries> {
  readonly name: string;
  /** Creates an empty replica named `node`. */
  make(node: string): S;
  /** Generator of local operations. */
  readonly operation: fc.Arbitrary<Operation<S>>;
  /** Three to five operations whose combinations are tested exhaustively. */
  readonly sampleOperations: readonly Operation<S>[];
}

/**
 * One step of a history: a local operation or a partial sync. Replica indexes are taken modulo the
 * number of replicas.
 */
type Step<S> =
  | { readonly at: number; readonly operation: Operation<S>; readonly nowMs: number }
  | { readonly from: number; readonly to: number; readonly parts: number; readonly nowMs: number };

export interface History<S> {
  readonly replicas: number;
  readonly steps: readonly Step<S>[];
}

/**
 * A time later than every timestamp in a history, so that no entry is rejected for being in the
 * future.
 */
export const LATE_MS = 2 ** 40;

/** Replica names. Two replicas are enough to expose most bugs. */
const NODES = ["a", "b", "c", "d", "e"] as const;

/** Name of a replica that never writes. */
export const OBSERVER = "z";

/** Width of the `parts` bitmask, which selects the entries to sync. */
const PARTS = 16;

/**
 * Generates timestamps in no particular order, with frequent ties and occasional large clock skew.
 */
const times = fc.oneof(fc.constantFrom(0, 1_000, 1_001), fc.integer({ min: 0, max: 200_000 }));

/** Generates histories for 2 to 5 replicas of `type`. */
export function histories<S extends Entries>(
  type: TypeUnderTest<S>,
  stepsMax = 25,
): fc.Arbitrary<History<S>> {
  const replica = fc.nat(NODES.length - 1);
  const step: fc.Arbitrary<Step<S>> = fc.oneof(
    { weight: 2, arbitrary: fc.record({ at: replica, operation: type.operation, nowMs: times }) },
    {
      weight: 1,
      arbitrary: fc.record({
        from: replica,
        to: replica,
        parts: fc.nat(2 ** PARTS - 1),
        nowMs: times,
      }),
    },
  );
  return fc.record({
    replicas: fc.integer({ min: 2, max: NODES.length }),
    steps: fc.array(step, { maxLength: stepsMax }),
  });
}

/** A group of replicas, with a record of every entry that any of them has stored. */
export class Group<S extends Entries> {
  readonly states: readonly S[];
  readonly #mirrors: readonly Mirror[];

  constructor(type: TypeUnderTest<S>, replicas: number) {
    this.states = NODES.slice(0, replicas).map((node) => type.make(node));
    this.#mirrors = this.states.map((state) => new Mirror(state));
  }

  /** Creates a group of replicas and replays `history` on them. */
  static after<S extends Entries>(type: TypeUnderTest<S>, history: History<S>): Group<S> {
    const group = new Group(type, history.replicas);
    for (const step of history.steps) {
      if ("at" in step) group.operate(step.at, step.operation, step.nowMs);
      else group.sync(step.from, step.to, step.nowMs, step.parts);
    }
    return group;
  }

  /** Returns every entry that any replica has stored, including superseded entries. */
  allEntries(): Uint8Array[] {
    const entries = new Map<string, Uint8Array>();
    for (const mirror of this.#mirrors) {
      for (const entry of mirror.allEntries) entries.set(hex(entry), entry);
    }
    return [...entries.values()];
  }

  operate(at: number, operation: Operation<S>, nowMs: number): void {
    operation(this.#at(at), nowMs);
    this.#checkInvariants(at % this.states.length);
  }

  /**
   * Merges entries from one replica into another. The `parts` bitmask selects which entries to
   * merge.
   */
  sync(from: number, to: number, nowMs: number, parts = 2 ** PARTS - 1): void {
    const source = this.#at(from);
    const target = this.#at(to);
    let at = 0;
    for (const key of source.keys()) {
      if (((parts >> (at++ % PARTS)) & 1) === 0) continue;
      const outcome = target.join(source.entry(key)!, nowMs);
      assertTrue(
        outcome === "added" || outcome === "known" || outcome === "ahead",
        `a valid entry was rejected as ${outcome}`,
      );
    }
    this.#checkInvariants(to % this.states.length);
  }

  #at(replica: number): S {
    return this.states[replica % this.states.length]!;
  }

  #checkInvariants(at: number): void {
    const state = this.states[at]!;
    assertBytesEqual(
      encodeState(state),
      this.#mirrors[at]!.encoded(),
      "the state differs from the watcher's copy",
    );
    for (const key of state.keys()) {
      assertTrue(
        state.keyOf(state.entry(key)!) === key,
        `the entry at "${key}" decodes to a different key`,
      );
    }
  }
}

/** Reconstructs a state solely from watcher notifications. */
export class Mirror implements EntryWatcher {
  readonly allEntries: Uint8Array[] = [];
  readonly #entries = new Map<string, Uint8Array>();

  constructor(state: Entries) {
    for (const key of state.keys()) this.#entries.set(key, state.entry(key)!);
    this.allEntries.push(...this.#entries.values());
    state.watch(this);
  }

  changed(key: string, before: Uint8Array | undefined, after: Uint8Array | undefined): void {
    assertTrue(
      sameBytes(this.#entries.get(key), before),
      `the watcher received an incorrect previous value for "${key}"`,
    );
    assertTrue(
      !sameBytes(before, after),
      `the watcher was notified although "${key}" did not change`,
    );
    if (after === undefined) this.#entries.delete(key);
    else {
      const entry = after.slice();
      this.#entries.set(key, entry);
      this.allEntries.push(entry);
    }
  }

  /** Encodes the state as reconstructed from the observed entry changes. */
  encoded(): Uint8Array {
    const writer = new ByteWriter().number(this.#entries.size);
    for (const key of [...this.#entries.keys()].sort()) writer.bytes(this.#entries.get(key)!);
    return writer.finish();
  }
}

/** Joins the encoded states, in order, into a new replica. */
function joinStates<S extends Entries>(
  type: TypeUnderTest<S>,
  ...encoded: readonly Uint8Array[]
): S {
  const state = type.make(OBSERVER);
  for (const bytes of encoded) {
    const outcome = joinState(state, bytes, LATE_MS);
    assertTrue(
      outcome === "added" || outcome === "known",
      `a valid state was rejected as ${outcome}`,
    );
  }
  return state;
}

/** Merges the given encoded states and returns the encoded result. */
export function joinEncoded<S extends Entries>(
  type: TypeUnderTest<S>,
  ...encoded: readonly Uint8Array[]
): Uint8Array {
  return encodeState(joinStates(type, ...encoded));
}

/** Asserts a condition without `expect`, whose overhead would dominate these tests. */
export function assertTrue(condition: boolean, message: string): void {
  if (!condition) throw new Error(message);
}

export function assertBytesEqual(a: Uint8Array, b: Uint8Array, message: string): void {
  if (!equalBytes(a, b)) throw new Error(`${message}: ${hex(a)} and ${hex(b)}`);
}

/** Returns a shuffled copy of `items`. */
export function shuffled<T>(items: readonly T[], seed: number): T[] {
  return shuffle([...items], seededRandom(`${seed}`));
}

export function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("hex");
}

/** Parses hex digits, ignoring spaces. */
export function fromHex(digits: string): Uint8Array {
  return new Uint8Array(Buffer.from(digits.replaceAll(" ", ""), "hex"));
}

function sameBytes(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  return a === undefined || b === undefined ? a === b : equalBytes(a, b);
}
