/**
 * Asks the other nodes for their renewals before this node evicts a value. Peers take an evicted
 * value for a deleted one, so a node that had missed a renewal would erase the key everywhere.
 *
 * In a *roll call*, this node fetches and merges the changes of every live member. One roll call
 * covers all values that were due when it began. A value is held if a node is absent that might have
 * renewed it.
 *
 * The member list cannot tell who is absent, because a new process never learns of dead members.
 * Every node that stores renewable values therefore writes an entry to the *roster*, which is
 * replicated and persisted together with those values.
 *
 * The entry states the node's *horizon*: none of its values has a later timestamp. The node moves
 * its horizon ahead as newer values arrive, so values beyond it need not be held for that node.
 * Timestamps are only compared with this bound, so it holds even if they are wrong. A peer may raise
 * a horizon too, but only the node's own entry puts it on the roster. Values that are written more
 * than five minutes after a node's failure are therefore normally not held for it.
 *
 * @module
 */
import { SEPARATOR } from "../base/values.ts";
import { isLive, type Member } from "../membership/member.ts";

/** The key of a roster entry is this prefix, followed by the node's ID. */
export const ROSTER_PREFIX = `p${SEPARATOR}`;

/** Longest time after the end of its retention for which a value is held for an absent node. */
export const HOLD_MS_MAX = 86_400_000;

/** Interval at which a node writes its roster entry again. */
const REFRESH_MS = 3_600_000;

/** Time to live of a roster entry. A node stays on the roster for a day after its last refresh was due. */
export const ROSTER_TTL_MS = HOLD_MS_MAX + REFRESH_MS;

/** Distance from the newest value to a new horizon. A shorter one needs more writes to the roster. */
const HORIZON_LEAD_MS = 300_000;

/** A node moves its horizon once a value comes this close, so that its peers hear of it in time. */
const HORIZON_MARGIN_MS = 60_000;

/**
 * Uptime from which a node that has only received values writes a roster entry. Each process that
 * writes leaves a permanent record, which a command that only reads one key should not do.
 */
const ENLIST_UPTIME_MS = 1000;

/** The interval between roll calls grows with the mesh, which limits a node's rate of requests. */
const INTERVAL_MS_MIN = 1000;
const INTERVAL_MS_PER_PEER = 250;

/** The result of the latest roll call. */
export interface RollCallResult {
  /** Monotonic time at which it began. It says nothing about values that became due later. */
  readonly startedAtMs: number;
  /** IDs of the nodes that may have renewals and did not answer. */
  readonly absentIds: readonly string[];
  /** No absent node has a value with a later timestamp. It is `-Infinity` if no node is absent. */
  readonly horizonMs: number;
  /**
   * A number that increases whenever a node may have carried values to or from an absent one. An
   * absent node cannot have a value that this node stored later.
   */
  readonly view: number;
}

/** The mesh, as far as a roll call depends on it. */
export interface RollCallPeers {
  /** Returns the other known members, including those that have failed or left. */
  peers(): readonly Pick<Member, "id" | "status">[];
  /** Returns whether this node has joined. Until then, it may know neither the members nor the roster. */
  hasJoined(): boolean;
  /** Calls `onEnd` once the changes of each peer have been merged, or the peer has failed or left. */
  catchUp(ids: readonly string[], onEnd: (answeredIds: readonly string[]) => void): void;
}

export interface RollCallEffects extends RollCallPeers {
  /** Returns monotonic time. */
  nowMs(): number;
  /** Returns the IDs on the roster, including entries that are past their deadline but still stored. */
  roster(): Iterable<string>;
  isOnRoster(id: string): boolean;
  /** Returns the horizon of a node, or infinity if the roster does not state one. */
  horizonOf(id: string): number;
  /** Writes the roster entry of a node. */
  setHorizon(id: string, horizonMs: number): void;
  /** Returns the latest timestamp of any renewable value that this process has stored. */
  newestTimestampMs(): number;
  /** Called when a roll call has ended. */
  onResult(): void;
}

export class RollCall {
  readonly #id: string;
  readonly #effects: RollCallEffects;
  readonly #startedAtMs: number;
  #result: RollCallResult = { startedAtMs: -Infinity, absentIds: [], horizonMs: Infinity, view: 0 };
  #isRunning = false;
  #enlistedAtMs = -Infinity;
  #ownHorizonMs = -Infinity;
  #memberChangeCount = 0;
  /** The value of `#memberChangeCount` when the previous roll call began. */
  #previousChangeCount = -1;

  /** @param id ID of this node. */
  constructor(id: string, effects: RollCallEffects) {
    this.#id = id;
    this.#effects = effects;
    this.#startedAtMs = effects.nowMs();
  }

  get result(): RollCallResult {
    return this.#result;
  }

  /** The horizon that a roll call would find if it began now and every live member answered. */
  get expectedHorizonMs(): number {
    return this.#latestHorizonOf(this.#absentIds(this.#liveIds));
  }

  /** Call it whenever a member joins, leaves, fails or returns, and then publish the changes. */
  onMemberChange(member: Pick<Member, "id" | "status">): void {
    this.#memberChangeCount += 1;
    // The member may have received values just before it failed or left, too late to announce them.
    if (!isLive(member)) this.#raiseHorizon(member.id, this.#effects.newestTimestampMs());
  }

  /**
   * Call it after merging a part of another worker's journal. Like a new member, that journal brings
   * values that an absent node may have renewed.
   */
  onJournalMerged(): void {
    this.#memberChangeCount += 1;
  }

  /** Updates the roster for a value that this node is about to write, so that peers receive both. */
  beforeWrite(timestampMs: number): void {
    // After a quiet period, the value can be beyond the horizons of the peers that will receive it.
    if (timestampMs > this.#effects.newestTimestampMs() + HORIZON_MARGIN_MS)
      for (const id of this.#liveIds) this.#raiseHorizon(id, timestampMs + HORIZON_MARGIN_MS);
    this.enlist(timestampMs);
  }

  /** Puts this node on the roster, or keeps it there. Call it when renewing a value. */
  enlist(timestampMs = 0): void {
    const nowMs = this.#effects.nowMs();
    const newestMs = Math.max(timestampMs, this.#effects.newestTimestampMs());
    const isCurrent =
      nowMs < this.#enlistedAtMs + REFRESH_MS && newestMs + HORIZON_MARGIN_MS <= this.#ownHorizonMs;
    // A node that was started from a copy of this node's directory may have removed the entry.
    if (isCurrent && this.#effects.isOnRoster(this.#id)) return;
    this.#enlistedAtMs = nowMs;
    this.#ownHorizonMs = newestMs + HORIZON_LEAD_MS;
    this.#effects.setHorizon(this.#id, this.#ownHorizonMs);
  }

  /** Like {@linkcode enlist}, for values of other nodes. Call it regularly while any are stored. */
  enlistIfStaying(): void {
    const uptimeMs = this.#effects.nowMs() - this.#startedAtMs;
    if (uptimeMs >= ENLIST_UPTIME_MS && this.#effects.hasJoined()) this.enlist();
  }

  /**
   * Starts a roll call, unless one is running or has just run.
   *
   * @param isUrgent Whether to use the shortest interval, whatever the size of the mesh.
   */
  start(isUrgent: boolean): void {
    if (this.#isRunning) return;
    const startedAtMs = this.#effects.nowMs();
    const ids = this.#liveIds;
    const scaledMs = isUrgent ? 0 : ids.length * INTERVAL_MS_PER_PEER;
    const intervalMs = ids.length > 0 ? Math.max(INTERVAL_MS_MIN, scaledMs) : 0;
    if (startedAtMs <= this.#result.startedAtMs + intervalMs) return;
    const changeCount = this.#memberChangeCount;
    this.#isRunning = true;
    this.#effects.catchUp(ids, (answeredIds) => {
      this.#isRunning = false;
      this.#end(startedAtMs, changeCount, answeredIds);
      this.#effects.onResult();
    });
  }

  get #liveIds(): string[] {
    return this.#effects
      .peers()
      .filter(isLive)
      .map(({ id }) => id);
  }

  #end(startedAtMs: number, changeCount: number, answeredIds: readonly string[]): void {
    // Read the roster only now, because the merged changes may have added to it.
    const absentIds = this.#absentIds(answeredIds);
    // A member that left or restarted meanwhile may have passed a renewal to one that had answered.
    const wasStable = changeCount === this.#memberChangeCount;
    const horizonMs = wasStable ? this.#latestHorizonOf(absentIds) : Infinity;
    // The values of a new member have certainly arrived only in the roll call after its arrival.
    const hasViewChanged =
      this.#previousChangeCount !== this.#memberChangeCount ||
      absentIds.length > this.#result.absentIds.length;
    this.#previousChangeCount = changeCount;
    const view = this.#result.view + Number(hasViewChanged);
    this.#result = { startedAtMs, absentIds, horizonMs, view };
  }

  #raiseHorizon(id: string, horizonMs: number): void {
    if (this.#effects.horizonOf(id) < horizonMs) this.#effects.setHorizon(id, horizonMs);
  }

  #latestHorizonOf(ids: readonly string[]): number {
    if (!this.#effects.hasJoined()) return Infinity;
    return ids.reduce((latestMs, id) => Math.max(latestMs, this.#effects.horizonOf(id)), -Infinity);
  }

  /** The member list covers the nodes whose roster entries have not arrived yet. */
  #absentIds(presentIds: readonly string[]): string[] {
    const absent = new Set(this.#effects.roster());
    for (const { id, status } of this.#effects.peers()) if (status !== "left") absent.add(id);
    for (const id of [this.#id, ...presentIds]) absent.delete(id);
    return [...absent];
  }
}
