/**
 * A raw Redis stream entry. Fields are decoded lazily, because there can be 100,000 entries per
 * second.
 *
 * @module
 */

const BODY = Buffer.from("body");
const RUN = Buffer.from("run");

export class StreamEntry {
  /** Entry ID assigned by Redis, in the form `milliseconds-sequence`. */
  readonly id: string;
  readonly #namesAndValues: readonly Buffer[];

  /** @param namesAndValues Alternating field names and values. */
  constructor(id: Buffer, namesAndValues: readonly Buffer[]) {
    this.id = id.toString("latin1");
    this.#namesAndValues = namesAndValues;
  }

  /** All fields by name. If a name is repeated, the last value wins. */
  get fields(): ReadonlyMap<string, Buffer> {
    const fields = new Map<string, Buffer>();
    const flat = this.#namesAndValues;
    for (let i = 0; i + 1 < flat.length; i += 2) fields.set(flat[i]!.toString(), flat[i + 1]!);
    return fields;
  }

  /** The value of the `body` field. */
  get body(): Buffer | undefined {
    return this.#find(BODY);
  }

  /** Checks that the entry is not marked as belonging to a run other than `runId`. */
  isOfRun(runId: string | undefined): boolean {
    const marked = runId ? this.#find(RUN)?.toString("latin1") : undefined;
    return !marked || marked === runId;
  }

  /** Searches from the end, because senders write `run` and `body` last. */
  #find(wanted: Buffer): Buffer | undefined {
    const flat = this.#namesAndValues;
    for (let i = flat.length - 2; i >= 0; i -= 2) {
      const name = flat[i]!;
      if (name.length === wanted.length && name.equals(wanted)) return flat[i + 1];
    }
    return undefined;
  }
}
