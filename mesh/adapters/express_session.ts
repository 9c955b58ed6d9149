/**
 * A store for express-session that shares sessions between servers without sticky routing.
 *
 * @module
 */
import { inspect } from "node:util";
import { type SessionData, Store } from "express-session";
import { InvalidValueError, type Mesh, type MeshMap } from "../mod.ts";

/** Options for {@linkcode MeshSessionStore}. */
export interface MeshSessionStoreOptions {
  /** Name of the mesh map that holds the sessions. @default "sessions" */
  readonly name?: string | undefined;
  /**
   * Time to live of a session whose cookie has no expiry, in milliseconds since its last request.
   *
   * @default 86400000 (one day)
   */
  readonly ttlMs?: number | undefined;
  /**
   * Longest time that a request waits for the other servers, in milliseconds.
   *
   * @default 5000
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

type Callback<T> = (error: unknown, result?: T) => void;

/** A session that belongs to a request in progress also refers to that request. */
type SavedSession = SessionData & {
  readonly req?: {
    readonly res?: { readonly writableEnded: boolean; cork?(): void; uncork?(): void };
  };
};

/** A renewed session outlives its cookie by at most this share of its lifetime, and by a minute. */
const RENEWAL_MARGIN = 0.01;
const RENEWAL_MARGIN_MS_MAX = 60_000;

/** The longest delay that a timer supports. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1;

/**
 * Stores sessions of up to 100 KiB in a mesh. Reads are local. A request that changes or destroys a
 * session is answered only when every live server has the change. A request that only reads it
 * extends its lifetime, which cannot undo a logout or a change on another server.
 *
 * Each method takes a callback, as express-session requires, or returns a promise without one.
 *
 * @example
 * ```ts
 * import session from "express-session";
 * import { Mesh } from "../mod.ts";
 * import { MeshSessionStore } from "./express_session.ts";
 * const mesh = await Mesh.open();
 * const store = new MeshSessionStore(mesh);
 * session({ store, secret: "change me", resave: false, saveUninitialized: false });
 * console.log(await store.length()); // 0
 * await mesh.close();
 * ```
 */
export class MeshSessionStore extends Store {
  readonly #mesh: Mesh;
  readonly #sessions: MeshMap<string>;
  readonly #ttlMs: number;
  readonly #timeoutMs: number;
  readonly #onUnconfirmed: ((ids: string[]) => void) | undefined;
  #hasJoined = false;
  #hasWarned = false;

  /** @throws InvalidValueError if an option is unknown or malformed. */
  constructor(mesh: Mesh, options: MeshSessionStoreOptions = {}) {
    super();
    const {
      name = "sessions",
      ttlMs = 86_400_000,
      timeoutMs = 5000,
      onUnconfirmed,
      ...unknown
    } = options;
    for (const option of Object.keys(unknown))
      throw new InvalidValueError(
        `unknown option ${inspect(option)}; use name, ttlMs, timeoutMs or onUnconfirmed`,
      );
    if (onUnconfirmed !== undefined && typeof onUnconfirmed !== "function")
      throw new InvalidValueError(
        `onUnconfirmed must be a function, got ${inspect(onUnconfirmed)}`,
      );
    this.#mesh = mesh;
    this.#sessions = mesh.map<string>(name);
    this.#ttlMs = checkDuration("ttlMs", ttlMs, 2 ** 47);
    this.#timeoutMs = checkDuration("timeoutMs", timeoutMs, TIMEOUT_MS_MAX);
    this.#onUnconfirmed = onUnconfirmed;
  }

  /** Returns a session, or `null` if it does not exist. */
  get(id: string, callback?: Callback<SessionData | null>): Promise<SessionData | null | void> {
    return this.#run(callback, () => parse(this.#sessions.get(id)));
  }

  /**
   * Saves a session until its cookie expires. If that fails, the session is destroyed, so that its
   * previous contents cannot be mistaken for the current ones.
   */
  set(id: string, session: SavedSession, callback?: Callback<void>): Promise<void> {
    // express-session sends all but the last byte of the response while the store is still saving.
    // A browser follows a redirect as soon as it has the headers, so hold those back too.
    const response = (session as SavedSession | undefined)?.req?.res;
    response?.cork?.();
    return this.#run(callback, async () => {
      try {
        this.#write(id, session);
      } catch (error) {
        this.#sessions.delete(id);
        throw error;
      } finally {
        await this.#replicate().finally(() => response?.writableEnded || response?.uncork?.());
      }
    });
  }

  /**
   * Extends a session until its cookie expires, or up to 1% and at most a minute longer. It never
   * shortens or recreates a session.
   */
  override touch(id: string, session: SavedSession, callback?: Callback<void>): Promise<void> {
    return this.#run(callback, () => {
      const ttlMs = this.#ttlMsOf(session);
      // A cookie that has been set to expire now ends its session.
      if (ttlMs <= 0) return this.destroy(id);
      return this.#renew(id, ttlMs);
    });
  }

  /** Deletes a session. */
  destroy(id: string, callback?: Callback<void>): Promise<void> {
    return this.#run(callback, () => {
      this.#sessions.delete(id);
      return this.#replicate();
    });
  }

  /** Deletes all sessions. */
  override clear(callback?: Callback<void>): Promise<void> {
    return this.#run(callback, () => {
      this.#sessions.clear();
      return this.#replicate();
    });
  }

  /** Returns the number of sessions. */
  override length(callback?: Callback<number>): Promise<number | void> {
    return this.#run(callback, () => this.#sessions.size);
  }

  /** Returns all sessions, each with its `id`. */
  override all(callback?: Callback<SessionData[]>): Promise<SessionData[] | void> {
    return this.#run(callback, () =>
      Array.from(this.#sessions.entries(), ([id, json]) => ({ ...parse(json)!, id })),
    );
  }

  #write(id: string, session: SavedSession): void {
    const ttlMs = this.#ttlMsOf(session);
    if (ttlMs <= 0) return void this.#sessions.delete(id);
    const json = JSON.stringify(session);
    const stored = this.#sessions.get(id);
    // With `resave`, a request that only reads a session saves it too. Writing the same data again
    // would undo a concurrent logout.
    if (stored !== undefined && contentsOf(stored) === contentsOf(json)) this.#renew(id, ttlMs);
    else this.#sessions.set(id, json, { ttlMs });
  }

  /**
   * Keeps a session for at least `ttlMs`. Every renewal is sent to all servers, so it adds a margin
   * that lets the requests that follow shortly afterward skip theirs.
   */
  #renew(id: string, ttlMs: number): void {
    if ((this.#sessions.ttlMs(id) ?? Infinity) >= ttlMs) return;
    const marginMs = Math.min(ttlMs * RENEWAL_MARGIN, RENEWAL_MARGIN_MS_MAX);
    this.#sessions.touch(id, { ttlMs: ttlMs + marginMs });
  }

  #ttlMsOf({ cookie, req }: SavedSession): number {
    const { expires, maxAge, originalMaxAge } = (cookie ?? {}) as Partial<SessionData["cookie"]>;
    // A request restarts the lifetime. `expires` may still be the date of the session's last change.
    const restartedMs = req === undefined ? undefined : originalMaxAge;
    const expiresInMs = expires ? new Date(expires).getTime() - Date.now() : undefined;
    const ttlMs = restartedMs ?? expiresInMs ?? maxAge ?? this.#ttlMs;
    if (Number.isFinite(ttlMs)) return ttlMs;
    throw new InvalidValueError(
      `cookie must have a valid expiry, got ${inspect(expires ?? ttlMs)}`,
    );
  }

  async #replicate(): Promise<void> {
    const signal = AbortSignal.timeout(this.#timeoutMs);
    const result = await this.#mesh.replicated({ signal });
    // A server that has shut down answers no more requests, so it need not confirm.
    const unconfirmed = result.unconfirmed.filter(
      (id) => this.#mesh.peers.find((peer) => peer.id === id)?.status !== "left",
    );
    if (unconfirmed.length === 0) this.#hasWarned = false;
    else if (this.#onUnconfirmed !== undefined) this.#onUnconfirmed(unconfirmed);
    else if (!this.#hasWarned) {
      this.#hasWarned = true;
      process.emitWarning(`a session write was not confirmed by ${unconfirmed.join(", ")}`, {
        code: "HEARSAY_SESSION_UNCONFIRMED",
      });
    }
  }

  /** Runs an operation once the mesh has joined. Before that, users would seem to be logged out. */
  async #run<T>(
    callback: Callback<T> | undefined,
    operation: () => T | Promise<T>,
  ): Promise<T | void> {
    let result: T;
    try {
      if (!this.#hasJoined) await this.#join();
      result = await operation();
    } catch (error) {
      if (callback === undefined) throw error;
      return callback(error);
    }
    return callback === undefined ? result : callback(null, result);
  }

  async #join(): Promise<void> {
    const signal = AbortSignal.timeout(this.#timeoutMs);
    try {
      await this.#mesh.joined({ signal });
      this.#hasJoined = true;
    } catch (cause) {
      if (!signal.aborted) throw cause;
      throw new Error("cannot access sessions: the mesh has not joined yet", { cause });
    }
  }
}

function parse(json: string | undefined): SessionData | null {
  return json === undefined ? null : (JSON.parse(json) as SessionData);
}

/** Returns a session's JSON without the expiry date, if that date moves with every request. */
function contentsOf(json: string): string {
  const session = parse(json)!;
  if (typeof session.cookie?.originalMaxAge === "number") delete session.cookie.expires;
  return JSON.stringify(session);
}

function checkDuration(name: string, ms: number, maxMs: number): number {
  if (Number.isInteger(ms) && ms > 0 && ms <= maxMs) return ms;
  throw new InvalidValueError(`${name} must be an integer from 1 to ${maxMs}, got ${inspect(ms)}`);
}
