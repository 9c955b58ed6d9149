/**
 * Relays each tick to many robots at evenly staggered times. Staggering keeps the robots from all
 * gossiping at once and smooths out jitter in the tick's arrival time.
 *
 * @module
 */

/** How late a tick can arrive without delaying any robot. */
export const SLACK_MS = 15;

export class TickRelay<Robot> {
  readonly #tick: (robot: Robot) => void;
  readonly #timers = new Set<NodeJS.Timeout>();
  #closed = false;

  constructor(tick: (robot: Robot) => void) {
    this.#tick = tick;
  }

  /**
   * Ticks each robot once during the next interval.
   *
   * @param dueAtMs Scheduled time of the tick, in milliseconds since the Unix epoch.
   * @param nowMs Actual arrival time.
   */
  spread(robots: readonly Robot[], dueAtMs: number, periodMs: number, nowMs = Date.now()): void {
    if (this.#closed) return;
    const slackMs = Math.min(SLACK_MS, periodMs / 2);
    for (const [i, robot] of robots.entries()) {
      const atMs = dueAtMs + slackMs + (i * periodMs) / robots.length;
      const timer = setTimeout(
        () => {
          this.#timers.delete(timer);
          this.#tick(robot);
        },
        Math.max(0, Math.min(atMs - nowMs, 2 * periodMs)),
      );
      this.#timers.add(timer);
    }
  }

  close(): void {
    this.#closed = true;
    for (const timer of this.#timers) clearTimeout(timer);
    this.#timers.clear();
  }
}
