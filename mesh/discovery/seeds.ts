/**
 * Contacts the seeds of a member or observer for as long as it runs. Repeating the attempts finds
 * seeds that start late, and joins parts of a mesh that formed independently.
 *
 * @module
 */
import { randomBelow } from "../../lib/random.ts";
import type { Rejection } from "../transport/datagrams/rejection.ts";
import type { Diagnostics } from "./diagnostics.ts";
import { Seed } from "./seed.ts";
import { afterRunning, type SeedContext, type SeedRecord } from "./seed_record.ts";
import { isRefusal, rejectionError, type SeedStatus } from "./seed_status.ts";

export const SEED_TIMEOUT_MS_DEFAULT = 5000;

/**
 * Length of the grace period as a fraction of the seed timeout. During the grace period, the
 * initial sync waits for every seed, even if it has already received data from another peer.
 */
const GRACE_FRACTION = 0.1;

/** How often to contact and check the seeds while the node is trying to join the mesh. */
const JOIN_INTERVAL_MS = 500;
/** How often to check the seeds, and to poll the missing ones, once the node has peers. */
const CHECK_INTERVAL_MS = 1000;
/** How often to contact the seeds once the node has peers. */
const REJOIN_INTERVAL_MS = 30_000;

/** Number of missing seeds that are polled, so that a long list of stale addresses stays cheap. */
const POLLED_RECORDS_MAX = 3;

/** Number of attempts of an urgent handshake. By default, they are all made within a second. */
const URGENT_ATTEMPTS = 4;

/** Number of seeds kept from earlier `add` calls, so that a changing list cannot pile up. */
const ADDED_SEEDS_MAX = 64;

/** Limit on remembered refusals, because the addresses behind a name can change without end. */
const REFUSALS_MAX = 256;

export class Seeds {
  #configured: ReadonlySet<string>;
  readonly #context: SeedContext;
  readonly #diagnostics: Diagnostics;
  readonly #seeds = new Map<string, Seed>();
  /** Why each address has refused this node, until it accepts the node. */
  readonly #refusals = new Map<string, string>();
  #contactedAtMs = 0;
  #isStarted = false;
  #isInGracePeriod = true;
  #hasTimedOut = false;

  /** @param addresses Addresses, or node IDs if the transport routes by ID. */
  constructor(addresses: readonly string[], context: SeedContext, diagnostics: Diagnostics) {
    this.#configured = new Set(addresses);
    this.#context = context;
    this.#diagnostics = diagnostics;
    for (const address of addresses) this.#seeds.set(address, new Seed(address, context));
  }

  get statuses(): SeedStatus[] {
    return [...this.#seeds.values()].map(({ status }) => status);
  }

  /** Whether to wait for silent seeds even if another peer has already supplied data. */
  get isInGracePeriod(): boolean {
    return this.#isInGracePeriod;
  }

  get hasTimedOut(): boolean {
    return this.#hasTimedOut;
  }

  /** Whether a seed that may be running has neither become a live member nor timed out. */
  get isPending(): boolean {
    return this.#seeds.values().some(({ isPending }) => isPending);
  }

  /** Addresses of the seeds that make {@linkcode isPending} true. */
  get pending(): string[] {
    return [...this.#seeds].filter(([, seed]) => seed.isPending).map(([address]) => address);
  }

  get isEmpty(): boolean {
    return this.#seeds.size === 0;
  }

  /** The addresses and names that have not answered, whether or not they have timed out. */
  get unanswered(): string[] {
    return [...this.#seeds.values()].flatMap(({ unanswered }) => unanswered);
  }

  /** Whether the seed timeout is over, or a seed has already been silent for unusually long. */
  get isOverdue(): boolean {
    return this.#hasTimedOut || this.#seeds.values().some(({ isOverdue }) => isOverdue);
  }

  /**
   * Why a seed has refused this node, if one has. The refusal still counts after the seed has gone
   * silent, because the seed may only be restarting.
   */
  get refusal(): string | undefined {
    for (const { address, isReached } of this.#records)
      if (isReached) this.#refusals.delete(address);
    return this.#refusals.values().next().value;
  }

  /** IDs of the seeds that are live members, excluding this node. */
  get liveIds(): string[] {
    return this.#records.flatMap(({ peerId }) => peerId ?? []);
  }

  /** Whether this node found itself among its seeds less than a seed timeout ago. */
  get isNewlyListed(): boolean {
    return this.#records.some(({ isSelf, hasTimedOut }) => isSelf && !hasTimedOut);
  }

  /** Starts contacting the seeds. @throws InvalidValueError if one can never be reached. */
  start(): void {
    const { transport, environment, timeoutMs } = this.#context;
    for (const address of this.#configured) transport.checkAddress?.(address);
    transport.onRejected?.((rejection) => this.onRejected(rejection));
    afterRunning(environment, timeoutMs * GRACE_FRACTION, () => {
      this.#isInGracePeriod = false;
      this.#context.onChange();
    });
    afterRunning(environment, timeoutMs, () => {
      this.#hasTimedOut = true;
      this.#context.onChange();
    });
    this.#isStarted = true;
    this.#contactedAtMs = environment.nowMs();
    for (const seed of this.#seeds.values()) seed.start();
    environment.after(JOIN_INTERVAL_MS, () => this.#tick(JOIN_INTERVAL_MS));
  }

  /**
   * Adds seeds, or starts over with those that are already known.
   *
   * @throws InvalidValueError if one can never be reached. No seed is added in that case.
   */
  add(addresses: readonly string[]): Seed[] {
    for (const address of addresses) this.#context.transport.checkAddress?.(address);
    const earlier = [...this.#seeds.keys()].filter((address) => !this.#configured.has(address));
    for (const address of earlier.slice(0, -ADDED_SEEDS_MAX)) this.#seeds.delete(address);
    return [...new Set(addresses)].map((address) => {
      const known = this.#seeds.get(address);
      if (known?.isPending) return known;
      const seed = new Seed(address, this.#context);
      this.#seeds.set(address, seed);
      seed.start();
      return seed;
    });
  }

  /**
   * Replaces the configured seeds. The caller must know that the omitted ones have exited, because
   * the node stops waiting for them and forgets their refusals.
   */
  replace(addresses: readonly string[]): void {
    const exited = [...this.#configured].filter((address) => !addresses.includes(address));
    this.#configured = new Set(addresses);
    for (const address of exited) {
      this.#seeds.delete(address);
      this.#refusals.delete(address);
    }
    for (const address of addresses.filter((each) => !this.#seeds.has(each))) {
      const seed = new Seed(address, this.#context);
      this.#seeds.set(address, seed);
      if (this.#isStarted) seed.start();
    }
    if (this.#isStarted && exited.length > 0) this.#context.onChange();
  }

  /** Resolves and contacts the seeds now, even if earlier attempts are waiting for a retry. */
  contactNow(): void {
    for (const seed of this.#seeds.values()) seed.resolveNow();
    this.#contact([], URGENT_ATTEMPTS);
  }

  /**
   * The seeds that went missing most recently, which get one handshake attempt at every check. A seed
   * that has no seeds of its own is ready but empty after a restart, until another node finds it.
   */
  get #polledRecords(): SeedRecord[] {
    // On a transport that routes by ID, the membership protocol pings the missing seeds.
    if (this.#context.transport.connect === undefined) return [];
    return this.#records
      .filter(({ isMissing }) => isMissing)
      .sort((a, b) => a.unreachedMs - b.unreachedMs)
      .slice(0, POLLED_RECORDS_MAX);
  }

  get #records(): SeedRecord[] {
    return [...this.#seeds.values()].flatMap(({ records }) => records);
  }

  /**
   * @param elapsedMs The scheduled interval. Using the measured time would report seeds as failed
   *   whenever the event loop had been blocked.
   */
  #tick(elapsedMs: number): void {
    const { after, nowMs } = this.#context.environment;
    const isAlone = this.#context.isAlone();
    const isJoining = isAlone || this.isPending || this.#context.isBlocked();
    const intervalMs = isJoining ? JOIN_INTERVAL_MS : CHECK_INTERVAL_MS;
    after(intervalMs, () => this.#tick(intervalMs));
    for (const seed of this.#seeds.values()) seed.tick(elapsedMs);
    if (isJoining) this.#contact();
    else {
      const polled = this.#polledRecords;
      for (const record of polled) record.connect(1);
      if (nowMs() - this.#contactedAtMs >= REJOIN_INTERVAL_MS) this.#contact(polled);
    }
    this.#diagnostics.onSeeds(this.statuses, isAlone);
    this.#context.onChange();
  }

  /** Starts a handshake, with retries, with every missing seed that is not `excluded`. */
  #contact(excluded: readonly SeedRecord[] = [], attemptsMax?: number): void {
    const { nowMs, random } = this.#context.environment;
    this.#contactedAtMs = nowMs();
    const reached = this.#records.filter(({ isReached }) => isReached);
    for (const record of this.#records)
      if (!record.isReached && !excluded.includes(record)) record.connect(attemptsMax);
    // Also contact one address that has already responded, because behind a load balancer it can
    // lead to a different node. Contacting only one keeps idle traffic independent of the number of
    // records.
    if (reached.length > 0) reached[randomBelow(random, reached.length)]!.connect();
  }

  /** Records a handshake that either side has refused. */
  onRejected(rejection: Rejection): void {
    const records = this.#records.filter(({ address }) => address === rejection.address);
    // An `identity` rejection comes from an attempt to reach a specific former member at this
    // address. It is not a problem with the seed, where any node may respond. The seed has probably
    // restarted under a new ID, so contact it without waiting for the failure detector.
    if (rejection.reason === "identity") for (const record of records) record.connect(1);
    if (records.length === 0 || rejection.reason === "identity")
      return this.#diagnostics.onRejected(rejection);
    const error = rejectionError(rejection);
    for (const record of records) record.onRejected(error);
    if (!isRefusal(rejection.reason) || this.#refusals.size >= REFUSALS_MAX) return;
    const isNew = !this.#refusals.has(rejection.address);
    this.#refusals.set(rejection.address, error.message);
    if (isNew) this.#context.onChange();
  }
}
