/**
 * End-to-end flow control for the commits pushed to one peer. The sender inserts checkpoints into
 * the stream of commits, and the peer acknowledges each one after merging everything before it. The
 * window is the amount of data that may be unacknowledged. It grows to what the peer can receive
 * and merge in a second, so a fast peer absorbs a burst and a slow one is not buried in old values.
 *
 * A commit that does not fit in the window is skipped instead of queued. The next checkpoint
 * depends on the skipped commits, so the peer pulls what it is missing. A pull transfers only the
 * current values, which lets a slow peer catch up.
 *
 * @module
 */
import type { Cancel, Environment } from "../../lib/environment.ts";
import { randomBelow } from "../../lib/random.ts";
import { HIGH_WATER_MARK_BYTES } from "./backpressure.ts";
import { WAITING_BYTES_MAX } from "./causal_queue.ts";

/**
 * Number of pushed bytes between two checkpoints. Occasional small writes therefore cause no
 * acknowledgments.
 */
const CHECKPOINT_BYTES = 32 * 1024;

/** Initial and minimum window. A writer that respects the high-water mark stays below it. */
const WINDOW_BYTES_MIN = HIGH_WATER_MARK_BYTES + 2 * CHECKPOINT_BYTES;

/**
 * Maximum window. With one more commit and the pages of a download, 1 MiB each, it fits in the
 * transport's send queue of 4 MiB.
 */
const WINDOW_BYTES_MAX = 2 * 1024 * 1024;

/** Time in which the peer should be able to acknowledge a full window. */
const WINDOW_MS = 1000;

/**
 * Maximum number of bytes pushed to a peer while it is suspected of having failed. If the peer is
 * unreachable, further pushes would only pile up in the transport.
 */
const SUSPECT_WINDOW_BYTES = 512;

/** Time without an acknowledgment after which another checkpoint is sent. */
const RETRY_MS = 1000;

/** Time without progress after which writers stop waiting for the peer. */
const STALL_MS = 10_000;

export interface SendWindowEffects {
  sendCheckpoint(offset: number): void;
  /** Returns the number of peers that receive pushes from this node. */
  peerCount(): number;
  /** Called when the backlog may have shrunk or the peer may have stalled. */
  onChange(): void;
}

/** A checkpoint whose round trip is being timed. */
interface TimedCheckpoint {
  readonly offset: number;
  readonly sentAtMs: number;
  /** Bytes that the peer had to process before it could acknowledge the checkpoint. */
  readonly pendingBytes: number;
}

/**
 * The flow control state for one peer. Each offset is a byte position in the stream of commits,
 * including the skipped ones.
 */
export class SendWindow {
  readonly #environment: Environment;
  readonly #effects: SendWindowEffects;
  #endOffset: number;
  /** Commits before this offset no longer occupy the window. */
  #startOffset: number;
  /**
   * The offset that the peer must acknowledge to have no backlog. It is the position of the last
   * checkpoint or the end of the last skipped commit, whichever is later.
   */
  #dueOffset: number;
  #ackedOffset: number;
  #checkpointOffset = 0;
  #windowBytes = WINDOW_BYTES_MIN;
  #timed: TimedCheckpoint | undefined;
  #suspectedAtOffset = Infinity;
  #progressAtMs = 0;
  #cancelRetry: Cancel = () => {};

  constructor(environment: Environment, effects: SendWindowEffects) {
    this.#environment = environment;
    this.#effects = effects;
    // Start at random, so that an acknowledgment meant for an earlier window is ignored.
    const offset = randomBelow(environment.random, 2 ** 32) * 2 ** 16;
    this.#endOffset = this.#startOffset = this.#dueOffset = this.#ackedOffset = offset;
  }

  get backlogBytes(): number {
    return this.#dueOffset - this.#ackedOffset;
  }

  get isFull(): boolean {
    return (
      this.#endOffset - this.#startOffset > this.#windowBytes ||
      this.#endOffset - this.#suspectedAtOffset > SUSPECT_WINDOW_BYTES
    );
  }

  get isStalled(): boolean {
    return this.backlogBytes > 0 && this.#environment.nowMs() - this.#progressAtMs >= STALL_MS;
  }

  /**
   * Returns a function that reports how many bytes of the current backlog are still unacknowledged.
   * It reports 0 once the peer has stalled, so that writers stop waiting for that peer.
   */
  trackBacklog(): () => number {
    const offset = this.#dueOffset;
    return () => (this.isStalled ? 0 : offset - this.#ackedOffset);
  }

  /** Narrows the window for as long as the failure detector suspects the peer. */
  setSuspect(isSuspect: boolean): void {
    this.#suspectedAtOffset = isSuspect
      ? Math.min(this.#suspectedAtOffset, this.#endOffset)
      : Infinity;
  }

  onPushed(sizeBytes: number): void {
    this.#endOffset += sizeBytes;
    if (this.#endOffset - this.#dueOffset < CHECKPOINT_BYTES) return;
    this.#timed ??= {
      offset: this.#endOffset,
      sentAtMs: this.#environment.nowMs(),
      pendingBytes: this.#endOffset - this.#startOffset,
    };
    this.#sendCheckpoint();
  }

  onSkipped(sizeBytes: number): void {
    this.#endOffset += sizeBytes;
    if (this.backlogBytes === 0) this.#sendCheckpoint();
    this.#dueOffset = this.#endOffset;
  }

  onAck(offset: number): void {
    if (offset <= this.#ackedOffset || offset > this.#checkpointOffset) return;
    this.#ackedOffset = offset;
    this.#startOffset = Math.max(this.#startOffset, offset);
    this.#progressAtMs = this.#environment.nowMs();
    if (this.#timed !== undefined && offset >= this.#timed.offset) this.#resize(this.#timed);
    if (this.backlogBytes === 0) this.#cancelRetry();
    else if (offset === this.#checkpointOffset) this.#sendCheckpoint();
    this.#effects.onChange();
  }

  /** Reopens the window, because the reply to the peer's pull covers all commits so far. */
  onPull(): void {
    this.#startOffset = this.#endOffset;
  }

  /**
   * Records that the peer is catching up, which postpones the time at which it counts as stalled.
   * Once it has stalled, only an acknowledgment makes writers wait for it again. A peer whose disk
   * hangs keeps fetching data, and would otherwise block the writers repeatedly.
   */
  onProgress(): void {
    if (!this.isStalled) this.#progressAtMs = this.#environment.nowMs();
  }

  close(): void {
    this.#ackedOffset = this.#dueOffset;
    this.#cancelRetry();
  }

  #resize({ sentAtMs, pendingBytes }: TimedCheckpoint): void {
    this.#timed = undefined;
    const elapsedMs = Math.max(1, this.#environment.nowMs() - sentAtMs);
    const measuredBytes = (pendingBytes * WINDOW_MS) / elapsedMs;
    // A timely reply gives only a lower bound for the peer's speed, because it includes latency.
    const wantedBytes = Math.max(measuredBytes, elapsedMs < WINDOW_MS ? this.#windowBytes : 0);
    // The pushes of all writers may have to wait in the peer's causal queue at the same time.
    const bytesMax = Math.min(WINDOW_BYTES_MAX, WAITING_BYTES_MAX / this.#effects.peerCount());
    this.#windowBytes = Math.max(WINDOW_BYTES_MIN, Math.min(wantedBytes, bytesMax));
  }

  #sendCheckpoint(): void {
    if (this.backlogBytes === 0) {
      this.onProgress();
      this.#scheduleRetry();
    }
    this.#checkpointOffset = this.#dueOffset = this.#endOffset;
    this.#effects.sendCheckpoint(this.#endOffset);
  }

  #scheduleRetry(): void {
    const ackedBefore = this.#ackedOffset;
    this.#cancelRetry = this.#environment.after(RETRY_MS, () => {
      this.#scheduleRetry();
      if (this.#ackedOffset === ackedBefore) this.#sendCheckpoint();
      this.#effects.onChange();
    });
  }
}
