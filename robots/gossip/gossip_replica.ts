/**
 * A replica of any data type that spreads in two ways: it pushes new entries as they are (rumors),
 * and regularly starts a sync session with a peer that finds all that is missing (anti-entropy).
 * Rumors are quick and may get lost; sync sessions repair that (Demers et al. 1987, "Epidemic
 * Algorithms for Replicated Database Maintenance").
 *
 * A robot begins an exchange with peers at each tick. Before the tick, the caller chooses one of
 * the two.
 *
 * @module
 */
import type { Entries } from "../crdt/entries.ts";
import type { Origin, RobotId } from "../engine/ids.ts";
import type { MergeOutcome } from "../engine/replica.ts";
import { StateReplica } from "../engine/state_replica.ts";
import type { Journal } from "../storage/journal.ts";
import type { StateDigest } from "../reconcile/state_digest.ts";
import type { SyncOptions } from "../reconcile/sync_sessions.ts";
import { BURST_MESSAGES_MAX, STRATEGY_CODES } from "../reconcile/strategy.ts";
import { entryMessages, isOpening } from "../reconcile/entry_transfer.ts";
import { MESSAGE_BYTES_MAX } from "../transport/transport.ts";
import { EntryJournal } from "./entry_journal.ts";

/** The size of the engine's envelope. */
const ENVELOPE_BYTES = 256;

const LIMITS = {
  messageBytesMax: MESSAGE_BYTES_MAX - ENVELOPE_BYTES,
  burstMessagesMax: BURST_MESSAGES_MAX,
};

/** Entries that fill more of a message are some of many, and the peer will send the others. */
const BULK_BYTES = LIMITS.messageBytesMax / 2;

/** After a silence of as long others are asked for the rest. */
const BULK_PAUSE_MS = 1000;

export interface GossipReplicaOptions {
  /** How sync sessions begin. @default "auto" */
  readonly strategy?: SyncOptions["strategy"];
  /**
   * Entries are written here before they are sent; `state` begins with those that are there.
   * @default nowhere
   */
  readonly journal?: Journal;
  /** Whether what was learned of others is news, too: needed unless news go to all. @default never */
  readonly forwards?: () => boolean;
  /** Called with the key of each entry that has come, gone or changed; must not change the state. */
  readonly onChange?: (key: string) => void;
  /** Called when there is news that was not there; must not change the state. */
  readonly onNews?: () => void;
  /** Called when something was learned of others; must not change the state. */
  readonly onMerged?: () => void;
}

/** The purpose of the next tick. */
type Round =
  | { readonly kind: "push"; readonly messages: readonly Uint8Array[] }
  /** Only with the peer that is begun with after so many others. */
  | { readonly kind: "converse"; readonly after: number };

export class GossipReplica extends StateReplica<Entries> {
  readonly #forwards: () => boolean;
  readonly #journal: EntryJournal | undefined;
  readonly #onMerged: (() => void) | undefined;
  /** The slots of entries that were not pushed. Replaced entries are removed. */
  readonly #news = new Set<number>();
  #isMerging = false;
  #round: Round = { kind: "push", messages: [] };
  #begun = 0;
  /** The peer that sends many entries, and when the last ones came. */
  #bulk: { readonly from?: RobotId; readonly atMs: number } = { atMs: -Infinity };

  /**
   * @param state Its present entries are not pushed; anti-entropy finds them. It must have no other
   * watcher.
   * @throws RangeError when the strategy cannot reconcile this type.
   */
  constructor(state: Entries, options: GossipReplicaOptions = {}) {
    const {
      strategy = "auto",
      journal,
      forwards = () => false,
      onNews = () => {},
      onChange,
    } = options;
    super(state, { strategy, ...LIMITS });
    this.#forwards = forwards;
    this.#onMerged = options.onMerged;
    this.#journal = journal && new EntryJournal(journal, this.reconcilable);
    const { index } = this.reconcilable;
    if (onChange !== undefined) {
      const tell = (slot: number): void => onChange(index.keyAt(slot)!);
      index.follow({ filled: tell, emptied: tell });
    }
    index.follow({
      filled: (slot) => {
        if (this.#isMerging && !this.#forwards()) return;
        this.#news.add(slot);
        if (this.#news.size === 1) onNews();
      },
      emptied: (slot) => void this.#news.delete(slot),
    });
  }

  /** Equal for equal states. */
  get digest(): StateDigest {
    const { count, digest } = this.reconcilable.index;
    return { count, digest };
  }

  /** Entries that were not pushed. */
  get newsCount(): number {
    return this.#news.size;
  }

  /**
   * The next tick pushes new entries, as many as a burst of messages can carry; sync sessions find
   * the rest. They are in the journal when this returns.
   *
   * @param isAlone Whether nobody is there: they are old news for whoever comes.
   * @returns Whether there are any.
   */
  pushNext(isAlone = false): boolean {
    this.#journal?.save();
    const { auto } = STRATEGY_CODES;
    const messages = isAlone ? [] : entryMessages(this.reconcilable, auto, this.#news, LIMITS);
    this.#news.clear();
    this.#round = { kind: "push", messages };
    return messages.length > 0;
  }

  /**
   * Appends unsaved entries to the journal. Call it before collecting tombstones: if one is removed
   * unsaved, the journal restores the deleted value at the next start.
   */
  saveJournal(): void {
    this.#journal?.save();
  }

  /** {@linkcode EntryJournal.rewrite} */
  rewriteJournal(): Promise<void> {
    return this.#journal?.rewrite() ?? Promise.resolve();
  }

  /** The next tick starts a sync session with one peer. */
  converseNext(after: number): void {
    this.#round = { kind: "converse", after };
    this.#begun = 0;
  }

  override begin(peer: RobotId, nowMs: number): readonly Uint8Array[] {
    if (this.#round.kind === "push") return this.#round.messages;
    this.#begun += 1;
    const isChosen = this.#begun === this.#round.after + 1;
    return isChosen && this.#provider(nowMs) === undefined ? super.begin(peer, nowMs) : [];
  }

  override merge(update: Uint8Array, source: Origin, nowMs: number): MergeOutcome<Uint8Array> {
    const provider = this.#provider(nowMs);
    if (provider !== undefined && isOpening(update)) return { kind: "known" };
    // Merging a peer's causal context can collect tombstones.
    this.saveJournal();
    this.#isMerging = true;
    try {
      const outcome = super.merge(update, source, nowMs);
      this.#journal?.save();
      if (outcome.kind === "applied") this.#onMerged?.();
      if (outcome.kind !== "applied" || update.length < BULK_BYTES) return outcome;
      if (provider !== undefined && provider !== source.from) return { ...outcome, replies: [] };
      this.#bulk = { from: source.from, atMs: nowMs };
      return outcome;
    } finally {
      this.#isMerging = false;
    }
  }

  /** Who is sending many entries: others would only send the same, so they are not asked. */
  #provider(nowMs: number): RobotId | undefined {
    return Math.abs(nowMs - this.#bulk.atMs) < BULK_PAUSE_MS ? this.#bulk.from : undefined;
  }
}
