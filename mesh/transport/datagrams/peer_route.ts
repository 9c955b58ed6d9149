/**
 * Chooses the address to which a peer's datagrams are sent. Source addresses are not authenticated:
 * an attacker can forward a genuine datagram from its own address. So, as in QUIC (RFC 9000,
 * section 9.3.3), a datagram from a new address triggers probes of the current one. The route
 * changes only if the current address stays silent.
 *
 * @module
 */
import type { Cancel, Environment } from "../../../lib/environment.ts";

/** Number of unanswered probes after which a route is abandoned. Several may simply be lost. */
const PROBES_MAX = 5;

const PROBE_INTERVAL_MS = 100;

export interface PeerRouteOptions {
  readonly environment: Environment;
  /** Sends a datagram that the peer must acknowledge. */
  readonly probe: () => void;
  /** Called after the route has changed, except by {@linkcode PeerRoute.reset}. */
  readonly onChange: () => void;
}

export class PeerRoute {
  /** The peer's address according to the application. It is trusted, but may be unreachable. */
  advertised: string | undefined;
  readonly #options: PeerRouteOptions;
  #address: string;
  /**
   * A new source address of the peer. It replaces the current address if the probes of the current
   * address go unanswered.
   */
  #candidate: string | undefined;
  #cancelTimer: Cancel | undefined;
  #probeCount = 0;

  constructor(address: string, options: PeerRouteOptions) {
    this.#address = address;
    this.#options = options;
  }

  get address(): string {
    return this.#address;
  }

  /** The addresses to try in a handshake. */
  get knownAddresses(): string[] {
    return this.advertised === undefined ? [this.#address] : [this.#address, this.advertised];
  }

  /** Sets the address without probing, when there is no working route to protect. */
  reset(address: string): void {
    this.#address = address;
    this.#candidate = undefined;
    this.#probeCount = 0;
  }

  /** Records the source of an authentic datagram that has not been received before. */
  onDatagram(source: string): void {
    if (source === this.#address) return this.reset(source);
    if (source === this.advertised) return this.#change(source);
    this.#candidate = source;
    if (this.#cancelTimer === undefined) this.#probe();
  }

  /**
   * Records the source of a duplicate datagram. If an attacker's copy arrived first, the duplicate
   * is the original, and it shows that the current address still works.
   */
  onDuplicate(source: string): void {
    if (source === this.#address) this.reset(source);
  }

  close(): void {
    this.#cancelTimer?.();
  }

  #probe(): void {
    this.#cancelTimer = undefined;
    if (this.#candidate === undefined) return;
    if (this.#probeCount >= PROBES_MAX) return this.#change(this.#candidate);
    this.#probeCount += 1;
    this.#cancelTimer = this.#options.environment.after(PROBE_INTERVAL_MS, () => this.#probe());
    this.#options.probe();
  }

  #change(address: string): void {
    this.reset(address);
    this.#options.onChange();
  }
}
