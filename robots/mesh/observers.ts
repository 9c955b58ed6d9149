/**
 * Those who watch a mesh without being members: as long as they ask for it, this member sends them what it
 * does. Nobody counts on them.
 *
 * @module
 */
import { ByteReader } from "../crdt/bytes.ts";
import { isRobotId, messageId, type Origin, type RobotId } from "../engine/ids.ts";
import type { StateDigest } from "../reconcile/state_digest.ts";
import { EventBuffer, type EventKind, type Occurrence } from "../runtime/events.ts";
import type { Member } from "./member.ts";
import type { MemberEventKind } from "./membership.ts";
import { encodeReport } from "./report.ts";
import { labelOf } from "./values.ts";

/** Who has not asked for so long is gone. */
export const OBSERVER_LEASE_MS = 15_000;

/** Events gather for so long. */
const REPORT_MS = 100;

const OBSERVERS_MAX = 16;

/** Of so many keys that change at once the names are reported. */
const KEYS_SHOWN_MAX = 16;

/** Longer names of keys are cut off. */
const LABEL_LENGTH_MAX = 64;

/** What a member shows of itself. */
export interface Observed {
  readonly self: Pick<Origin, "generation"> & { readonly id: RobotId };
  /** The time of the mesh. */
  readonly nowMs: () => number;
  readonly after: (delayMs: number, action: () => void) => void;
  readonly members: () => readonly Member[];
  /** What it holds. */
  readonly digest: () => StateDigest;
  /** An observer has asked for the first time, or again: it is no member. */
  readonly met: (id: string) => void;
  readonly send: (to: string, report: Uint8Array) => void;
}

export class Observers {
  readonly #observed: Observed;
  readonly #events: EventBuffer;
  readonly #beganMs: number;
  /** Until when each of them is sent what happens. */
  readonly #untilMs = new Map<string, number>();
  #isReporting = false;
  /** Whether the next report says who is there. */
  #hasChanged = false;

  constructor(observed: Observed) {
    this.#observed = observed;
    this.#events = new EventBuffer(observed.self.id, observed.self.generation, "");
    this.#beganMs = observed.nowMs();
  }

  get ids(): readonly string[] {
    const nowMs = this.#observed.nowMs();
    for (const [id, untilMs] of this.#untilMs) if (untilMs < nowMs) this.#untilMs.delete(id);
    return [...this.#untilMs.keys()];
  }

  /** Somebody asks for what happens here; the answer says who else is there. */
  receive(question: Uint8Array): void {
    const { nowMs, members, met, send } = this.#observed;
    const reader = new ByteReader(question);
    const id = reader.text();
    if (!reader.end || !isRobotId(id)) return;
    met(id);
    const isNew = !this.ids.includes(id);
    if (isNew && this.#untilMs.size >= OBSERVERS_MAX) return;
    this.#untilMs.set(id, nowMs() + OBSERVER_LEASE_MS);
    send(id, encodeReport({ nowMs: nowMs(), members: members(), events: [] }));
    if (isNew) this.#add("started", { alone: true, fields: this.#state() }, this.#beganMs);
  }

  sent(message: Origin & { readonly update: unknown }, to: RobotId): void {
    if (this.#untilMs.size > 0) this.#add("sent", { ...idOf(message), peer: to });
  }

  received(message: Origin & { readonly update: unknown }): void {
    if (this.#untilMs.size > 0) this.#add("received", { ...idOf(message), peer: message.from });
  }

  /** Keys have changed, by a message of `peer` or by this member. */
  changed(keys: readonly string[], peer?: RobotId): void {
    if (this.#untilMs.size === 0) return;
    const kind = peer === undefined ? "wrote" : "merged";
    const shown = keys.slice(0, KEYS_SHOWN_MAX);
    for (const key of shown) {
      const label = labelOf(key).slice(0, LABEL_LENGTH_MAX);
      this.#add(kind, { key: label, ...(peer !== undefined && { peer }) });
    }
    this.#add(kind, { count: keys.length - shown.length, fields: this.#state() });
  }

  memberChanged(kind: MemberEventKind, { id }: Member): void {
    if (this.#untilMs.size === 0) return;
    this.#hasChanged = true;
    this.#add(kind, { peer: id as RobotId });
  }

  #add(kind: EventKind, occurrence: Occurrence, atMs: number = this.#observed.nowMs()): void {
    this.#events.add(kind, atMs, occurrence);
    if (this.#isReporting) return;
    this.#isReporting = true;
    this.#observed.after(REPORT_MS, () => this.#report());
  }

  #report(): void {
    this.#isReporting = false;
    const { nowMs, members, send } = this.#observed;
    const report = encodeReport({
      nowMs: nowMs(),
      members: this.#hasChanged ? members() : [],
      events: this.#events.drain(),
    });
    this.#hasChanged = false;
    for (const id of this.ids) send(id, report);
  }

  #state(): { readonly known: number; readonly state: string } {
    const { count, digest } = this.#observed.digest();
    return { known: count, state: `${digest.high.toString(36)}${digest.low.toString(36)}` };
  }
}

function idOf(message: Origin & { readonly update: unknown }): Occurrence {
  return { messageId: messageId(message), payload: message.update !== undefined };
}
