/**
 * Eager push to a few neighbors, and lazy push to the rest. This is the idea behind Plumtree (Leitão,
 * Pereira and Rodrigues 2007, "Epidemic Broadcast Trees") and gossipsub (Vyzovitis et al. 2020).
 *
 * A robot forwards each new word at once to its `eager` neighbors. On its next tick, it announces
 * the word's index to the others (`ihave`), who request the word if they still lack it (`iwant`).
 * Requests are repeated, but announcements are not, so a robot that misses them all misses the word.
 *
 * @module
 */
import type { Protocol } from "./mod.ts";

/** A neighbor may have crashed for good, so a robot gives up after this many unanswered requests. */
const REQUESTS_MAX = 20;

const lazyPush: Protocol<{ eager: number }> = {
  promisesConvergence: false,
  parameters: { eager: 2 },
  validate({ eager }) {
    if (!Number.isInteger(eager) || eager < 0) {
      throw new Error(`eager must be a non-negative integer, got ${eager}`);
    }
  },
  start(robot, { eager }) {
    const eagerPeers = robot.randomNeighbors(eager);
    const unannounced: number[] = [];
    // Maps each neighbor to the words that it has announced, until it answers a request for them.
    const offers = new Map<number, number[]>();
    // Counts the requests to each neighbor since its last message.
    const requests = new Map<number, number>();

    function spread(words: readonly number[], sender?: number): void {
      if (words.length === 0) return;
      for (const peer of eagerPeers) if (peer !== sender) robot.send(peer, "push", { words });
      unannounced.push(...words);
    }

    function announce(): void {
      const indexes = unannounced.splice(0);
      if (indexes.length === 0) return;
      for (const peer of robot.neighbors) {
        if (!eagerPeers.includes(peer)) robot.send(peer, "ihave", { indexes });
      }
    }

    /** Asks one neighbor for the missing words that it has announced. The neighbors take turns. */
    function request(): void {
      for (const [peer, offered] of offers) {
        const missing = offered.filter((word) => !robot.has(word));
        offers.delete(peer);
        const count = requests.get(peer) ?? 0;
        if (missing.length === 0 || count === REQUESTS_MAX) continue;
        requests.set(peer, count + 1);
        offers.set(peer, missing);
        return robot.send(peer, "iwant", { indexes: missing });
      }
    }

    spread(robot.known);
    return {
      onTick() {
        announce();
        request();
      },
      onMessage({ from, name, learned, indexes }) {
        requests.delete(from);
        spread(learned, from);
        const offered = offers.get(from) ?? [];
        if (name === "ihave") {
          offers.set(from, [...offered, ...indexes]);
        } else if (name === "iwant") {
          // After a restart, this robot may lack a word that it has announced.
          robot.send(from, "reply", { words: indexes.filter(robot.has), indexes });
        } else if (name === "reply") {
          const unanswered = offered.filter((word) => !indexes.includes(word));
          offers.set(from, unanswered);
        }
      },
      isIdle: () => unannounced.length === 0 && offers.size === 0,
    };
  },
};

export default lazyPush;
