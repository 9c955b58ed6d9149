/**
 * Connects CRDTs and reconciliation strategies to the gossip engine. Updates are sync session
 * messages, which the engine and the wire format treat as opaque.
 *
 * @module
 */
import type { Entries } from "../types/entries.ts";
import { SyncSessions, type SyncOptions } from "../reconcile/sync_sessions.ts";
import { Reconcilable } from "../reconcile/reconcilable.ts";
import type { Origin, RobotId } from "../../lib/ids.ts";
import type { MergeOutcome, Progress, Replica, ReplicaCodec } from "../../robots/engine/replica.ts";

/** A `Replica` that synchronizes any CRDT using any reconciliation strategy. */
export class StateReplica<State extends Entries> implements Replica<undefined, Uint8Array> {
  /** The replicated CRDT. */
  readonly state: State;
  /** Per-peer sync sessions. */
  readonly sessions: SyncSessions;
  protected readonly reconcilable: Reconcilable;

  /**
   * Wraps `state`, which must have no other watcher.
   *
   * @throws InvalidValueError if an option is invalid or the strategy does not support the data
   *   type.
   */
  constructor(state: State, options: SyncOptions) {
    this.state = state;
    this.reconcilable = new Reconcilable(state);
    this.sessions = new SyncSessions(this.reconcilable, options);
  }

  /** Returns the messages that open an exchange with `peer`. */
  begin(peer: RobotId, nowMs: number): readonly Uint8Array[] {
    return this.sessions.begin(peer, nowMs);
  }

  /** Processes a sync message from `source` and returns the outcome with any replies. */
  merge(update: Uint8Array, source: Origin, nowMs: number): MergeOutcome<Uint8Array> {
    const result = this.sessions.receive(source.from, update, nowMs);
    if (result.kind === "refused") return { kind: "refused", reason: result.reason };
    const { items, replies } = result;
    return items > 0 ? { kind: "applied", items, replies } : { kind: "known", replies };
  }

  /**
   * Always returns `undefined`, because this replica uses sync sessions instead of exchanging
   * summaries.
   */
  summarize(): undefined {
    return undefined;
  }

  /**
   * Always returns `undefined`, because this replica uses sync sessions instead of exchanging
   * summaries.
   */
  missing(): undefined {
    return undefined;
  }

  /**
   * Always returns false, because this replica uses sync sessions instead of exchanging summaries.
   */
  lacks(): boolean {
    return false;
  }

  /** Returns the number of stored entries. A CRDT has no expected total, so none is reported. */
  progress(): Progress {
    return { known: this.state.size };
  }
}

/**
 * Pass-through codec for {@linkcode StateReplica}. Decoded updates share memory with the
 * transport's buffer, so sync sessions copy any bytes that they keep.
 */
export const SYNC_CODEC: ReplicaCodec<undefined, Uint8Array> = {
  encodeSummary: () => new Uint8Array(0),
  decodeSummary: () => undefined,
  encodeUpdate: (update) => update,
  decodeUpdate: (bytes) => bytes,
};
