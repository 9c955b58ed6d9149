/**
 * Immutable states of one process. A state is identified by the inputs that led to it, so no private
 * field of the store is overlooked. Each transition runs the real code once and is then cached.
 *
 * @module
 */
import assert from "node:assert/strict";

import type { Delta } from "../../../../mesh/dots/delta.ts";
import type { VersionVector } from "../../../../lib/version_vector.ts";
import type { Replica } from "./replica.ts";
import { type Command, expectedValues, type Operation } from "./specification.ts";

/** Keeps sums of powers of two exact in long histories. */
const AMOUNT_BITS = 40;

/** A commit, pull reply or snapshot. */
export interface Message {
  readonly delta: Delta;
  /** Everything that the sender had seen. By causal consistency, the recipient sees it too. */
  readonly seen: ReadonlySet<Operation>;
}

/** Data shared by all states of one search. */
interface Shared {
  readonly implementation: typeof Replica;
  readonly messages: Map<string, Message>;
  lastId: number;
}

interface History {
  /** Empty until the first operation, so that processes that only read are interchangeable. */
  readonly writer: string;
  readonly inputs: readonly ((replica: Replica) => void)[];
  readonly journal: readonly Message[];
  readonly seen: ReadonlySet<Operation>;
  readonly isCommitted: boolean;
  /** If all uncommitted operations are saved, what the process had seen then. The commit has only that. */
  readonly seenAtSave?: ReadonlySet<Operation> | undefined;
  /** Earlier states of this process, each of which may have sent a pull request. */
  readonly earlier: readonly ProcessState[];
}

export class ProcessState {
  readonly id: number;
  readonly history: History;
  /** The message that was pushed to peers, if this state is the result of a commit. */
  readonly pushed: Message | undefined;
  readonly context: VersionVector;
  readonly heads: VersionVector;
  readonly digest: number;
  readonly dots: string;
  readonly tombstoneCount: number;
  readonly #shared: Shared;
  #transitions: Map<Message | string, ProcessState> | undefined;
  #resumed: Map<Message, Set<Message>> | undefined;
  #replies: Map<number, Message> | undefined;

  /** Returns the state of a process that starts without a journal. */
  static empty(implementation: typeof Replica): ProcessState {
    return new ProcessState(
      { implementation, messages: new Map(), lastId: 0 },
      { writer: "", inputs: [], journal: [], seen: new Set(), isCommitted: true, earlier: [] },
    );
  }

  /** @throws AssertionError if the store's values differ from the specification. */
  private constructor(shared: Shared, history: History, pushed?: Message) {
    this.#shared = shared;
    this.id = ++shared.lastId;
    this.history = history;
    this.pushed = pushed;
    const replica = this.rebuild();
    assert.deepEqual(replica.values(), expectedValues(history.seen));
    this.context = replica.context.versions;
    this.heads = replica.heads;
    this.digest = replica.context.digest;
    this.dots = replica.dots();
    this.tombstoneCount = replica.tombstones.count;
  }

  /** Returns a new store in this state. */
  rebuild(): Replica {
    const replica = new this.#shared.implementation(this.history.writer);
    for (const input of this.history.inputs) input(replica);
    return replica;
  }

  hasSeen(operations: ReadonlySet<Operation>): boolean {
    return [...operations].every((operation) => this.history.seen.has(operation));
  }

  /** Performs a local operation without committing it. */
  perform(command: Command, writer: string): ProcessState {
    return this.#cached(`${command.kind} ${command.key} ${writer}`, () => {
      const observed = this.history.seen;
      const amount = 2 ** (observed.size % AMOUNT_BITS);
      const operation = { ...command, id: ++this.#shared.lastId, writer, amount, observed };
      const seen = new Set(observed).add(operation);
      return this.#after((replica) => replica.apply(operation), {
        writer,
        seen,
        isCommitted: false,
        seenAtSave: undefined,
      });
    });
  }

  commit(): ProcessState {
    if (this.history.isCommitted) return this;
    return this.#cached("commit", () => {
      const pushed = this.#message(this.rebuild().commit(), this.history.seenAtSave);
      const journal = [...this.history.journal, pushed];
      return this.#after((replica) => replica.commit(), { journal, isCommitted: true }, pushed);
    });
  }

  /** Appends the uncommitted operations to the journal, as the end of a turn does. */
  save(): ProcessState {
    if (this.history.isCommitted) return this;
    return this.#cached("save", () => {
      const delta = this.rebuild().save();
      if (delta.length === 0) return this;
      const journal = [...this.history.journal, this.#message(delta)];
      return this.#after((replica) => replica.save(), { journal, seenAtSave: this.history.seen });
    });
  }

  /** Drops all tombstones, or with a positive `size` only the older ones. */
  collect(size: number): ProcessState {
    if (this.tombstoneCount === 0) return this;
    return this.#cached(`collect ${size}`, () => {
      const next = this.#after((replica) => replica.tombstones.trim(size), {});
      const isRedundant = size > 0 && [0, this.tombstoneCount].includes(next.tombstoneCount);
      return isRedundant ? this : next;
    });
  }

  /** Merges a message if the store accepts it. A duplicate is merged too and must have no effect. */
  receive(message: Message): ProcessState {
    return this.#cached(message, () => {
      const store = this.rebuild();
      // Like the replicator, commit first if a copy of the journal has returned saved changes.
      const isEcho = store.isNew(message.delta.filter(({ writer }) => writer === store.writer));
      if (isEcho && !this.history.isCommitted) return this.commit().receive(message);
      if (!store.canMerge(message.delta)) return this;
      const seen = new Set([...this.history.seen, ...message.seen]);
      const journal = [...this.history.journal, message];
      const next = this.#after((replica) => replica.merge(message.delta), { seen, journal });
      if (seen.size > this.history.seen.size) return next;
      assert.equal(next.#summary(), this.#summary(), "a duplicate changed the store");
      return this;
    });
  }

  /** Answers a pull request. The reply to an empty process is also the compacted journal. */
  replyTo({ context, digest }: ProcessState): Message {
    this.#replies ??= new Map();
    return getOrCreate(this.#replies, digest, () =>
      this.#message(this.rebuild().deltaSince(context)),
    );
  }

  /**
   * Interrupts the reply `first` after each of its entries, and resumes with the source of `second`.
   * The outcome must be the same as that of receiving `second` alone.
   */
  checkResumedPull(first: Message, second: Message): void {
    const checked = getOrCreate((this.#resumed ??= new Map()), first, () => new Set<Message>());
    if (checked.size === checked.add(second).size) return;
    const { implementation } = this.#shared;
    const count = first.delta.reduce((sum, { entries }) => sum + entries.length, 0);
    for (let receivedCount = 1; receivedCount <= count; receivedCount++) {
      const replica = this.rebuild();
      replica.merge(implementation.resume(this.context, first.delta, receivedCount, second.delta));
      const { dots, digest } = this.receive(second);
      assert.equal(replica.dots(), dots, "a resumed pull stored different entries");
      assert.equal(replica.context.digest, digest, "a resumed pull gave a different context");
    }
  }

  #summary(): string {
    return JSON.stringify([this.digest, this.dots, this.tombstoneCount, ...this.heads]);
  }

  #message(delta: Delta, seen = this.history.seen): Message {
    const { implementation, messages } = this.#shared;
    const key = JSON.stringify([delta, Array.from(seen, ({ id }) => id).sort((a, b) => a - b)]);
    return getOrCreate(messages, key, () => ({ delta: implementation.roundTrip(delta), seen }));
  }

  #after(
    input: (replica: Replica) => void,
    changes: Partial<History>,
    pushed?: Message,
  ): ProcessState {
    const inputs = this.history.inputs.concat(input);
    const earlier = this.history.earlier.concat(this);
    return new ProcessState(this.#shared, { ...this.history, ...changes, inputs, earlier }, pushed);
  }

  #cached(input: Message | string, create: () => ProcessState): ProcessState {
    return getOrCreate((this.#transitions ??= new Map()), input, create);
  }
}

function getOrCreate<K, V>(map: Map<K, V>, key: K, create: () => V): V {
  if (!map.has(key)) map.set(key, create());
  return map.get(key)!;
}
