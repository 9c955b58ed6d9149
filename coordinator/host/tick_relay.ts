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
   * Schedules one gossip tick per robot, spread evenly over `periodMs`.
   *
   * @param dueAtMs Time at which the host's tick was due, in milliseconds since the Unix epoch.
   * @param nowMs Time at which that tick actually arrived.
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
