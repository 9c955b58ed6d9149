/**
 * Converts robot events into data blocks for the web player.
 *
 * @module
 */
import { type GroupLayout, groupOf, groupSize } from "../../robots/redis/robot_groups.ts";
import type { HearsayEvent } from "../../lib/events.ts";
import {
  emptyHistogram,
  indexesOf,
  knowledgeLevel,
  pieceName,
  type WordSet,
} from "../../lib/knowledge.ts";
import { AppearanceHistory } from "../../lib/gossip/appearance.ts";
import { type ObservedUpdate, observedUpdateOf } from "../../lib/gossip/observed_event.ts";
import type { RunEnding } from "../../lib/gossip/result.ts";
import { numberOf } from "../../lib/ids.ts";
import { samplesOf } from "../../lib/gossip/measurements.ts";
import type { RunConfig } from "../../robots/redis/run_config.ts";
import { BlockWriter } from "../web/block_writer.ts";
import type { Condition } from "../web/client/robots.ts";
import type { RunBlock, RunMetadata } from "../web/client/run.ts";
import { countsMemberRestarts, progressOf } from "./event_progress.ts";
import { FaultHistory } from "./fault_history.ts";
import { wordRanges } from "./word_records.ts";
import { type CrashSettings, RunCrashes } from "../../robots/redis/run_crashes.ts";

/** Type of the messages that carry words of the secret. */
export const PAYLOAD = "words";

/**
 * Maximum number of recorded messages. A browser can load this many at once; they take about 50 MB
 * of memory.
 */
const MESSAGES_MAX = 200_000;

/**
 * Buffer size at which further messages are ignored. A report buffers its whole run, which can last
 * for hours. A message typically has two or three records.
 */
const PENDING_RECORDS_MAX = 4 * MESSAGES_MAX;

/** Time span of a batch of events. A group reports only when it sent a batch's last message. */
const BATCH_MS = 200;

const OUTCOME_BY_KIND = {
  sent: "sent",
  received: "received",
  duplicated: "duplicated",
  lost: "loss",
  rejected: "refused",
  corrupted: "corrupted",
  truncated: "corrupted",
} as const;

const NO_PROGRESS = { known: 0, histogram: [] };

type MessageKind = keyof typeof OUTCOME_BY_KIND;

interface MessageRecord {
  readonly atMs: number;
  readonly kind: MessageKind;
  readonly id: string;
  readonly robot: string;
  readonly peer: string;
  readonly name: string | undefined;
  readonly hasUpdate: boolean;
  readonly words: WordSet | null | undefined;
  /** The outcome to show if the message was lost. */
  readonly loss: "loss" | "cut" | "down";
}

interface RobotRecord {
  readonly atMs: number;
  readonly robot: string;
  readonly condition?: Condition;
  readonly known?: number;
  readonly histogram?: readonly number[];
  readonly generation: number;
}

interface TickRecord {
  readonly atMs: number;
  readonly ticks: number;
}

interface NodeState {
  condition: Condition;
  known: number;
  histogram: readonly number[];
  generation?: number;
}

export interface EventRecordingOptions {
  /** Start of the run, on the same clock as the event timestamps. */
  readonly startedAtMs: number;
  /** Robot names in display order. Robots discovered later are appended. */
  readonly names: readonly string[];
  /** Assignment of robots to groups. Each group is one node. @default no groups */
  readonly layout?: GroupLayout & CrashSettings & Pick<RunConfig, "chunkBytes" | "killEveryMs">;
}

/** Buffers the events of a real run and emits them as time-ordered blocks. */
export class EventRecording {
  /** Names of all robots seen so far. */
  readonly names: string[];
  readonly faults: FaultHistory;
  readonly crashes: RunCrashes;
  readonly #options: EventRecordingOptions;
  #writer = new BlockWriter();
  readonly #appearances = new AppearanceHistory();
  readonly #robots: NodeState[];
  readonly #slotByName: Map<string, number>;
  readonly #sent = new Set<string>();
  /** Events that are waiting for the `sent` event of the same message, keyed by message ID. */
  readonly #early = new Map<string, MessageRecord[]>();
  /** Time at which each robot first started. */
  readonly #startTimes = new Map<string, number>();
  #firstSentAtMs = Infinity;
  #takenUntilMs = -Infinity;
  #pending: (MessageRecord | RobotRecord | TickRecord)[] = [];
  /** The highest sequence number of each generation of each process. */
  readonly #lastSeqs = new Map<string, number>();
  #ticks = 0;
  #lastUs = 0;
  #isWritten = false;
  #observed: readonly [previous?: ObservedUpdate | undefined, last?: ObservedUpdate] = [];

  constructor(options: EventRecordingOptions) {
    this.#options = options;
    this.names = [...options.names];
    this.#slotByName = new Map(this.names.map((name, slot) => [name, slot]));
    this.crashes = new RunCrashes(options.layout ?? { robots: options.names.length });
    this.faults = new FaultHistory(options.startedAtMs, options.layout?.killEveryMs);
    this.#robots = this.names.map(() => ({ condition: "down", ...NO_PROGRESS }));
  }

  /**
   * Time from the start of the run until a majority of robots were up, or 0 if that has not
   * happened yet.
   */
  get gossipStartMs(): number {
    const half = this.names.length >> 1;
    if (this.#startTimes.size <= half) return 0;
    const startTimes = Float64Array.from(this.#startTimes.values()).sort();
    return Math.max(0, startTimes[half]! - this.#options.startedAtMs);
  }

  /** Time from the start of the run until the first message, once a block has covered it. */
  get firstMessageMs(): number | undefined {
    if (this.#firstSentAtMs >= this.#takenUntilMs) return undefined;
    return Math.max(0, this.#firstSentAtMs - this.#options.startedAtMs);
  }

  /**
   * Number of recorded messages. This may be less than the number sent, because a busy robot does
   * not report every message.
   */
  get messageCount(): number {
    return this.#sent.size;
  }

  /** Whether the nodes are groups of robots, which do not report individual messages. */
  get isGrouped(): boolean {
    return (this.#options.layout?.robotsPerProcess ?? 1) > 1;
  }

  get nodeMetadata(): Pick<
    RunMetadata,
    "nodes" | "initialNodeCount" | "groupSizes" | "isReported"
  > {
    const { layout, names } = this.#options;
    return {
      nodes: this.names,
      isReported: true,
      ...(layout && { initialNodeCount: names.length }),
      ...(this.isGrouped && { groupSizes: this.names.map(groupSize) }),
    };
  }

  /**
   * Returns the time at which the replay of a finished run ends, once all blocks have been taken.
   * Robots gossip until they hear of the end. The figures include what they learn meanwhile, but the
   * last picture of an observed run must show what the observer saw.
   */
  endMs({ kind }: RunEnding, elapsedMs = 0): number {
    const [previous, last] = this.#observed;
    // If only some rounds are observed, the last one may be long before a stop or a timeout.
    const isRecent = kind !== "failed" && previous?.row.round === (last?.row.round ?? 0) - 1;
    if (last && (kind === "measured" || last.violation || isRecent)) return last.row.timeMs;
    return Math.max(elapsedMs, Math.ceil(this.#lastUs / 1000));
  }

  /** Returns the index that the page gives to a message, if a block has covered it. */
  indexOf(messageId: string): number | undefined {
    return this.#writer.indexOf(messageId);
  }

  /** Whether the message limit has been reached. */
  get isTruncated(): boolean {
    return this.#sent.size >= MESSAGES_MAX;
  }

  apply(event: HearsayEvent): void {
    const { kind } = event;
    this.faults.apply(event);
    const update = observedUpdateOf(event);
    if (update && update.row.round > (this.#observed[1]?.row.round ?? -1))
      this.#observed = [this.#observed[1], update];
    const { layout } = this.#options;
    const node = layout === undefined ? event.robot : groupOf(layout, event.robot);
    // Of the events about one member, only a win changes how its group is displayed.
    if (node !== event.robot && kind !== "written") return;
    if (countsMemberRestarts(event) || (node === event.robot && this.#isResent(event))) return;
    if (kind === "measured") return this.#bufferTicks(event);
    if (kind === "shown") return this.#bufferAppearances(event);
    // As in the summary, a process that exits after the result is written keeps its progress.
    if (kind === "written") this.#isWritten = true;
    if (kind === "died" && this.#isWritten && event.cause !== "host-gone") return;
    if (kind === "sent") {
      const atMs = (event.atMs ?? 0) - (event.passages?.[0]?.agoMs ?? BATCH_MS);
      this.#firstSentAtMs = Math.min(this.#firstSentAtMs, atMs);
    }
    if (kind in OUTCOME_BY_KIND) {
      this.#bufferMessages(event, kind as MessageKind);
      return;
    }
    // A membership event describes the state of a peer, not of the node that reported the event.
    const robot = (MEMBERSHIP_EVENTS.includes(kind) && event.peers?.[0]) || node;
    const condition = CONDITIONS[kind];
    const progress =
      condition === "down" || condition === "removed" ? NO_PROGRESS : this.#progressOf(event);
    if (condition === undefined && progress === undefined) return;
    if (kind === "started" && !this.#startTimes.has(robot))
      this.#startTimes.set(robot, event.atMs ?? 0);
    this.#pending.push({
      atMs: event.atMs ?? 0,
      robot,
      ...(condition !== undefined && { condition }),
      ...progress,
      generation: layout === undefined || node !== event.robot ? 0 : (event.generation ?? 0),
    });
  }

  /**
   * Returns the pending events up to `untilMs` as a block. During a live run, pass a time slightly
   * in the past, because events can arrive late and out of order.
   */
  take(untilMs = Infinity): RunBlock {
    this.#takenUntilMs = untilMs;
    const due = this.#pending.filter(({ atMs }) => atMs <= untilMs).sort((a, b) => a.atMs - b.atMs);
    this.#pending = this.#pending.filter(({ atMs }) => atMs > untilMs);
    for (const record of due) {
      if ("kind" in record) this.#writeMessage(record);
      else if ("ticks" in record) this.#writeTicks(record);
      else this.#writeRobot(record);
      this.#lastUs = Math.max(this.#lastUs, this.#toElapsedUs(record.atMs));
    }
    const { messages, robots } = this.#writer.take();
    // The page looks appearances up by their time, so they need not wait for late events.
    return { messages, robots: { ...robots, ...this.#appearances.take() } };
  }

  /**
   * Discards all recorded messages. The next block of the recording starts with a snapshot of the
   * robots' states at `atMs`.
   */
  restart(atMs: number): void {
    this.#writer = new BlockWriter();
    this.#appearances.restart();
    this.#sent.clear();
    this.#early.clear();
    for (const slot of this.#robots.keys()) this.#writeState(atMs, slot);
    if (this.#ticks > 0) this.#writeTicks({ atMs, ticks: 0 });
  }

  /** Checks whether a robot process has sent the event before, because Redis did not confirm it. */
  #isResent({ robot, generation, seq }: HearsayEvent): boolean {
    if (!seq || this.#options.layout === undefined) return false;
    const key = `${robot} ${generation}`;
    if (seq <= (this.#lastSeqs.get(key) ?? 0)) return true;
    this.#lastSeqs.set(key, seq);
    return false;
  }

  #progressOf(event: HearsayEvent): Pick<RobotRecord, "known" | "histogram"> | undefined {
    const progress = progressOf(event);
    if (progress === undefined) return undefined;
    const { known, knownSum, total } = progress;
    if (!this.isGrouped) return { known };
    if (groupSize(event.robot) === 1)
      return { known, histogram: emptyHistogram().with(knowledgeLevel(known, total), 1) };
    // The other events of a group's batch have the same progress, but an earlier time.
    return event.histogram?.length
      ? {
          known: knownSum / Math.max(1, this.crashes.survivorsIn(event.robot)),
          histogram: event.histogram,
        }
      : undefined;
  }

  #bufferAppearances({ robot, appearances }: HearsayEvent): void {
    for (const { timeMs, number, state, links, hasMoreLinks } of appearances ?? []) {
      const atUs = Math.max(0, Math.ceil(1000 * (timeMs ?? 0)));
      const value = number ?? state ?? undefined;
      this.#lastUs = Math.max(this.#lastUs, atUs);
      this.#appearances.add(atUs, numberOf(robot), {
        ...(value !== undefined && { value }),
        ...(links?.length && { links }),
        ...(hasMoreLinks && { hasMoreLinks }),
      });
    }
  }

  #bufferTicks(event: HearsayEvent): void {
    // Rounds are counted over the configured robots, without those that joined later.
    if ((this.#slotByName.get(event.robot) ?? Infinity) >= this.#options.names.length) return;
    for (const { atMs, ticks } of samplesOf(event))
      if (ticks > 0) this.#pending.push({ atMs, ticks });
  }

  #writeTicks({ atMs, ticks }: TickRecord): void {
    this.#ticks += ticks;
    this.#writer.rounds(this.#toElapsedUs(atMs), this.#ticks / this.crashes.survivors);
  }

  #bufferMessages(event: HearsayEvent, kind: MessageKind): void {
    if (this.#pending.length >= PENDING_RECORDS_MAX) return;
    const { robot, atMs, messageIds, passages, peers, reason } = event;
    const isDown = event.cause === "recipient-crashed" || event.cause === "robot-down";
    const loss = this.faults.isPartitionReason(reason ?? "") ? "cut" : isDown ? "down" : "loss";
    for (const [i, id] of (messageIds ?? []).entries()) {
      const passage = passages?.[i];
      const peer = peers?.[(passage?.peer ?? 0) - 1];
      if (peer === undefined) continue;
      const hasUpdate = passage?.hasUpdate ?? false;
      const occurredAtMs = (atMs ?? 0) - (passage?.agoMs ?? 0);
      const record = {
        atMs: occurredAtMs,
        kind,
        id,
        robot,
        peer,
        name: event.messageName || undefined,
        hasUpdate,
        words: passage?.words,
        loss,
      } as const;
      const copies = Math.min(passage?.copies || 1, PENDING_RECORDS_MAX - this.#pending.length);
      for (let copy = 0; copy < copies; copy++) this.#pending.push(record);
    }
  }

  #writeMessage(record: MessageRecord): void {
    const { kind, id } = record;
    if (kind === "sent") {
      if (this.isTruncated) return;
      this.#sent.add(id);
    } else if (!this.#sent.has(id)) {
      this.#early.getOrInsert(id, []).push(record);
      return;
    }
    this.#write(record, record.atMs);
    const waiting = this.#early.get(id) ?? [];
    this.#early.delete(id);
    // These events were buffered until the message's send event arrived. Give them its timestamp,
    // because clock skew could otherwise show the message arriving before it was sent.
    for (const each of waiting) this.#write(each, record.atMs);
  }

  #write(
    { kind, id, robot, peer, name, hasUpdate, words, loss }: MessageRecord,
    atMs: number,
  ): void {
    const [src, dest] = kind === "received" ? [peer, robot] : [robot, peer];
    const outcome = kind === "lost" ? loss : OUTCOME_BY_KIND[kind];
    const pieces = `${pieceName(this.#options.layout ?? {})}s`;
    const type = name ?? (hasUpdate ? pieces : "summary");
    this.#writer.message(this.#toElapsedUs(atMs), outcome, id, {
      src,
      dest,
      body: () =>
        JSON.stringify({ type, id, ...(words && { [pieces]: wordRanges(indexesOf(words)) }) }),
    });
  }

  #writeRobot({ atMs, robot, condition, known, histogram, generation }: RobotRecord): void {
    const slot = this.#slotByName.getOrInsertComputed(robot, () => {
      this.#robots.push({ condition: "up", ...NO_PROGRESS });
      return this.names.push(robot) - 1;
    });
    const state = this.#robots[slot]!;
    // The death of a process can be noticed after its successor has started.
    if (generation > 0 && generation < (state.generation ?? 0)) return;
    if (generation > 0) state.generation = generation;
    // A host reports a restart if a new robot has the name of a removed one.
    if (state.condition === "removed" && condition === "down") return;
    // Other members of the winner's group may become quiescent after the win.
    if (state.condition !== "winner" || condition !== "done")
      state.condition = condition ?? state.condition;
    state.known = known ?? state.known;
    state.histogram = histogram ?? state.histogram;
    this.#writeState(atMs, slot);
  }

  #writeState(atMs: number, slot: number): void {
    const { condition, known, histogram } = this.#robots[slot]!;
    this.#writer.robot(
      this.#toElapsedUs(atMs),
      slot,
      condition,
      known,
      this.isGrouped ? histogram : undefined,
    );
  }

  /** Converts a timestamp to microseconds since the start of the run. */
  #toElapsedUs(atMs: number): number {
    return Math.max(0, Math.round((atMs - this.#options.startedAtMs) * 1000));
  }
}

const MEMBERSHIP_EVENTS: readonly string[] = ["joined", "left", "failed", "returned"];

/** Maps each event kind to the resulting robot state. */
const CONDITIONS: Partial<Record<HearsayEvent["kind"], Condition>> = {
  started: "up",
  quiescent: "done",
  written: "winner",
  died: "down",
  restarted: "down",
  removed: "removed",
  failed: "down",
  left: "down",
  returned: "up",
};
