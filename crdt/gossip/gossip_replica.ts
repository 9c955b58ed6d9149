/**
 * Replicates any CRDT in two ways: by pushing new entries (rumor mongering) and by periodically
 * reconciling with a peer (anti-entropy). Pushes are fast but may be lost; anti-entropy repairs the
 * losses (Demers et al. 1987, "Epidemic Algorithms for Replicated Database Maintenance").
 *
 * Each robot tick starts one exchange. Before the tick, the caller chooses between a push and a
 * reconciliation.
 *
 * @module
 */
import type { Entries } from "../types/entries.ts";
import type { Origin, RobotId } from "../../lib/ids.ts";
import type { MergeOutcome } from "../../robots/engine/replica.ts";
import { StateReplica } from "./state_replica.ts";
import type { Journal } from "../../lib/storage/journal_contract.ts";
import type { SyncOptions } from "../reconcile/sync_sessions.ts";
import { BURST_MESSAGES_MAX, STRATEGY_CODES } from "../reconcile/strategy.ts";
import { entryMessages, isOpening } from "../reconcile/entry_transfer.ts";
import { MESSAGE_BYTES_MAX } from "../../lib/transport/transport.ts";
import { EntryJournal } from "./entry_journal.ts";

/** Bytes reserved in each message for the gossip envelope. */
const ENVELOPE_BYTES = 256;

const LIMITS = {
  messageBytesMax: MESSAGE_BYTES_MAX - ENVELOPE_BYTES,
  burstMessagesMax: BURST_MESSAGES_MAX,
};

/** An update of at least this size is treated as part of a bulk transfer. */
const BULK_THRESHOLD_BYTES = LIMITS.messageBytesMax / 2;

/** If a bulk transfer stalls for this long, syncing with other peers resumes. */
const BULK_STALL_TIMEOUT_MS = 1000;

export interface GossipReplicaOptions {
  /** Reconciliation strategy for sync sessions. @default "auto" */
  readonly strategy?: SyncOptions["strategy"];
  /**
   * Journal that restores `state` at startup and records entries before they are sent.
   *
   * @default none
   */
  readonly journal?: Journal;
  /**
   * Whether to forward entries received from peers. Forwarding is needed if nodes push
   * their writes to only some of their peers.
   *
   * @default false
   */
  readonly forwards?: boolean;
  /** Called when the push queue becomes non-empty. Must not modify the state. */
  readonly onPending?: () => void;
  /** Called after remote entries are merged. Must not modify the state. */
  readonly onMerged?: () => void;
}

/** The kind of exchange that the next tick starts. */
type Round =
  | { readonly kind: "push"; readonly messages: readonly Uint8Array[] }
  /** Syncs with one peer. `peerIndex` indexes into the peers selected for this tick. */
  | { readonly kind: "sync"; readonly peerIndex: number };

export class GossipReplica extends StateReplica<Entries> {
  readonly #forwards: boolean;
  readonly #journal: EntryJournal | undefined;
  readonly #onMerged: (() => void) | undefined;
  /**
   * Slot indexes of the CRDT entries waiting to be pushed. An entry leaves the queue if it is
   * overwritten.
   */
  readonly #pending = new Set<number>();
  #isMerging = false;
  #round: Round = { kind: "push", messages: [] };
  #peersVisited = 0;
  /** Sender of the current bulk transfer and the time of its last message. */
  #bulkTransfer: { readonly from?: RobotId; readonly atMs: number } = { atMs: -Infinity };

  /**
   * @param state The CRDT to replicate. It must not already have a watcher. Entries that it already
   *   contains are not pushed; peers receive them through anti-entropy.
   * @throws InvalidValueError if the strategy does not support this data type.
   */
  constructor(state: Entries, options: GossipReplicaOptions = {}) {
    const { strategy = "auto", journal, forwards = false, onPending = () => {} } = options;
    super(state, { strategy, ...LIMITS });
    this.#forwards = forwards;
    this.#onMerged = options.onMerged;
    this.#journal = journal && new EntryJournal(journal, this.reconcilable);
    this.reconcilable.index.subscribe({
      filled: (slot) => {
        if (this.#isMerging && !this.#forwards) return;
        this.#pending.add(slot);
        if (this.#pending.size === 1) onPending();
      },
      emptied: (slot) => void this.#pending.delete(slot),
    });
  }

  /** Number of entries waiting to be pushed. */
  get pendingCount(): number {
    return this.#pending.size;
  }

  /**
   * Saves new entries to the journal and schedules a push for the next tick. A push is limited to
   * one burst of messages. Entries that do not fit are delivered later by anti-entropy.
   *
   * @returns Whether there is anything to push.
   */
  pushNext(): boolean {
    this.#journal?.save();
    const { auto } = STRATEGY_CODES;
    const messages = entryMessages(this.reconcilable, auto, this.#pending, LIMITS);
    this.#pending.clear();
    this.#round = { kind: "push", messages };
    return messages.length > 0;
  }

  /** Makes the next tick start a sync session with the selected peer at `peerIndex`. */
  syncNext(peerIndex: number): void {
    this.#round = { kind: "sync", peerIndex };
    this.#peersVisited = 0;
  }

  override begin(peer: RobotId, nowMs: number): readonly Uint8Array[] {
    if (this.#round.kind === "push") return this.#round.messages;
    this.#peersVisited += 1;
    const isChosen = this.#peersVisited === this.#round.peerIndex + 1;
    return isChosen && this.#bulkSender(nowMs) === undefined ? super.begin(peer, nowMs) : [];
  }

  override merge(update: Uint8Array, source: Origin, nowMs: number): MergeOutcome<Uint8Array> {
    const provider = this.#bulkSender(nowMs);
    if (provider !== undefined && isOpening(update)) return { kind: "known" };
    this.#isMerging = true;
    try {
      const outcome = super.merge(update, source, nowMs);
      this.#journal?.save();
      if (outcome.kind === "applied") this.#onMerged?.();
      if (outcome.kind !== "applied" || update.length < BULK_THRESHOLD_BYTES) return outcome;
      if (provider !== undefined && provider !== source.from) return { ...outcome, replies: [] };
      this.#bulkTransfer = { from: source.from, atMs: nowMs };
      return outcome;
    } finally {
      this.#isMerging = false;
    }
  }

  /**
   * Returns the peer that is sending a bulk transfer, if any. Syncing with other peers during the
   * transfer would only fetch duplicates.
   */
  #bulkSender(nowMs: number): RobotId | undefined {
    return Math.abs(nowMs - this.#bulkTransfer.atMs) < BULK_STALL_TIMEOUT_MS
      ? this.#bulkTransfer.from
      : undefined;
  }
}
