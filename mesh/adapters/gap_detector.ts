/**
 * Finds out whether a Socket.IO server has missed a message from another one.
 *
 * Each server counts the messages that it sends, and each message carries that count, so the next
 * message reveals a gap. In case none follows, the counts are also recorded in a replicated map, which
 * outlives the sender and reaches a server through any member.
 *
 * Messages from before a client connected are of no use to it. A server that has no clients, because
 * it is new or has just closed their connections, therefore asks the others for the current counts
 * before it admits any.
 *
 * @module
 */
import { clearInterval, clearTimeout, setInterval, setTimeout } from "node:timers";
import type { Mesh, MeshMap, ReplicatedResult } from "../mod.ts";

/** Interval at which counts are recorded and compared. It limits a busy server to one write per second. */
const TICK_MS = 1000;

/**
 * How long a recorded message may be late. The mesh waits as long for a retransmission. Ticks are
 * counted instead of time, which a pause would use up.
 */
const GRACE_TICKS_MIN = 5;

/** The grace period doubles up to this limit while a link stays broken, so that clients reconnect less often. */
const GRACE_TICKS_MAX = 60;

/** How long clients are kept waiting for a server that does not answer. */
const ADMISSION_TIMEOUT_MS = 1000;

/** Time between two ticks from which the other servers may have declared this one dead. */
const PAUSE_MS_MIN = 4000;

/** How long a server that was paused waits for the others, which may have to reconnect to it first. */
const RESUME_TIMEOUT_MS = 5000;

/**
 * When a server that was paused also asks through replication, because its poll or the reply may be
 * queued behind an upload. A server that is running by then has recorded its count from the pause.
 */
const CONFIRMATION_DELAY_MS = 3000;

/** How long a count is kept after its last change, and so the longest partition that it outlasts. */
const RECORD_TTL_MS = 86_400_000;

export interface GapDetectorOptions {
  /** Name of the map of counts, and of the topic on which servers ask each other for them. */
  readonly name: string;
  /** This server's ID. */
  readonly id: string;
  /** Returns the IDs of the other servers that are live. */
  otherServers(): string[];
  /** Returns the ID of the member on which a server runs. */
  memberOf(server: string): string;
  /** Called before this server sends its count to a member, so that all it has counted goes first. */
  beforeReply(member: string): void;
  /** Called when this server may have missed messages, before it handles any later one of their sender. */
  onGap(cause: { readonly server: string } | "closed"): void;
  onError(error: Error): void;
}

/** This server's knowledge of the messages that one server has sent. */
interface Sender {
  /** Number of messages that this server has received or given up on. */
  count: number;
  /** The highest count that the replicated map has held. */
  recordedCount: number;
  lateTicks: number;
  graceTicks: number;
  /** Number of ticks for which the server has been gone and its recorded count has not changed. */
  goneTicks: number;
}

/** A request for the current counts, or a reply if it has `counts`. */
type Poll = {
  readonly server: string;
  /** The requester's ID and a serial number. */
  readonly pollId: string;
  readonly counts?: Record<string, number>;
};

export class GapDetector {
  /** Resolves once this server may admit clients. It is replaced after each gap. */
  ready: Promise<void>;
  readonly #mesh: Mesh;
  readonly #options: GapDetectorOptions;
  readonly #records: MeshMap<number>;
  /** Keyed by server ID. It includes this server. */
  readonly #senders = new Map<string, Sender>();
  /** The function that handles the replies to each poll in progress. */
  readonly #polls = new Map<string, (reply: Poll) => void>();
  readonly #cancels: (() => void)[];
  #pollCount = 0;
  #isReady = false;
  #isClosed = false;
  #lastTick: { readonly atMs: number; readonly servers: readonly string[] };

  constructor(mesh: Mesh, options: GapDetectorOptions) {
    this.#mesh = mesh;
    this.#options = options;
    this.#records = mesh.map(options.name);
    this.#lastTick = { atMs: performance.now(), servers: options.otherServers() };
    this.#cancels = [
      mesh.subscribe<Poll>(options.name, ({ from, value }) => this.#onPoll(from, value)),
      this.#records.onSiblingsChange((server) => this.#readRecord(server)),
    ];
    const timer = setInterval(() => this.#tick(), TICK_MS).unref();
    this.#cancels.push(() => clearInterval(timer));
    for (const [server] of this.#records.entries()) this.#readRecord(server);
    this.ready = this.#skipEarlierMessages();
  }

  /** Number of messages that this server has sent. */
  get sentCount(): number {
    return this.#senderOf(this.#options.id).count;
  }

  set sentCount(count: number) {
    this.#senderOf(this.#options.id).count = count;
  }

  /** Call it before handling a message, with the sender's counts before and after that message. */
  onMessage(server: string, countBefore: number, countAfter: number): void {
    this.#skipTo(server, countBefore);
    const sender = this.#senderOf(server);
    sender.count = Math.max(sender.count, countAfter);
    sender.lateTicks = 0;
    sender.graceTicks = GRACE_TICKS_MIN;
  }

  close(): void {
    this.#isClosed = true;
    for (const cancel of this.#cancels.splice(0)) cancel();
    if (this.#mesh.isClosed) return;
    for (const [server, sender] of this.#senders) this.#writeRecord(server, sender);
  }

  #tick(): void {
    if (this.#mesh.isClosed) {
      this.close();
      return this.#options.onGap("closed");
    }
    const { atMs, servers: previousServers } = this.#lastTick;
    const servers = this.#options.otherServers();
    this.#lastTick = { atMs: performance.now(), servers };
    if (this.#lastTick.atMs - atMs >= PAUSE_MS_MIN) void this.#checkAfterPause(previousServers);
    for (const [server, sender] of this.#senders) {
      const isSelf = server === this.#options.id;
      const isGone = !isSelf && !servers.includes(server);
      // A server that has crashed could not record its last messages, so their recipients do.
      if (isSelf || isGone) this.#writeRecord(server, sender);
      sender.lateTicks = sender.recordedCount > sender.count ? sender.lateTicks + 1 : 0;
      if (sender.lateTicks > sender.graceTicks) {
        sender.graceTicks = Math.min(2 * sender.graceTicks, GRACE_TICKS_MAX);
        this.#skipTo(server, sender.recordedCount);
      }
      sender.goneTicks = isGone ? sender.goneTicks + 1 : 0;
      // The margin ensures that the record has expired everywhere.
      if (sender.goneTicks * TICK_MS > 2 * RECORD_TTL_MS) this.#senders.delete(server);
    }
  }

  /** Gives up on the messages of a server up to `count`, unless all of them have arrived. */
  #skipTo(server: string, count: number): void {
    const sender = this.#senderOf(server);
    if (count <= sender.count) return;
    sender.count = count;
    sender.lateTicks = 0;
    this.#reportGap(server);
  }

  #reportGap(server: string): void {
    if (this.#isClosed) return;
    if (this.#isReady) this.ready = this.#skipEarlierMessages();
    this.#options.onGap({ server });
  }

  /** Gives up on all messages so far, so that their loss does not disconnect the next clients. */
  async #skipEarlierMessages(): Promise<void> {
    this.#isReady = false;
    const skip = (counts: Record<string, number>): void => {
      for (const [server, count] of Object.entries(counts)) this.#skipTo(server, count);
    };
    await this.#poll(this.#options.otherServers(), ADMISSION_TIMEOUT_MS, skip);
    for (const [server, { recordedCount }] of this.#senders) this.#skipTo(server, recordedCount);
    this.#isReady = true;
  }

  /** A server that ended during the pause may have left its count with no member that is still live. */
  async #checkAfterPause(servers: readonly string[]): Promise<void> {
    const controller = new AbortController();
    let confirmation: Promise<ReplicatedResult | undefined> | undefined;
    const timer = setTimeout(() => {
      // It rejects only if the mesh is closed, which the next tick reports.
      confirmation = this.#mesh.replicated({ signal: controller.signal }).catch(() => undefined);
    }, CONFIRMATION_DELAY_MS).unref();
    const silent = await this.#poll(servers, RESUME_TIMEOUT_MS);
    clearTimeout(timer);
    controller.abort();
    const confirmed = (await confirmation)?.confirmed ?? [];
    const running = this.#options
      .otherServers()
      .filter((server) => confirmed.includes(this.#options.memberOf(server)));
    const missing = silent.find((server) => !running.includes(server));
    if (missing !== undefined) this.#reportGap(missing);
  }

  /** Asks for the current counts, and returns those of `servers` that did not reply in time. */
  async #poll(
    servers: readonly string[],
    timeoutMs: number,
    onCounts?: (counts: Record<string, number>) => void,
  ): Promise<string[]> {
    const silent = new Set(servers);
    if (silent.size === 0 || this.#mesh.isClosed) return [...silent];
    const { id, name } = this.#options;
    const pollId = `${id} ${++this.#pollCount}`;
    let timer: NodeJS.Timeout | undefined;
    await new Promise<void>((resolve) => {
      timer = setTimeout(resolve, timeoutMs).unref();
      this.#polls.set(pollId, ({ server, counts }) => {
        onCounts?.(counts!);
        if (silent.delete(server) && silent.size === 0) resolve();
      });
      this.#mesh.publish(name, { server: id, pollId });
    });
    clearTimeout(timer);
    this.#polls.delete(pollId);
    return [...silent];
  }

  #onPoll(member: string, poll: Poll): void {
    const { id, name } = this.#options;
    const { server, pollId, counts } = poll;
    if (server === id || this.#mesh.isClosed) return;
    if (counts === undefined) {
      this.#options.beforeReply(member);
      return void this.#mesh.send(member, name, { server: id, pollId, counts: this.#counts() });
    }
    // The reply follows its sender's messages, so any that it counts should have arrived.
    const count = counts[server] ?? 0;
    this.onMessage(server, count, count);
    this.#polls.get(pollId)?.(poll);
  }

  /** Returns the counts that the replicated map may lack, including those of servers that cannot reply. */
  #counts(): Record<string, number> {
    const live = new Set([this.#options.id, ...this.#options.otherServers()]);
    const counts: Record<string, number> = {};
    for (const [server, { count, recordedCount }] of this.#senders)
      if (live.has(server) || count > recordedCount) counts[server] = count;
    return counts;
  }

  #readRecord(server: string): void {
    for (const { value } of this.#records.siblings(server)) {
      const sender = this.#senderOf(server);
      sender.recordedCount = Math.max(sender.recordedCount, value);
      sender.goneTicks = 0;
    }
  }

  #writeRecord(server: string, { count, recordedCount }: Sender): void {
    if (count <= recordedCount) return;
    try {
      this.#records.set(server, count, { ttlMs: RECORD_TTL_MS });
    } catch (cause) {
      const reason = `cannot record a count of Socket.IO messages: ${(cause as Error).message}`;
      this.#options.onError(new Error(reason, { cause }));
    }
  }

  #senderOf(server: string): Sender {
    const sender = this.#senders.get(server) ?? {
      count: 0,
      recordedCount: 0,
      lateTicks: 0,
      graceTicks: GRACE_TICKS_MIN,
      goneTicks: 0,
    };
    this.#senders.set(server, sender);
    return sender;
  }
}
