/**
 * A journal backed by a node's `Disk`. All operations complete synchronously, so the simulator can
 * use it without awaiting the promises.
 *
 * @module
 */
import type { Disk } from "./disk_contract.ts";
import type { Journal } from "./journal_contract.ts";

export class DiskJournal implements Journal {
  readonly #disk: Disk;
  readonly #name: string;

  constructor(disk: Disk, name: string) {
    this.#disk = disk;
    this.#name = name;
  }

  get records(): Iterable<Uint8Array> {
    return this.#disk.records(this.#name);
  }

  /** Writes the record immediately, and throws if the disk fails. */
  append(record: Uint8Array): void {
    this.#disk.append(this.#name, new Uint8Array(record));
  }

  write(): boolean {
    return true;
  }

  async flush(): Promise<void> {}

  flushSync(): void {}

  async snapshot(records: Iterable<Uint8Array>): Promise<void> {
    this.#disk.write(this.#name, records);
  }

  async close(): Promise<void> {}
}
