/**
 * A store for express-session that shares sessions between servers without sticky routing.
 *
 * In a mesh map, a write survives a concurrent delete, so a request that changes a session could undo
 * its logout. Each session therefore has a second key, its *anchor*, without which it is not valid.
 * Only the first save writes the anchor. Later saves renew it, and a renewal cannot undo a delete.
 *
 * The anchor does not help if a server takes a later save for the first one, or destroys a session
 * that has not reached it yet. For those cases, a logout also leaves a short-lived *tombstone*.
 *
 * A page with a CSRF token stores a session even for a health check or a crawler. A session is
 * therefore marked as *unused* until its cookie comes back, and a full store evicts unused sessions.
 *
 * @module
 */
import { inspect } from "node:util";
import { type SessionData, Store } from "express-session";
import { InvalidValueError, type Mesh, type MeshMap } from "../mod.ts";
import { SizeLimit } from "./size_limit.ts";
import { StoreGroup, type StoreGroupOptions, TTL_MS_MAX } from "./store_group.ts";

/** Options for {@linkcode MeshSessionStore}. */
export interface MeshSessionStoreOptions extends StoreGroupOptions {
  /**
   * Name of the mesh map that holds the sessions. Stores with different names share nothing.
   *
   * @default "sessions"
   */
  readonly name?: string | undefined;
  /**
   * Time to live of a session whose cookie has no expiry (`expires` is null or `false`), in
   * milliseconds since its last request. A cookie may have any expiry date, but the store keeps a
   * session for at most about 4,400 years.
   *
   * @default 86400000 (one day)
   */
  readonly ttlMs?: number | undefined;
  /**
   * Limit on the estimated memory of the sessions, in bytes, at least 1 MiB. At the limit, the store
   * evicts the oldest sessions whose cookie never came back. If there are none, new sessions fail.
   * Existing ones, and those that replace them, can use a further 25%. If servers differ, the smallest
   * limit applies. The store issues the process warning `HEARSAY_SESSION_NEARLY_FULL` when the
   * sessions that it cannot evict reach 80% of the limit.
   *
   * A limit of 32 MiB holds about 10,000 small sessions whose cookie never came back. A logout is
   * remembered for an hour, or less if there are more than about 240 per MiB of the limit in that time.
   *
   * @default an eighth of the heap limit
   */
  readonly sizeBytesMax?: number | undefined;
}

/** The result of {@linkcode MeshSessionStore.status}. All sizes are estimates of memory, in bytes. */
export interface MeshSessionStoreStatus {
  /** Size of all sessions. Crawlers can keep it at the limit without harm. */
  readonly sizeBytes: number;
  /** Size of the sessions whose cookie has come back. New sessions fail when it reaches the limit. */
  readonly usedBytes: number;
  /** The limit that applies, which is the smallest of all live servers. */
  readonly sizeBytesMax: number;
}

/** Thrown when a session cannot be saved because the store has reached `sizeBytesMax`. */
export class SessionStoreFullError extends Error {
  override readonly name = "SessionStoreFullError";
  /** Stable identifier of this error. */
  readonly code = "ERR_SESSION_STORE_FULL";

  /** @param sizeBytesMax The limit that applies. */
  constructor(sizeBytesMax: number) {
    super(`cannot save session: the store has reached sizeBytesMax (${sizeBytesMax})`);
  }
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

/** The longest lifetime of a session, about 4,460 years. It leaves room for the margin of a renewal. */
const SESSION_TTL_MS_MAX = TTL_MS_MAX - RENEWAL_MARGIN_MS_MAX;

/** express-session derives a cookie's lifetime from two readings of the clock, so it drifts a little. */
const LIFETIME_DRIFT_MS_MAX = 100;

/** An anchor lives longer than its session, so that most renewals of the session need not renew it. */
const ANCHOR_TTL_FACTOR = 1.1;

/** A session that has been loaded keeps its anchor this long, so that it can be saved even if it expires. */
const REQUEST_MS_MAX = 600_000;

/** Lifetime of a tombstone. It outlasts an HTTP request and most partitions. */
const TOMBSTONE_TTL_MS = 3_600_000;

/** The tombstones may use this share of the size limit, in addition. The oldest make room for new ones. */
const TOMBSTONE_SHARE = 1 / 4;

/**
 * The share of the heap that sessions may use by default. It is small because each side of a
 * partition can reach the limit, and every server holds the sessions of all sides once it heals.
 */
const HEAP_SHARE = 1 / 8;

/**
 * The most that one save evicts. It exceeds the largest session, so a store that is far above its
 * limit, as after a partition, shrinks with every save without blocking the event loop.
 */
const EVICTION_BYTES_MAX = 1024 * 1024;

/** The share of the limit at which used sessions cause a warning. */
const WARNING_SHARE = 0.8;

/** The warning can repeat once the share has fallen below this, so that small changes cause none. */
const WARNING_RESET_SHARE = 0.7;

/**
 * Stores sessions of up to 100 KiB in a mesh. Reads are local. A request that changes or destroys a
 * session is answered once the other servers have the change, or after `timeoutMs`. A server that is
 * new or was paused catches up before it answers. A destroyed session cannot be saved again.
 *
 * Each method of the express-session interface takes a callback, or returns a promise without one.
 *
 * @example
 * ```ts
 * import session from "express-session";
 * import { Mesh } from "../mod.ts";
 * import { MeshSessionStore } from "./express_session.ts";
 * const mesh = await Mesh.open();
 * const store = new MeshSessionStore(mesh);
 * // All servers need the same secret.
 * const secret = process.env["SESSION_SECRET"] ?? crypto.randomUUID();
 * session({ store, secret, resave: false, saveUninitialized: false });
 * console.log(await store.length()); // 0
 * await mesh.close();
 * ```
 */
export class MeshSessionStore extends Store {
  readonly #group: StoreGroup;
  readonly #sessions: MeshMap<string>;
  readonly #anchors: MeshMap<true>;
  readonly #tombstones: MeshMap<true>;
  readonly #unused: MeshMap<true>;
  readonly #unusedSize: UnusedSize;
  /** The requests that have replaced a used session, and so come from a client that keeps cookies. */
  readonly #returningRequests = new WeakSet<object>();
  readonly #limit: SizeLimit;
  readonly #ttlMs: number;
  #hasWarnedOfEviction = false;
  #hasWarnedNearlyFull = false;

  /** @throws InvalidValueError if an option is unknown or malformed. */
  constructor(mesh: Mesh, options: MeshSessionStoreOptions = {}) {
    super();
    const {
      name = "sessions",
      ttlMs = 86_400_000,
      timeoutMs,
      onUnconfirmed,
      sizeBytesMax,
      ...unknown
    } = options;
    for (const option of Object.keys(unknown))
      throw new InvalidValueError(
        `unknown option ${inspect(option)}; use name, ttlMs, timeoutMs, onUnconfirmed or sizeBytesMax`,
      );
    if (!Number.isInteger(ttlMs) || ttlMs <= 0 || ttlMs > TTL_MS_MAX)
      throw new InvalidValueError(`ttlMs must be an integer from 1 to 2^47, got ${inspect(ttlMs)}`);
    this.#ttlMs = ttlMs;
    this.#sessions = mesh.map(name);
    this.#anchors = mesh.map(`${name}:anchors`);
    this.#tombstones = mesh.map(`${name}:destroyed`);
    this.#unused = mesh.map(`${name}:unused`);
    this.#unusedSize = new UnusedSize(this.#sessions, this.#unused);
    this.#limit = SizeLimit.of(mesh, name, { sizeBytesMax, heapShare: HEAP_SHARE });
    this.#group = new StoreGroup(mesh, `express-session:${name}`, "session", {
      timeoutMs,
      onUnconfirmed,
    });
    // A logout and its login can arrive in either order, if the logout's server had missed the login.
    const finishLogout = ({ key: id, kind }: { key: string; kind: string }): void => {
      if (kind === "set" && this.#tombstones.has(id)) this.#delete(id);
    };
    this.#anchors.onChange(finishLogout);
    this.#tombstones.onChange(finishLogout);
    for (const [key] of this.#tombstones.entries()) finishLogout({ key, kind: "set" });
  }

  /** Returns a session, or `null` if it does not exist. A session that was read is not evicted. */
  get(id: string, callback?: Callback<SessionData | null>): Promise<SessionData | null | void> {
    return this.#run(callback, () => {
      if (this.#unused.has(id)) {
        this.#unused.delete(id);
        this.#warnIfNearlyFull();
      }
      return this.#load(id);
    });
  }

  /** Replaces the session of a request, as at a login. `req.session.regenerate()` calls this method. */
  override regenerate(...args: Parameters<Store["regenerate"]>): void {
    const [request] = args;
    if (this.#anchors.has(request.sessionID) && !this.#unused.has(request.sessionID))
      this.#returningRequests.add(request);
    super.regenerate(...args);
  }

  /** Builds `req.session` from a loaded session. express-session calls this method. */
  override createSession(
    ...args: Parameters<Store["createSession"]>
  ): ReturnType<Store["createSession"]> {
    const session = super.createSession(...args);
    StoredSession.mark(session, session.id);
    return session;
  }

  /**
   * Saves a session until its cookie expires. If that fails, the session is removed, so that its
   * previous contents cannot be mistaken for the current ones. The call has no effect if the session
   * has been destroyed since this store loaded it, or if it has expired and was loaded over ten minutes ago.
   *
   * @throws InvalidValueError if `session` is new, and `id` was destroyed within the last hour.
   * @throws SessionStoreFullError if the session is new or has grown, and there is no room for it.
   */
  set(id: string, session: SavedSession, callback?: Callback<void>): Promise<void> {
    // express-session sends all but the last byte of the response while the store is still saving.
    // A browser follows a redirect as soon as it has the headers, so hold those back too.
    const response = (session as SavedSession | undefined)?.req?.res;
    // Only the end of the response or this call uncorks it, so leave one that has ended alone.
    if (!response?.writableEnded) response?.cork?.();
    const uncork = (): void => void (response?.writableEnded || response?.uncork?.());
    const save = (): void => {
      try {
        this.#write(id, session);
      } catch (error) {
        // The anchor stays, so that the request can correct the session and save it again.
        this.#sessions.delete(id);
        throw error;
      }
    };
    return settle(callback, this.#group.write(save).finally(uncork));
  }

  /**
   * Extends a session until its cookie expires, or up to 1% and at most a minute longer. If the
   * request has given the cookie another lifetime, that is saved. Otherwise, the call never shortens
   * a session. It never recreates one.
   */
  override touch(id: string, session: SavedSession, callback?: Callback<void>): Promise<void> {
    return this.#run(callback, () => {
      const ttlMs = this.#ttlMsOf(session);
      // A cookie that has been set to expire now ends its session.
      if (ttlMs <= 0) return this.destroy(id);
      // express-session does not save a session in which only the cookie has changed.
      const stored = StoredSession.hasNewLifetime(session) ? this.#load(id) : null;
      if (stored === null) return this.#renew(id, ttlMs);
      return this.set(id, Object.assign(stored, { cookie: session.cookie }));
    });
  }

  /** Ends a session for good. */
  destroy(id: string, callback?: Callback<void>): Promise<void> {
    return settle(
      callback,
      this.#group.write(() => this.#destroy(id)),
    );
  }

  /** Deletes all sessions. */
  override clear(callback?: Callback<void>): Promise<void> {
    const cleared = this.#group.write(() => {
      this.#anchors.clear();
      this.#sessions.clear();
      this.#unused.clear();
    });
    return settle(callback, cleared);
  }

  /** Returns the number of sessions. It visits each of them. */
  override length(callback?: Callback<number>): Promise<number | void> {
    return this.#run(callback, () => this.#ids.length);
  }

  /** Returns the IDs of all sessions. */
  ids(callback?: Callback<string[]>): Promise<string[] | void> {
    return this.#run(callback, () => this.#ids);
  }

  /** Returns all sessions, each with its `id`. */
  override all(callback?: Callback<SessionData[]>): Promise<SessionData[] | void> {
    return this.#run(callback, () =>
      this.#ids.flatMap((id) => {
        const session = this.#load(id);
        return session === null ? [] : Object.assign(session, { id });
      }),
    );
  }

  /**
   * Returns how full the store is. Monitor `usedBytes / sizeBytesMax`: logins fail when it reaches 1.
   * Like `MeshMap.sizeBytes`, it takes constant time after the first call.
   */
  status(): MeshSessionStoreStatus {
    const sizeBytes = this.#sizeBytes;
    const usedBytes = Math.max(0, sizeBytes - this.#unusedSize.bytes);
    return { sizeBytes, usedBytes, sizeBytesMax: this.#limit.bytes };
  }

  get #ids(): string[] {
    const ids = Array.from(this.#sessions.entries(), ([id]) => id);
    return ids.filter((id) => this.#jsonOf(id) !== undefined);
  }

  /** Returns the stored form of a session, if it is valid. */
  #jsonOf(id: string): string | undefined {
    return this.#anchors.has(id) ? this.#sessions.get(id) : undefined;
  }

  #load(id: string): SessionData | null {
    const json = this.#jsonOf(id);
    if (json === undefined) return null;
    const session = JSON.parse(json) as SessionData;
    StoredSession.mark(session, id);
    const ttlMs = this.#sessions.ttlMs(id) ?? 0;
    if (ttlMs < REQUEST_MS_MAX) this.#renewAnchor(id, REQUEST_MS_MAX);
    const { cookie } = session;
    if (typeof cookie?.originalMaxAge !== "number" || !cookie.expires) return session;
    // The stored date is that of the last change. Renewals have extended only the TTL since then.
    const leftMs = ttlMs - marginMsOf(cookie.originalMaxAge);
    const renewedMs = Date.now() + Math.min(leftMs, cookie.originalMaxAge);
    if (renewedMs > Date.parse(String(cookie.expires)))
      Object.assign(cookie, { expires: new Date(renewedMs).toJSON() });
    return session;
  }

  #write(id: string, session: SavedSession): void {
    const ttlMs = this.#ttlMsOf(session);
    if (ttlMs <= 0) return this.#delete(id);
    const stored = this.#jsonOf(id);
    const hasAnchor = this.#anchors.has(id);
    if (!hasAnchor && StoredSession.idOf(session) === id) return;
    if (this.#tombstones.has(id))
      throw new InvalidValueError("cannot save session: its ID belongs to a destroyed session");
    const json = JSON.stringify(session);
    // With `resave`, a request that only reads a session saves it too. Writing the same data again
    // would undo a concurrent change.
    if (stored !== undefined && contentsOf(stored) === contentsOf(json))
      return this.#renew(id, ttlMs);
    const isReturning = session.req !== undefined && this.#returningRequests.has(session.req);
    const beforeBytes = this.#sessions.sizeBytes;
    this.#sessions.set(id, json, { ttlMs });
    this.#warnIfNearlyFull();
    if (this.#sessions.sizeBytes > beforeBytes)
      this.#makeRoom(
        id,
        hasAnchor || isReturning ? this.#limit.bytesWithHeadroom : this.#limit.bytes,
      );
    if (hasAnchor) this.#renewAnchor(id, ttlMs);
    else {
      if (!isReturning) this.#unused.set(id, true, anchorExpiry(ttlMs));
      this.#anchors.set(id, true, anchorExpiry(ttlMs));
    }
    StoredSession.mark(session, id);
  }

  /**
   * Keeps a session for at least `ttlMs`. Every renewal is sent to all servers, so it adds a margin
   * that lets the requests that follow shortly afterward skip theirs.
   */
  #renew(id: string, ttlMs: number): void {
    if (!needsRenewal(this.#sessions, id, ttlMs) || this.#jsonOf(id) === undefined) return;
    const extendedMs = ttlMs + marginMsOf(ttlMs);
    this.#sessions.touch(id, { ttlMs: extendedMs });
    this.#renewAnchor(id, extendedMs);
  }

  #renewAnchor(id: string, sessionTtlMs: number): void {
    if (!needsRenewal(this.#anchors, id, sessionTtlMs)) return;
    this.#anchors.touch(id, anchorExpiry(sessionTtlMs));
    this.#unused.touch(id, anchorExpiry(sessionTtlMs));
  }

  #destroy(id: string): void {
    this.#delete(id);
    this.#tombstones.set(id, true, { ttlMs: TOMBSTONE_TTL_MS });
    this.#tombstones.trim({ sizeBytesMax: TOMBSTONE_SHARE * this.#limit.bytes });
  }

  get #sizeBytes(): number {
    return this.#sessions.sizeBytes + this.#anchors.sizeBytes + this.#unused.sizeBytes;
  }

  #warnIfNearlyFull(): void {
    const { usedBytes, sizeBytesMax } = this.status();
    const share = usedBytes / sizeBytesMax;
    if (share < WARNING_RESET_SHARE) this.#hasWarnedNearlyFull = false;
    if (share < WARNING_SHARE || this.#hasWarnedNearlyFull) return;
    this.#hasWarnedNearlyFull = true;
    process.emitWarning(
      `the session store is ${Math.floor(100 * share)}% full, and refuses new sessions at 100%; raise sizeBytesMax (${sizeBytesMax}) on all servers, or shorten the cookie's maxAge`,
      { code: "HEARSAY_SESSION_NEARLY_FULL" },
    );
  }

  /** Makes room for the session `id`, which has just been written, or throws if there is none. */
  #makeRoom(id: string, sizeBytesMax: number): void {
    // Expired sessions are held for up to a day after a server has crashed, so they go first.
    for (const map of [this.#sessions, this.#anchors, this.#unused]) {
      const excessBytes = this.#sizeBytes - sizeBytesMax;
      if (excessBytes <= 0) return;
      map.trim({ sizeBytesMax: Math.max(0, map.sizeBytes - excessBytes), expiredOnly: true });
    }
    const targetBytes = Math.max(sizeBytesMax, this.#sizeBytes - EVICTION_BYTES_MAX);
    while (this.#sizeBytes > targetBytes)
      if (this.#unused.sizeBytes === 0 || this.#evictOldest() === id)
        throw new SessionStoreFullError(this.#limit.bytes);
  }

  /** Evicts the oldest unused session. Returns its ID, unless it had expired. */
  #evictOldest(): string | undefined {
    const [id] = this.#unused.trim({ sizeBytesMax: this.#unused.sizeBytes - 1 });
    if (id !== undefined) this.#delete(id);
    if (!this.#hasWarnedOfEviction)
      process.emitWarning(
        `the session store has reached sizeBytesMax (${this.#limit.bytes}), so it evicts the oldest sessions whose cookie never came back`,
        { code: "HEARSAY_SESSION_EVICTED" },
      );
    this.#hasWarnedOfEviction = true;
    return id;
  }

  #delete(id: string): void {
    this.#anchors.delete(id);
    this.#sessions.delete(id);
    this.#unused.delete(id);
  }

  #ttlMsOf({ cookie, req }: SavedSession): number {
    const { expires, maxAge, originalMaxAge } = (cookie ?? {}) as Partial<SessionData["cookie"]>;
    // A request restarts the lifetime. `expires` may still be the date of the session's last change.
    const restartedMs = req === undefined ? undefined : originalMaxAge;
    const expiresInMs = expires ? new Date(expires).getTime() - Date.now() : undefined;
    const givenMs: unknown = restartedMs ?? expiresInMs ?? maxAge ?? false;
    // A browser-session cookie has null or `false` in all three fields.
    const ttlMs = givenMs === false ? this.#ttlMs : givenMs;
    if (typeof ttlMs !== "number" || (typeof expires === "string" && Number.isNaN(expiresInMs)))
      throw new InvalidValueError(
        `cookie must have a valid expiry, got ${inspect(expires ?? ttlMs)}`,
      );
    // `ttlMs` is NaN if the cookie expires later than a Date can express. The comparison is then
    // false, so that session also gets the maximum TTL.
    return ttlMs < SESSION_TTL_MS_MAX ? ttlMs : SESSION_TTL_MS_MAX;
  }

  #run<T>(callback: Callback<T> | undefined, operation: () => T | Promise<T>): Promise<T | void> {
    return settle(callback, this.#group.run(operation));
  }
}

/** Tracks the memory that evicting all unused sessions would free. */
class UnusedSize {
  readonly #unused: MeshMap<true>;
  #jsonBytes = 0;

  constructor(sessions: MeshMap<string>, unused: MeshMap<true>) {
    this.#unused = unused;
    const sizes = new Map<string, number>();
    const update = ({ key: id }: { key: string }): void => {
      const json = unused.has(id) ? sessions.get(id) : undefined;
      const sizeBytes = json === undefined ? 0 : storedBytes(json);
      this.#jsonBytes += sizeBytes - (sizes.get(id) ?? 0);
      if (sizeBytes > 0) sizes.set(id, sizeBytes);
      else sizes.delete(id);
    };
    sessions.onChange(update);
    unused.onChange(update);
    for (const [key] of unused.entries()) update({ key });
  }

  get bytes(): number {
    // Apart from the JSON, a session, its anchor and its mark have about the same size.
    return 3 * this.#unused.sizeBytes + this.#jsonBytes;
  }
}

/** Measures a string as `MeshMap.sizeBytes` does: escaped, and doubled unless all of it is Latin-1. */
function storedBytes(value: string): number {
  return JSON.stringify(value).length * (/[\u0100-\uffff]/.test(value) ? 2 : 1);
}

/** A constructor that returns its argument makes a subclass add its private fields to that object. */
const ExistingObject = function (object: object) {
  return object;
} as unknown as new (object: object) => object;

/**
 * Marks the session objects that have been loaded or saved, and so are not new. The mark is a private
 * field, which the application cannot see. A `WeakMap` would do the same, but slows down every read.
 */
class StoredSession extends ExistingObject {
  #id = "";
  #lifetimeMs = 0;

  static mark(session: SessionData, id: string): void {
    if (!(#id in session) && !Object.isExtensible(session)) return;
    const marked = #id in session ? session : new StoredSession(session);
    marked.#id = id;
    marked.#lifetimeMs = lifetimeMsOf(session);
  }

  /** Returns whether the cookie's lifetime has changed since the session was loaded or saved. */
  static hasNewLifetime(session: SessionData): boolean {
    if (!(#id in session)) return false;
    return Math.abs(lifetimeMsOf(session) - session.#lifetimeMs) > LIFETIME_DRIFT_MS_MAX;
  }

  static idOf(session: object): string | undefined {
    return #id in session ? session.#id : undefined;
  }
}

/** Returns the lifetime of a session's cookie, or 0 for a browser-session cookie. */
function lifetimeMsOf({ cookie }: SessionData): number {
  return typeof cookie?.originalMaxAge === "number" ? cookie.originalMaxAge : 0;
}

/** Passes a result to the callback, or returns it if there is none. */
async function settle<T>(callback: Callback<T> | undefined, result: Promise<T>): Promise<T | void> {
  if (callback === undefined) return result;
  let value: T;
  try {
    value = await result;
  } catch (error) {
    return callback(error);
  }
  return callback(null, value);
}

function needsRenewal(map: Pick<MeshMap, "ttlMs">, id: string, ttlMs: number): boolean {
  return (map.ttlMs(id) ?? Infinity) < ttlMs;
}

function anchorExpiry(sessionTtlMs: number): { ttlMs: number } {
  return { ttlMs: Math.min(sessionTtlMs * ANCHOR_TTL_FACTOR, TTL_MS_MAX) };
}

function marginMsOf(ttlMs: number): number {
  return Math.min(ttlMs * RENEWAL_MARGIN, RENEWAL_MARGIN_MS_MAX);
}

/** Returns a session's JSON without the expiry date, if that date moves with every request. */
function contentsOf(json: string): string {
  const session = JSON.parse(json) as SessionData;
  if (typeof session.cookie?.originalMaxAge === "number") delete session.cookie.expires;
  return JSON.stringify(session);
}
