/**
 * Disk faults, backups and recovery for one node of a deployment.
 *
 * @module
 */
import { hasErrorCode } from "../../../lib/platform/file_system.ts";
import type { DiskImage, SimulatedDisk } from "../../../workbench/cluster/simulated_disk.ts";
import type { NodeChange } from "./workload.ts";

/** Space left on a full disk, so that the next write is cut off in the middle. */
const REMAINING_BYTES = 20;

export class NodeStorage {
  readonly #disk: SimulatedDisk;
  readonly #emit: (change: NodeChange) => void;
  #backup: { readonly image: DiskImage; readonly mayBeCorrupt: boolean } | undefined;
  #mayBeCorrupt = false;
  /** Whether the disk has been full at any time since the process started. */
  #wasFull = false;

  constructor(disk: SimulatedDisk, emit: (change: NodeChange) => void) {
    this.#disk = disk;
    this.#emit = emit;
  }

  get #isFull(): boolean {
    return this.#disk.capacityBytes < Infinity;
  }

  onProcessStart(): void {
    this.#wasFull = this.#isFull;
  }

  fill(): void {
    if (this.#isFull) return;
    this.#disk.capacityBytes = this.#disk.usedBytes + REMAINING_BYTES;
    this.#wasFull = true;
    this.#emit({ kind: "disk-filled" });
  }

  free(): void {
    if (!this.#isFull) return;
    this.#disk.capacityBytes = Infinity;
    this.#emit({ kind: "disk-freed" });
  }

  flipBit(): void {
    if (this.#disk.flipBit() === undefined) return;
    this.#mayBeCorrupt = true;
    this.#emit({ kind: "bit-flipped" });
  }

  backUp(): void {
    this.#backup = { image: this.#disk.copy(), mayBeCorrupt: this.#mayBeCorrupt };
    this.#emit({ kind: "backed-up" });
  }

  /** Replaces all files with the latest backup of `source`, the storage of node `from`. */
  restore(source: NodeStorage, from: number): void {
    if (source.#backup === undefined) return;
    this.#disk.restore(source.#backup.image);
    this.#mayBeCorrupt = source.#backup.mayBeCorrupt;
    this.#emit({ kind: "restored", from });
  }

  /** Performs the documented recovery from corruption: starting over with an empty directory. */
  discard(): void {
    this.#wipe({ kind: "disk-discarded" });
  }

  /** Loses all files, as a `crash-amnesia` rule demands. */
  erase(): void {
    this.#wipe({ kind: "disk-discarded", isErased: true });
  }

  #wipe(change: NodeChange): void {
    this.#disk.wipe();
    this.#mayBeCorrupt = false;
    this.#emit(change);
  }

  /** Whether a bit has been flipped, which a running node notices only when it restarts. */
  get mayBeCorrupt(): boolean {
    return this.#mayBeCorrupt;
  }

  /** Returns whether an injected bit flip explains `error`. */
  isCausedByBitFlip(error: unknown): boolean {
    // A flipped bit in the version field is indistinguishable from a file of another release.
    return this.#mayBeCorrupt && hasErrorCode(error, "ERR_STORAGE_CORRUPT", "ERR_STORAGE_VERSION");
  }

  /** Returns whether an injected lack of space explains `error`. */
  isCausedByFullDisk(error: unknown): boolean {
    return this.#wasFull && hasErrorCode(error, "ENOSPC", "ERR_STORAGE_UNAVAILABLE");
  }
}
