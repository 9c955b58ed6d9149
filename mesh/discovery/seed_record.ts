/**
 * One DNS record of a seed: the node that responded there, or the reason why none has.
 *
 * @module
 */
import type { Cancel, Environment } from "../../lib/environment.ts";
import type { AddressRecord } from "../transport/datagrams/address_records.ts";
import { isLive, type Member } from "../membership/member.ts";
import type { MeshTransport } from "../transport/mesh_transport.ts";
import { type SeedError, timeoutError } from "./seed_status.ts";

/**
 * Time for which a seed must be unreachable before it is reported as failed. Nodes that are started
 * together normally find each other sooner.
 */
export const FAILURE_DELAY_MS = 3500;

/** Number of timers over which a timeout is spread; see {@linkcode afterRunning}. */
const TIMEOUT_STEPS = 10;

/**
 * Calls `action` once the process has been running for `delayMs`. A plain timer would fire right
 * after a pause, before the node has read any reply. A pause of any length counts as one short step.
 */
export function afterRunning({ after }: Environment, delayMs: number, action: () => void): Cancel {
  let cancel: Cancel;
  const step = (stepsLeft: number): void => {
    if (stepsLeft === 0) action();
    else cancel = after(delayMs / TIMEOUT_STEPS, () => step(stepsLeft - 1));
  };
  step(TIMEOUT_STEPS);
  return () => cancel();
}

/** The dependencies that all seeds of a node share. */
export interface SeedContext {
  readonly transport: MeshTransport;
  readonly environment: Environment;
  /** How long the initial sync waits for a name to resolve, and then for each record to respond. */
  readonly timeoutMs: number;
  memberOf(id: string): Member | undefined;
  /** Returns whether no other member is live. */
  isAlone(): boolean;
  /** Returns whether this node cannot join until another seed answers. */
  isBlocked(): boolean;
  /** Contacts a node on a transport that routes by ID. */
  contact(id: string): void;
  /** Called when a seed resolves, responds or times out, and at every periodic check. */
  onChange(): void;
}

export class SeedRecord {
  readonly address: string;
  readonly isIPv6: boolean;
  /** Monotonic time at which DNS last listed the record. */
  listedAtMs = 0;
  readonly #context: SeedContext;
  #id: string | undefined;
  /** The time of the latest handshake, and the responder's member record at that time. */
  #handshake: { readonly atMs: number; readonly member: Member | undefined } | undefined;
  #rejection: SeedError | undefined;
  /** Time since the record was added or last led to a live node. */
  #unreachedMs = 0;
  #hasTimedOut = false;
  #cancelTimeout: Cancel = () => {};
  /** Whether no process was listening when the record was added. */
  #isDown = false;

  constructor({ address, ip }: AddressRecord, context: SeedContext) {
    this.address = address;
    this.isIPv6 = ip.includes(":");
    this.#context = context;
    const { transport } = context;
    if (transport.connect === undefined) this.#id = address;
    // Behind NAT, a node may be unable to reach its own advertised address.
    else if (address === transport.address) this.#id = transport.self;
  }

  /** ID of the live peer at this address. */
  get peerId(): string | undefined {
    const member = this.#id === undefined ? undefined : this.#context.memberOf(this.#id);
    return member !== undefined && isLive(member) && !this.isSelf ? member.id : undefined;
  }

  get isSelf(): boolean {
    return this.#id === this.#context.transport.self;
  }

  get isReached(): boolean {
    return this.isSelf || this.peerId !== undefined;
  }

  /**
   * Whether no node is known to be at this address. One that has just completed a handshake gets time
   * to become a member, because on a slow link, further handshakes would displace its session.
   */
  get isMissing(): boolean {
    if (this.isReached) return false;
    const { environment, timeoutMs } = this.#context;
    if (this.#handshake === undefined) return true;
    const { atMs, member } = this.#handshake;
    return member !== this.#context.memberOf(this.#id!) || environment.nowMs() - atMs > timeoutMs;
  }

  get unreachedMs(): number {
    return this.#unreachedMs;
  }

  get hasTimedOut(): boolean {
    return this.#hasTimedOut;
  }

  /** Whether it is unknown what is at this address: it may be a node that holds the data. */
  get isUnanswered(): boolean {
    return !this.isReached && !this.#isDown;
  }

  /** Whether the initial sync must still wait for a response, even if another seed has joined. */
  get isPending(): boolean {
    return this.isUnanswered && !this.#hasTimedOut;
  }

  get hasFailed(): boolean {
    return !this.isReached && this.#unreachedMs >= FAILURE_DELAY_MS;
  }

  get error(): SeedError | undefined {
    if (this.isReached) return undefined;
    return this.#rejection ?? (this.hasFailed ? timeoutError(this.address) : undefined);
  }

  /** Makes the first attempt and starts the timeout. */
  start(): void {
    this.#startTimeout();
    this.connect();
    void this.#probe();
  }

  /** @param attemptsMax Limit on handshake attempts. Defaults to the transport's retry limit. */
  connect(attemptsMax?: number): void {
    const { transport } = this.#context;
    if (transport.connect === undefined) this.#context.contact(this.address);
    else transport.connect(this.address, this.#onConnected, attemptsMax);
  }

  onRejected(error: SeedError): void {
    this.#rejection = error;
  }

  tick(elapsedMs: number): void {
    this.#unreachedMs = this.isReached ? 0 : this.#unreachedMs + elapsedMs;
    if (this.isReached) this.#rejection = undefined;
  }

  #startTimeout(): void {
    this.#hasTimedOut = false;
    this.#cancelTimeout();
    this.#cancelTimeout = afterRunning(this.#context.environment, this.#context.timeoutMs, () => {
      this.#hasTimedOut = true;
      this.#context.onChange();
    });
  }

  readonly #onConnected = (id: string): void => {
    // If the machine has only now received this address, the other seeds could not respond so far.
    // Give them the full timeout before this node may start a new mesh.
    const isLate = !this.isSelf && this.#unreachedMs > 0;
    if (isLate && id === this.#context.transport.self) this.#startTimeout();
    if (id !== this.#id) this.#unreachedMs = 0;
    this.#id = id;
    this.#handshake = {
      atMs: this.#context.environment.nowMs(),
      member: this.#context.memberOf(id),
    };
    this.#isDown = false;
    this.#rejection = undefined;
    this.#context.onChange();
  };

  async #probe(): Promise<void> {
    this.#isDown = (await this.#context.transport.isListening?.(this.address)) === false;
    if (this.#isDown) this.#context.onChange();
  }
}
