/**
 * The part that reports to an observer. It takes the reports of its process's robots in each observed
 * round, sends them to Redis, and stops the robots after the last round.
 *
 * @module
 */
import { numberOf } from "../../../lib/ids.ts";
import { monotonicNowMs } from "../../../lib/platform/clock.ts";
import { sleep } from "../../../lib/platform/deadline.ts";
import {
  fixedLengthMs,
  lastObservedRound,
  nextObservedRound,
  observedAtMs,
} from "../../protocols/choice.ts";
import { ignoreOutage } from "../../../redis/errors.ts";
import {
  pieceBytes,
  REPORT_BATCH_BYTES,
  reportBacklogBytesMax,
  type ReportPiece,
} from "../../redis/report_streams.ts";
import type { GroupContext } from "../context.ts";
import type { GroupMembers } from "../group_members.ts";
import type { Part } from "../part.ts";
import type { RobotInstance } from "../robot_instance.ts";

/** A piece ends after this many characters, so that a large round needs no large command. */
const PIECE_CHARS = 32 * 1024;

/** A process that takes its reports later than this was paused or overloaded, and its round is marked. */
const LATE_MS_MAX = 1000;

/** The pause while Redis is unavailable or the stream is full. */
const RETRY_MS = 100;

const DROPPED =
  "dropped reports because the observer or Redis did not keep up; raise observeEvery or --gossip-interval";

export class RoundReporter implements Part {
  readonly #context: GroupContext;
  readonly #members: GroupMembers;
  readonly #onError: (error: unknown) => void;
  readonly #bytesMax: number;
  /** The pieces that Redis has not taken yet. */
  readonly #queue: ReportPiece[] = [];
  #queuedBytes = 0;
  /** The last round that is being sent, or has been. It must stay whole. */
  #sendingRound = -1;
  #sending: Promise<void> | undefined;
  #firstRound = 0;
  #nextRound: number | undefined;
  /** The time before which no reports are taken, so that slow ones leave half of the CPU to gossip. */
  #restUntilMs = 0;
  #timer: NodeJS.Timeout | undefined;
  #hasDropped = false;
  #isClosed = false;

  /** @param onError Called if Redis refuses the reports for another reason than an outage. */
  constructor(context: GroupContext, members: GroupMembers, onError: (error: unknown) => void) {
    this.#context = context;
    this.#members = members;
    this.#onError = onError;
    this.#bytesMax = reportBacklogBytesMax(context.run.config, context.group);
  }

  start(upSinceMs: number): void {
    if (this.#isClosed) return;
    const { config } = this.#context.run;
    if (upSinceMs === 0) this.#nextRound = 0;
    else if (upSinceMs < fixedLengthMs(config)!)
      this.#nextRound = nextObservedRound(config, upSinceMs / config.gossipMs);
    this.#firstRound = this.#nextRound ?? lastObservedRound(config) + 1;
    if (this.#nextRound !== undefined) return this.#schedule();
    // An empty round after the last one tells the coordinator not to wait for this process.
    this.#enqueue(this.#firstRound, ["{}"], false);
    this.#members.close();
  }

  /** Reports before a change, so that a late timer does not alter what a round shows. */
  beforeChange(): void {
    this.#reportDue();
  }

  /** Stops reporting. Resolves once the remaining reports are sent, or Redis takes no more. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#nextRound = undefined;
    clearTimeout(this.#timer);
    await this.#sending;
  }

  #reportDue(): void {
    if (this.#nextRound === undefined) return;
    const dueAtMs = Math.max(this.#timeOf(this.#nextRound), this.#restUntilMs);
    const nowMs = monotonicNowMs();
    if (nowMs < dueAtMs) return;
    const { config } = this.#context.run;
    const pieces = encodeReports(this.#members.robots, dueAtMs);
    // A report that throws ends the run.
    if (this.#isClosed) return;
    // All due rounds get the same reports, so they are as old as the first of those rounds.
    const ageMs = nowMs - this.#timeOf(this.#nextRound);
    const isStart = this.#nextRound === 0;
    let round: number | undefined = this.#nextRound;
    for (
      ;
      round !== undefined && this.#timeOf(round) <= nowMs;
      round = nextObservedRound(config, round)
    ) {
      const atMs = this.#timeOf(round);
      // Round 0 precedes all gossip, however long the robots take to start. Gossip goes on during a
      // rest, so after half an interval, the reports resemble those of the next round.
      const isLate = (round > 0 && ageMs > LATE_MS_MAX) || dueAtMs - atMs > config.gossipMs / 2;
      this.#enqueue(round, pieces, isLate);
    }
    this.#nextRound = round;
    const endMs = monotonicNowMs();
    // Round 0 is slow only because it starts the robots and runs cold code, which happens once.
    const restMs = isStart ? 0 : Math.min(endMs - nowMs, LATE_MS_MAX);
    // A stream stops the robots at the time of the last round, so that round cannot wait.
    if (restMs > 0)
      this.#restUntilMs = Math.min(endMs + restMs, this.#timeOf(lastObservedRound(config)));
    // After the last round, further gossip could change no result.
    if (round === undefined) this.#members.close();
  }

  #timeOf(round: number): number {
    const { startedAtMs, config } = this.#context.run;
    return startedAtMs + observedAtMs(config, round);
  }

  #schedule(): void {
    this.#reportDue();
    if (this.#nextRound === undefined) return;
    const waitMs = Math.max(this.#timeOf(this.#nextRound), this.#restUntilMs) - monotonicNowMs();
    this.#timer = setTimeout(() => this.#schedule(), Math.max(1, Math.ceil(waitMs)));
  }

  #enqueue(round: number, pieces: readonly string[], isLate: boolean): void {
    this.#makeRoom();
    const { generation } = this.#context;
    const header = {
      round,
      generation,
      isLate,
      pieceCount: pieces.length,
      firstRound: this.#firstRound,
    };
    for (const [i, reports] of pieces.entries()) {
      const piece = { ...header, piece: i + 1, reports };
      this.#queue.push(piece);
      this.#queuedBytes += pieceBytes(piece);
    }
    this.#sending ??= this.#send().catch(this.#onError);
  }

  /** Drops the oldest rounds rather than the newest, because the last round has the result. */
  #makeRoom(): void {
    while (this.#queuedBytes > this.#bytesMax) {
      const index = this.#queue.findIndex(({ round }) => round > this.#sendingRound);
      if (index < 0) return;
      this.#remove(index, this.#queue[index]!.pieceCount);
      if (!this.#hasDropped) this.#context.reporter.record("warning", { reason: DROPPED });
      this.#hasDropped = true;
    }
  }

  #remove(index: number, count: number): void {
    for (const piece of this.#queue.splice(index, count)) this.#queuedBytes -= pieceBytes(piece);
  }

  async #send(): Promise<void> {
    const { store, group, persisted } = this.#context;
    while (this.#queue.length > 0) {
      let count = 0;
      for (let bytes = 0; bytes < REPORT_BATCH_BYTES && count < this.#queue.length; count++)
        bytes += pieceBytes(this.#queue[count]!);
      const batch = this.#queue.slice(0, count);
      this.#sendingRound = batch.at(-1)!.round;
      // A report must not show a state that a crash could still undo.
      if (persisted?.stored && !(await persisted.stored)) break;
      const accepted = await store.reports.append(group, batch, this.#bytesMax).catch(ignoreOutage);
      this.#remove(0, accepted ?? 0);
      if (accepted === count) continue;
      if (this.#isClosed) break;
      await sleep(RETRY_MS);
    }
    this.#sending = undefined;
  }
}

/** Encodes the reports of the robots that are up as one or more JSON objects, by robot number. */
function encodeReports(robots: readonly RobotInstance[], atMs: number): string[] {
  const pieces: string[] = [];
  let members: string[] = [];
  let chars = 0;
  for (const robot of robots) {
    if (!robot.isUp) continue;
    if (chars >= PIECE_CHARS) {
      pieces.push(`{${members.join()}}`);
      members = [];
      chars = 0;
    }
    members.push(`"${numberOf(robot.id)}":${JSON.stringify(robot.report(atMs))}`);
    chars += members.at(-1)!.length;
  }
  return [...pieces, `{${members.join()}}`];
}
