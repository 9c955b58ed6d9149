/**
 * Tracks the number of unread entries in each robot's inbox.
 *
 * @module
 */
import { isNodeId, type RobotId } from "../../lib/ids.ts";
import { isProgramError } from "../../lib/errors.ts";
import type { RunStore } from "../../robots/redis/run_store.ts";
import { execEach } from "../../redis/pipeline.ts";
import { COUNT_UNREAD_SCRIPT } from "../../robots/transport/inbox_scripts.ts";

const REFRESH_MS = 250;

export async function inboxSizes(
  store: RunStore,
  robots: readonly RobotId[],
): Promise<Map<string, number>> {
  const layout = await store.layout();
  const inboxes = robots.map((robot) => store.keys.inbox(robot, layout));
  const sizes = await execEach(store.redis, inboxes, (pipeline, inbox, i) =>
    pipeline.eval(COUNT_UNREAD_SCRIPT, 2, inbox, store.keys.delivery(robots[i]!, layout)),
  );
  return new Map(robots.map((robot, i) => [robot, Number(sizes[i])]));
}

export class Backlogs {
  readonly #store: RunStore;
  #sizes: ReadonlyMap<string, number> = new Map();
  #refreshing = false;
  #refreshedAtMs = -Infinity;

  constructor(store: RunStore) {
    this.#store = store;
  }

  get sizes(): ReadonlyMap<string, number> {
    return this.#sizes;
  }

  /** Refreshes the inbox sizes, at most once every `REFRESH_MS`. Rejects only for a bug. */
  async refresh(robots: Iterable<string>): Promise<void> {
    const nowMs = performance.now();
    if (this.#refreshing || nowMs - this.#refreshedAtMs < REFRESH_MS) return;
    this.#refreshing = true;
    this.#refreshedAtMs = nowMs;
    try {
      this.#sizes = await inboxSizes(this.#store, [...robots].filter(isNodeId));
    } catch (error) {
      // The counts are only for display, so stale ones must do while Redis cannot provide them.
      if (isProgramError(error)) throw error;
    } finally {
      this.#refreshing = false;
    }
  }
}
