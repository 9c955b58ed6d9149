/**
 * The entries of all lanes on the disk of a node, each once, in the order of its lane. A node
 * writes new entries, all at once, before it acknowledges them (DeWitt et al. 1984, "Implementation
 * Techniques for Main Memory Database Systems": group commit).
 *
 * The journal grows like the logs, which are never truncated, and nothing in it becomes outdated,
 * so snapshots would not help. It does not contain promises: a restarted node uses slots above all
 * known entries, and only an entry below one that was shown would break a promise.
 *
 * @module
 */
import { parseJson, stringifyJson } from "../../../robots/engine/json.ts";
import type { Disk } from "../../../robots/storage/disk_contract.ts";
import type { LaneEntry, LaneLog } from "./lane_log.ts";

/** The next entries of a lane. */
type LaneRecord = readonly [lane: number, entries: readonly LaneEntry[]];

const JOURNAL = "lanes";

export class LaneJournal {
  readonly #disk: Disk;
  readonly #lanes: LaneLog;
  /** By lane: entries that are on the disk. */
  readonly #saved: number[];

  /** Gives the lanes what the lives before have written. */
  constructor(disk: Disk, lanes: LaneLog) {
    this.#disk = disk;
    this.#lanes = lanes;
    for (const text of disk.texts(JOURNAL)) {
      const [lane, entries] = parseJson(text) as LaneRecord;
      const promise = entries.at(-1)![1];
      lanes.take(lane, { base: lanes.lengthOf(lane), entries, promise, isWhole: true });
    }
    this.#saved = Array.from({ length: lanes.count }, (_, lane) => lanes.lengthOf(lane));
  }

  /** Writes down what is new. It is lasting when the call returns. */
  save(): void {
    const records: string[] = [];
    for (const [lane, saved] of this.#saved.entries()) {
      const { entries } = this.#lanes.batch(lane, saved, Infinity);
      if (entries.length === 0) continue;
      const record: LaneRecord = [lane, entries];
      records.push(stringifyJson(record));
      this.#saved[lane] = saved + entries.length;
    }
    if (records.length > 0) this.#disk.append(JOURNAL, ...records);
  }
}
