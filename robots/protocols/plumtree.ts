/**
 * Plumtree (Leitão, Pereira and Rodrigues 2007, "Epidemic Broadcast Trees").
 *
 * A robot forwards each new word at once over its **eager** links, and announces it over its **lazy**
 * ones on the next tick (`ihave`). All links start eager, so the first word is flooded. A duplicate
 * makes its link lazy (`prune`), which leaves the tree of the fastest paths from the first publisher.
 * If an announced word does not arrive in time, `graft` requests it and makes that link eager again.
 *
 * The tree pays off in a stream (`--publish-every`). Words that spread at the same time prune
 * different links, and the robots that this cuts off have to wait for the timeout.
 *
 * It omits the paper's optimization that shortens the tree by hop counts, and its membership protocol,
 * HyParView. A robot therefore keeps sending to a neighbor that has crashed, and never replaces it.
 *
 * @module
 */
import type { Protocol } from "./types.ts";

const DEFAULTS = {
  /**
   * Time from an announcement to the request, and between requests. An announcement can take a
   * shorter path than the word, so a lower value than the tree's latency grafts needless links.
   */
  graftAfterMs: 500,
};

/** The parameters of Plumtree. */
export type PlumtreeParameters = typeof DEFAULTS;

const plumtree: Protocol<PlumtreeParameters> = {
  promisesConvergence: false,
  parameters: DEFAULTS,

  validate({ graftAfterMs }) {
    if (!Number.isInteger(graftAfterMs) || graftAfterMs < 0) {
      throw new Error(`graftAfterMs must be a non-negative integer, got ${graftAfterMs}`);
    }
  },

  start(robot, { graftAfterMs }) {
    const lazy = new Set<number>();
    // Maps each lazy neighbor to the words that the next tick announces to it.
    const unannounced = new Map<number, number[]>();
    // Each missing word has the neighbors that have announced it, but have not been asked yet.
    const missing = new Map<number, { announcers: number[]; dueMs: number }>();

    function spread(words: readonly number[], sender?: number): void {
      for (const word of words) missing.delete(word);
      const batches = robot.batches(words);
      for (const peer of robot.neighbors) {
        if (peer === sender) continue;
        if (lazy.has(peer)) for (const word of words) append(unannounced, peer, word);
        else for (const batch of batches) robot.send(peer, "push", { words: batch });
      }
    }

    function expect(word: number, announcer: number): void {
      const entry = missing.get(word);
      if (entry) entry.announcers.push(announcer);
      else missing.set(word, { announcers: [announcer], dueMs: robot.nowMs + graftAfterMs });
    }

    /** Requests each overdue word from the next of its announcers. */
    function repair(): void {
      const requests = new Map<number, number[]>();
      for (const [word, entry] of missing) {
        if (robot.nowMs < entry.dueMs) continue;
        append(requests, entry.announcers.shift()!, word);
        entry.dueMs = robot.nowMs + graftAfterMs;
        if (entry.announcers.length === 0) missing.delete(word);
      }
      for (const [peer, indexes] of requests) {
        lazy.delete(peer);
        robot.send(peer, "graft", { indexes });
      }
    }

    spread(robot.known);
    return {
      onTick() {
        for (const [peer, indexes] of unannounced) robot.send(peer, "ihave", { indexes });
        unannounced.clear();
        if (missing.size > 0) repair();
      },
      onMessage({ from, name, learned, indexes }) {
        if (learned.length > 0) {
          lazy.delete(from);
          spread(learned, from);
        } else if (name === "push") {
          lazy.add(from);
          robot.send(from, "prune");
        } else if (name === "prune") {
          lazy.add(from);
        } else if (name === "ihave") {
          for (const word of indexes) if (!robot.has(word)) expect(word, from);
        } else if (name === "graft") {
          lazy.delete(from);
          // After a restart, this robot may lack a word that it has announced.
          const batches = robot.batches(indexes.filter(robot.has));
          for (const words of batches) robot.send(from, "push", { words });
        }
      },
      isIdle: () => unannounced.size === 0 && missing.size === 0,
      show: () => ({ links: robot.neighbors.filter((peer) => !lazy.has(peer)) }),
    };
  },
};

export default plumtree;

function append(lists: Map<number, number[]>, peer: number, word: number): void {
  const list = lists.get(peer);
  if (list) list.push(word);
  else lists.set(peer, [word]);
}
