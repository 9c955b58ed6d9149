/**
 * Reports a node's events to its logger. Without a logger, only the problems that need an operator
 * are reported, as process warnings.
 *
 * @module
 */
import { isError } from "../../lib/errors.ts";
import type { Platform } from "../../lib/platform/platform.ts";
import type { Rejection } from "../transport/datagrams/rejection.ts";
import type { MeshLogger } from "../transport/mesh_transport.ts";
import { JoinError } from "../base/errors.ts";
import type { Member, MemberEventKind } from "../membership/member.ts";
import { describeFailure, rejectionError, type SeedError, type SeedStatus } from "./seed_status.ts";

/** Failures to hand data to the network. The mesh treats them as packet loss. */
export interface SendErrors {
  /** Number of failures since the node started. */
  readonly count: number;
  /** Message of the latest failure, such as `send ENETUNREACH 10.0.0.1:5001`. */
  readonly lastMessage?: string;
}

/** Minimum interval between two logs of a problem that can recur with every datagram. */
const REPEAT_INTERVAL_MS = 60_000;

/**
 * Maximum number of refused handshakes that are logged per window. Anyone who can reach the port
 * can cause them at any rate.
 */
const REJECTIONS_PER_WINDOW_MAX = 10;
const REJECTION_WINDOW_MS = 60_000;

/** Limit on process warnings over a node's lifetime. Later ones would add nothing new. */
const WARNINGS_MAX = 20;

/** Limit on the node IDs in one log entry. A crash loop can leave thousands on the roster. */
const LOGGED_IDS_MAX = 10;

/** Failures that also occur in a correct deployment, while a seed is not running. */
const OUTAGE_REASONS: ReadonlySet<SeedError["reason"]> = new Set(["timeout", "dns", "http"]);

export class Diagnostics {
  sendErrors: SendErrors = { count: 0 };
  /** Number of times that a new member was ignored because the member list was full. */
  ignoredMemberCount = 0;
  readonly #node: string;
  readonly #platform: Platform;
  readonly #logger: MeshLogger | undefined;
  readonly #warnings = new Set<string>();
  /** The latest message about each seed. */
  #seedMessages = new Map<string, string | undefined>();
  readonly #loggedAtMs = new Map<string, number>();
  #rejections = { endMs: -Infinity, messages: new Set<string>() };
  #hasHadPeers = false;
  /** The address of each member that has neither left nor failed. */
  readonly #liveAddresses = new Map<string, string>();

  constructor(node: string, platform: Platform, logger: MeshLogger | undefined) {
    this.#node = node;
    this.#platform = platform;
    this.#logger = logger;
  }

  /** Reports the seeds whose status has changed since the previous call. */
  onSeeds(seeds: readonly SeedStatus[], isAlone: boolean): void {
    this.#hasHadPeers ||= !isAlone;
    const previous = this.#seedMessages;
    this.#seedMessages = new Map();
    for (const seed of seeds) {
      const before = previous.get(seed.address);
      const message = describeSeed(seed);
      this.#seedMessages.set(seed.address, message ?? before);
      if (message !== undefined && message !== before) this.#reportSeed(seed, message);
    }
  }

  onRejected(rejection: Rejection): void {
    const nowMs = this.#platform.nowMs();
    if (nowMs >= this.#rejections.endMs)
      this.#rejections = { endMs: nowMs + REJECTION_WINDOW_MS, messages: new Set() };
    const { messages } = this.#rejections;
    const { reason, message } = rejectionError(rejection);
    if (messages.size >= REJECTIONS_PER_WINDOW_MAX || messages.has(message)) return;
    messages.add(message);
    // A node keeps trying to reach members that have stopped or been replaced, so these failures
    // are expected and need no warning.
    const isRoutine = reason === "identity" || OUTAGE_REASONS.has(reason);
    this.#log(isRoutine ? "info" : "warn", "handshake_rejected", rejection, message);
    // This node may have taken over the port of another project's node, or be meant to be its seed.
    if (reason === "cluster" && rejection.detail !== undefined) this.#warnOnce(message);
  }

  onMemberChange(kind: MemberEventKind, { id, address }: Member): void {
    this.#hasHadPeers = true;
    if (kind === "left" || kind === "failed") this.#liveAddresses.delete(id);
    else this.#liveAddresses.set(id, address);
    const level = kind === "failed" ? "warn" : "info";
    this.#log(level, "member_changed", { kind, member: id, address }, `member ${id} ${kind}`);
  }

  /** Reports a member that sends from `source` but does not respond at its advertised address. */
  onWrongAddress({ id, address }: Member, source: string): void {
    const message = `cannot reach member ${id} at its advertised address ${address}, although it sends from ${source}; set \`advertise\` on ${id} to an address that all nodes can reach`;
    this.#log("warn", "member_unreachable", { member: id, address, source }, message);
    this.#warnOnce(message);
  }

  /** Reports a live member that has stopped answering this node directly, or answers again. */
  onReachabilityChange({ id, address }: Member, isReachable: boolean): void {
    const fields = { kind: isReachable ? "reachable" : "unreachable", member: id, address };
    if (isReachable)
      return this.#log("info", "member_changed", fields, `member ${id} is reachable again`);
    const message = `member ${id} is unreachable: it does not answer this node${address && ` at ${address}`}, so messages to it are dropped and replicated() does not wait for it; if it is still running, check the firewall and routes between the two`;
    this.#log("warn", "member_changed", fields, message);
    this.#warnOnce(message, Error);
  }

  readonly onSendError = (error: unknown): void => {
    const lastMessage = isError(error) ? error.message : String(error);
    this.sendErrors = { count: this.sendErrors.count + 1, lastMessage };
    // HTTP requests also fail while a seed is starting and after a member has left. The logs of
    // seeds and members cover those cases.
    const isRoutine =
      isError(error) &&
      "url" in error &&
      !this.#liveAddresses.values().some((address) => address === error.url);
    if (!isRoutine && this.#isDue("send_failed"))
      this.#log("warn", "send_failed", this.sendErrors, `cannot send to a peer: ${lastMessage}`);
  };

  onMemberListFull({ id }: Member, size: number): void {
    this.ignoredMemberCount += 1;
    if (!this.#isDue("member_list_full")) return;
    const message = `cannot add members: the member list is full with ${size} live members; use fewer nodes or shorter IDs`;
    this.#log("error", "member_list_full", { member: id, size }, message);
    this.#warnOnce(message);
  }

  onTcpUnavailable(error: Error): void {
    const message = `cannot listen for TCP, so bulk replication uses only UDP: ${error.message}; choose another port or set \`tcp: false\``;
    this.#log("warn", "tcp_unavailable", { err: error }, message);
    if (this.#logger === undefined) this.#platform.warn(new Error(message, { cause: error }));
  }

  onClockJump(jumpMs: number): void {
    const message = `the wall clock jumped ahead by ${jumpMs} ms: the machine was suspended, or its clock was set`;
    this.#log("warn", "clock_jumped", { jumpMs }, message);
  }

  /** Reports that the node cannot join until another node starts or a setting is changed. */
  onJoinBlocked(isRefused: boolean, message: string): void {
    const event = isRefused ? "join_refused" : "join_blocked";
    if (!this.#isDue(event)) return;
    this.#log(isRefused ? "error" : "warn", event, {}, message);
    this.#warnOnce(message);
  }

  /** Reports that the node has stopped waiting for other nodes, because it has data on disk. */
  onJoinedFromDisk(silentSeeds: readonly string[]): void {
    const silent = silentSeeds.slice(0, LOGGED_IDS_MAX);
    const message = `joining with the data on disk, which may be stale, because ${silent.join(", ") || "some nodes"} did not answer; the data will be merged once they are reachable`;
    this.#log("warn", "joined_from_disk", { silent }, message);
    this.#warnOnce(message, Error);
  }

  /** Reports a `flush()` that is waiting for an unreachable peer. Many calls may wait at once. */
  onFlushStalled(): void {
    if (!this.#isDue("flush_stalled")) return;
    const message = "flush() is waiting: this node has no `dir`, and no peer is reachable";
    this.#log("warn", "flush_stalled", {}, message);
    this.#warnOnce(message);
  }

  /** Reports that expired values were evicted before every node had said whether it renewed them. */
  onExcessEvicted(heldBytesMax: number, absentIds: readonly string[]): void {
    if (!this.#isDue("held_values_evicted")) return;
    const message =
      "evicting expired values before all nodes have answered, because the held values have reached their size limit; a key that only an unreachable node has renewed may expire everywhere";
    this.#log(
      "warn",
      "held_values_evicted",
      { heldBytesMax, absent: absentIds.slice(0, LOGGED_IDS_MAX) },
      message,
    );
    this.#warnOnce(message, Error);
  }

  /** Reports a background error. `isHandled` is true if a listener also receives it. */
  onError(event: string, error: Error, isHandled: boolean): void {
    // pino serializes errors under the key `err`.
    this.#log("error", event, { err: error }, error.message);
    if (this.#logger === undefined && !isHandled) this.#platform.warn(error);
  }

  #reportSeed({ address, state, lastError }: SeedStatus, message: string): void {
    const reason = lastError?.reason;
    const isMisconfigured = reason !== undefined && !OUTAGE_REASONS.has(reason);
    const needsAttention = isMisconfigured || (state === "failed" && !this.#hasHadPeers);
    this.#log(
      needsAttention ? "warn" : "info",
      "seed_changed",
      { address, state, reason },
      message,
    );
    if (needsAttention) this.#warnOnce(message);
  }

  /** Returns whether to log a recurring event now, and if so, starts its next interval. */
  #isDue(event: string): boolean {
    const nowMs = this.#platform.nowMs();
    if (nowMs - (this.#loggedAtMs.get(event) ?? -Infinity) < REPEAT_INTERVAL_MS) return false;
    this.#loggedAtMs.set(event, nowMs);
    return true;
  }

  #log(level: keyof MeshLogger, event: string, fields: object, message: string): void {
    this.#logger?.[level]({ event, node: this.#node, ...fields }, message);
  }

  #warnOnce(message: string, type: new (message: string) => Error = JoinError): void {
    if (this.#logger !== undefined) return;
    if (this.#warnings.has(message) || this.#warnings.size >= WARNINGS_MAX) return;
    this.#warnings.add(message);
    this.#platform.warn(new type(message));
  }
}

/** Returns the log message for a seed, or `undefined` while the outcome is still open. */
function describeSeed(seed: SeedStatus): string | undefined {
  const { address, state, lastError } = seed;
  if (state === "failed") return describeFailure(seed);
  if (state === "self") return `seed ${address} leads only to this node`;
  if (state !== "connected") return undefined;
  return `connected to seed ${address}${lastError ? `, but ${lastError.message}` : ""}`;
}
