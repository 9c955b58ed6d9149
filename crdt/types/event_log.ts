/**
 * Multi-author event log with causal delivery: an event is delivered after every event its author
 * had consumed before writing it. Entries are immutable and may arrive in any order.
 *
 * ```text
 * key     author, "/", number from 1 (ordered_number.ts)
 * entry   key, dependencies as a version vector, payload as bytes
 * ```
 *
 * An author's keys are adjacent and sort by sequence number, unless another author's name starts
 * with that name followed by "/".
 *
 * @module
 */
import { InvalidValueError } from "../../lib/errors.ts";
import { type ByteReader, type ByteWriter, equalBytes } from "../../lib/bytes.ts";
import { CausalOrder } from "./causal_order.ts";
import type { VersionRun } from "./entries.ts";
import { EntryMap, type JoinResult } from "./entry_map.ts";
import { VersionIndex } from "./version_index.ts";
import { numberedKey, parseNumberedKey } from "./ordered_number.ts";
import {
  readVersions,
  type VersionVector,
  versionOf,
  writeVersions,
} from "../../lib/version_vector.ts";

/** Unique identifier of an event in an {@linkcode EventLog}. */
export interface EventId {
  /** Name of the replica that wrote the event. */
  readonly author: string;
  /** Position of this event among its author's events, starting at 1. */
  readonly seq: number;
}

/** An event with its causal dependencies. */
export interface LoggedEvent extends EventId {
  /**
   * The events that must be delivered before this one, as a map from author to sequence number.
   * Only direct dependencies on other authors are listed. Transitive dependencies are omitted,
   * including those of this author's previous event.
   */
  readonly after: VersionVector;
  /** Application data. Do not modify. */
  readonly payload: Uint8Array;
}

/**
 * A replicated log that delivers events in causal order.
 *
 * After a restart, an author must restore all of its events or use a new name. Replicas reject a
 * reused sequence number as a conflict.
 *
 * @example
 * ```ts
 * import { encodeState, joinState } from "./entries.ts";
 * import { EventLog } from "./event_log.ts";
 * const ann = new EventLog("ann");
 * const bob = new EventLog("bob");
 * ann.append(Uint8Array.of(1));
 * joinState(bob, encodeState(ann), 0);
 * console.log(bob.takeDelivered().length); // 1
 * bob.append(Uint8Array.of(2));
 * const cal = new EventLog("cal");
 * cal.join(bob.entry("bob/a1")!, 0);
 * console.log(cal.takeDelivered(), cal.gaps()); // [] [ { origin: 'ann', from: 1, to: 1 } ]
 * joinState(cal, encodeState(ann), 0);
 * console.log(cal.takeDelivered().map(({ author }) => author)); // [ 'ann', 'bob' ]
 * ```
 */
export class EventLog extends EntryMap<LoggedEvent> {
  /** Name of this replica. */
  readonly author: string;
  /** Index of the stored events by author and sequence number. */
  readonly versions = new VersionIndex();
  readonly #order = new CausalOrder<LoggedEvent>((author, seq) => this.event(author, seq));
  /**
   * For each author, the highest sequence number of any event that is stored or listed as a
   * dependency.
   */
  readonly #highestKnown = new Map<string, number>();
  /** Dependencies already declared by the local author's events. */
  readonly #declaredDependencies = new Map<string, number>();

  /**
   * Creates an empty log.
   *
   * @param author Unique name of this replica.
   * @throws InvalidValueError if `author` is empty.
   */
  constructor(author: string) {
    super();
    this.author = author.toWellFormed();
    if (author === "") throw new InvalidValueError("event log author must not be empty");
  }

  /**
   * Appends an event with a copy of `payload`. The event depends on all events returned by
   * {@linkcode takeDelivered} so far, and is also delivered locally.
   *
   * @throws InvalidValueError if this author has already written 2^53 - 1 events.
   */
  append(payload: Uint8Array): EventId {
    const { author } = this;
    const seq = this.versions.lastOf(author) + 1;
    if (!Number.isSafeInteger(seq)) {
      throw new InvalidValueError(
        `cannot append: author "${author}" has reached the limit of ${seq - 1} events`,
      );
    }
    const after = new Map<string, number>();
    for (const [other, last] of this.#order.frontier) {
      if (other !== author && last > versionOf(this.#declaredDependencies, other))
        after.set(other, last);
    }
    this.put(numberedKey(author, seq), { author, seq, after, payload });
    return { author, seq };
  }

  /** Looks up an event by author and sequence number. Returns `undefined` if it has not arrived. */
  event(author: string, seq: number): LoggedEvent | undefined {
    const key = this.versions.keyOf(author, seq);
    return key === undefined ? undefined : this.valueAt(key);
  }

  /** Returns the last delivered sequence number for each author. See {@linkcode takeDelivered}. */
  delivered(): VersionVector {
    return this.#order.delivered();
  }

  /** Whether {@linkcode takeDelivered} would return an event. */
  get deliverable(): boolean {
    return this.#order.ready;
  }

  /**
   * Returns the next deliverable events in causal order. Each event is returned once. Ties are
   * broken by author name rather than arrival order.
   *
   * @param limit Maximum number of events. Unlimited by default.
   */
  takeDelivered(limit = Infinity): LoggedEvent[] {
    return this.#order.take(limit);
  }

  /**
   * Returns the ranges of events that are known to be missing, sorted by author and sequence
   * number. An event is known to be missing if a stored event follows it or depends on it.
   */
  gaps(): VersionRun[] {
    const gaps: VersionRun[] = [];
    const held = Map.groupBy(this.versions.beyond(), ({ origin }) => origin);
    for (const origin of [...this.#highestKnown.keys()].sort()) {
      let next = this.versions.seenOf(origin) + 1;
      for (const { from, to } of held.get(origin) ?? []) {
        gaps.push({ origin, from: next, to: from - 1 });
        next = to + 1;
      }
      const last = versionOf(this.#highestKnown, origin);
      if (next <= last) gaps.push({ origin, from: next, to: last });
    }
    return gaps;
  }

  protected override joinValues(
    local: LoggedEvent | undefined,
    remote: LoggedEvent,
  ): JoinResult<LoggedEvent> {
    if (local === undefined) return { value: remote };
    return equalEvents(local, remote) ? { value: local } : { refused: "conflict" };
  }

  protected override put(key: string, event: LoggedEvent): void {
    const { author, seq, after } = event;
    super.put(key, { ...event, payload: new Uint8Array(event.payload) });
    this.versions.add(author, seq, key);
    updateMaximum(this.#highestKnown, author, seq);
    for (const [other, last] of after) {
      updateMaximum(this.#highestKnown, other, last);
      if (author === this.author) updateMaximum(this.#declaredDependencies, other, last);
    }
    this.#order.register(author, seq);
  }

  protected override writeValue(writer: ByteWriter, { after, payload }: LoggedEvent): void {
    writeVersions(writer, after);
    writer.bytes(payload);
  }

  protected override readValue(reader: ByteReader, key: string): LoggedEvent {
    const { name = "", number: seq = 0 } = parseNumberedKey(key) ?? {};
    const after = readVersions(reader);
    if (name === "" || seq === 0 || after.has(name)) reader.fail();
    return { author: name, seq, after, payload: reader.bytes() };
  }
}

function updateMaximum(numbers: Map<string, number>, name: string, number: number): void {
  if (number > versionOf(numbers, name)) numbers.set(name, number);
}

function equalEvents(a: LoggedEvent, b: LoggedEvent): boolean {
  if (a.after.size !== b.after.size || !equalBytes(a.payload, b.payload)) return false;
  for (const [author, seq] of a.after) if (b.after.get(author) !== seq) return false;
  return true;
}
