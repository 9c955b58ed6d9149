/**
 * The replication protocol. Local changes are committed in batches and pushed down a broadcast
 * tree. A node that misses a push notices a missing dependency or a differing digest, and pulls the
 * difference from a peer. Membership only selects the recipients; it never affects durable data.
 *
 * @module
 */
import { type Delta, encodeDelta, requiredContext, requirement } from "../../crdt/dots/delta.ts";
import type { Cancel, Environment } from "../../engine/environment.ts";
import type { Journal } from "../../storage/journal_contract.ts";
import type { Membership } from "../membership.ts";
import type { Observers } from "../observers.ts";
import type { Seeds } from "../discovery/seeds.ts";
import { AntiEntropy } from "./anti_entropy.ts";
import { CausalQueue } from "./causal_queue.ts";
import { Channel } from "./channel.ts";
import { Confirmations } from "./confirmations.ts";
import type { Header, JoinStatus } from "./frame.ts";
import { InitialSync } from "./initial_sync.ts";
import type { LagMeter } from "./lag_meter.ts";
import { durablePart, type MeshReplica } from "./mesh_replica.ts";
import { Partners } from "./partners.ts";
import { encodeRecords, ReplicaJournal } from "./replica_journal.ts";
import { SyncScheduler } from "./sync_scheduler.ts";

/** How long local writes are batched before they are committed. */
const COMMIT_DELAY_MS = 5;

/** Larger commits (over about 1 MiB) are only announced, and peers pull them at their own pace. */
const PUSH_PAGES_MAX = 32;

/** Time allowed for a missing dependency to arrive before it is pulled. */
const GAP_DELAY_MS = 50;

/** Number of peers asked to confirm a flush. The first reply is enough. */
const CONFIRM_FANOUT = 2;

const CLEANUP_INTERVAL_MS = 2000;

/** Tombstones are dropped after this long without a change, when live peers no longer need them. */
const TOMBSTONE_IDLE_MS = 60_000;

export interface ReplicatorOptions {
  readonly environment: Environment;
  readonly replica: MeshReplica;
  readonly journal: Journal | undefined;
  readonly membership: Membership;
  readonly seeds: Seeds;
  readonly observers: Observers;
  readonly lag: LagMeter;
  readonly fanout: number;
  readonly syncIntervalMs: number;
  readonly send: (to: string, frame: Uint8Array, unreliable: boolean) => void;
  /** Returns whether the transport is applying backpressure to messages for `peer`. */
  readonly isCongested: (peer: string) => boolean;
  /** Called after entries from `origin` have been added or removed. */
  readonly onMerged: (origin: string) => void;
  readonly onJoined: () => void;
  readonly onDiskError: (error: Error) => void;
}

export class Replicator {
  readonly journal: ReplicaJournal | undefined;
  readonly initialSync: InitialSync;
  readonly antiEntropy: AntiEntropy;
  readonly #options: ReplicatorOptions;
  readonly #replica: MeshReplica;
  readonly #partners: Partners;
  readonly #channel: Channel;
  readonly #queue: CausalQueue;
  readonly #scheduler: SyncScheduler;
  readonly #confirmations: Confirmations;
  #cancelCommit: Cancel | undefined;

  constructor(options: ReplicatorOptions) {
    const { environment, replica, journal, membership, observers } = options;
    this.#options = options;
    this.#replica = replica;
    const partners = (this.#partners = new Partners(membership, options.fanout));
    this.#queue = new CausalQueue(environment);
    this.#channel = new Channel(membership.self.id, environment, {
      send: options.send,
      onSent: (message, to) => observers.sent(message, to, carriesData(message.header)),
      onMessage: (message, delta) => {
        observers.received(message, carriesData(message.header));
        this.#onMessage(message.from, message.header, delta);
      },
    });
    const isReceiving = (): boolean => this.#channel.isDownloading || this.#queue.isPaused;
    const scheduler = (this.#scheduler = new SyncScheduler(environment, {
      pull: (peer, requestId) => {
        const pages = encodeDelta(requirement(replica.context));
        this.#channel.send([peer], { kind: "pull", requestId }, pages);
      },
      isReceiving,
    }));
    this.initialSync = new InitialSync({ ...options, partners, scheduler, isReceiving });
    this.antiEntropy = new AntiEntropy(environment, scheduler, options.syncIntervalMs, () =>
      this.#sendDigest(partners.sample(1, environment.random), "digest"),
    );
    this.#confirmations = new Confirmations(environment, (requestId, target, isRetry) => {
      const peers = isRetry
        ? partners.sample(CONFIRM_FANOUT, environment.random)
        : partners.childrenFor(membership.self.id).slice(0, CONFIRM_FANOUT);
      this.#channel.send(peers, { kind: "confirm", requestId }, encodeDelta(requirement(target)));
    });
    this.journal =
      journal &&
      new ReplicaJournal(journal, environment, {
        isMerging: () => this.#queue.isBusy,
        entryCount: () => replica.durable.size,
        snapshot: () => this.snapshot(),
        onError: options.onDiskError,
      });
    this.#cleanUpPeriodically();
  }

  receive(frame: Uint8Array): void {
    this.#channel.receive(frame);
  }

  /** Schedules a commit. Call it after every local change. */
  commitSoon(): void {
    this.#cancelCommit ??= this.#options.environment.after(COMMIT_DELAY_MS, () => this.commit());
  }

  /** Appends the local changes to the journal and pushes them to peers. */
  commit(): void {
    this.#cancelCommit?.();
    this.#cancelCommit = undefined;
    const delta = this.#replica.commit();
    if (delta.length === 0) return;
    const durable = durablePart(delta);
    if (durable.length > 0) this.journal?.append(encodeRecords(durable));
    this.antiEntropy.onLocalDigest(this.#replica.digest);
    this.#push(this.#options.membership.self.id, delta);
  }

  /** Calls `onConfirmed` once a peer has stored everything that this node has seen so far. */
  confirm(onConfirmed: () => void): Cancel {
    this.commit();
    const { heads } = this.#replica;
    if (heads.size === 0) return this.#options.environment.after(0, onConfirmed);
    return this.#confirmations.request(heads, onConfirmed);
  }

  /** Returns the entire durable state. */
  snapshot(): Delta {
    this.#queue.finishCurrent();
    this.commit();
    return this.#replica.durable.deltaSince(new Map());
  }

  /** Merges another node's {@linkcode snapshot} before this node starts. */
  restore(snapshot: Delta): void {
    Array.from(this.#merge(this.#options.membership.self.id, snapshot));
  }

  /** Call it after member `id` has joined, failed, left or restarted. */
  onMemberChange(id: string, hasJustJoined: boolean): void {
    this.#partners.invalidate();
    if (!hasJustJoined) {
      this.#channel.suspect(id);
      this.#replica.dropOrphanedEntries();
    }
    this.antiEntropy.reset(this.#replica.digest);
    // Wait for the rest of the membership message, which may list more members.
    this.#options.environment.after(0, () => this.initialSync.update());
  }

  /** Commits the remaining local changes and discards unprocessed messages. */
  stop(): void {
    this.commit();
    this.#queue.clear();
  }

  #push(root: string, delta: Delta): void {
    const children = this.#partners.childrenFor(root);
    if (children.length === 0) return;
    const pages = encodeDelta(delta).take(PUSH_PAGES_MAX).toArray();
    const fits = pages.at(-1)!.isLast;
    // A congested peer also gets only an announcement, because its pull skips overwritten values.
    const { pushed, announced } = Object.groupBy(children, (peer) =>
      fits && !this.#options.isCongested(peer) ? "pushed" : "announced",
    );
    const header = { kind: "push", root } as const;
    if (pushed) this.#channel.send(pushed, header, pages);
    if (announced)
      this.#channel.send(announced, header, encodeDelta(requirement(this.#replica.heads)));
  }

  #onMessage(from: string, header: Header, delta: Delta): void {
    if (this.#replica.isForged(delta)) return;
    switch (header.kind) {
      case "push":
        return this.#enqueue(from, delta, () => this.#onPush(header.root, delta));
      case "pull":
        return this.#enqueue(from, [], () => this.#onPull(from, header.requestId, delta));
      case "pullReply":
        // A reply omits what the requester had, so it is valid only for the process that asked.
        if (!this.#scheduler.requestIds.has(header.requestId)) return;
        return this.#enqueue(from, durablePart(delta), () =>
          this.#onPullReply(from, header.requestId, header.status, delta),
        );
      case "confirm":
        return this.#enqueue(from, delta, () => this.#onConfirm(from, header.requestId));
      case "confirmReply":
        return this.#confirmations.onReply(header.requestId);
      case "digest":
      case "digestReply":
        if (header.digest === this.#replica.digest) return;
        this.antiEntropy.onPeerDigest(from, header.digest);
        if (header.kind === "digest") this.#sendDigest([from], "digestReply");
    }
  }

  /** Runs a message handler once the replica has seen everything that `dependencies` requires. */
  #enqueue(from: string, dependencies: Delta, run: () => Iterator<void, void> | void): void {
    this.#queue.add({ from, isReady: () => this.#replica.canMerge(dependencies), run });
    this.#repairGap();
  }

  #repairGap(): void {
    const task = this.#queue.oldest;
    if (task === undefined) return;
    this.#scheduler.schedule("gap", {
      delayMs: GAP_DELAY_MS,
      choosePeer: () => (this.#queue.has(task) && !task.isReady() ? task.from : undefined),
      onEnd: () => this.#repairGap(),
    });
  }

  *#onPush(root: string, delta: Delta): Generator<void, void> {
    yield* this.#merge(root, delta);
    if (root !== this.#options.membership.self.id) this.#push(root, delta);
  }

  #onPull(from: string, requestId: number, request: Delta): void {
    this.commit();
    const hasData = this.#replica.durable.size > 0;
    // A node that started an empty mesh may have found a peer with data since then.
    const phase = !hasData && this.#channel.isDownloading ? "discovering" : this.initialSync.phase;
    const status = { phase, hasData, roster: this.#options.membership.roster };
    const delta = this.#replica.deltaSince(requiredContext(request));
    this.#channel.offer(from, { kind: "pullReply", requestId, status }, delta);
  }

  *#onPullReply(
    from: string,
    requestId: number,
    status: JoinStatus,
    delta: Delta,
  ): Generator<void, void> {
    yield* this.#merge(from, delta);
    // Prompt the peer to pull whatever this node wrote or loaded before joining.
    if (this.initialSync.phase !== "joined") this.#sendDigest([from], "digestReply");
    this.initialSync.onReply(from, status);
    this.#scheduler.onReply(requestId);
  }

  #onConfirm(from: string, requestId: number): void {
    const reply = (): void => this.#channel.send([from], { kind: "confirmReply", requestId });
    // Do not reply after a disk error, so that the requester tries another peer.
    if (this.journal === undefined) reply();
    else this.journal.flush().then(reply, () => {});
  }

  *#merge(origin: string, delta: Delta): Generator<void, void> {
    const durable = durablePart(delta);
    // Journal the delta first, because a listener may commit a write that depends on it.
    if (this.journal !== undefined && this.#replica.durable.isNew(durable)) {
      const records: Uint8Array[] = [];
      for (const record of encodeRecords(durable)) if (records.push(record) > 1) yield;
      this.journal.append(records);
    }
    const recordLag = this.#options.lag.start(durable, this.#replica.durable.context.versions);
    const steps = this.#replica.mergeInSteps(delta);
    while (!steps.next().done) {
      this.#options.onMerged(origin);
      yield;
    }
    // The age of the data in the initial sync says nothing about the speed of replication.
    if (this.initialSync.phase === "joined") recordLag();
    this.antiEntropy.onLocalDigest(this.#replica.digest);
    this.#options.onMerged(origin);
  }

  #sendDigest(peers: readonly string[], kind: "digest" | "digestReply"): void {
    this.#channel.send(peers, { kind, digest: this.#replica.digest });
  }

  #cleanUpPeriodically(): void {
    this.#options.environment.after(CLEANUP_INTERVAL_MS, () => {
      this.#channel.expire();
      this.#queue.expire();
      if (this.antiEntropy.idleMs > TOMBSTONE_IDLE_MS) this.#replica.dropTombstones();
      this.#cleanUpPeriodically();
    });
  }
}

function carriesData({ kind }: Header): boolean {
  return kind === "push" || kind === "pullReply";
}
