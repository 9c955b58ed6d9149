/**
 * Keeps a worker from serving outdated data when several workers share a `dir`.
 *
 * A worker inherits whichever journal is free, and that journal can be of any age. However, every
 * flushed write stays in the journal to which it was flushed. A worker therefore has all flushed writes
 * once it has done one of two things for every other journal: synced with its current owner, or read
 * the file. Merging an old journal cannot undo a delete; see dots/dot_store.ts.
 *
 * Both ways are safe at any time. Membership and a timeout only choose between them, because asking
 * the owner costs much less. Nothing is removed from the other journals, so a crash needs no recovery.
 *
 * @module
 */
import { setImmediate } from "node:timers/promises";
import type { Environment } from "../../lib/environment.ts";
import { nodeOf } from "../../lib/generation_name.ts";
import type { OtherJournal, SharedDirectory } from "../../lib/storage/shared_directory.ts";
import { MeshClosedError } from "../base/errors.ts";
import type { Delta } from "../dots/delta.ts";
import type { MeshReplica } from "./mesh_replica.ts";
import { decodeRecords } from "./replica_journal.ts";
import type { Replicator } from "./replicator.ts";

/**
 * Time after which a journal is read instead of waiting for its owner. It lets a busy owner answer,
 * because reading a large journal would add to the machine's load.
 */
const ANSWER_TIMEOUT_MS = 1000;

/** Size of the records that are read in one turn of the event loop: about 10 ms of work. */
const TURN_BYTES_MAX = 64 * 1024;

/** Delay between attempts to read a journal, the same as between attempts to write one. */
const RETRY_MS = 1000;

export interface WorkerJournalsContext {
  readonly directory: SharedDirectory;
  readonly replica: MeshReplica;
  readonly replicator: Replicator;
  /** Starts a timer that is canceled when the node closes. */
  readonly after: Environment["after"];
  /** Returns whether the process with the given generation name is a live member. */
  isAlive(owner: string): boolean;
  isClosed(): boolean;
  /** Called after each step of a merge. */
  onMerged(): void;
  /** Called with the first failure of a catch-up. */
  onError(error: Error): void;
}

export class WorkerJournals {
  readonly #context: WorkerJournalsContext;
  /**
   * The last owner of each journal that was free when it was read. Such a journal has no new writes
   * until its owner changes.
   */
  readonly #exitedOwners = new Map<string, string>();

  constructor(context: WorkerJournalsContext) {
    this.#context = context;
  }

  /**
   * Merges the journals that no worker is using.
   *
   * @throws StorageCorruptError or StorageVersionError if one of them cannot be read.
   */
  async load(): Promise<void> {
    for (const journal of this.#context.directory.others())
      if (!journal.isLocked()) await this.#read(journal);
  }

  /**
   * Calls `onEnd` once this node has every write that any worker has flushed so far.
   *
   * @param timeoutMs The caller's longest wait for a peer, which can shorten the wait for an owner.
   */
  catchUp(onEnd: () => void, timeoutMs = Infinity, isRetry = false): void {
    const context = this.#context;
    this.#mergeAll(Math.min(timeoutMs, ANSWER_TIMEOUT_MS)).then(
      () => context.after(0, onEnd),
      (error: Error) => {
        if (!isRetry && !context.isClosed()) context.onError(error);
        context.after(RETRY_MS, () => this.catchUp(onEnd, timeoutMs, true));
      },
    );
  }

  async #mergeAll(answerTimeoutMs: number): Promise<void> {
    const context = this.#context;
    const journals = context.directory
      .others()
      .filter(({ directory, owner }) => this.#exitedOwners.get(directory) !== owner);
    const ids = journals.flatMap(({ owner }) => (context.isAlive(owner) ? nodeOf(owner) : []));
    const answered = await new Promise<readonly string[]>((resolve) => {
      context.after(answerTimeoutMs, context.replicator.catchUp(ids, resolve));
    });
    for (const journal of journals) {
      // If the owner is no longer alive, the answer may be from a successor with the same ID.
      const hasAnswered =
        answered.includes(nodeOf(journal.owner)) && context.isAlive(journal.owner);
      if (!hasAnswered) await this.#read(journal);
    }
  }

  async #read(journal: OtherJournal): Promise<void> {
    const { replica } = this.#context;
    const { directory, owner } = journal;
    await this.#nextTurn();
    const hasExited = owner !== "" && !journal.isLocked();
    let turnBytes = 0;
    const records = decodeRecords(journal.records(), replica, directory);
    for (const { delta, isComplete, sizeBytes } of records) {
      if (isComplete) await this.#merge(delta);
      turnBytes += sizeBytes;
      if (turnBytes < TURN_BYTES_MAX) continue;
      turnBytes = 0;
      await this.#nextTurn();
    }
    if (hasExited) this.#exitedOwners.set(directory, owner);
  }

  async #merge(delta: Delta): Promise<void> {
    while (!this.#context.isClosed()) {
      const isMerged = this.#context.replicator.tryMerge(delta);
      this.#context.onMerged();
      if (isMerged) return;
      await this.#nextTurn();
    }
  }

  /** Yields to the event loop. Unlike the node's timers, it also resumes after a close, to free the file. */
  async #nextTurn(): Promise<void> {
    await setImmediate();
    if (this.#context.isClosed()) throw new MeshClosedError("read a journal");
  }
}
