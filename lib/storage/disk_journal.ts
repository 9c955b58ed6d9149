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
  readonly #isBuffered: boolean;
  #buffered: Uint8Array[] = [];

  /**
   * @param isBuffered If true, `append` buffers records until `flush`, so a crash loses unflushed
   *   records as it can with a real file. If false (the default), `append` writes immediately and
   *   throws if the disk fails.
   */
  constructor(disk: Disk, name: string, isBuffered = false) {
    this.#disk = disk;
    this.#name = name;
    this.#isBuffered = isBuffered;
  }

  get records(): Iterable<Uint8Array> {
    return this.#disk.records(this.#name);
  }

  append(record: Uint8Array): void {
    if (this.#isBuffered) this.#buffered.push(record);
    else this.#disk.append(this.#name, record);
  }

  async flush(): Promise<void> {
    const buffered = this.#buffered;
    this.#buffered = [];
    if (buffered.length > 0) this.#disk.append(this.#name, ...buffered);
  }

  async snapshot(records: Iterable<Uint8Array>): Promise<void> {
    this.#buffered = [];
    this.#disk.write(this.#name, records);
  }

  async close(): Promise<void> {
    await this.flush();
  }
}
