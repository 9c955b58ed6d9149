/**
 * Deduplicates requests, which can appear in the log more than once because of retransmission or
 * network duplicates. A request is identified by node, generation and number. It also carries the
 * node's lowest pending number, so that earlier requests can be discarded and never applied late.
 *
 * Sessions are part of the replicated state (Ongaro's thesis, section 6.3). Responses are not
 * cached, because each node responds when it applies the request itself.
 *
 * @module
 */
import type { Json } from "../../../lib/json.ts";

/**
 * A request ID: node, generation and sequence number. Generations and sequence numbers start at 1.
 * `open` is the sequence number of the node's oldest unfinished request. A tuple keeps log entries
 * small.
 */
export type RequestId = readonly [node: string, generation: number, number: number, open: number];

interface Session {
  readonly generation: number;
  open: number;
  /**
   * Sequence numbers of the applied requests, starting from the oldest unfinished request (`open`).
   */
  readonly done: Set<number>;
}

export class RaftSessions {
  /** The current session of each node. A restart begins a new session. */
  readonly #sessions = new Map<string, Session>();

  /**
   * Returns false if the request is a duplicate or stale. Otherwise, marks it as applied and
   * returns true.
   */
  admit([node, generation, number, open]: RequestId): boolean {
    let session = this.#sessions.get(node);
    if (session === undefined || generation > session.generation) {
      session = { generation, open: 0, done: new Set() };
      this.#sessions.set(node, session);
    }
    // Reject requests made before the node restarted: they can no longer be deduplicated, and no
    // client is waiting for them.
    if (generation < session.generation || number < session.open || session.done.has(number))
      return false;
    session.done.add(number);
    if (open > session.open) {
      session.open = open;
      for (const each of session.done) if (each < open) session.done.delete(each);
    }
    return true;
  }

  /**
   * Serializes the sessions for a snapshot. Each becomes a tuple of node ID, generation, lowest
   * pending request number and applied request numbers.
   */
  toJson(): Json {
    return [...this.#sessions].map(([node, { generation, open, done }]) => [
      node,
      generation,
      open,
      [...done],
    ]);
  }

  /** Replaces all sessions with those serialized by {@linkcode toJson}. */
  restore(sessions: Json): void {
    this.#sessions.clear();
    const all = sessions as readonly (readonly [string, number, number, readonly number[]])[];
    for (const [node, generation, open, done] of all)
      this.#sessions.set(node, { generation, open, done: new Set(done) });
  }
}
