/**
 * A Raft member's term and vote, log, commit and applied indexes, and snapshot. Changes are
 * persisted before they take effect.
 *
 * @module
 */
import type { Json } from "../../../lib/json.ts";
import { RaftLog } from "./log.ts";
import type { RaftEntry, Snapshot } from "./messages.ts";
import type { Ballot, PersistedState, RaftStorage } from "./storage.ts";

/** The state machine to which committed commands are applied. */
export interface StateMachine {
  /**
   * Applies a committed command. Commands are applied once each, in log order, and replayed after a
   * restart.
   */
  apply(command: Json): void;
  /** Returns a copy of the current state. Later commands do not affect the copy. */
  snapshot(): Json;
  /** Restores the state from a snapshot. */
  restore(state: Json): void;
}

export interface RaftStateOptions {
  /** State recovered from storage. */
  readonly memory: PersistedState;
  readonly storage: RaftStorage;
  readonly machine: StateMachine;
  /**
   * Number of applied entries that triggers log compaction. Compaction takes a snapshot and
   * discards half of these entries.
   */
  readonly logMax: number;
}

export class RaftState {
  readonly #options: RaftStateOptions;
  #ballot: Ballot;
  #log: RaftLog;
  #snapshot: Snapshot | undefined;
  #commit = 0;
  #applied = 0;

  constructor(options: RaftStateOptions) {
    const { ballot, log, snapshot } = options.memory;
    this.#options = options;
    this.#ballot = ballot;
    this.#log = log;
    this.#snapshot = snapshot;
    if (snapshot === undefined) return;
    this.#commit = this.#applied = snapshot.index;
    options.machine.restore(snapshot.state);
  }

  get ballot(): Ballot {
    return this.#ballot;
  }

  /** Read-only view of the log. */
  get log(): Omit<RaftLog, "write" | "compact"> {
    return this.#log;
  }

  get snapshot(): Snapshot | undefined {
    return this.#snapshot;
  }

  /** The commit index. Entries up to it never change on any member. */
  get commit(): number {
    return this.#commit;
  }

  get applied(): number {
    return this.#applied;
  }

  /** Persists a new term or vote. */
  setBallot(ballot: Ballot): void {
    this.#options.storage.saveBallot(ballot);
    this.#ballot = ballot;
  }

  /**
   * Stores entries starting at `index`. Matching entries are kept, so that a delayed message cannot
   * truncate the log.
   */
  append(index: number, entries: readonly RaftEntry[]): void {
    const first = entries.findIndex(({ term }, i) => this.#log.termAt(index + i) !== term);
    if (first < 0) return;
    const at = index + first;
    if (at <= this.#commit) throw new Error(`cannot replace entry ${at}: already committed`);
    const fresh = entries.slice(first);
    this.#options.storage.saveEntries(at, fresh);
    this.#log.write(at, fresh);
  }

  /** Advances the commit index and applies the newly committed entries. */
  commitTo(index: number): void {
    this.#commit = Math.max(this.#commit, index);
    while (this.#applied < this.#commit) {
      const { command } = this.#log.at(++this.#applied)!;
      if (command !== null) this.#options.machine.apply(command);
    }
    this.#compact();
  }

  /** Installs a snapshot if it is ahead of the commit index. */
  install(snapshot: Snapshot): void {
    const { index, term, state } = snapshot;
    if (index <= this.#commit) return;
    // If the log agrees with the snapshot, keep the later entries. The leader may already have
    // counted this member toward the majority that committed them.
    if (this.#log.termAt(index) === term) this.#log.compact(index);
    else this.#log = new RaftLog({ index, term });
    this.#options.storage.saveSnapshot(snapshot, this.#log, this.#ballot);
    this.#snapshot = snapshot;
    this.#commit = this.#applied = index;
    this.#options.machine.restore(state);
  }

  /**
   * Takes a snapshot but keeps `logMax / 2` entries, so that slightly lagging followers can catch
   * up from the log.
   */
  #compact(): void {
    const { logMax, storage, machine } = this.#options;
    if (this.#applied - this.#log.base.index <= logMax) return;
    const term = this.#log.termAt(this.#applied)!;
    this.#snapshot = { index: this.#applied, term, state: machine.snapshot() };
    this.#log.compact(this.#applied - Math.floor(logMax / 2));
    storage.saveSnapshot(this.#snapshot, this.#log, this.#ballot);
  }
}
