/**
 * Searches for a linearization using the algorithm of Wing and Gong (1993, "Testing and verifying
 * concurrent objects") with Lowe's memoization and just-in-time linearization (2017, "Testing for
 * linearizability").
 *
 * A configuration consists of the front (the earliest-completing operation not yet linearized), the
 * model state, the set of concurrent operations already linearized, and the indeterminate
 * operations used. The search always expands the furthest front with an untried step, so it is as
 * fast as depth-first search on a valid history. Three pruning rules preserve completeness:
 *
 * - A read-only operation is linearized as soon as it is legal.
 * - A configuration subsumes an otherwise equal one that used a superset of its indeterminate
 *   operations.
 * - An indeterminate operation is linearized only where a completed operation can observe it.
 *
 * The first rule needs a model that declares its read-only operations, and the last a register.
 * The size of a configuration depends on the concurrency, not on the length of the history.
 *
 * @module
 */
import { isInfeasible } from "./feasibility.ts";
import { IMPOSSIBLE, type Machine } from "./machine.ts";
import { RegisterMachine } from "./model.ts";
import {
  NONE_USED,
  type IndeterminateOperation,
  IndeterminateOperations,
} from "./indeterminate.ts";
import { Candidates } from "./candidates.ts";
import { Rows } from "./rows.ts";
import { PrefixTree } from "./prefix_tree.ts";
import { NO_OPERATION, type TimedAction, OperationWindow } from "./window.ts";

export interface SearchLimits {
  readonly configurationsMax: number;
  readonly stepsMax: number;
  /** A factor for all memory limits, including `configurationsMax`. @default 1 */
  readonly memoryScale?: number;
}

/** A full or partial linearization: operation indexes and the resulting state. */
export interface Linearization {
  readonly state: number;
  readonly order: readonly number[];
}

export interface SearchResult {
  /**
   * Outcome of the search: `linearized` if a linearization exists, or `stuck` if none does. Any
   * other value names the limit that stopped the search.
   */
  readonly kind: "linearized" | "stuck" | "configurations" | "steps" | "memory" | "states";
  /**
   * The full linearization, if one was found. Otherwise, the longest of the partial linearizations
   * that got furthest through the history.
   */
  readonly longest: Linearization;
  /**
   * The operation at which the search stopped making progress. If `kind` is `stuck`, no
   * linearization extends past its completion.
   */
  readonly front: number | undefined;
  /**
   * Whether the search was exhaustive. It may stop early if an operation provably cannot be
   * linearized.
   */
  readonly isExhausted: boolean;
  /**
   * The partial linearizations that progressed furthest, one per final state. Limited to
   * `ENDS_MAX`.
   */
  readonly ends: readonly Linearization[];
  readonly configurations: number;
  /** Number of model transitions and configuration comparisons. */
  readonly steps: number;
}

/** Maximum number of final states in a result, which keeps reports readable. */
export const ENDS_MAX = 8;

/**
 * Extra search steps (about 1 ms) to run after the history is proved invalid. They collect details
 * for the failure report.
 */
const INFEASIBLE_STEPS = 50_000;

/**
 * Memory limit for visited search states (configurations), in 32-bit words. This equals 128 MiB.
 * Each state grows with the number of concurrent operations.
 */
const WORDS_MAX = 2 ** 25;

/**
 * Offset of the bitmask in an encoded configuration. The first two words hold the next operation to
 * linearize and the model state.
 */
const MASK_OFFSET = 2;

const NONE = -1;

/** A search for a linearization, which can be run in turns with other searches. */
export class Search {
  readonly #machine: Machine;
  readonly #limits: SearchLimits;
  readonly #memoryScale: number;
  readonly #actions: readonly TimedAction[];
  readonly #window: OperationWindow;
  readonly #indeterminate: IndeterminateOperations;
  /**
   * The `Machine` action number of each operation. Operations are indexed in order of completion.
   */
  readonly #actionOf: readonly number[];
  /** Read-only flag for each operation, in completion order. */
  readonly #isReadOnly: readonly boolean[];
  readonly #hasReads: boolean;
  readonly #candidates: Candidates | undefined;

  /**
   * The current configuration: the next operation to linearize (the front), the model state and a
   * bitmask of linearized operations.
   */
  readonly #row: Int32Array;
  #usage = NONE_USED;
  #linearized: number[] = [];

  /** The search positions visited so far, each encoded in the same way as `#row`. */
  readonly #rows: Rows;
  /** Most recently stored configuration for each entry in `#rows`. */
  readonly #lastOfRow: number[] = [];
  /** Index in `#rows` of each stored configuration. */
  readonly #rowOf: number[] = [];
  /** Indeterminate operations already linearized in each stored configuration. */
  readonly #usageOf: number[] = [];
  /** The partial linearization that led to each stored configuration. */
  readonly #prefixOf: number[] = [];
  readonly #earlierOfRow: number[] = [];
  readonly #nextAtFront: number[] = [];
  readonly #prefixes = new PrefixTree();
  /** Position of the complete linearization in `#prefixes`, or `NONE` if none has been found. */
  #end = NONE;

  /**
   * Head of each linked list of configurations. Configurations share a list if they have the same
   * next operation to linearize.
   */
  readonly #listHeads: Int32Array;
  /** Tail of each linked list of configurations. */
  readonly #listTails: Int32Array;
  /** For each list, the last configuration expanded by `#tryPending`. */
  readonly #tried: Int32Array;
  /** The last configuration in each list that `#tryIndeterminate` has expanded. */
  readonly #triedIndeterminate: Int32Array;
  /** The furthest position in the history that the search has reached. */
  #furthest = 0;
  /** The furthest position in the history that may still have unexplored alternatives. */
  #furthestUnexplored = 0;
  #steps = 0;
  #stepsMax: number;
  /** The operation that `#checkFeasibility` examined last. */
  #checkedFront = NONE;
  /** The step count at which `#checkFeasibility` may run again. */
  #nextCheckStep = 0;
  /** The operation that has been proved impossible to linearize, if any. */
  #infeasibleFront = NONE;
  #kind: SearchResult["kind"] | undefined;

  constructor(machine: Machine, actions: readonly TimedAction[], limits: SearchLimits) {
    this.#machine = machine;
    this.#actions = actions;
    this.#limits = limits;
    this.#memoryScale = limits.memoryScale ?? 1;
    this.#stepsMax = limits.stepsMax;
    this.#window = new OperationWindow(actions);
    const { ranks, slots } = this.#window;
    this.#actionOf = ranks.map((index) => actions[index]!.action);
    this.#isReadOnly = this.#actionOf.map((action) => machine.effectOf(action) === "none");
    this.#hasReads = this.#isReadOnly.includes(true);
    this.#indeterminate = new IndeterminateOperations(indeterminateWrites(machine, actions));
    this.#candidates =
      machine instanceof RegisterMachine ? new Candidates(machine, this.#indeterminate) : undefined;
    this.#row = new Int32Array(MASK_OFFSET + Math.ceil(slots / 32));
    this.#rows = new Rows(this.#row.length);
    this.#listHeads = new Int32Array(ranks.length).fill(NONE);
    this.#listTails = new Int32Array(ranks.length).fill(NONE);
    this.#tried = new Int32Array(ranks.length).fill(NONE);
    this.#triedIndeterminate = new Int32Array(ranks.length).fill(NONE);
  }

  /** The fraction of its memory limits that the search uses. */
  get load(): number {
    const configurations = this.#rowOf.length / this.#limits.configurationsMax;
    const words = (this.#rows.count * this.#row.length) / WORDS_MAX;
    return Math.max(configurations, words, this.#machine.load) / this.#memoryScale;
  }

  /** Continues for about `steps` steps, and returns the result if the search has ended. */
  run(steps: number): SearchResult | undefined {
    const pauseAt = this.#steps + steps;
    if (this.#rowOf.length === 0) this.#enter(NONE);
    while (this.#kind === undefined) {
      if (this.#steps >= pauseAt) return undefined;
      if (this.#steps >= this.#stepsMax) {
        this.#kind = "steps";
        break;
      }
      const front = this.#furthestUnexplored;
      const untried = this.#nextInList(this.#tried[front]!, front);
      if (untried !== NONE) {
        this.#tried[front] = untried;
        this.#tryPending(untried);
        continue;
      }
      const indeterminate = this.#nextInList(this.#triedIndeterminate[front]!, front);
      if (indeterminate !== NONE) {
        this.#triedIndeterminate[front] = indeterminate;
        this.#tryIndeterminate(indeterminate);
      } else if (front === 0) {
        this.#kind = "stuck";
      } else {
        this.#furthestUnexplored -= 1;
        this.#checkFeasibility();
      }
    }
    return this.#result(this.#kind);
  }

  /**
   * Checks whether the search is stuck on an operation that can never be linearized. If so,
   * backtracking cannot help and the search can end early.
   */
  #checkFeasibility(): void {
    if (!(this.#machine instanceof RegisterMachine)) return;
    if (this.#checkedFront === this.#furthest || this.#steps < this.#nextCheckStep) return;
    this.#checkedFront = this.#furthest;
    // Each check scans all actions, so back off exponentially.
    this.#nextCheckStep = this.#steps * 2 + this.#actions.length;
    const front = this.#actions[this.#window.ranks[this.#furthest]!]!;
    if (!isInfeasible(this.#machine, this.#actions, front)) return;
    this.#infeasibleFront = this.#furthest;
    this.#stepsMax = Math.min(this.#stepsMax, this.#steps + INFEASIBLE_STEPS);
  }

  /**
   * Steps through the linked list of configurations for an operation. Returns the successor of
   * `tried`, or the list head if `tried` is `NONE`.
   */
  #nextInList(tried: number, front: number): number {
    return tried === NONE ? this.#listHeads[front]! : this.#nextAtFront[tried]!;
  }

  /**
   * Tries each pending operation as the next step from configuration `from`. Skips the operation
   * that completes first, because `#enter` has already tried it. If that operation is optional, tries
   * to leave it out.
   */
  #tryPending(from: number): void {
    this.#load(from);
    const { open, ranks, slots } = this.#window;
    if (this.#actions[ranks[this.#row[0]!]!]!.isOptional === true) {
      this.#linearize(this.#row[0]!, this.#row[1]!);
      this.#enter(this.#prefixOf[from]!);
      if (this.#kind === undefined) this.#load(from);
    }
    for (let slot = 0; slot < slots && this.#kind === undefined; slot++) {
      const rank = open[slot]!;
      if (rank === NO_OPERATION || rank === this.#row[0] || this.#isLinearized(slot)) continue;
      if (this.#isReadOnly[rank]!) continue;
      const state = this.#step(this.#row[1]!, this.#actionOf[rank]!);
      if (state === IMPOSSIBLE) continue;
      this.#linearize(rank, state);
      this.#enter(this.#prefixOf[from]!);
      if (this.#kind === undefined) this.#load(from);
    }
  }

  /**
   * Tries each indeterminate operation as the next step from the given configuration. Equivalent
   * operations are tried only once.
   */
  #tryIndeterminate(from: number): void {
    if (this.#indeterminate.actions.length === 0) return;
    this.#load(from);
    const frontAt = this.#frontAt();
    const usage = this.#usageOf[from]!;
    const kinds =
      this.#candidates?.of(this.#pendingActions(), frontAt) ??
      this.#indeterminate.availableKinds(usage, frontAt);
    for (const kind of kinds) {
      if (this.#kind !== undefined) return;
      this.#load(from);
      const before = this.#row[1]!;
      const state = this.#step(before, this.#indeterminate.actions[kind]!);
      if (state === IMPOSSIBLE || state === before) continue;
      if (!this.#indeterminate.isAvailable(usage, kind, frontAt)) continue;
      this.#row[1] = state;
      this.#usage = this.#indeterminate.use(usage, kind);
      this.#linearized.push(this.#indeterminate.lastUsed(this.#usage, kind));
      this.#enter(this.#prefixOf[from]!);
    }
  }

  /** Returns the pending, not yet linearized actions whose validity depends on the state. */
  #pendingActions(): number[] {
    const waiting: number[] = [];
    for (let slot = 0; slot < this.#window.slots; slot++) {
      const rank = this.#window.open[slot]!;
      if (rank === NO_OPERATION || this.#isLinearized(slot)) continue;
      const action = this.#actionOf[rank]!;
      if (this.#machine.effectOf(action) !== "overwrite") waiting.push(action);
    }
    return waiting;
  }

  /** Restores the search state from a stored configuration. */
  #load(configuration: number): void {
    const row = this.#rowOf[configuration]!;
    for (let i = 0; i < this.#row.length; i++) this.#row[i] = this.#rows.at(row, i);
    this.#usage = this.#usageOf[configuration]!;
    this.#linearized = [];
    this.#window.moveTo(this.#row[0]!);
  }

  /**
   * Saves the search state, then linearizes operations in completion order until the model rejects
   * one.
   */
  #enter(from: number): void {
    let prefix = from;
    for (;;) {
      this.#linearizeReads();
      if (this.#row[0] === this.#window.ranks.length) {
        this.#kind = "linearized";
        this.#end = this.#prefixes.add(prefix, this.#linearized);
        return;
      }
      const configuration = this.#memoize(prefix);
      if (configuration === NONE) return;
      prefix = this.#prefixOf[configuration]!;
      this.#linearized = [];
      const front = this.#row[0]!;
      if (this.#isReadOnly[front]!) return;
      const state = this.#step(this.#row[1]!, this.#actionOf[front]!);
      if (state === IMPOSSIBLE) return;
      this.#linearize(front, state);
    }
  }

  /**
   * Linearizes all legal read-only operations, then advances to the next operation that is not yet
   * linearized.
   */
  #linearizeReads(): void {
    const { open, ranks } = this.#window;
    const slots = this.#hasReads ? this.#window.slots : 0;
    for (;;) {
      this.#steps += slots;
      for (let slot = 0; slot < slots; slot++) {
        const rank = open[slot]!;
        if (rank === NO_OPERATION || !this.#isReadOnly[rank]! || this.#isLinearized(slot)) continue;
        const state = this.#step(this.#row[1]!, this.#actionOf[rank]!);
        if (state !== IMPOSSIBLE) this.#linearize(rank, state);
      }
      let front = this.#row[0]!;
      const before = front;
      for (; front < ranks.length && this.#isLinearized(this.#window.slotOf(front)); front++) {
        const slot = this.#window.slotOf(front);
        this.#row[MASK_OFFSET + (slot >>> 5)]! &= ~(1 << (slot & 31));
      }
      this.#row[0] = front;
      if (front === before || front === ranks.length) return;
      this.#window.moveTo(front);
    }
  }

  /**
   * Stores the current configuration. Returns {@linkcode NONE} if an earlier configuration makes it
   * redundant or a search limit has been reached.
   */
  #memoize(prefix: number): number {
    const row = this.#rows.indexOf(this.#row);
    const last = row < this.#lastOfRow.length ? this.#lastOfRow[row]! : NONE;
    for (let other = last; other !== NONE; other = this.#earlierOfRow[other]!) {
      this.#steps += 1;
      if (this.#indeterminate.isSubset(this.#usageOf[other]!, this.#usage)) return NONE;
    }
    const configuration = this.#rowOf.push(row) - 1;
    this.#lastOfRow[row] = configuration;
    this.#usageOf.push(this.#usage);
    this.#prefixOf.push(this.#prefixes.add(prefix, this.#linearized));
    this.#earlierOfRow.push(last);
    this.#nextAtFront.push(NONE);
    const front = this.#row[0]!;
    if (this.#listTails[front] === NONE) this.#listHeads[front] = configuration;
    else this.#nextAtFront[this.#listTails[front]!] = configuration;
    this.#listTails[front] = configuration;
    if (front > this.#furthest) this.#furthest = front;
    if (front > this.#furthestUnexplored) this.#furthestUnexplored = front;
    const scale = this.#memoryScale;
    if (configuration + 1 >= scale * this.#limits.configurationsMax) this.#kind = "configurations";
    else if (this.#steps >= this.#stepsMax) this.#kind = "steps";
    else if ((row + 1) * this.#row.length >= scale * WORDS_MAX) this.#kind = "memory";
    else if (this.#machine.load >= scale) this.#kind = "states";
    return this.#kind === undefined ? configuration : NONE;
  }

  #linearize(rank: number, state: number): void {
    const slot = this.#window.slotOf(rank);
    this.#row[1] = state;
    this.#row[MASK_OFFSET + (slot >>> 5)]! |= 1 << (slot & 31);
    this.#linearized.push(this.#window.ranks[rank]!);
  }

  #isLinearized(slot: number): boolean {
    return ((this.#row[MASK_OFFSET + (slot >>> 5)]! >>> (slot & 31)) & 1) === 1;
  }

  #step(state: number, action: number): number {
    this.#steps += 1;
    return this.#machine.step(state, action);
  }

  #frontAt(): number {
    return this.#actions[this.#window.ranks[this.#row[0]!]!]!.completedAt;
  }

  #result(end: SearchResult["kind"]): SearchResult {
    const isExhausted = end === "stuck";
    const isFeasible = end === "linearized" || this.#infeasibleFront !== this.#furthest;
    const kind = isFeasible ? end : "stuck";
    const configurations = this.#rowOf.length;
    const steps = this.#steps;
    if (kind === "linearized") {
      const longest = { state: this.#row[1]!, order: this.#prefixes.orderOf(this.#end) };
      const ends = [longest];
      return { kind, longest, front: undefined, isExhausted: false, ends, configurations, steps };
    }
    const ends = new Map<number, Linearization>();
    let longest: Linearization = { state: 0, order: [] };
    let depth = NONE;
    let configuration = this.#listHeads[this.#furthest]!;
    for (; configuration !== NONE; configuration = this.#nextAtFront[configuration]!) {
      const state = this.#rows.at(this.#rowOf[configuration]!, 1);
      const prefix = this.#prefixOf[configuration]!;
      const isLongest = this.#prefixes.depthOf(prefix) > depth;
      const isNew = ends.size < ENDS_MAX && !ends.has(state);
      if (!isLongest && !isNew) continue;
      const order = { state, order: this.#prefixes.orderOf(prefix) };
      if (isNew) ends.set(state, order);
      if (!isLongest) continue;
      longest = order;
      depth = this.#prefixes.depthOf(prefix);
    }
    const front = this.#window.ranks[this.#furthest];
    return { kind, longest, front, isExhausted, ends: [...ends.values()], configurations, steps };
  }
}

/** Returns the indeterminate operations that would change the state, in invocation order. */
function indeterminateWrites(machine: Machine, actions: readonly TimedAction[]) {
  const writes: IndeterminateOperation[] = [];
  actions.forEach(({ action, invokedAt, completedAt }, index) => {
    if (completedAt === Infinity && machine.effectOf(action) !== "none")
      writes.push({ action, invokedAt, index });
  });
  return writes.sort((a, b) => a.invokedAt - b.invokedAt);
}
