/**
 * The replication protocol. Local changes are batched into commits, and each commit is pushed to
 * peers as a delta. A node that misses a push finds out when a later message depends on the missing
 * changes, or when a peer's digest differs from its own. It then pulls the missing changes from a
 * peer. Membership only selects the recipients; it never affects durable data.
 *
 * `frame.ts` lists the messages, and `dots/dot_store.ts` explains dots, contexts and heads.
 *
 * One write takes the path below. `anti_entropy.ts` shows the repair of a missed one.
 *
 * ```text
 *  node a                                     node b
 *  set("k", v)
 *    │ the dot store gives the write a dot (writer, counter);
 *    │ get("k") returns v at once
 *    ├──► journal, at the end of this turn
 *    ▼
 *  commit, in the next event loop turn (5 to 50 ms under load)
 *    │ recent writes become one delta
 *    └───────────── push(delta) ────────────► causal queue
 *                                               │ waits until b has every write
 *                                               │ that the delta depends on
 *                                               ├──► journal
 *                                               ▼
 *                                             merge, then change events
 *                                               │ in a mesh larger than the fanout
 *                                               └──► push(delta) to b's children
 * ```
 *
 * @module
 */
import {
  copyDelta,
  type Delta,
  encodeDelta,
  type Page,
  requiredContext,
  requirement,
} from "../dots/delta.ts";
import { omitKept, PartialDelta } from "../dots/partial_delta.ts";
import type { VersionVector } from "../../lib/version_vector.ts";
import type { Cancel, Environment } from "../../lib/environment.ts";
import type { Journal } from "../../lib/storage/journal_contract.ts";
import { isLive } from "../membership/member.ts";
import type { Membership } from "../membership/membership.ts";
import type { Origin } from "../../lib/ids.ts";
import type { Seeds } from "../discovery/seeds.ts";
import { MeshAntiEntropy } from "./anti_entropy.ts";
import { type Backlog, Backpressure, HIGH_WATER_MARK_BYTES } from "./backpressure.ts";
import { Barrier } from "./barrier.ts";
import { Broadcaster } from "./broadcaster.ts";
import { CausalQueue, type Task } from "./causal_queue.ts";
import { Channel, type ReplicationMessage, sizeOf } from "./channel.ts";
import { CommitTimer } from "./commit_timer.ts";
import { Confirmations, PeerConfirmations, type ReplicatedResult } from "./confirmations.ts";
import type { Header, JoinStatus } from "./frame.ts";
import { GapRepair } from "./gap_repair.ts";
import { InitialSync, type InitialSyncOptions } from "./initial_sync.ts";
import type { LagMeter } from "./lag_meter.ts";
import { durablePart, isEphemeral, type MeshReplica } from "./mesh_replica.ts";
import { Partners } from "./partners.ts";
import { encodeRecords, ReplicaJournal, toRecords } from "./replica_journal.ts";
import { SyncScheduler } from "./sync_scheduler.ts";

/**
 * Journal backlog above which commits and merges wait for the disk. If the disk has also stalled, so
 * do local changes. Values that are overwritten during the wait then never reach the journal, which
 * bounds its memory.
 */
const DISK_BACKLOG_BYTES_MAX = 16 * 1024 * 1024;

/**
 * Maximum number of `confirm` requests from peers that wait for the disk. Further requests are
 * dropped, and their senders retry them.
 */
const CONFIRMING_MAX = 1024;

/** Number of peers asked to confirm a flush. The first reply is enough. */
const CONFIRM_FANOUT = 2;

/** Interval at which an unanswered roll call is repeated. No client waits for it, so it can be long. */
const ROLL_CALL_RETRY_MS = 1000;

/** Interval at which an unanswered exchange of heads is repeated. Reads wait for it, so it is short. */
const EXCHANGE_RETRY_MS = 100;

/** The messages that an application is waiting for, on this node or on their sender. */
const URGENT_KINDS = new Set<Header["kind"]>(["wait", "exchange", "exchangeReply"]);

/** Number of the newest writers that a leaving node reports on. They fit in about one datagram. */
const REPORTED_WRITERS_MAX = 64;

const CLEANUP_INTERVAL_MS = 2000;

/** Tombstones are dropped after this long without a change, when live peers no longer need them. */
const TOMBSTONE_IDLE_MS = 60_000;

/** The entries of an interrupted pull are dropped if no peer supplies the rest for this long. */
const PARTIAL_IDLE_MS = 3_600_000;

type RollCallHeader = Extract<Header, { readonly caller: string }>;

export interface ReplicatorOptions {
  readonly environment: Environment;
  readonly atTurnEnd: (action: () => void) => void;
  readonly replica: MeshReplica;
  readonly journal: Journal | undefined;
  readonly membership: Membership;
  readonly seeds: Seeds;
  /** Is told about every replication message, for monitoring. */
  readonly observers: {
    sent(message: Origin, to: string, carriesData: boolean): void;
    received(message: Origin, carriesData: boolean): void;
  };
  readonly lag: LagMeter;
  readonly bootstrapExpect: number | undefined;
  readonly fanout: number;
  readonly syncIntervalMs: number;
  readonly send: (recipients: readonly string[], frame: Uint8Array, unreliable: boolean) => void;
  /** Called after entries from `origin` have been added or removed. */
  readonly onMerged: (origin: string) => void;
  /** Set for a worker that shares its directory; see {@linkcode InitialSyncOptions}. */
  readonly mergeJournals: InitialSyncOptions["mergeJournals"];
  readonly onJoined: () => void;
  /** Called when {@linkcode Replicator.seenByPeerSeq} has grown. */
  readonly onSeenByPeer: () => void;
  readonly onBlocked: (isRefused: boolean, message: string) => void;
  readonly onJoinedFromDisk: (silentSeeds: readonly string[]) => void;
  readonly onDiskError: (error: Error) => void;
}

export class Replicator {
  readonly journal: ReplicaJournal | undefined;
  readonly initialSync: InitialSync;
  readonly antiEntropy: MeshAntiEntropy;
  /** Whether this node has taken over data of another one, which may have been the only copy. */
  holdsOthersData = false;
  /** The latest local change that a peer has reported to have, as it does when it leaves. */
  seenByPeerSeq = 0;
  /** Number of times that a peer has advanced in downloading from this node. */
  fetchCount = 0;
  readonly #options: ReplicatorOptions;
  readonly #replica: MeshReplica;
  readonly #partners: Partners;
  readonly #channel: Channel;
  readonly #queue: CausalQueue;
  readonly #scheduler: SyncScheduler;
  readonly #confirmations: Confirmations;
  readonly #peerConfirmations: PeerConfirmations;
  readonly #rollCalls: PeerConfirmations;
  readonly #exchanges: PeerConfirmations;
  /** The time at which each peer last asked for an exchange of heads. */
  readonly #exchangedAtMs = new Map<string, number>();
  readonly #broadcaster: Broadcaster;
  readonly #backpressure: Backpressure;
  readonly #barrier: Barrier;
  readonly #gapRepair: GapRepair;
  readonly #commitTimer: CommitTimer;
  readonly #partial = new PartialDelta();
  #keptAtMs = -Infinity;
  #confirmingCount = 0;
  /** The replica's digest at the latest cleanup, and the time at which a cleanup first saw it. */
  #unchanged = { digest: 0, sinceMs: -Infinity };

  constructor(options: ReplicatorOptions) {
    const { environment, replica, journal, membership } = options;
    this.#options = options;
    this.#replica = replica;
    const partners = (this.#partners = new Partners(membership, options.fanout));
    const queue = (this.#queue = new CausalQueue(environment));
    const channel = (this.#channel = this.#createChannel());
    const isReceiving = (): boolean =>
      channel.isDownloading || queue.isPaused || this.#isDiskBehind;
    const scheduler = (this.#scheduler = new SyncScheduler(environment, {
      pull: (peer, requestId) => {
        const request = this.#partial.request(replica.context);
        channel.send([peer], { kind: "pull", requestId }, encodeDelta(request));
      },
      isReceiving,
    }));
    const barrier = (this.#barrier = new Barrier(environment, (peers, requestId) =>
      channel.send(peers, { kind: "barrier", requestId }),
    ));
    this.#gapRepair = new GapRepair({
      environment,
      queue,
      barrier,
      scheduler,
      replica,
      channel,
      isReachable: (peer) => partners.isReachable(peer),
    });
    this.initialSync = new InitialSync({
      ...options,
      partners,
      scheduler,
      isReceiving,
      lacksData: () => !this.#partial.isEmpty || replica.durable.size === 0,
      // The seeds of a worker are known to be running, so it never gives up on them.
      hasDiskData: () => !options.mergeJournals && (this.journal?.hasRestoredMesh ?? false),
      onSynced: () => this.journal?.setProvisional(false),
    });
    this.antiEntropy = new MeshAntiEntropy(environment, options.syncIntervalMs, {
      startRound: () => this.#sendDigest(partners.sample(1, environment.random), "digest"),
      requestHeads: (peer) => channel.send([peer], { kind: "heads" }),
    });
    this.#confirmations = this.#createConfirmations();
    this.#peerConfirmations = new PeerConfirmations(
      environment,
      (peer, requestId, target, isRetry) => {
        if (isRetry) membership.reachability.checkIfStale(peer);
        this.#sendContext([peer], { kind: "wait", requestId }, target);
      },
    );
    this.#rollCalls = this.#createRollCalls();
    this.#exchanges = new PeerConfirmations(
      environment,
      (peer, requestId, target) => {
        const { liveHash } = membership;
        this.#sendContext([peer], { kind: "exchange", requestId, liveHash }, target);
      },
      EXCHANGE_RETRY_MS,
    );
    this.#broadcaster = this.#createBroadcaster();
    this.#backpressure = new Backpressure(environment);
    this.#commitTimer = new CommitTimer(
      environment,
      () => replica.uncommittedBytes,
      () => (this.#isDiskBehind ? this.commitSoon() : this.commit()),
    );
    this.journal = journal && this.#createJournal(journal);
    this.#cleanUpPeriodically();
  }

  get backlog(): Backlog {
    return { peerBytes: this.#broadcaster.backlogBytes, diskBytes: this.#diskBytes };
  }

  /** Whether this node has committed and received no changes. */
  get isEmpty(): boolean {
    return this.#replica.heads.size === 0;
  }

  receive(frame: Uint8Array): void {
    this.#channel.receive(frame);
  }

  /** Schedules a commit. Call it after every local change. */
  commitSoon(): void {
    this.journal?.writeSoon();
    this.#commitTimer.start();
  }

  /** Appends the local changes to the journal and pushes them to peers. */
  commit(): void {
    this.#commitTimer.cancel();
    this.#save();
    const delta = this.#replica.commit();
    if (delta.length === 0) return;
    this.antiEntropy.onLocalDigest(this.#replica.digest);
    this.#broadcaster.broadcast(this.#options.membership.self.id, encodeDelta(delta));
  }

  /** Calls `onConfirmed` once a peer that is staying has stored all that this node has seen. */
  confirm(onConfirmed: () => void): Cancel {
    this.commit();
    if (this.isEmpty) return this.#options.environment.after(0, onConfirmed);
    return this.#confirmations.request(this.#replica.heads, onConfirmed);
  }

  /** Waits until some live peers have applied all that this node has seen; see `Mesh.replicated()`. */
  whenApplied(
    onEnd: (result: ReplicatedResult) => void,
    peers: readonly string[] = this.#partners.livePeers,
  ): Cancel {
    this.commit();
    return this.#peerConfirmations.request(
      peers.filter((id) => this.#partners.isReachable(id)),
      this.#replica.heads,
      ({ confirmed }) =>
        onEnd({ confirmed, unconfirmed: peers.filter((id) => !confirmed.includes(id)) }),
    );
  }

  /**
   * Starts to sync the committed changes, without waiting for the next batch. A node without
   * a journal asks its peers, because it does not know which of them have one.
   *
   * @param awaitedPeers The peers that the caller asks anyway, with {@linkcode whenApplied}.
   */
  startPersisting(awaitedPeers: readonly string[]): void {
    if (this.journal !== undefined) return this.journal.syncBatch();
    const others = this.#partners.livePeers.filter((id) => !awaitedPeers.includes(id));
    if (others.length === 0) return;
    const stopWaiting = this.whenApplied(() => {}, others);
    stopWaiting();
  }

  /**
   * Waits until a reachable peer has this node's ephemeral entries, and this node has merged
   * everything that the peer had at that time, including the ephemeral entries of other members.
   */
  exchangeHeads(peer: string, onEnd: (result: ReplicatedResult) => void): Cancel {
    this.commit();
    return this.#exchanges.request([peer], this.#replica.ephemeralHeads, onEnd);
  }

  /** Returns the monotonic time at which a peer last answered, or asked for an exchange of heads. */
  heardAtMs(peer: string): number {
    const answeredAtMs = this.#options.membership.reachability.answeredAtMs(peer);
    return Math.max(answeredAtMs, this.#exchangedAtMs.get(peer) ?? -Infinity);
  }

  /** Waits until this node has merged all durable changes that some live peers have seen so far. */
  catchUp(peers: readonly string[], onEnd: (answered: readonly string[]) => void): Cancel {
    return this.#rollCalls.request(peers, new Map(), ({ confirmed }) => onEnd(confirmed));
  }

  /**
   * Calls `onWritable` once the current backlog, including uncommitted changes, has fallen to the
   * high-water mark. The call always happens in a later turn of the event loop.
   */
  whenWritable(onWritable: () => void): Cancel {
    // If the writer need not wait, leave its changes to the commit timer. Larger commits cost less
    // per write, and omit the values that have been overwritten in the meantime.
    const { peerBytes, diskBytes } = this.backlog;
    if (Math.max(peerBytes, diskBytes) + this.#replica.uncommittedBytes > HIGH_WATER_MARK_BYTES)
      this.commit();
    const backlogs = this.#broadcaster.trackBacklogs();
    if (this.journal !== undefined) backlogs.push(this.journal.trackBacklog());
    return this.#backpressure.wait(backlogs, onWritable);
  }

  /** Returns the entire durable state. */
  snapshot(): Delta {
    this.#queue.finishCurrent();
    this.commit();
    return this.#replica.durable.deltaSince(new Map());
  }

  /** Merges another node's {@linkcode snapshot} before this node starts. */
  restore(snapshot: Delta): void {
    this.holdsOthersData = snapshot.length > 0;
    Array.from(this.#merge(this.#options.membership.self.id, copyDelta(snapshot)));
  }

  /**
   * Starts to merge a durable delta whose dependencies this node has, unless another merge is in
   * progress. Returns whether all of it has been applied. If not, call it again in a later turn.
   */
  tryMerge(delta: Delta): boolean {
    const { durable } = this.#replica;
    this.#commitIfEchoed(delta);
    if (!this.#queue.isBusy && durable.isNew(delta)) {
      const from = this.#options.membership.self.id;
      const run: Task["run"] = () => this.#merge(from, delta);
      this.#queue.add({ from, dependencies: [], sizeBytes: 0, isReady: () => true, run });
    }
    return !this.#replica.isMerging && !durable.isNew(delta);
  }

  /** Call it after member `id` has joined, failed, left or restarted. */
  onMemberChange(id: string, hasJustJoined: boolean): void {
    this.#partners.invalidate();
    if (!hasJustJoined) {
      const member = this.#options.membership.memberOf(id)!;
      if (!isLive(member)) this.#rollCalls.remove(id);
      this.#exchangedAtMs.delete(id);
      if (member.status === "left") this.#channel.interrupt(id);
      this.#replica.dropOrphanedEntries();
      this.onLinkLost(id);
    }
    this.antiEntropy.reset(this.#replica.digest);
    this.initialSync.onMemberChange(hasJustJoined ? undefined : id);
  }

  /** Ends every wait that depends on a peer that has failed, left, restarted or become unreachable. */
  onLinkLost(id: string): void {
    // A peer that has restarted can still confirm the writes.
    if (!this.#partners.isReachable(id)) {
      this.#peerConfirmations.remove(id);
      this.#exchanges.remove(id);
    }
    this.#channel.suspect(id);
    this.#broadcaster.remove(id);
    this.#gapRepair.forget(id);
    this.#barrier.remove(id);
    this.#scheduler.remove(id);
  }

  /** Tells peers which of their writes this leaving node has; see final_handoff.ts. */
  reportHoldings(peers: readonly string[] = this.#partners.reachablePeers): void {
    const { context, heads } = this.#replica.durable;
    if (heads.size === 0) return;
    const newest = [...context.versions].slice(-REPORTED_WRITERS_MAX);
    this.#sendContext(peers, { kind: "headsReply" }, new Map([...newest, ...heads]));
  }

  /** Commits the remaining local changes and discards unprocessed messages. */
  stop(): void {
    this.commit();
    // The journal closes after the transport, and the power may fail before then.
    this.journal?.syncBatch();
    this.#queue.clear();
  }

  get #diskBytes(): number {
    return this.journal?.backlogBytes ?? 0;
  }

  get #isDiskBehind(): boolean {
    return this.#diskBytes > DISK_BACKLOG_BYTES_MAX;
  }

  /** Appends the local changes that the journal does not have yet. */
  #save(): void {
    if (this.journal === undefined) return;
    const delta = this.#replica.durable.save();
    if (delta.length === 0) return;
    this.journal.setProvisional(!this.initialSync.isSynced);
    this.journal.append(delta);
  }

  /** A process that has read this node's journal can send back changes that are not committed yet. */
  #commitIfEchoed(delta: Delta): void {
    if (this.journal !== undefined && this.#replica.isForged(delta)) this.commit();
  }

  #createChannel(): Channel {
    const { environment, membership, observers, send } = this.#options;
    return new Channel(membership.self.id, environment, {
      send,
      onSent: (message, to) => observers.sent(message, to, carriesData(message.header)),
      onMessage: (message) => {
        observers.received(message, carriesData(message.header));
        this.#commitIfEchoed(message.delta);
        if (!this.#replica.isForged(message.delta)) this.#onMessage(message);
      },
      onInterrupted: (from, prefix) => {
        this.#keep(prefix);
        this.initialSync.onInterrupted(from);
      },
      onPushPage: (from) => this.#barrier.onActivity(from),
      onFetch: (from) => {
        this.fetchCount += 1;
        this.#broadcaster.windowOf(from)?.onProgress();
      },
    });
  }

  #createConfirmations(): Confirmations {
    const { environment } = this.#options;
    return new Confirmations(environment, (requestId, target, isRetry) => {
      // The first peers in this order are those that receive this node's commits directly.
      const { stayingPeers } = this.#partners;
      const peers = isRetry
        ? this.#partners.sample(CONFIRM_FANOUT, environment.random, stayingPeers)
        : stayingPeers.slice(0, CONFIRM_FANOUT);
      // Peers that are leaving do not confirm, but tell a node that is leaving too what they have.
      const isEnding = peers.length === 0 && this.#options.membership.self.isLeaving;
      const recipients = isEnding
        ? this.#partners.sample(CONFIRM_FANOUT, environment.random)
        : peers;
      this.#sendContext(recipients, { kind: "confirm", requestId }, target);
    });
  }

  #createRollCalls(): PeerConfirmations {
    const { environment, membership } = this.#options;
    const send = (callee: string, requestId: number, _: unknown, isRetry: boolean): void => {
      if (isRetry) membership.reachability.checkIfStale(callee);
      const peers = membership.isReachable(callee)
        ? [callee]
        : this.#partners.sample(1, environment.random);
      this.#channel.send(peers, {
        kind: "rollCall",
        requestId,
        caller: membership.self.id,
        callee,
        digest: this.#replica.durable.context.digest,
      });
    };
    return new PeerConfirmations(environment, send, ROLL_CALL_RETRY_MS);
  }

  #createBroadcaster(): Broadcaster {
    return new Broadcaster(this.#options.environment, this.#partners, {
      push: (peers, root, pages) => this.#channel.send(peers, { kind: "push", root }, pages),
      sendCheckpoint: (peer, offset) =>
        this.#sendContext([peer], { kind: "checkpoint", offset }, this.#replica.heads),
      onBacklogChange: () => this.#backpressure.update(),
    });
  }

  #createJournal(journal: Journal): ReplicaJournal {
    return new ReplicaJournal(journal, this.#options.environment, {
      atTurnEnd: this.#options.atTurnEnd,
      save: () => {
        if (!(this.#isDiskBehind && this.journal!.isStalled)) this.#save();
      },
      isMerging: () => this.#queue.isBusy,
      entryCount: () => this.#replica.durable.size,
      snapshot: () => this.snapshot(),
      onWritten: () => {
        this.#queue.resume();
        this.#backpressure.update();
      },
      onError: this.#options.onDiskError,
    });
  }

  #onMessage(message: ReplicationMessage): void {
    const { from, header, delta } = message;
    // Only a digest is also sent as a reply when no request has arrived.
    if (header.kind.endsWith("Reply") && header.kind !== "digestReply")
      this.#options.membership.reachability.onAnswer(from);
    switch (header.kind) {
      case "push":
        this.#gapRepair.onPush(from, delta);
        return this.#enqueue(message, delta, () => this.#onPush(header.root, message));
      case "checkpoint":
        return this.#onCheckpoint(message, header.offset);
      case "checkpointReply":
        return this.#broadcaster.windowOf(from)?.onAck(header.offset);
      case "pull":
        return this.#enqueue(message, [], () => this.#onPull(from, header.requestId, delta));
      case "pullReply":
        return this.#onPullReply(message, header.requestId, header.status);
      case "confirm":
        return this.#enqueue(message, delta, () => this.#onConfirm(from, header.requestId));
      case "confirmReply":
        return this.#confirmations.onReply(header.requestId);
      case "wait":
        return this.#enqueue(message, delta, () => this.#onWait(message, header.requestId));
      case "waitReply":
        return this.#peerConfirmations.onReply(from, header.requestId);
      case "barrier":
        return this.#channel.send([from], { ...header, kind: "barrierReply" });
      case "barrierReply":
        return this.#barrier.onReply(from, header.requestId);
      case "heads":
        return this.#sendContext([from], { kind: "headsReply" }, this.#replica.allHeads);
      case "headsReply":
        this.#noteSeenByPeer(delta);
        // The reply depends on the peer's heads. If this node has not seen them, the message stays
        // in the queue, and gap repair pulls the missing changes. It needs no other handling.
        return this.#enqueue(message, delta, () => {});
      case "rollCall":
        return this.#onRollCall(from, header);
      case "rollCallReply":
        // A relay also merges the changes first, so that the caller can pull them from it.
        return this.#enqueue(message, delta, () => this.#onRollCallReply(message, header));
      case "exchange":
        return this.#onExchange(message, header.requestId, header.liveHash);
      case "exchangeReply":
        return this.#enqueue(message, delta, () => this.#exchanges.onReply(from, header.requestId));
      case "digest":
      case "digestReply":
        if (header.digest === this.#replica.digest) return;
        this.antiEntropy.onPeerDigest(from, header.digest);
        if (header.kind === "digest") this.#sendDigest([from], "digestReply");
    }
  }

  /**
   * Runs a message handler once the replica has seen everything that `dependencies` requires, and
   * the journal's backlog is at most `diskBytesMax`.
   */
  #enqueue(
    { from, header, pages, isDownload }: ReplicationMessage,
    dependencies: Delta,
    run: Task["run"],
    diskBytesMax = DISK_BACKLOG_BYTES_MAX,
  ): void {
    const isReady = (): boolean =>
      this.#diskBytes <= diskBytesMax && this.#replica.canMerge(dependencies);
    // Count a downloaded message as empty. It can be larger than the queue's size limit, and would
    // otherwise be dropped after the whole transfer.
    const sizeBytes = isDownload ? 0 : sizeOf(pages);
    this.#queue.add({ from, dependencies, sizeBytes, isReady, run });
    this.#gapRepair.start();
    if (URGENT_KINDS.has(header.kind))
      this.#gapRepair.expedite({ from, dependencies }, this.#options.membership.excessDelayMs);
  }

  *#onPush(root: string, { delta, pages, isDownload }: ReplicationMessage): Generator<void, void> {
    yield* this.#merge(root, delta, pages);
    if (!isDownload && root !== this.#options.membership.self.id)
      this.#broadcaster.broadcast(root, pages);
  }

  #noteSeenByPeer(context: Delta): void {
    const seq = requiredContext(context).get(this.#replica.durable.writer) ?? 0;
    if (seq <= this.seenByPeerSeq) return;
    this.seenByPeerSeq = seq;
    this.#options.onSeenByPeer();
  }

  #onCheckpoint(message: ReplicationMessage, offset: number): void {
    const reply = (): void =>
      this.#channel.send([message.from], { kind: "checkpointReply", offset });
    // Reply only once the journal's backlog is low, so that a slow disk on this node slows down the
    // writer.
    this.#enqueue(message, message.delta, reply, HIGH_WATER_MARK_BYTES);
  }

  #onPull(from: string, requestId: number, request: Delta): void {
    this.commit();
    const hasData = this.#replica.durable.size > 0;
    // This node may have started as an empty mesh and only now be downloading data from a peer.
    // Report that it is still joining, so that the requester does not conclude that the mesh is
    // empty.
    const phase = !hasData && this.#channel.isDownloading ? "discovering" : this.initialSync.phase;
    const status = { phase, hasData, liveHash: this.#options.membership.liveHash };
    const delta = omitKept(this.#replica.deltaSince(requiredContext(request)), request);
    this.#channel.offer(from, { kind: "pullReply", requestId, status }, delta);
    this.#broadcaster.windowOf(from)?.onPull();
  }

  #onPullReply(message: ReplicationMessage, requestId: number, status: JoinStatus): void {
    // A reply omits the changes that the requester already had. Ignore a reply to a request
    // from before a restart, because this process may lack those changes.
    if (!this.#scheduler.requestIds.has(requestId)) return;
    const delta = this.#partial.complete(message.delta, this.#replica.context);
    if (!this.#replica.canMerge(durablePart(delta)))
      return this.#keep(delta.filter((section) => this.#replica.canMerge([section])));
    // The received pages can be journaled only if they hold the entire delta.
    const pages = delta === message.delta ? message.pages : undefined;
    const merge = this.#merge(message.from, delta, pages);
    this.#enqueue(message, [], () => this.#finishPull(merge, message.from, requestId, status));
  }

  /** Keeps the entries of a reply that cannot be merged, so that the next pull need not fetch them. */
  #keep(reply: Delta): void {
    this.#partial.add(reply);
    this.#keptAtMs = this.#options.environment.nowMs();
  }

  *#finishPull(
    merge: Generator<void, void>,
    from: string,
    requestId: number,
    status: JoinStatus,
  ): Generator<void, void> {
    yield* merge;
    // Send the local digest, so that the peer notices and pulls any data that this node wrote or
    // loaded from disk before it joined.
    if (!this.initialSync.hasJoined) this.#sendDigest([from], "digestReply");
    this.antiEntropy.resetBackoff();
    this.initialSync.onReply(from, status);
    this.#scheduler.onReply(requestId);
  }

  #onConfirm(from: string, requestId: number): void {
    const { membership } = this.#options;
    const reply = (): void => {
      // This node's copy is about to disappear, so tell the requester to rely on another peer. If
      // the node begins to leave only after this reply, its own drain covers the requester's data.
      if (membership.self.isLeaving) {
        membership.announceTo(from);
        return this.reportHoldings([from]);
      }
      this.holdsOthersData = true;
      this.#channel.send([from], { kind: "confirmReply", requestId });
    };
    if (this.journal === undefined) return reply();
    if (this.#confirmingCount === CONFIRMING_MAX) return;
    this.#confirmingCount += 1;
    // Do not reply after a disk error, so that the requester tries another peer.
    void this.journal
      .flush()
      .then(reply, () => {})
      .finally(() => (this.#confirmingCount -= 1));
  }

  #onWait({ from, delta }: ReplicationMessage, requestId: number): void {
    // A caller waits for these changes, and the requester may have no disk of its own.
    this.journal?.syncBatch();
    // This node ignores the requester's ephemeral entries until it lists the requester as alive.
    // The requester retries, so it is enough not to reply.
    if (this.#replica.hasApplied(delta))
      this.#channel.send([from], { kind: "waitReply", requestId });
  }

  #onExchange(message: ReplicationMessage, requestId: number, liveHash: number): void {
    const { environment, membership } = this.#options;
    const { from, delta } = message;
    const header = { kind: "exchangeReply", requestId } as const;
    // A node that is still syncing has completed no writes, and may be busy for a long time.
    if (!this.initialSync.isSynced) return this.#channel.send([from], header);
    // The member list tells the sender who has joined meanwhile, and whether it was declared dead.
    if (liveHash !== membership.liveHash) membership.syncWith(from);
    // The sender retries, so it is enough not to reply until it is listed as live.
    if (!this.#partners.livePeers.includes(from)) return;
    this.#enqueue(message, delta, () => {
      if (!this.#replica.hasApplied(delta)) return;
      this.#exchangedAtMs.set(from, environment.nowMs());
      this.commit();
      this.#sendContext([from], header, this.#replica.allHeads);
    });
  }

  #onRollCall(from: string, header: RollCallHeader): void {
    if (header.callee !== this.#options.membership.self.id) {
      if (from === header.caller) this.#channel.send([header.callee], header);
      return;
    }
    this.commit();
    const { context, heads } = this.#replica.durable;
    // There can be one head for every node, which would make up most of the traffic.
    const unseen = header.digest === context.digest ? new Map() : heads;
    this.#sendContext([from], { ...header, kind: "rollCallReply" }, unseen);
  }

  #onRollCallReply({ from, pages }: ReplicationMessage, header: RollCallHeader): void {
    const { caller, callee, requestId } = header;
    if (caller === this.#options.membership.self.id) this.#rollCalls.onReply(callee, requestId);
    else if (from === callee) this.#channel.send([caller], header, pages);
  }

  *#merge(origin: string, delta: Delta, pages?: readonly Page[]): Generator<void, void> {
    const durable = durablePart(delta);
    // Journal the delta first, because a listener may commit a write that depends on it.
    if (this.journal !== undefined && this.#replica.durable.isNew(durable)) {
      const records: Uint8Array[] = [];
      for (const record of recordsOf(delta, pages)) if (records.push(record) > 1) yield;
      this.journal.setProvisional(!this.initialSync.isSynced);
      this.journal.appendReceived(records, durable);
    }
    const { versions } = this.#replica.durable.context;
    const recordLag = this.#options.lag.start(origin, durable, versions);
    const steps = this.#replica.mergeInSteps(delta);
    while (!steps.next().done) {
      this.#options.onMerged(origin);
      yield;
    }
    recordLag();
    this.antiEntropy.onLocalDigest(this.#replica.digest);
    this.#options.onMerged(origin);
  }

  #sendContext(peers: readonly string[], header: Header, context: VersionVector): void {
    this.#channel.send(peers, header, encodeDelta(requirement(context)));
  }

  #sendDigest(peers: readonly string[], kind: "digest" | "digestReply"): void {
    this.#channel.send(peers, { kind, digest: this.#replica.digest });
  }

  #cleanUpPeriodically(): void {
    this.#options.environment.after(CLEANUP_INTERVAL_MS, () => {
      this.#channel.expire();
      // The download may hold the dependencies of the waiting messages.
      if (!this.#channel.isDownloading) this.#queue.expire();
      this.#dropTombstonesIfIdle();
      this.#trimPartial();
      this.#cleanUpPeriodically();
    });
  }

  #dropTombstonesIfIdle(): void {
    const { digest } = this.#replica;
    const nowMs = this.#options.environment.nowMs();
    if (digest !== this.#unchanged.digest) this.#unchanged = { digest, sinceMs: nowMs };
    else if (nowMs - this.#unchanged.sinceMs > TOMBSTONE_IDLE_MS) this.#replica.dropTombstones();
  }

  #trimPartial(): void {
    if (this.#partial.isEmpty || this.#channel.isDownloading) return;
    const idleMs = this.#options.environment.nowMs() - this.#keptAtMs;
    if (idleMs > PARTIAL_IDLE_MS) this.#partial.clear();
    else this.#partial.trim(this.#replica.context);
    if (this.#partial.isEmpty) this.initialSync.update();
  }
}

/** Returns the journal records for the durable part of a delta, reusing its pages if possible. */
function recordsOf(delta: Delta, pages: Iterable<Page> | undefined): Iterable<Uint8Array> {
  return pages && !delta.some(isEphemeral) ? toRecords(pages) : encodeRecords(durablePart(delta));
}

function carriesData({ kind }: Header): boolean {
  return kind === "push" || kind === "pullReply";
}
