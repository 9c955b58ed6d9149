/**
 * The use of a read group by the session store and the cache: how long an operation waits for its
 * server to catch up, and how a write that other servers did not confirm is reported.
 *
 * @module
 */
import { inspect } from "node:util";
import { InvalidValueError, type Mesh, type ReadGroup } from "../mod.ts";

/** The longest time to live that a mesh supports, about 4,460 years. */
export const TTL_MS_MAX = 2 ** 47;

/** The options that the session store and the cache have in common. */
export interface StoreGroupOptions {
  /**
   * Longest time that a write waits for the other servers, in milliseconds. All stores that share
   * data must use the same value; see `Mesh.readGroup()`.
   *
   * @default 1000
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Called with the IDs of the servers that did not confirm a write, because they failed or did not
   * reply within `timeoutMs`. The write still succeeds, and reaches them once they are reachable.
   *
   * @default a process warning, once until all servers confirm a write again
   */
  readonly onUnconfirmed?: ((ids: string[]) => void) | undefined;
}

/** Number of timeouts after which an operation fails if the server has still not caught up. */
const CATCH_UP_TIMEOUTS = 10;

export class StoreGroup {
  readonly #mesh: Mesh;
  readonly #group: ReadGroup;
  readonly #kind: "session" | "cache";
  readonly #onUnconfirmed: ((ids: string[]) => void) | undefined;
  #hasWarned = false;

  /** @throws InvalidValueError if an option is malformed. */
  constructor(mesh: Mesh, name: string, kind: "session" | "cache", options: StoreGroupOptions) {
    const { timeoutMs, onUnconfirmed } = options;
    if (onUnconfirmed !== undefined && typeof onUnconfirmed !== "function")
      throw new InvalidValueError(
        `onUnconfirmed must be a function, got ${inspect(onUnconfirmed)}`,
      );
    this.#mesh = mesh;
    this.#group = mesh.readGroup(name, { timeoutMs });
    this.#kind = kind;
    this.#onUnconfirmed = onUnconfirmed;
  }

  /**
   * Runs an operation once this server has caught up. Writes need that too, because they replace or
   * delete only the values that this server has.
   */
  async run<T>(operation: () => T | Promise<T>): Promise<T> {
    if (!this.#group.isCaughtUp) await this.#catchUp();
    return operation();
  }

  /** Runs a change, and then waits for the other servers, even if the change has thrown. */
  write<T>(change: () => T): Promise<T> {
    return this.run(async () => {
      try {
        return change();
      } finally {
        const { confirmed, unconfirmed } = await this.#group.replicated();
        if (confirmed.length === 0 && this.#kind === "session") await this.#persist();
        this.#report(unconfirmed);
      }
    });
  }

  /** Waits for the journal, if there is one, so that a crash does not undo a logout that no peer has. */
  async #persist(): Promise<void> {
    if (this.#mesh.status().backlog.diskBytes === 0) return;
    const signal = AbortSignal.timeout(Math.ceil(this.#group.timeoutMs));
    // The mesh reports a failing disk itself, and a slow one must not stop the server.
    await this.#mesh.flush({ signal }).catch(() => {});
  }

  #report(unconfirmed: string[]): void {
    if (unconfirmed.length === 0) this.#hasWarned = false;
    else if (this.#onUnconfirmed !== undefined) this.#onUnconfirmed(unconfirmed);
    else if (!this.#hasWarned) {
      this.#hasWarned = true;
      process.emitWarning(`a ${this.#kind} write was not confirmed by ${unconfirmed.join(", ")}`, {
        code:
          this.#kind === "session" ? "HEARSAY_SESSION_UNCONFIRMED" : "HEARSAY_CACHE_UNCONFIRMED",
      });
    }
  }

  async #catchUp(): Promise<void> {
    const controller = new AbortController();
    const { signal } = controller;
    // Count intervals, because another pause of this process would use up a single long timeout.
    let remaining = CATCH_UP_TIMEOUTS;
    const timer = setInterval(() => {
      if (--remaining === 0) controller.abort();
    }, this.#group.timeoutMs);
    try {
      await this.#group.caughtUp({ signal });
    } catch (cause) {
      if (!signal.aborted) throw cause;
      const hasJoined = this.#mesh.status().join.state === "joined";
      const reason = hasJoined ? "this server has not caught up" : "the mesh has not joined";
      throw new Error(`cannot access the ${this.#kind} store: ${reason} yet`, { cause });
    } finally {
      clearInterval(timer);
    }
  }
}
