/**
 * Which requests a replicated state has carried out. Nodes repeat requests and networks duplicate
 * them, so a request may be in the log more than once. Each is identified by its node, the node's
 * incarnation, and a number. It also contains the first number that is still open, so that earlier
 * ones can be forgotten and never happen late.
 *
 * All members have the same sessions, because they are part of the state (Ongaro's thesis, 6.3).
 * Results are not stored: a node answers its client when it applies the request itself.
 *
 * @module
 */
import type { Json } from "../../../robots/engine/json.ts";

/** Names a request. Lives and numbers count from 1; an array is shorter in each entry of a log. */
export type RequestName = readonly [node: string, generation: number, number: number, open: number];

interface Session {
  readonly generation: number;
  open: number;
  /** From `open` on. */
  readonly done: Set<number>;
}

export class RaftSessions {
  /** By node: its latest incarnation. */
  readonly #sessions = new Map<string, Session>();

  /** Whether the request is to be carried out now: it has not been, and it may. It counts as done. */
  admit([node, generation, number, open]: RequestName): boolean {
    let session = this.#sessions.get(node);
    if (session === undefined || generation > session.generation) {
      session = { generation, open: 0, done: new Set() };
      this.#sessions.set(node, session);
    }
    // No client waits for requests of an earlier incarnation, and its sessions are forgotten.
    if (generation < session.generation || number < session.open || session.done.has(number))
      return false;
    session.done.add(number);
    if (open > session.open) {
      session.open = open;
      for (const each of session.done) if (each < open) session.done.delete(each);
    }
    return true;
  }

  /** For a snapshot: [node, life, open, done] of each. */
  toJson(): Json {
    return [...this.#sessions].map(([node, { generation, open, done }]) => [
      node,
      generation,
      open,
      [...done],
    ]);
  }

  /** Restores the result of {@linkcode toJson}. */
  become(sessions: Json): void {
    this.#sessions.clear();
    const all = sessions as readonly (readonly [string, number, number, readonly number[]])[];
    for (const [node, generation, open, done] of all)
      this.#sessions.set(node, { generation, open, done: new Set(done) });
  }
}
