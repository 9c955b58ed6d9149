/**
 * What robots and hosts report, and its form on the wire (proto/events.proto). Observers consume
 * events and never decide.
 *
 * @module
 */
import { hearsay } from "../../proto/gen/hearsay.js";
import type { RobotId } from "../engine/ids.ts";

const { Event } = hearsay.v1;

export const EVENT_KINDS = [
  /** Messages handed to the transport. */
  "sent",
  /** Messages that arrived and decoded. */
  "received",
  /** Messages that the fault layer dropped or the medium could not take. */
  "lost",
  /** Extra copies that the fault layer made. */
  "duplicated",
  /** Messages that the fault layer held back. */
  "delayed",
  /** Messages that the fault layer held back so that others overtake them. */
  "reordered",
  /** Messages in which the fault layer flipped bits. */
  "corrupted",
  /** Messages whose end the fault layer cut off. */
  "truncated",
  /** Messages refused by a full inbox. */
  "rejected",
  /** Words learned. */
  "merged",
  /** A robot knows every word. */
  "converged",
  /** A complete robot has learned nothing new for the quiet period. */
  "quiescent",
  /** A robot has claimed the winner key. */
  "winner",
  /** What keeps a done robot from claiming the winner key, or the winner from its file. */
  "hindered",
  /** The winner has written the file. */
  "written",
  /** A message contradicted what is known. */
  "invariant-violated",
  /** A message was put into quarantine. */
  "quarantined",
  /** An incarnation of a robot began. */
  "started",
  /** A robot's process has ended, and nobody had asked it to. */
  "died",
  /** A supervisor restarted a robot. */
  "restarted",
  /** A robot ended because it was asked to. */
  "stopped",
  /** Gossip ticks performed. */
  "ticked",
  /** Times that a fault rule hit a robot's process, its clock or its way to the store. */
  "faulted",
  /** Another fault plan is in force: `reason` has it as JSON. It is about no robot. */
  "planned",
  /** Keys that a member of a mesh has set or deleted. */
  "wrote",
  /** A member takes another one for new, gone, dead or back. */
  "joined",
  "left",
  "failed",
  "returned",
] as const;

export type EventKind = (typeof EVENT_KINDS)[number];

/**
 * One report. Absent numbers are 0, absent texts empty. `atMs` is on the scale of the local clock.
 */
export type HearsayEvent = Omit<hearsay.v1.Event.$Properties, "kind" | "robot" | "$unknowns"> & {
  kind: EventKind;
  robot: string;
};

/** Ids and peers kept in one report: enough to follow a message, few enough to read. */
const SAMPLES_MAX = 16;

/**
 * Encodes an event that is sent at `nowMs`, on the scale of its `atMs`. Only the difference goes on the
 * wire, because clocks of two machines need not agree.
 */
export function encodeEvent(event: HearsayEvent, nowMs: number): Uint8Array {
  return Event.encode({ ...event, atMs: (event.atMs ?? nowMs) - nowMs }).finish();
}

const NO_BYTES = new Uint8Array();
const EMPTY_VIOLATION = {
  what: "",
  index: 0,
  knownValue: NO_BYTES,
  givenValue: NO_BYTES,
  messageId: "",
};

/**
 * Decodes an event; `undefined` for anything else.
 *
 * @param sentAtMs When it was sent, on the scale that its `atMs` is to have.
 */
export function decodeEvent(bytes: Uint8Array, sentAtMs: number): HearsayEvent | undefined {
  try {
    const event = Event.decode(bytes);
    if (!isEventKind(event.kind)) return undefined;
    // Fields that are 0 or empty are not on the wire; a violation is completed for display.
    if (event.violation) event.violation = { ...EMPTY_VIOLATION, ...event.violation };
    event.atMs = sentAtMs + (event.atMs ?? 0);
    return event as HearsayEvent;
  } catch {
    return undefined;
  }
}

export function isEventKind(text: string): text is EventKind {
  return (EVENT_KINDS as readonly string[]).includes(text);
}

export interface Occurrence {
  /** @default 1 */
  readonly count?: number;
  readonly messageId?: string | undefined;
  readonly peer?: RobotId;
  readonly key?: string;
  /** It carried an update. */
  readonly payload?: boolean;
  /** Why; reports with different reasons are kept apart. */
  readonly reason?: string;
  /** Rare and important: a report of its own. */
  readonly alone?: boolean;
  readonly fields?: Partial<HearsayEvent>;
}

/** Gathers what one robot reports, so that frequent things cost one entry for many. */
export class EventBuffer {
  readonly #robot: RobotId;
  readonly #generation: number;
  readonly #host: string;
  readonly #counted = new Map<string, HearsayEvent>();
  #events: HearsayEvent[] = [];
  #seq = 0;

  constructor(robot: RobotId, generation: number, host: string) {
    this.#robot = robot;
    this.#generation = generation;
    this.#host = host;
  }

  add(kind: EventKind, atMs: number, occurrence: Occurrence = {}): void {
    const { count = 1, messageId, peer, key: written, payload, reason, alone, fields } = occurrence;
    const key = reason === undefined ? kind : `${kind}: ${reason}`;
    let event = alone ? undefined : this.#counted.get(key);
    if (event === undefined) {
      this.#seq += 1;
      event = {
        kind,
        robot: this.#robot,
        generation: this.#generation,
        host: this.#host,
        count: 0,
        seq: this.#seq,
      };
      if (reason !== undefined) event.reason = reason;
      this.#events.push(event);
      if (!alone) this.#counted.set(key, event);
    }
    for (const passage of event.passages ?? []) {
      passage.agoMs = (passage.agoMs ?? 0) + atMs - (event.atMs ?? atMs);
    }
    event.atMs = atMs;
    event.count = (event.count ?? 0) + count;
    if (payload) event.payloads = (event.payloads ?? 0) + count;
    if (peer !== undefined) addSample((event.peers ??= []), peer);
    if (messageId !== undefined && addSample((event.messageIds ??= []), messageId)) {
      const place = peer === undefined ? 0 : event.peers!.indexOf(peer) + 1;
      (event.passages ??= []).push({ agoMs: 0, peer: place, hasUpdate: payload === true });
    }
    if (written !== undefined) addSample((event.keys ??= []), written);
    if (fields !== undefined) Object.assign(event, fields);
  }

  /** Puts events that could not be sent back before newer ones. */
  putBack(events: HearsayEvent[]): void {
    this.#events = [...events, ...this.#events];
  }

  /** Removes and returns all events, oldest first. */
  drain(): HearsayEvent[] {
    const events = this.#events;
    this.#events = [];
    this.#counted.clear();
    return events;
  }
}

/** Whether there was room for it, and it is new. */
function addSample(samples: string[], sample: string): boolean {
  if (samples.length >= SAMPLES_MAX || samples.includes(sample)) return false;
  samples.push(sample);
  return true;
}
