/**
 * The result of `fs.opendir` in a simulated process.
 *
 * @module
 */
import type { Dirent } from "node:fs";
import type { ProgramProcess } from "./context.ts";

type Callback<T> = (error: unknown, value?: T) => void;

/** Behaves like an `fs.Dir` that has read all entries when it was opened. */
export class DirectoryReader {
  readonly path: string;
  readonly #process: ProgramProcess;
  /** The entries that are left, or `undefined` once the directory is closed. */
  #entries: Dirent[] | undefined;

  constructor(process: ProgramProcess, path: string, entries: Dirent[]) {
    this.path = path;
    this.#process = process;
    this.#entries = entries;
  }

  readSync(): Dirent | null {
    if (this.#entries !== undefined) return this.#entries.shift() ?? null;
    throw Object.assign(new Error("Directory handle was closed"), { code: "ERR_DIR_CLOSED" });
  }

  closeSync(): void {
    this.readSync();
    this.#entries = undefined;
  }

  read(callback?: Callback<Dirent | null>): Promise<Dirent | null> | undefined {
    return this.#later(() => this.readSync(), callback);
  }

  close(callback?: Callback<void>): Promise<void> | undefined {
    return this.#later(() => this.closeSync(), callback);
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Dirent> {
    try {
      for (let entry; (entry = await this.read());) yield entry;
    } finally {
      await this.close();
    }
  }

  [Symbol.dispose](): void {
    this.#entries = undefined;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#entries !== undefined) await this.close();
  }

  #later<T>(action: () => T, callback?: Callback<T>): Promise<T> | undefined {
    const result = new Promise<void>((resolve) => this.#process.complete(resolve)).then(action);
    if (callback === undefined) return result;
    result.then(
      (value) => process.nextTick(callback, null, value),
      (error: unknown) => process.nextTick(callback, error),
    );
    return undefined;
  }
}
