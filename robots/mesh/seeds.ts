/**
 * Contacts the configured seed peers and tracks which of them have responded.
 *
 * @module
 */
import type { Environment } from "../engine/environment.ts";
import { isLive } from "./member.ts";
import type { Membership } from "./membership.ts";
import { connectPeriodically, type MeshTransport } from "./mesh_transport.ts";

/** Length of the grace period as a fraction of the seed timeout. */
const GRACE_FRACTION = 0.1;

export class Seeds {
  readonly #membership: Membership;
  /** ID of the node behind each seed, or `undefined` until it has responded. */
  readonly #ids: Map<string, string | undefined>;
  /** Seeds at which no process was listening when this node started. */
  readonly #down = new Set<string>();
  #isInGracePeriod = true;
  #hasTimedOut = false;

  /** @param seeds Addresses, or node IDs if the transport routes by ID. */
  constructor(seeds: readonly string[], membership: Membership) {
    this.#ids = new Map(seeds.map((seed) => [seed, undefined]));
    this.#membership = membership;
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
    return (
      !this.#hasTimedOut &&
      !this.#ids.entries().every(([seed, id]) => this.#isLive(id) || this.#down.has(seed))
    );
  }

  /** IDs of the seeds that are live members, excluding this node. */
  get liveIds(): string[] {
    const { self } = this.#membership;
    return [...this.#ids.values()].filter((id): id is string => id !== self.id && this.#isLive(id));
  }

  /**
   * Whether this node may start a new mesh without reaching any peer. As in Cassandra, only a seed
   * may do so. Any other node keeps waiting, because a wrong address or key must not look like an
   * empty mesh.
   */
  get canStartAlone(): boolean {
    const isSeed = this.#ids.values().some((id) => id === this.#membership.self.id);
    return this.#hasTimedOut && (isSeed || this.#ids.size === 0);
  }

  /** Starts contacting the seeds. Calls `onChange` when one responds and when the timeout expires. */
  start(
    transport: MeshTransport,
    after: Environment["after"],
    timeoutMs: number,
    onChange: () => void,
  ): void {
    const seeds = [...this.#ids.keys()];
    after(timeoutMs * GRACE_FRACTION, () => {
      this.#isInGracePeriod = false;
      onChange();
    });
    after(timeoutMs, () => {
      this.#hasTimedOut = true;
      onChange();
    });
    if (transport.connect === undefined) {
      for (const id of seeds) this.#ids.set(id, id);
      const isAlone = (): boolean => this.#membership.size === 1;
      return connectPeriodically((id) => this.#membership.join([id]), seeds, isAlone, after);
    }
    const connect = (address: string): void =>
      transport.connect!(address, (id) => {
        this.#ids.set(address, id);
        onChange();
      });
    connectPeriodically(connect, seeds, () => this.isPending || this.#membership.size === 1, after);
    for (const seed of seeds) void this.#probe(transport, seed, onChange);
  }

  async #probe(transport: MeshTransport, seed: string, onDown: () => void): Promise<void> {
    if (transport.isListening === undefined || (await transport.isListening(seed))) return;
    this.#down.add(seed);
    onDown();
  }

  #isLive(id: string | undefined): boolean {
    const member = id === undefined ? undefined : this.#membership.memberOf(id);
    return member !== undefined && isLive(member);
  }
}
