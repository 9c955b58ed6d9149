/**
 * Pulls from peers while a node starts, and records their replies. `joinStateOf` in join_state.ts
 * decides from these facts when the node has joined.
 *
 * @module
 */
import type { Environment } from "../../lib/environment.ts";
import { GENERATIONS_PER_MS } from "../../lib/generation.ts";
import { isLive, JOINED_WITH_DATA, NO_DATA } from "../membership/member.ts";
import type { Membership } from "../membership/membership.ts";
import type { Seeds } from "../discovery/seeds.ts";
import type { JoinStatus } from "./frame.ts";
import {
  announcementStateOf,
  hasJoinedPeer,
  type JoinFacts,
  type JoinState,
  joinStateOf,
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

/** Number of members that are asked at a time whether they list this node. Each needs a handshake. */
const ANNOUNCEMENTS_MAX = 4;

/** Nodes count as starting together if they start within 30 seconds. A generation is a start time. */
const SAME_START_GENERATIONS = 30_000 * GENERATIONS_PER_MS;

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
  readonly onJoined: () => void;
  /** Called repeatedly after the seed timeout, while the node waits for an operator. */
  readonly onBlocked: (isRefused: boolean, message: string) => void;
}

export class InitialSync {
  readonly #options: InitialSyncOptions;
  readonly #startedAtMs: number;
  readonly #progress = new Map<string, PeerProgress>();
  /** Whether this node has synced with a peer that has joined and has data. */
  #hasSource = false;
  /**
   * Whether this node has the data, and at most waits for members to acknowledge it. Newcomers can
   * already rely on it. Otherwise a stream of them would keep each other in a cold start.
   */
  #isSynced = false;
  #hasJoined = false;
  #refusal: string | undefined;
  /** Whether the refusal concerns this node itself, and not one of its peers. */
  #isRefused = false;
  #dataTag = NO_DATA;
  #isUpdateScheduled = false;

  constructor(options: InitialSyncOptions) {
    this.#options = options;
    this.#startedAtMs = options.environment.nowMs();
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
    this.#isSynced = join.state === "joined" || join.reason === "announcing";
    membership.setJoinFlags(this.#isRefused, !this.#isSynced && this.#blocksPeers(facts));
    if (join.state === "joined") return this.#complete();
    if (seeds.hasTimedOut && BLOCKING_REASONS.has(join.reason))
      onBlocked(join.reason === "refused", join.message);
    // Do not ask during the sync, whose messages would have to compete with the handshakes.
    if (this.#isSynced || join.reason === "cold-start") this.#announce(unawarePeers(facts));
    if (this.#isSynced) return;
    const [next] = peersToPull(facts);
    // A peer that does not reply may be behind a broken link.
    if (next !== undefined && this.#progressOf(next).pulls > 1 && !membership.isOverloaded)
      membership.reachability.checkIfStale(next);
    const retryMs = next !== undefined && this.#progressOf(next).pulls === 0 ? 0 : RETRY_MS;
    if (next !== undefined || (facts.isReceiving && !facts.hasSource))
      this.#options.scheduler.schedule("join", {
        // Pulls that are sent faster than they can be answered would sustain an overload.
        delayMs: retryMs + membership.excessDelayMs,
        choosePeer: () => this.#startPull(),
        onEnd: () => this.update(),
      });
  }

  /** Records that the reply to a pull has been merged. */
  onReply(peer: string, { phase, hasData, liveHash }: JoinStatus): void {
    if (this.#hasJoined) return;
    if (phase === "joined" && hasData) this.#hasSource = true;
    const { membership, seeds, bootstrapExpect } = this.#options;
    // A peer that is still joining may know of a member with data that this node has not discovered
    // yet. Rely on its reply only if both have the same member list, or after the seed timeout.
    const knowsSameMembers = liveHash === membership.liveHash || seeds.hasTimedOut;
    const isConclusive =
      phase === "syncing" ? knowsSameMembers : bootstrapExpect !== undefined && seeds.hasTimedOut;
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

  /** Asks some of the given peers whether they list this node. */
  #announce(peers: readonly string[]): void {
    const { environment, membership } = this.#options;
    const { self, members, isOverloaded, excessDelayMs, reachability } = membership;
    // Many nodes that start together can overload the network with their handshakes. The probes
    // then get time to visit every member, because an equal member list also confirms this node.
    const startedCount = members.filter(
      (each) =>
        isLive(each) && Math.abs(each.generation - self.generation) < SAME_START_GENERATIONS,
    ).length;
    const isCrowded = isOverloaded && startedCount > ANNOUNCEMENTS_MAX;
    const uptimeMs = environment.nowMs() - this.#startedAtMs;
    if (isCrowded && uptimeMs < 2 * startedCount * excessDelayMs) return;
    // Start after this node's own ID, so that the nodes of a cold start do not all ask the same peers.
    const later = peers.filter((id) => id > self.id);
    for (const id of [...new Set([...later, ...peers])].slice(0, isCrowded ? 1 : ANNOUNCEMENTS_MAX))
      reachability.check(id);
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
      bootstrapExpect: this.#options.bootstrapExpect,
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
    const progress = this.#progress.get(peer) ?? { pulls: 0 };
    this.#progress.set(peer, progress);
    return progress;
  }

  #complete(): void {
    this.#hasJoined = true;
    this.#progress.clear();
    this.#options.onJoined();
  }
}
