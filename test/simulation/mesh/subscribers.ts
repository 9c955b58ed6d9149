/**
 * Consumers that follow a collection through listeners or cursors, and check that they end up with
 * the same data as a direct read.
 *
 * @module
 */
import { isDeepStrictEqual } from "node:util";
import type { LogEntry, MeshLog } from "../../../mesh/mod.ts";
import type { Collection } from "./collections.ts";
import type { Fail } from "./guarantees.ts";

type Watchable = Pick<Collection, "entries" | "watch">;

/** A copy of a collection that is updated only by its change events. */
export class Mirror {
  readonly #name: string;
  readonly #collection: Watchable;
  readonly #values: Map<string, unknown>;

  constructor(name: string, collection: Watchable) {
    this.#name = name;
    this.#collection = collection;
    this.#values = new Map(collection.entries());
    collection.watch((key, value) => {
      if (value === undefined) this.#values.delete(key);
      else this.#values.set(key, value);
    });
  }

  /** Compares the copy with the collection. Must not be called from a listener. */
  check(fail: Fail): void {
    const current = new Map(this.#collection.entries());
    for (const key of new Set([...current.keys(), ...this.#values.keys()])) {
      const reported = this.#values.get(key);
      const actual = current.get(key);
      if (reported !== actual)
        return fail(
          "listener_order",
          `last reported ${String(reported)} for ${this.#name}/${key}, but reads ${String(actual)}`,
        );
    }
  }
}

type ReadableLog = Pick<MeshLog<number>, "entries" | "onAppend">;

/** Reads a log incrementally with a cursor. */
export class LogReader {
  readonly #log: ReadableLog;
  /** IDs of the entries that have arrived since the last read. */
  #unread: string[];
  #cursor: string;

  /** @param cursor A cursor from another generation, which must replay the log, or `""`. */
  constructor(log: ReadableLog, cursor: string) {
    this.#log = log;
    this.#cursor = cursor;
    this.#unread = idsOf(log.entries({ after: "" }));
    log.onAppend(({ id }) => this.#unread.push(id));
  }

  get cursor(): string {
    return this.#cursor;
  }

  /** Reads the new entries and checks the order of the log. Must not be called from a listener. */
  check(fail: Fail): void {
    const entries = [...this.#log.entries({ after: this.#cursor })];
    const present = new Set(idsOf(this.#log.entries()));
    this.#unread = this.#unread.filter((id) => present.has(id));
    if (!isDeepStrictEqual(idsOf(entries), this.#unread))
      fail(
        "log_cursor",
        `reads [${idsOf(entries).join(", ")}] after "${this.#cursor}", expected [${this.#unread.join(", ")}]`,
      );
    this.#cursor = entries.at(-1)?.cursor ?? this.#cursor;
    this.#unread = [];
    if (
      !isDeepStrictEqual(idsOf(this.#log.entries()), idsOf(this.#log.entries({ after: "" })).sort())
    )
      fail("log_order", "the log differs from its arrivals sorted by ID");
  }
}

function idsOf(entries: Iterable<LogEntry<number>>): string[] {
  return Array.from(entries, ({ id }) => id);
}
