/**
 * Connects the state machine in clock_state.ts to the clocks of this node's machine.
 *
 * Reading the time changes nothing. A reading already accounts for a step of the wall clock, but
 * only `update()` records the step. The node calls it on a timer, on every write, and for every
 * membership or replication message.
 *
 * @module
 */
import {
  applyReport,
  type ClockReading,
  type ClockReport,
  type ClockState,
  detectJump,
  followWallClock,
  forgetPeer,
  type MeshTime,
  reportOf,
  skewedNodesOf,
  startClock,
  timeOf,
  ttlStartOf,
} from "./clock_state.ts";

/**
 * How often to call {@linkcode MeshClock.update}. A wall clock that is set forward by mistake hides
 * keys with a TTL for at most this long, plus a round trip to a peer.
 */
export const CLOCK_UPDATE_INTERVAL_MS = 100;

export interface MeshClockOptions {
  /** This node's ID. */
  readonly self: string;
  readonly monotonicMs: () => number;
  /** Returns the wall time in milliseconds since the Unix epoch. */
  readonly wallMs: () => number;
  /** Returns the number of live members, including this node. */
  readonly liveCount: () => number;
  /** Called when the wall clock has jumped ahead of the monotonic clock. */
  readonly onJump: (jumpMs: number) => void;
}

export class MeshClock {
  readonly #options: MeshClockOptions;
  #state: ClockState;

  constructor(options: MeshClockOptions) {
    this.#options = options;
    this.#state = startClock(options.monotonicMs(), options.wallMs());
  }

  /** See {@linkcode timeOf}. */
  nowMs(): number {
    return this.#query(timeOf);
  }

  /** See {@linkcode ttlStartOf}. */
  ttlStartMs(): number {
    return this.#query(ttlStartOf);
  }

  /** The report for peers. */
  get time(): MeshTime {
    return this.#query(reportOf);
  }

  /** See {@linkcode skewedNodesOf}. */
  get skewedNodes(): string[] {
    return skewedNodesOf(this.#state, this.#read(), this.#options.self);
  }

  /** Returns a member's wall time minus mesh time, or 0 if the member has not reported it. */
  skewMsOf(id: string): number {
    const { self, wallMs } = this.#options;
    return id === self ? wallMs() - this.nowMs() : (this.#state.peerSkewsMs.get(id) ?? 0);
  }

  /** Records any step of the wall clock. */
  update(reading: ClockReading = this.#read()): void {
    const wasSteady = this.#state.wall.kind === "steady";
    const next = detectJump(this.#state, reading);
    this.#state = followWallClock(next, reading);
    if (wasSteady && next.wall.kind === "jumped")
      this.#options.onJump(Math.round(next.wall.jumpMs));
  }

  /** Records the report of a live peer and adjusts mesh time if necessary. */
  observe(report: ClockReport): void {
    const reading = this.#read();
    this.update(reading);
    this.#state = applyReport(this.#state, reading, report);
  }

  /** Discards the report of a member that is no longer live. */
  forget(id: string): void {
    this.#state = forgetPeer(this.#state, id);
  }

  #query<T>(query: (state: ClockState, reading: ClockReading) => T): T {
    const reading = this.#read();
    return query(followWallClock(detectJump(this.#state, reading), reading), reading);
  }

  #read(): ClockReading {
    const { monotonicMs, wallMs, liveCount } = this.#options;
    return { monotonicMs: monotonicMs(), wallMs: wallMs(), liveCount: liveCount() };
  }
}
