/**
 * What a member of a Raft cluster must never forget: its term, its vote, its log and the snapshot that
 * stands for the beginning of it. All is in one journal on the disk of its node, so that a snapshot and
 * the log after it change in one step.
 *
 * @module
 */
import { parseJson, stringifyJson } from "../../../robots/engine/json.ts";
import type { Disk } from "../../../robots/storage/disk_contract.ts";
import { type LogBase, RaftLog } from "./log.ts";
import type { RaftEntry, Snapshot } from "./messages.ts";

/** The highest known term, and the vote in it. */
export interface Ballot {
  readonly term: number;
  readonly vote?: string;
}

/** Each change is durable when the call returns. */
export interface RaftStorage {
  saveBallot(ballot: Ballot): void;
  /** Entries from `index` on: what stood there and after it goes. */
  saveEntries(index: number, entries: readonly RaftEntry[]): void;
  /** Stores a snapshot and the remaining log. */
  saveSnapshot(snapshot: Snapshot, log: Pick<RaftLog, "base" | "from">, ballot: Ballot): void;
}

/** The data of the previous incarnation. */
export interface Memory {
  readonly ballot: Ballot;
  readonly snapshot: Snapshot | undefined;
  readonly log: RaftLog;
}

/** A record of the journal. The last ballot counts; entries replace those of the same index and after. */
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

  load(): Memory {
    let ballot: Ballot = { term: 0 };
    let snapshot: Snapshot | undefined;
    let log = new RaftLog();
    for (const text of this.#disk.texts(JOURNAL)) {
      const written = parseJson(text) as JournalRecord;
      if ("ballot" in written) ({ ballot } = written);
      else if ("entries" in written) log.write(written.at, written.entries);
      else {
        ({ snapshot } = written);
        log = new RaftLog(written.base);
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
