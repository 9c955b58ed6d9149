/**
 * Decides when a node has joined the mesh, which is when it has received the existing data.
 *
 * The node pulls from every seed that responds. A peer that has just started itself may not have
 * the data yet, so an empty reply from it does not show that the mesh is empty. Until the node has
 * synced with a peer that has joined and has data, it therefore also pulls from the other members,
 * and waits for the seeds that have not responded to time out.
 *
 * In a large mesh, pulling from every member would take quadratic work. Each member record has a
 * tag that describes the member's data, and the node skips the members that have none or the same
 * as it has already received. It cannot tell whether those are still waiting for a seed of their
 * own, so it waits for the seed timeout instead.
 *
 * A seed that refuses the node, for example because of a different key, probably holds the data.
 * The node then joins only through a peer that has itself joined, and so does every node that meets
 * it. Otherwise misconfigured nodes would form an empty mesh, and would appear ready to replace the
 * nodes that have the data.
 *
 * Each peer must also report its clock, because reads and writes with a TTL are wrong until the
 * node has adopted mesh time.
 *
 * @module
 */
import type { Environment } from "../../lib/environment.ts";
import { isLive, JOINED_WITH_DATA, NO_DATA } from "../membership/member.ts";
import type { Membership } from "../membership/membership.ts";
import type { Seeds } from "../discovery/seeds.ts";
import type { JoinStatus } from "./frame.ts";
import type { MeshReplica } from "./mesh_replica.ts";
import type { Partners } from "./partners.ts";
import type { SyncScheduler } from "./sync_scheduler.ts";

/** Delay before pulling from the same peer again. */
const RETRY_MS = 200;

/** A live member that leaves this many pulls in a row unanswered is considered unreachable. */
const UNANSWERED_MAX = 10;

/** Number of members up to which pulling from each one is faster than the default seed timeout. */
const SMALL_MESH_SIZE_MAX = 16;

/** Number of peers that a node in a large mesh pulls from, whatever their tags are. */
const UNCONDITIONAL_PEER_COUNT = 3;

export interface InitialSyncOptions {
  readonly replica: MeshReplica;
  readonly environment: Environment;
  readonly membership: Membership;
  readonly partners: Partners;
  readonly seeds: Seeds;
  readonly scheduler: SyncScheduler;
  /** Returns whether a delta has been only partly downloaded or merged. */
  readonly isReceiving: () => boolean;
  /** Returns whether this node has yet to merge the data of an interrupted download. */
  readonly lacksData: () => boolean;
  readonly onJoined: () => void;
  /** Called repeatedly while only {@linkcode InitialSync.refusal} prevents a new mesh. */
  readonly onRefused: (message: string) => void;
}

interface PeerProgress {
  pulls: number;
  unanswered: number;
  /**
   * The peer's join phase when this node finished syncing with it. It is absent while the peer's
   * replies leave open whether the mesh has more data.
   */
  syncedPhase?: JoinStatus["phase"];
  hasReportedClock?: boolean;
  /** The peer's generation, if a download from it was interrupted. */
  interruptedGeneration?: number | undefined;
}

export class InitialSync {
  readonly #options: InitialSyncOptions;
  readonly #progress = new Map<string, PeerProgress>();
  /** Whether this node has synced with a peer that has joined and has data. */
  #hasSource = false;
  #hasJoined = false;
  #refusal: string | undefined;
  #dataTag = NO_DATA;
  #isUpdateScheduled = false;

  constructor(options: InitialSyncOptions) {
    this.#options = options;
  }

  get phase(): JoinStatus["phase"] {
    if (this.#hasJoined) return "joined";
    return this.#options.seeds.isPending ? "discovering" : "syncing";
  }

  /** Describes the refusal that keeps this node from joining, if there is one. */
  get refusal(): string | undefined {
    return this.#refusal;
  }

  /** The tag for this node's member record. */
  get dataTag(): number {
    if (this.#hasJoined && this.#options.replica.durable.size > 0) this.#dataTag = JOINED_WITH_DATA;
    return this.#dataTag;
  }

  /** Records which data the node starts with. Call it before any message is sent. */
  start(): void {
    const { digest } = this.#options.replica;
    if (digest !== 0) this.#dataTag = JOINED_WITH_DATA + digest;
  }

  /** Whether this node has seeds and has not joined through them yet. */
  get awaitsMesh(): boolean {
    return !this.#hasJoined && this.#options.seeds.statuses.length > 0;
  }

  /**
   * Schedules one {@linkcode update} for all changes in the current membership message. An update
   * scans the member list, so one per changed member would take quadratic time.
   */
  onMemberChange(): void {
    if (this.#hasJoined || this.#isUpdateScheduled) return;
    this.#isUpdateScheduled = true;
    this.#options.environment.after(0, () => {
      this.#isUpdateScheduled = false;
      this.update();
    });
  }

  /** Completes the join or schedules the next pull. Call it whenever the seeds change. */
  update(): void {
    if (this.#hasJoined) return;
    this.#updateRefusal();
    const [next] = this.#remainingPeers();
    // Wait for a transfer that is in progress, even if its sender is no longer a live member.
    const isReceiving = !this.#hasSource && this.#options.isReceiving();
    if (!isReceiving && this.#isComplete()) this.#complete();
    else if (isReceiving || next !== undefined)
      this.#options.scheduler.schedule("join", {
        delayMs: next !== undefined && this.#progressOf(next).pulls === 0 ? 0 : RETRY_MS,
        choosePeer: () => this.#startPull(),
        onEnd: () => this.update(),
      });
  }

  /** Records that the reply to a pull has been merged. */
  onReply(peer: string, { phase, hasData, roster }: JoinStatus): void {
    if (this.#hasJoined) return;
    if (phase === "joined" && hasData) this.#hasSource = true;
    const { membership, seeds } = this.#options;
    // A peer that is still joining may know of a member with data that this node has not discovered
    // yet. Rely on its reply only if both have the same member list, or after the seed timeout.
    const knowsSameMembers = roster === membership.roster || seeds.hasTimedOut;
    const progress = this.#progressOf(peer);
    progress.unanswered = 0;
    if (this.#hasSource || phase === "joined" || (phase === "syncing" && knowsSameMembers))
      progress.syncedPhase = phase;
    this.update();
  }

  /** Records that a download from `peer` has stalled. */
  onInterrupted(peer: string): void {
    if (this.#hasJoined) return;
    const generation = this.#options.membership.memberOf(peer)?.generation;
    this.#progressOf(peer).interruptedGeneration = generation;
  }

  /** Records that a ping or ack has delivered a peer's mesh time. */
  onClockReport(peer: string): void {
    if (this.#hasJoined) return;
    const progress = this.#progressOf(peer);
    progress.hasReportedClock = true;
    if (progress.syncedPhase !== undefined) this.update();
  }

  #updateRefusal(): void {
    const { membership, seeds, onRefused } = this.#options;
    const hasJoinedPeer = this.#progress.values().some((each) => each.syncedPhase === "joined");
    const own = hasJoinedPeer ? undefined : seeds.refusal;
    membership.setRefused(own !== undefined);
    const other = membership.members.find((member) => member.isRefused && isLive(member));
    const cause = own ?? (other && `a seed has refused member ${other.id}`);
    this.#refusal =
      hasJoinedPeer || cause === undefined
        ? undefined
        : `not starting a new mesh, because a seed may hold the data: ${cause}`;
    // The seed's own error is reported anyway, and explains the wait of a node that is not a seed.
    const couldStart = seeds.canStartAlone || (seeds.hasTimedOut && membership.size > 1);
    if (this.#refusal !== undefined && couldStart) onRefused(this.#refusal);
  }

  #startPull(): string | undefined {
    const [peer] = this.#hasJoined ? [] : this.#remainingPeers();
    if (peer === undefined) return undefined;
    this.#progressOf(peer).pulls += 1;
    this.#progressOf(peer).unanswered += 1;
    if (!this.#progressOf(peer).hasReportedClock) this.#options.membership.ping(peer);
    return peer;
  }

  /** Returns the peers that this node still has to pull from, in order of preference. */
  #remainingPeers(): string[] {
    if (this.#haveSeedsJoined) return [];
    const { partners, seeds } = this.#options;
    const peers = [...new Set([...seeds.liveIds, ...(this.#hasSource ? [] : partners.livePeers)])];
    return (this.#isLargeMesh ? this.#selectByTag(peers) : peers)
      .filter((id) => this.#completedPhaseOf(id) === undefined)
      .sort((a, b) => this.#progressOf(a).pulls - this.#progressOf(b).pulls);
  }

  /** Returns the peers that may have data that this node lacks, and a few seeds or other peers. */
  #selectByTag(peers: readonly string[]): string[] {
    const { membership, seeds } = this.#options;
    const tagOf = (id: string): number => membership.memberOf(id)?.dataTag ?? NO_DATA;
    const completed = this.#progress.keys().filter((id) => this.#completedPhaseOf(id));
    const received = new Set([NO_DATA, this.#dataTag, ...completed.map(tagOf)]);
    const joined = peers.filter((id) => tagOf(id) === JOINED_WITH_DATA);
    const restored = peers.filter((id) => !received.has(tagOf(id)));
    const { liveIds } = seeds;
    const unconditional = (liveIds.length > 0 ? liveIds : peers).slice(0, UNCONDITIONAL_PEER_COUNT);
    return [...new Set([...joined, ...unconditional, ...restored])];
  }

  get #isLargeMesh(): boolean {
    return this.#options.membership.size > SMALL_MESH_SIZE_MAX;
  }

  get #haveSeedsJoined(): boolean {
    const { liveIds } = this.#options.seeds;
    return liveIds.length > 0 && liveIds.every((id) => this.#completedPhaseOf(id) === "joined");
  }

  /** Returns a peer's `syncedPhase`, provided that it has also reported its clock. */
  #completedPhaseOf(peer: string): JoinStatus["phase"] | undefined {
    const { syncedPhase, hasReportedClock } = this.#progressOf(peer);
    // After a refusal, keep pulling from the peers to find out when one of them has joined.
    return hasReportedClock && this.#refusal === undefined ? syncedPhase : undefined;
  }

  #isComplete(): boolean {
    if (this.#refusal !== undefined) return false;
    const { seeds } = this.#options;
    const isReachable = (id: string): boolean => this.#progressOf(id).unanswered <= UNANSWERED_MAX;
    const awaitsSeeds = seeds.isPending && (!this.#hasSource || seeds.isInGracePeriod);
    if (awaitsSeeds || this.#remainingPeers().some(isReachable)) return false;
    // In a cold start, a node that first has to read its journal appears later than the empty ones.
    const isColdStart = !this.#hasSource && !this.#haveSeedsJoined;
    if (isColdStart && (this.#isLargeMesh ? !seeds.hasTimedOut : seeds.isInGracePeriod))
      return false;
    const lacksData = !this.#hasSource && this.#options.lacksData();
    if (lacksData && this.#isCutOffFromData()) return false;
    // If there are live peers, require a completed sync with at least one of them. Otherwise a node
    // that receives no replies would conclude that the mesh is empty.
    const isAlone = this.#options.membership.size === 1;
    return (
      (isAlone && seeds.canStartAlone) || this.#progress.values().some((each) => each.syncedPhase)
    );
  }

  /**
   * Returns whether the mesh is known to have data, and a member that may hold it could only be
   * behind a link that is down. The node must not conclude in the meantime that the mesh is empty.
   */
  #isCutOffFromData(): boolean {
    const { members, size } = this.#options.membership;
    const wasInterrupted = this.#progress
      .values()
      .some((each) => each.interruptedGeneration !== undefined);
    return members.some(({ id, generation, status, dataTag = NO_DATA }) => {
      const { interruptedGeneration, syncedPhase } = this.#progressOf(id);
      if (status === "left" || syncedPhase !== undefined) return false;
      if (generation === interruptedGeneration) return true;
      // The source of an interrupted download may have handed its data to any member and left.
      return status === "dead" && (wasInterrupted || (size === 1 && dataTag !== NO_DATA));
    });
  }

  #progressOf(peer: string): PeerProgress {
    const progress = this.#progress.get(peer) ?? { pulls: 0, unanswered: 0 };
    this.#progress.set(peer, progress);
    return progress;
  }

  #complete(): void {
    this.#hasJoined = true;
    this.#progress.clear();
    this.#options.onJoined();
  }
}
