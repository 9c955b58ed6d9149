/**
 * Joins the reports of a run's processes into rounds. Performs no I/O.
 *
 * A process is left out of a round only if it is known to have been down. If it is merely silent,
 * its last reports stand in, because an observer would take their absence for a crash.
 *
 * @module
 */
import type { RobotId } from "../../lib/ids.ts";
import type { ReportPiece } from "../../robots/redis/report_streams.ts";

/** How long a round waits for a silent process. It is as long as a lease. */
const SILENCE_MS_MAX = 3000;

/**
 * The last round has the result, so it waits longer. That gives a host the time to find out that a
 * protocol hangs, which must not pass as a success with old reports.
 */
const LAST_SILENCE_MS_MAX = 45_000;

/** How long a round waits for a process that is down, which may just have been restarted. */
const RESTART_NOTICE_MS = 500;

export interface AssembledRound {
  readonly round: number;
  /** The reports in the order of their robots. A stand-in was taken at another time. */
  readonly pieces: readonly {
    readonly json: ReportPiece["reports"];
    readonly isStandIn: boolean;
  }[];
  /** The processes that were up, but have crashed for good without a report that could stand in. */
  readonly unreported: readonly RobotId[];
}

/** All pieces of one round of one process. */
interface Snapshot extends Pick<ReportPiece, "round" | "generation" | "firstRound" | "isLate"> {
  readonly pieces: string[];
}

interface ProcessReports {
  /** The time at which its last robot crashes for good. */
  readonly endMs: number;
  /** The latest snapshot before the current round, if any, and those that have arrived since. */
  readonly snapshots: Snapshot[];
  incomplete?: Snapshot | undefined;
  /** The time at which each generation has exited. */
  readonly exitsMs: Map<number, number>;
  /** Whether it is known to be up, although it has not reported yet. */
  isExpected: boolean;
  /** Whether it was not up at time zero. */
  wasAbsent?: true;
  /** The time at which its stream was last read. Nothing is known about any later time. */
  readAtMs: number;
  /** The time for which rounds have waited since anything arrived from it. */
  silentMs: number;
  /** The latest pause that the observer has ordered, during which waiting would be in vain. */
  pause?: { readonly fromMs: number; readonly untilMs: number };
}

/** All times count from time zero. */
export class RoundAssembler {
  readonly #gossipMs: number;
  readonly #lengthMs: number;
  readonly #processes = new Map<RobotId, ProcessReports>();

  /**
   * @param endsMs Maps each process to the time at which its last robot crashes, or to infinity.
   * @param lengthMs The time of the last round, which may be shorter than the others.
   */
  constructor(endsMs: ReadonlyMap<RobotId, number>, gossipMs: number, lengthMs: number) {
    this.#lengthMs = lengthMs;
    this.#gossipMs = gossipMs;
    for (const [group, endMs] of endsMs) {
      const process = {
        endMs,
        snapshots: [],
        exitsMs: new Map(),
        isExpected: true,
        readAtMs: 0,
        silentMs: 0,
      };
      this.#processes.set(group, process);
    }
  }

  /** Lists the processes that `round` lacks. Reading only from them bounds the memory. */
  awaited(round: number): RobotId[] {
    return [...this.#processes].flatMap(([group, { endMs, snapshots }]) =>
      this.#timeOf(round) < endMs && (snapshots.at(-1)?.round ?? -1) < round ? group : [],
    );
  }

  /**
   * Records the result of a read.
   *
   * @param read When it began, and how much of its duration counts as waiting for the process.
   */
  add(
    group: RobotId,
    pieces: readonly ReportPiece[],
    read: { atMs: number; waitedMs: number },
  ): void {
    const process = this.#processes.get(group)!;
    process.silentMs = pieces.length > 0 ? 0 : process.silentMs + read.waitedMs;
    process.readAtMs = read.atMs;
    for (const { piece, pieceCount, reports, ...header } of pieces) {
      if (piece === 1) process.incomplete = { ...header, pieces: [] };
      const snapshot = process.incomplete;
      // A process may have died in the middle of a round.
      if (snapshot?.round !== header.round || snapshot.generation !== header.generation) continue;
      if (snapshot.pieces.push(reports) < pieceCount) continue;
      process.snapshots.push(snapshot);
      process.isExpected = false;
      // A process that was cut off together with its host has only been presumed dead.
      if ((process.exitsMs.get(header.generation) ?? Infinity) < this.#timeOf(header.round))
        process.exitsMs.delete(header.generation);
    }
  }

  /** Records that a process was not up at time zero. */
  recordAbsence(group: RobotId): void {
    const process = this.#processes.get(group)!;
    process.isExpected = false;
    process.wasAbsent = true;
  }

  /** Records that a process has exited. Any other name is ignored, such as that of one of its robots. */
  recordExit(group: RobotId, generation: number, atMs: number): void {
    const process = this.#processes.get(group);
    if (process === undefined || process.exitsMs.has(generation)) return;
    if (atMs >= 0) process.isExpected = false;
    process.exitsMs.set(generation, atMs);
  }

  /** Records that the observer has paused a process. Like `recordExit`, it ignores any other name. */
  recordPause(group: RobotId, fromMs: number, forMs: number): void {
    const process = this.#processes.get(group);
    if (process) process.pause = { fromMs, untilMs: fromMs + forMs };
  }

  /** Returns a round, or `undefined` if it must wait. Earlier rounds are discarded. */
  assemble(round: number): AssembledRound | undefined {
    const pieces = [];
    const unreported = [];
    for (const process of this.#processes.values()) discardBefore(process, round);
    for (const [group, process] of this.#processes) {
      const snapshot = this.#choose(process, round);
      if (snapshot === "wait") return undefined;
      if (snapshot === "unreported") unreported.push(group);
      if (typeof snapshot === "string") continue;
      const isStandIn = snapshot.round !== round || snapshot.isLate;
      for (const json of snapshot.pieces) pieces.push({ json, isStandIn });
    }
    return { round, pieces, unreported };
  }

  #timeOf(round: number): number {
    return Math.min(round * this.#gossipMs, this.#lengthMs);
  }

  #choose(process: ProcessReports, round: number): Snapshot | "down" | "unreported" | "wait" {
    const { endMs, snapshots, exitsMs, isExpected, readAtMs, silentMs, pause } = process;
    const timeMs = this.#timeOf(round);
    const waitedMs = Math.min(silentMs, readAtMs - timeMs);
    if (timeMs >= endMs) return "down";
    const last = snapshots.find((snapshot) => snapshot.round <= round);
    const next = snapshots.find((snapshot) => snapshot.round > round);
    if (last?.round === round) return last;
    // The process was up in this round, but has dropped its reports.
    if (next !== undefined && next.firstRound <= round) return last ?? next;
    if (last === undefined || (exitsMs.get(last.generation) ?? Infinity) <= timeMs) {
      if (next !== undefined) return "down";
      // Nothing could stand in for a process that has never reported. If it has exited before time
      // zero, it may or may not have been replaced by then.
      const isPresumedGone = waitedMs >= SILENCE_MS_MAX && (exitsMs.size > 0 || readAtMs >= endMs);
      if (isExpected && !isPresumedGone) return "wait";
      if (waitedMs < RESTART_NOTICE_MS) return "wait";
      const wasUp = !process.wasAbsent && exitsMs.values().every((atMs) => atMs >= endMs);
      return wasUp ? "unreported" : "down";
    }
    if (pause && timeMs > pause.fromMs && timeMs < pause.untilMs && readAtMs >= timeMs) return last;
    // As far as is known, it was up. If it has exited since, only a replacement can still report.
    const silenceMsMax = timeMs === this.#lengthMs ? LAST_SILENCE_MS_MAX : SILENCE_MS_MAX;
    const waitMs = exitsMs.has(last.generation) ? RESTART_NOTICE_MS : silenceMsMax;
    return next === undefined && waitedMs < waitMs ? "wait" : last;
  }
}

/** Keeps only the latest snapshot up to `round`, and the exits that can still matter. */
function discardBefore({ snapshots, exitsMs }: ProcessReports, round: number): void {
  while ((snapshots[1]?.round ?? Infinity) <= round) snapshots.shift();
  for (const generation of exitsMs.keys())
    if (generation < (snapshots[0]?.generation ?? 0)) exitsMs.delete(generation);
}
