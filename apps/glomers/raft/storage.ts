/**
 * Persistent Raft state: term, vote, log and snapshot. One journal holds all of it, so that a
 * snapshot and the remaining log are replaced atomically.
 *
 * @module
 */
import { parseJson, stringifyJson } from "../../../lib/json.ts";
import type { Disk } from "../../../lib/storage/disk_contract.ts";
import { type LogBase, RaftLog } from "./log.ts";
import type { RaftEntry, Snapshot } from "./messages.ts";

/** The current term and the vote cast in it. */
export interface Ballot {
  readonly term: number;
  readonly vote?: string;
}

/** Storage for Raft state. Each change is durable when the call returns. */
export interface RaftStorage {
  saveBallot(ballot: Ballot): void;
  /** Replaces all entries from `index` onward. */
  saveEntries(index: number, entries: readonly RaftEntry[]): void;
  /** Stores a snapshot and the remaining log. */
  saveSnapshot(snapshot: Snapshot, log: Pick<RaftLog, "base" | "from">, ballot: Ballot): void;
}

/** State recovered from storage on startup. */
export interface PersistedState {
  readonly ballot: Ballot;
  readonly snapshot: Snapshot | undefined;
  readonly log: RaftLog;
}

/**
 * A journal record. During replay, the latest term and vote win, and log entries overwrite the log
 * from their index onward.
 */
type JournalRecord =
  | { readonly ballot: Ballot }
  | { readonly at: number; readonly entries: readonly RaftEntry[] }
  | { readonly snapshot: Snapshot; readonly base: LogBase };

const JOURNAL = "raft";

export class DiskStorage implements RaftStorage {
  readonly #disk: Disk;

  constructor(disk: Disk) {
    this.#disk = disk;
  }

  load(): PersistedState {
    let ballot: Ballot = { term: 0 };
    let snapshot: Snapshot | undefined;
    let log = new RaftLog();
    for (const text of this.#disk.texts(JOURNAL)) {
      const record = parseJson(text) as JournalRecord;
      if ("ballot" in record) ({ ballot } = record);
      else if ("entries" in record) log.write(record.at, record.entries);
      else {
        ({ snapshot } = record);
        log = new RaftLog(record.base);
      }
    }
    return { ballot, snapshot, log };
  }

  saveBallot(ballot: Ballot): void {
    this.#disk.append(JOURNAL, stringifyJson({ ballot }));
  }

  saveEntries(index: number, entries: readonly RaftEntry[]): void {
    this.#disk.append(JOURNAL, stringifyJson({ at: index, entries }));
  }

  saveSnapshot(snapshot: Snapshot, log: Pick<RaftLog, "base" | "from">, ballot: Ballot): void {
    const { base } = log;
    const records: JournalRecord[] = [
      { ballot },
      { snapshot, base },
      { at: base.index + 1, entries: log.from(base.index + 1) },
    ];
    this.#disk.write(JOURNAL, records.map(stringifyJson));
  }
}
