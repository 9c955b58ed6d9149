/**
 * Persists the entries of all lanes (per-node logs). New entries are written together before they
 * are acknowledged (group commit; DeWitt et al. 1984, "Implementation Techniques for Main Memory
 * Database Systems").
 *
 * The logs are never truncated, so snapshots would not shrink the journal. Watermarks (see
 * lane_log.ts) are not stored: a restarted node assigns timestamps above those of all known
 * entries, so it cannot insert an entry before a visible one.
 *
 * @module
 */
import { parseJson, stringifyJson } from "../../../lib/json.ts";
import type { Disk } from "../../../lib/storage/disk_contract.ts";
import type { LaneEntry, LaneLog } from "./lane_log.ts";

/** Journal record of entries appended to one node's log (lane). */
type LaneRecord = readonly [lane: number, entries: readonly LaneEntry[]];

const JOURNAL = "lanes";

export class LaneJournal {
  readonly #disk: Disk;
  readonly #lanes: LaneLog;
  /** Number of persisted entries in each node's log. */
  readonly #saved: number[];

  /** Restores the journaled entries into `lanes`. */
  constructor(disk: Disk, lanes: LaneLog) {
    this.#disk = disk;
    this.#lanes = lanes;
    for (const text of disk.texts(JOURNAL)) {
      const [lane, entries] = parseJson(text) as LaneRecord;
      const promise = entries.at(-1)![1];
      lanes.merge(lane, { base: lanes.lengthOf(lane), entries, promise, isWhole: true });
    }
    this.#saved = Array.from({ length: lanes.count }, (_, lane) => lanes.lengthOf(lane));
  }

  /** Persists new entries. They are durable when the call returns. */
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
