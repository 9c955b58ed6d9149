/**
 * Pulls from peers while a node starts, and records their replies. `joinStateOf` in join_state.ts
 * decides from these facts when the node has joined.
 *
 * @module
 */
import type { Cancel, Environment } from "../../lib/environment.ts";
import { afterRunning } from "../discovery/seed_record.ts";
import { isLive, JOINED_WITH_DATA, NO_DATA } from "../membership/member.ts";
import type { Membership } from "../membership/membership.ts";
import type { Seeds } from "../discovery/seeds.ts";
import type { JoinStatus } from "./frame.ts";
import {
  announcementStateOf,
  hasJoinedPeer,
  isLargeMesh,
  type JoinFacts,
  type JoinState,
  joinStateOf,
  obstacleOf,
  ownObstacleOf,
  type PeerProgress,
  peersToPull,
  unawarePeers,
} from "./join_state.ts";
import type { MeshReplica } from "./mesh_replica.ts";
import type { Partners } from "./partners.ts";
import type { SyncScheduler } from "./sync_scheduler.ts";

/** Delay before pulling from the same peer again. */
const RETRY_MS = 200;

/**
 * How long a node that has the data waits for the members to acknowledge it. A member that has
 * crashed never does, and detecting its failure can take a minute. The time is enough for a handshake
 * and a check over any intercontinental link, with a few retries.
 */
const ANNOUNCEMENT_TIMEOUT_MS = 2000;

/** The reasons to wait that end only when an operator starts a node or changes a setting. */
const BLOCKING_REASONS = new Set(["refused", "seed-silent", "too-few-nodes", "peer-blocked"]);

export interface InitialSyncOptions {
  readonly bootstrapExpect: number | undefined;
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
  /** Returns whether this node has loaded the data of a mesh from its directory. */
  readonly hasDiskData: () => boolean;
  /** Merges the journals of the other workers in a shared directory, as the last step of the join. */
  readonly mergeJournals: ((onEnd: () => void) => void) | undefined;
  readonly onSynced: () => void;
  readonly onJoined: () => void;
  /** Called if this node would still be waiting for other nodes without its data on disk. */
  readonly onJoinedFromDisk: (silentSeeds: readonly string[]) => void;
  /** Called repeatedly after the seed timeout, while the node waits for an operator. */
  readonly onBlocked: (isRefused: boolean, message: string) => void;
}

export class InitialSync {
  readonly #options: InitialSyncOptions;
  readonly #progress = new Map<string, PeerProgress>();
  /** Whether this node has synced with a peer that has joined and has data. */
  #hasSource = false;
  /**
   * Whether this node has the data, and at most waits for members to acknowledge it. Newcomers can
   * already rely on it. Otherwise a stream of them would keep each other in a cold start.
   */
  #isSynced = false;
  #isCompleting = false;
  #hasJoined = false;
  #refusal: string | undefined;
  /** Whether the refusal concerns this node itself, and not one of its peers. */
  #isRefused = false;
  #dataTag = NO_DATA;
  #isUpdateScheduled = false;
  #cancelAnnouncement: Cancel | undefined;

  constructor(options: InitialSyncOptions) {
    this.#options = options;
  }

  get phase(): JoinStatus["phase"] {
    if (this.#isSynced) return "joined";
    const { isBlocked } = this.#options.membership.self;
    return this.awaitsSeeds || isBlocked || ownObstacleOf(this.#facts) ? "discovering" : "syncing";
  }

  /** Whether this node is joining, and a seed has neither responded nor timed out. */
  get awaitsSeeds(): boolean {
    return !this.#hasJoined && this.#options.seeds.isPending;
  }

  get state(): JoinState {
    if (this.#hasJoined) return { state: "joined" };
    const current = this.#stateOf(this.#facts);
    if (current.state === "waiting") return current;
    // The last obstacle has just gone, but `joined()` resolves only in the next update.
    return { state: "waiting", reason: "syncing", message: "completing the initial sync" };
  }

  /** Describes the refusal that keeps this node from joining, if there is one. */
  get refusal(): string | undefined {
    return this.#refusal;
  }

  /** The tag for this node's member record. */
  get dataTag(): number {
    if (this.#isSynced && this.#options.replica.durable.size > 0) this.#dataTag = JOINED_WITH_DATA;
    return this.#dataTag;
  }

  /** Records which data the node starts with. Call it before any message is sent. */
  start(): void {
    const { digest } = this.#options.replica;
    if (digest !== 0) this.#dataTag = JOINED_WITH_DATA + digest;
    if (this.#options.seeds.isEmpty) this.update();
  }

  /** Whether this node has the data. Members that have just crashed can delay its join further. */
  get isSynced(): boolean {
    return this.#isSynced;
  }

  get hasJoined(): boolean {
    return this.#hasJoined;
  }

  /**
   * Schedules one {@linkcode update} for all changes in the current membership message. An update
   * scans the member list, so one per changed member would take quadratic time.
   *
   * @param id A member that has failed, left or returned, and so may no longer list this node.
   */
  onMemberChange(id?: string): void {
    const progress = id === undefined ? undefined : this.#progress.get(id);
    if (progress !== undefined) progress.listsThisNode = false;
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
    if (!this.#isSynced) this.#updateRefusal();
    const facts = this.#facts;
    const { membership, seeds, onBlocked } = this.#options;
    const join = this.#stateOf(facts);
    if (!this.#isSynced && (join.state === "joined" || join.reason === "announcing"))
      this.#onSynced(facts);
    membership.setJoinFlags(this.#isRefused, !this.#isSynced && this.#blocksPeers(facts));
    if (join.state === "joined") return this.#complete();
    if (seeds.hasTimedOut && BLOCKING_REASONS.has(join.reason))
      onBlocked(join.reason === "refused", join.message);
    // Do not ask during the sync, whose messages would have to compete with the handshakes.
    if (this.#isSynced || join.reason === "cold-start") this.#announce(facts);
    if (this.#isSynced) return;
    const [next] = peersToPull(facts);
    // A peer that does not reply may be behind a broken link.
    if (next !== undefined && this.#progressOf(next).pulls > 1 && !membership.isOverloaded)
      membership.reachability.checkIfStale(next);
    const retryMs = next !== undefined && this.#progressOf(next).pulls === 0 ? 0 : RETRY_MS;
    if (next !== undefined || (facts.isReceiving && !facts.hasSource))
      this.#options.scheduler.schedule("join", {
        // Pulls that are sent faster than they can be answered would sustain an overload. With a
        // source, only one answer from each seed is missing, and a pause before each would add up.
        delayMs: retryMs + (facts.hasSource ? 0 : membership.excessDelayMs),
        choosePeer: () => this.#startPull(),
        onEnd: () => this.update(),
      });
  }

  /** Records that the reply to a pull has been merged. */
  onReply(peer: string, { phase, hasData, liveHash }: JoinStatus): void {
    if (this.#hasJoined) return;
    if (phase === "joined" && hasData) this.#hasSource = true;
    const { membership, seeds } = this.#options;
    // A peer that is still joining may know of a member with data that this node has not discovered
    // yet. Rely on its reply only if both have the same member list, or after the seed timeout.
    const knowsSameMembers = liveHash === membership.liveHash || seeds.hasTimedOut;
    const isConclusive =
      phase === "syncing"
        ? knowsSameMembers
        : this.#bootstrapExpect !== undefined && seeds.hasTimedOut;
    if (this.#hasSource || phase === "joined" || isConclusive)
      this.#progressOf(peer).syncedPhase = phase;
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

  /** Records that a peer has confirmed that it lists this process as live. */
  onListedBy(peer: string): void {
    if (this.#hasJoined) return;
    this.#progressOf(peer).listsThisNode = true;
    this.onMemberChange();
  }

  /** Asks the members whether they list this node. */
  #announce(facts: JoinFacts): void {
    const { isOverloaded, reachability } = this.#options.membership;
    // A handshake with every member of a large mesh would sustain an overload, so gossip has to do.
    if (isOverloaded && isLargeMesh(facts)) return;
    for (const id of unawarePeers(facts)) reachability.check(id);
  }

  #onSynced(facts: JoinFacts): void {
    const { environment, bootstrapExpect, seeds, onSynced, onJoinedFromDisk } = this.#options;
    this.#isSynced = true;
    onSynced();
    if (obstacleOf({ ...facts, bootstrapExpect }) !== undefined) onJoinedFromDisk(seeds.unanswered);
    this.#cancelAnnouncement = afterRunning(environment, ANNOUNCEMENT_TIMEOUT_MS, () =>
      this.#complete(),
    );
  }

  /**
   * The number of nodes that may start without the others. A node with data on disk does not start an
   * empty mesh. It is merely partitioned, so after the seed timeout it needs no other node.
   */
  get #bootstrapExpect(): number | undefined {
    const { bootstrapExpect, hasDiskData, seeds } = this.#options;
    return hasDiskData() && seeds.hasTimedOut ? 1 : bootstrapExpect;
  }

  /** Returns whether this node's peers must not start a new mesh yet. */
  #blocksPeers(facts: JoinFacts): boolean {
    const { membership, seeds } = this.#options;
    // Nodes that start together are all blocked for a moment, which is not worth announcing.
    if (ownObstacleOf(facts) !== undefined) return seeds.isOverdue;
    if (!membership.self.isBlocked) return false;
    // The silent seed has answered. If it has data, the peers must wait until this node has it too.
    if (facts.hasSource || facts.isReceiving) return true;
    if (!facts.lacksData) return false;
    const hasData = (id: string): boolean =>
      (membership.memberOf(id)?.dataTag ?? NO_DATA) !== NO_DATA;
    return seeds.liveIds.some((id) => hasData(id) && !this.#progress.get(id)?.syncedPhase);
  }

  #stateOf(facts: JoinFacts): JoinState {
    return this.#isSynced ? announcementStateOf(facts) : joinStateOf(facts);
  }

  #updateRefusal(): void {
    const { membership, seeds } = this.#options;
    const isColdStart = !hasJoinedPeer({ progress: this.#progress });
    const own = isColdStart ? seeds.refusal : undefined;
    this.#isRefused = own !== undefined;
    const other = membership.members.find(
      (member) => member !== membership.self && member.isRefused && isLive(member),
    );
    const cause = own ?? (other && `a seed has refused member ${other.id}`);
    this.#refusal =
      isColdStart && cause !== undefined
        ? `not starting a new mesh, because a seed may hold the data: ${cause}`
        : undefined;
  }

  #startPull(): string | undefined {
    const [peer] = this.#isSynced ? [] : peersToPull(this.#facts);
    if (peer === undefined) return undefined;
    this.#progressOf(peer).pulls += 1;
    if (!this.#progressOf(peer).hasReportedClock) this.#options.membership.ping(peer);
    return peer;
  }

  get #facts(): JoinFacts {
    const { membership, partners, seeds, isReceiving, lacksData } = this.#options;
    return {
      refusal: this.#refusal,
      bootstrapExpect: this.#bootstrapExpect,
      hasSource: this.#hasSource,
      isReceiving: isReceiving(),
      lacksData: lacksData(),
      dataTag: this.#dataTag,
      members: membership.members,
      livePeers: partners.livePeers,
      reachablePeers: partners.reachablePeers,
      progress: this.#progress,
      seeds,
    };
  }

  #progressOf(peer: string): PeerProgress {
    return this.#progress.getOrInsert(peer, { pulls: 0 });
  }

  #complete(): void {
    if (this.#isCompleting) return;
    this.#isCompleting = true;
    const { mergeJournals } = this.#options;
    if (mergeJournals === undefined) this.#onJoined();
    else mergeJournals(() => this.#onJoined());
  }

  #onJoined(): void {
    this.#hasJoined = true;
    this.#cancelAnnouncement?.();
    this.#progress.clear();
    this.#options.onJoined();
  }
}
