/**
 * Turns what robots report into what the player in coordinator/ui/web reads.
 *
 * @module
 */
import type { HearsayEvent } from "../../../robots/runtime/events.ts";
import { BlockWriter } from "../web/block_writer.ts";
import type { Condition } from "../web/client/robots.ts";
import type { RunBlock } from "../web/client/run.ts";
import { PlanHistory } from "./plan_history.ts";

/** The type of messages that carry words. */
export const PAYLOAD = "words";

/** Messages kept of one run: what a browser shows at once, and some 50 MB here. */
const MESSAGES_MAX = 200_000;

const FATES = {
  sent: "sent",
  received: "received",
  duplicated: "duplicated",
  lost: "loss",
  rejected: "refused",
} as const;

type MessageKind = keyof typeof FATES;

interface MessageNote {
  readonly atMs: number;
  readonly kind: MessageKind;
  readonly id: string;
  readonly robot: string;
  readonly peer: string;
  readonly hasUpdate: boolean;
  readonly isCut: boolean;
}

interface RobotNote {
  readonly atMs: number;
  readonly robot: string;
  readonly condition?: Condition;
  readonly known?: number;
}

export interface EventRecordingOptions {
  /** On the scale of the events' times. */
  readonly startedAtMs: number;
  /** Robots in order; others join at the end. */
  readonly names: readonly string[];
}

export class EventRecording {
  /** All robots that were heard of. */
  readonly names: string[];
  readonly plans: PlanHistory;
  readonly #options: EventRecordingOptions;
  #writer = new BlockWriter();
  readonly #robots: { condition: Condition; known: number }[];
  readonly #sent = new Set<string>();
  /** By id: reports of the receiver may come before those of the sender. */
  readonly #early = new Map<string, MessageNote[]>();
  /** When each robot first began. */
  readonly #begins = new Map<string, number>();
  #notes: (MessageNote | RobotNote)[] = [];

  constructor(options: EventRecordingOptions) {
    this.#options = options;
    this.names = [...options.names];
    this.plans = new PlanHistory(options.startedAtMs);
    this.#robots = this.names.map(() => ({ condition: "down", known: 0 }));
  }

  /** When half of the robots had begun, since the run had; 0: not yet. */
  get beganMs(): number {
    const half = this.names.length >> 1;
    if (this.#begins.size <= half) return 0;
    const begins = [...this.#begins.values()].sort((a, b) => a - b);
    return Math.max(0, begins[half]! - this.#options.startedAtMs);
  }

  /** How many messages are kept: reports of busy moments name only the first ones. */
  get messageCount(): number {
    return this.#sent.size;
  }

  /** Whether there were more messages than are kept. */
  get isCutShort(): boolean {
    return this.#sent.size >= MESSAGES_MAX;
  }

  apply(event: HearsayEvent): void {
    const { kind, known, total } = event;
    if (kind === "planned") return this.plans.apply(event);
    if (kind in FATES) {
      this.#takeMessages(event, kind as MessageKind);
      return;
    }
    // What a member of a mesh reports of another one is about that one.
    const robot = (OF_OTHERS.includes(kind) && event.peers?.[0]) || event.robot;
    const condition = CONDITIONS[kind];
    if (condition === undefined && !total) return;
    if (kind === "started" && !this.#begins.has(robot)) this.#begins.set(robot, event.atMs ?? 0);
    this.#notes.push({
      atMs: event.atMs ?? 0,
      robot,
      ...(condition !== undefined && { condition }),
      ...(condition === "down" ? { known: 0 } : total ? { known: known ?? 0 } : {}),
    });
  }

  /**
   * What happened until `untilMs`. Reports come late and not in order: whoever shows a run while it goes on
   * leaves them some time.
   */
  take(untilMs = Infinity): RunBlock {
    const due = this.#notes.filter(({ atMs }) => atMs <= untilMs).sort((a, b) => a.atMs - b.atMs);
    this.#notes = this.#notes.filter(({ atMs }) => atMs > untilMs);
    for (const note of due) {
      if ("kind" in note) this.#writeMessage(note);
      else this.#writeRobot(note);
    }
    return this.#writer.take();
  }

  /** Forgets all messages; the next block begins with how robots are at `atMs`. */
  restart(atMs: number): void {
    this.#writer = new BlockWriter();
    this.#sent.clear();
    this.#early.clear();
    for (const [place, { condition, known }] of this.#robots.entries()) {
      this.#writer.robot(this.#us(atMs), place, condition, known);
    }
  }

  #takeMessages(event: HearsayEvent, kind: MessageKind): void {
    const { robot, atMs, messageIds, passages, peers, reason } = event;
    const isCut = this.plans.isCut(reason ?? "");
    for (const [i, id] of (messageIds ?? []).entries()) {
      const passage = passages?.[i];
      const peer = peers?.[(passage?.peer ?? 0) - 1];
      if (peer === undefined) continue;
      const hasUpdate = passage?.hasUpdate ?? false;
      const thenMs = (atMs ?? 0) - (passage?.agoMs ?? 0);
      this.#notes.push({ atMs: thenMs, kind, id, robot, peer, hasUpdate, isCut });
    }
  }

  #writeMessage(note: MessageNote): void {
    const { kind, id } = note;
    if (kind === "sent") {
      if (this.isCutShort) return;
      this.#sent.add(id);
    } else if (!this.#sent.has(id)) {
      const waiting = this.#early.get(id);
      if (waiting === undefined) this.#early.set(id, [note]);
      else waiting.push(note);
      return;
    }
    this.#write(note, note.atMs);
    const waiting = this.#early.get(id) ?? [];
    this.#early.delete(id);
    // Clocks of two processes differ by a little: nothing arrives before it was sent.
    for (const each of waiting) this.#write(each, note.atMs);
  }

  #write({ kind, id, robot, peer, hasUpdate, isCut }: MessageNote, atMs: number): void {
    const [src, dest] = kind === "received" ? [peer, robot] : [robot, peer];
    const fate = isCut && kind === "lost" ? "cut" : FATES[kind];
    const type = hasUpdate ? PAYLOAD : "summary";
    this.#writer.message(this.#us(atMs), fate, id, {
      src,
      dest,
      body: () => JSON.stringify({ type, id }),
    });
  }

  #writeRobot({ atMs, robot, condition, known }: RobotNote): void {
    let place = this.names.indexOf(robot);
    if (place < 0) {
      place = this.names.push(robot) - 1;
      this.#robots.push({ condition: "up", known: 0 });
    }
    const state = this.#robots[place]!;
    state.condition = condition ?? state.condition;
    state.known = known ?? state.known;
    this.#writer.robot(this.#us(atMs), place, state.condition, state.known);
  }

  /** Since the run began. */
  #us(atMs: number): number {
    return Math.max(0, Math.round((atMs - this.#options.startedAtMs) * 1000));
  }
}

const OF_OTHERS: readonly string[] = ["joined", "left", "failed", "returned"];

/** What a robot is after an event of these kinds. */
const CONDITIONS: Partial<Record<HearsayEvent["kind"], Condition>> = {
  started: "up",
  quiescent: "done",
  written: "winner",
  died: "down",
  restarted: "down",
  failed: "down",
  left: "down",
  returned: "up",
};
