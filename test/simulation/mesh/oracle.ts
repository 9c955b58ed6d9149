/**
 * Checks the promises that involve several nodes: those of `joined()`, `flush()`, `drain()`,
 * `replicated()`, `writable()` and `close()`. It sees only the public API and the fault plan.
 *
 * @module
 */
import { robotName } from "../../../lib/ids.ts";
import { mergeVersions, type VersionVector, versionOf } from "../../../lib/version_vector.ts";
import {
  type DrainResult,
  HandoffError,
  MergeRuleConflictError,
  MeshClosedError,
  NoPeerError,
  type ReplicatedResult,
} from "../../../mesh/mod.ts";
import { unreachablePeersOf } from "../deployment/links.ts";
import { seedIpsOf } from "../deployment/node_config.ts";
import type { LifecycleEvent, WorkloadContext } from "../deployment/workload.ts";
import type { MeshClient } from "./client.ts";
import { DiskErrorMonitor } from "./disk_errors.ts";
import { DurabilityLedger } from "./durability.ts";
import { ExpiringKey, EXPIRY_RULES } from "./expiry_model.ts";
import { findMissing, History } from "./history.ts";
import { checkJoin, type Join } from "./join_rule.ts";
import { KillSurvival } from "./kill_survival.ts";

/** The waiting methods that a node may call at any time. After `drain()`, it has to close. */
export const WAIT_METHODS = ["flush", "joined", "writable", "replicated"] as const;

type WaitMethod = (typeof WAIT_METHODS)[number] | "drain";

/** The documented default of `seedTimeoutMs`. */
export const SEED_TIMEOUT_MS = 5000;

/** The part of each pause that may count toward the seed timeout, which is measured in ten steps. */
const UNNOTICED_PAUSE_MS = SEED_TIMEOUT_MS / 10;

interface Wait {
  readonly client: MeshClient;
  readonly method: WaitMethod;
}

export class MeshOracle {
  readonly history = new History();
  readonly expiringKeys = EXPIRY_RULES.flatMap((rule) =>
    ["a", "ü/b"].map((key) => new ExpiringKey(rule, key)),
  );
  readonly #context: WorkloadContext<MeshClient>;
  readonly #ledger: DurabilityLedger;
  readonly #kills = new KillSurvival();
  /** The clients of all generations, including those that have exited. */
  readonly #clients: MeshClient[] = [];
  readonly #joined = new Set<MeshClient>();
  readonly #waits = new Set<Wait>();
  readonly #diskErrors = new Map<number, DiskErrorMonitor>();
  /** The transactions that their own writer has flushed. */
  readonly #flushed = new Map<string, number>();
  /** The start of each node's latest pause, and the total length of its completed pauses. */
  readonly #pausedAtMs = new Map<number, number>();
  readonly #pausedMs = new Map<number, number>();
  #hasHealed = false;
  /** The time at which the latest fault of a procedure ends. */
  faultEndMs = 0;

  constructor(context: WorkloadContext<MeshClient>) {
    this.#context = context;
    this.#ledger = new DurabilityLedger(
      (index) =>
        context.deployment.nodes[index]?.hasDir ??
        this.#clients.some((client) => client.node.index === index && hasDir(client)),
    );
  }

  hasJoined(client: MeshClient): boolean {
    return this.#joined.has(client);
  }

  /** The unsettled calls of all processes that still exist. */
  get pendingWaits(): Wait[] {
    return [...this.#waits].filter(({ client }) => !hasExited(client));
  }

  onEvent(event: LifecycleEvent): void {
    this.#ledger.onEvent(event);
    this.#kills.onEvent(event);
    this.#diskErrorsOf(event.node).onEvent(event);
    const { kind, node } = event;
    const nowMs = this.#context.cluster.nowMs();
    if (kind === "paused" || kind === "suspended") this.#pausedAtMs.set(node, nowMs);
    if (kind === "resumed") {
      const pauseMs = Math.max(0, nowMs - this.#pausedAtMs.get(node)! - UNNOTICED_PAUSE_MS);
      this.#pausedMs.set(node, (this.#pausedMs.get(node) ?? 0) + pauseMs);
    }
  }

  /** Checks what a new generation has loaded from disk, and starts watching it. */
  onOpen(client: MeshClient): void {
    const { index } = client.node;
    const missing = findMissing(client.observe(), this.#ledger.requiredOf([index]));
    if (missing) client.fail("flush_durability", `restarted without the flushed ${missing}`);
    if (hasDir(client)) {
      const written = this.#kills.onOpen(index, () => client.observe());
      const lost = findMissing(client.observe(), written);
      if (lost) client.fail("kill_durability", `restarted after a kill without ${lost}`);
      if (written.size > 0) this.#context.count("restarts after a kill");
    }
    client.checkReads();
    client.mesh.on("error", (error) => {
      if (error instanceof HandoffError && client.isClosing && !hasDir(client)) return;
      if (!(this.#hasHealed && error instanceof MergeRuleConflictError))
        this.#diskErrorsOf(index).check("event", error, client.fail);
    });
    this.#clients.push(client);
    void this.#watchJoin(client);
  }

  /** Checks that the survivors have all flushed transactions between them, once faults have ended. */
  onHealed(survivors: readonly MeshClient[]): void {
    this.#hasHealed = true;
    const promised = this.#ledger.requiredOf(survivors.map(({ node }) => node.index));
    // From here on, `causal_order` and `convergence` protect everything that any survivor holds.
    const held = survivors.map(({ markers }) => markers.read()).reduce(mergeVersions);
    const missing = findMissing(held, promised);
    if (missing) survivors[0]!.fail("flush_durability", `no node has the flushed ${missing}`);
    const { count } = this.#context;
    count("flushed", countCommon(this.#flushed, this.#flushed));
    count("flushed with a promised copy intact", countCommon(this.#flushed, promised));
    count("flushed with any copy intact", countCommon(this.#flushed, held));
  }

  /** Calls a waiting method and checks its outcome. Returns whether the call resolved. */
  async wait(client: MeshClient, method: WaitMethod, abortAfterMs?: number): Promise<boolean> {
    if (method === "replicated") return this.#waitForPeers(client, abortAfterMs);
    const target = client.observe();
    const peers = this.#trackPeers(client);
    // A peer that begins to leave later may have replied before it did.
    const leaving = new Set(peers().filter(({ mesh }) => mesh.status().isLeaving));
    const outcome = await this.#call({ client, method }, abortAfterMs);
    if (outcome === undefined) return false;
    if (method === "joined" || method === "writable" || target.size === 0) return true;
    const isLocal = method === "flush" && hasDir(client);
    const holders = isLocal
      ? [client]
      : peers().filter((peer) => !leaving.has(peer) && !findMissing(peer.markers.read(), target));
    if (method === "flush") this.#onFlushed(client, target, holders);
    else this.#onDrained(client, outcome.result as DrainResult, target, holders);
    return true;
  }

  /** Closes a node. With a directory, a successful close promises as much as a flush. */
  async close(client: MeshClient): Promise<void> {
    const seen = client.observe();
    const { index } = client.node;
    const peers = this.#trackPeers(client);
    let mustHandOver = hasStayingPeer(client) && !client.mesh.status().isLeaving;
    client.mesh.on("error", (error) => (mustHandOver &&= !(error instanceof HandoffError)));
    try {
      await client.close();
      if (hasDir(client)) this.#ledger.promise(seen, [index]);
      else if (mustHandOver) this.#checkHandoff(client, seen, peers());
    } catch (error) {
      if (error instanceof HandoffError && !hasDir(client)) this.#context.count("failed handoffs");
      else this.#diskErrorsOf(index).check("close", error, client.fail);
    }
  }

  #checkHandoff({ writer, fail }: MeshClient, seen: VersionVector, peers: MeshClient[]): void {
    const seq = versionOf(seen, writer);
    if (seq === 0) return;
    this.#context.count("handoffs on close");
    if (!peers.some(({ markers }) => versionOf(markers.read(), writer) >= seq))
      fail("close_handoff", `close() reported no loss, but no peer has transaction ${seq}`);
  }

  async #waitForPeers(client: MeshClient, abortAfterMs: number | undefined): Promise<boolean> {
    const target = client.observe();
    const peers = this.#trackPeers(client);
    const { livePeers } = client;
    const excused = new Set(unreachablePeersOf(client.mesh));
    const stop = client.mesh.on("peer", ({ kind, id }) => {
      if (kind === "failed" || kind === "left" || kind === "unreachable") excused.add(id);
    });
    const outcome = await this.#call({ client, method: "replicated" }, abortAfterMs);
    stop();
    if (outcome === undefined) return false;
    const { confirmed, unconfirmed } = outcome.result as ReplicatedResult;
    const fail = (message: string): void =>
      client.fail("read_your_writes", `replicated() ${message}`);
    const listed = [...confirmed, ...unconfirmed].sort().join();
    if (listed !== livePeers.sort().join())
      fail(`lists [${listed}], but the live peers were [${livePeers.join()}]`);
    for (const id of confirmed)
      if (!peers().some((peer) => peer.id === id && !findMissing(peer.markers.read(), target)))
        fail(`confirmed ${id}, which lacks the node's state`);
    for (const id of unconfirmed)
      if (!outcome.isAborted && !excused.has(id)) fail(`gave up on ${id}, which is reachable`);
    this.#context.count(unconfirmed.length > 0 ? "replicated in part" : "replicated to all");
    return true;
  }

  async #call(
    wait: Wait,
    abortAfterMs: number | undefined,
  ): Promise<{ result: unknown; isAborted: boolean } | undefined> {
    const { client, method } = wait;
    const controller = new AbortController();
    const { signal } = controller;
    const abort = (): void => {
      controller.abort("aborted by the client");
      this.#context.cluster.after(1, () => {
        if (this.#waits.has(wait)) client.fail("abort_signal", `${method}() ignored its signal`);
      });
    };
    const cancel =
      abortAfterMs === undefined
        ? undefined
        : client.node.process.platform.after(abortAfterMs, abort);
    this.#waits.add(wait);
    client.note(`calls ${method}()`);
    try {
      const result = await client.mesh[method](cancel && { signal });
      client.note(`completes ${method}()`);
      if (signal.aborted && method !== "replicated")
        client.fail("abort_signal", `${method}() resolved after it was aborted`);
      return { result, isAborted: signal.aborted };
    } catch (error) {
      if (!signal.aborted || method === "replicated") this.#checkRejection(wait, error);
      else if (error !== signal.reason)
        client.fail("abort_signal", `the aborted ${method}() rejected with ${String(error)}`);
      return undefined;
    } finally {
      cancel?.();
      this.#waits.delete(wait);
    }
  }

  #checkRejection({ client, method }: Wait, error: unknown): void {
    if (client.isClosing && error instanceof MeshClosedError) return;
    if (method !== "flush") throw error;
    if (error instanceof NoPeerError && !hasDir(client) && !hasStayingPeer(client)) return;
    this.#diskErrorsOf(client.node.index).check(
      client.isClosing ? "close" : "flush",
      error,
      client.fail,
    );
  }

  #onFlushed(
    { writer, fail }: MeshClient,
    target: VersionVector,
    holders: readonly MeshClient[],
  ): void {
    if (holders.length === 0)
      fail("flush_durability", "flush() resolved, but no staying peer has the node's state");
    if (versionOf(target, writer) > versionOf(this.#flushed, writer))
      this.#flushed.set(writer, versionOf(target, writer));
    this.#promise(target, holders);
  }

  #onDrained(
    client: MeshClient,
    { isHandedOff }: DrainResult,
    target: VersionVector,
    holders: readonly MeshClient[],
  ): void {
    this.#context.count(isHandedOff ? "drained to a peer" : "drained without a peer");
    if (!isHandedOff) {
      if (hasStayingPeer(client))
        client.fail("drain_handoff", "drain() gave up, although a live peer is staying");
    } else if (holders.length > 0) this.#promise(target, holders);
    else
      client.fail("drain_handoff", "drain() reported a handoff, but no staying peer has the state");
  }

  #promise(target: VersionVector, holders: readonly MeshClient[]): void {
    // A holder that has exited may have lost its copy while its confirmation was in flight.
    if (!holders.some(hasExited))
      this.#ledger.promise(
        target,
        holders.map(({ node }) => node.index),
      );
  }

  async #watchJoin(client: MeshClient): Promise<void> {
    const { cluster } = this.#context;
    const { index, options } = client.node;
    const ipOf = (node: number): string => cluster.host(robotName(node)).ip;
    const runningMs = (): number => cluster.nowMs() - (this.#pausedMs.get(index) ?? 0);
    const startedAtMs = runningMs();
    const hasDiskData = client.markers.size > 0;
    // Only a node with data on disk may give up on its seeds during the short fault of a procedure.
    const isNetworkHealthy = this.#hasHealed && !(hasDiskData && cluster.nowMs() < this.faultEndMs);
    const listedIps = seedIpsOf(cluster, options.peers);
    const peers = this.#trackPeers(client);
    const initial = new Map(peers().map((peer) => [peer, peer.observe()]));
    if (!(await this.wait(client, "joined"))) return;
    this.#joined.add(client);
    if (options.peers.length === 0) return;
    // DNS may have changed in the meantime.
    const seedIps = seedIpsOf(cluster, options.peers).filter((ip) => listedIps.includes(ip));
    const runningIps = [client, ...peers()].map(({ node }) => ipOf(node.index));
    const hasWaited = runningMs() - startedAtMs >= SEED_TIMEOUT_MS - 1;
    const join: Join = {
      seen: client.markers.read(),
      peers: peers().map((peer) => ({
        id: peer.id,
        initial: initial.get(peer) ?? new Map<string, number>(),
        hasJoined: this.#joined.has(peer) || isAnnouncing(peer),
        hasData: peer.markers.size > 0,
        isRunningSeed: seedIps.includes(ipOf(peer.node.index)) && !hasExited(peer),
      })),
      absentSeeds: seedIps.filter((ip) => !runningIps.includes(ip)),
      bootstrapExpect: options.bootstrapExpect,
      mayJoinFromDisk: hasDiskData && hasWaited,
      hasTimedOut: !isNetworkHealthy && hasWaited,
    };
    checkJoin(join, client.fail);
  }

  /** Returns a function that lists the other clients that have run at any time since this call. */
  #trackPeers(client: MeshClient): () => MeshClient[] {
    const excluded = new Set([client, ...this.#clients.filter(hasExited)]);
    return () => this.#clients.filter((other) => !excluded.has(other));
  }

  #diskErrorsOf(node: number): DiskErrorMonitor {
    const monitor =
      this.#diskErrors.get(node) ?? new DiskErrorMonitor(() => this.#context.cluster.nowMs());
    this.#diskErrors.set(node, monitor);
    return monitor;
  }
}

function hasExited({ node }: MeshClient): boolean {
  return node.process.hasExited;
}

/** Returns whether a node counts as joined for its peers, and only waits for their confirmations. */
function isAnnouncing({ mesh }: MeshClient): boolean {
  const { join } = mesh.status();
  return join.state === "waiting" && join.reason === "announcing";
}

function hasStayingPeer({ mesh, livePeers }: MeshClient): boolean {
  return mesh.peers.some(({ id, isLeaving }) => !isLeaving && livePeers.includes(id));
}

function hasDir({ node }: MeshClient): boolean {
  return node.options.dir !== undefined;
}

/** Returns the number of transactions that both vectors include. */
function countCommon(a: VersionVector, b: VersionVector): number {
  return a.entries().reduce((sum, [writer, seq]) => sum + Math.min(seq, versionOf(b, writer)), 0);
}
