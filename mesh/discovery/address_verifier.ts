/**
 * Verifies the advertised address of a member whose datagrams come from a different address. If the
 * advertised address is wrong, the member appears healthy to its seeds, but other nodes cannot
 * connect to it. The member cannot test this itself, because many NATs do not loop traffic back to
 * its sender.
 *
 * @module
 */
import type { Environment } from "../../lib/environment.ts";
import { isLive, type Member } from "../membership/member.ts";
import {
  type MeshPeerInfo,
  type MeshTransport,
  tryAdvertisedAddress,
} from "../transport/mesh_transport.ts";

/** Enough attempts to rule out packet loss, while still reporting within five seconds. */
const ATTEMPTS_MAX = 12;
const ATTEMPT_INTERVAL_MS = 300;

export interface AddressVerifierOptions {
  readonly transport: MeshTransport;
  readonly after: Environment["after"];
  readonly memberOf: (id: string) => Member | undefined;
  readonly onUnreachable: (member: Member, source: string) => void;
}

interface Verification {
  readonly peer: MeshPeerInfo;
  attempts: number;
  isVerified: boolean;
}

export class AddressVerifier {
  readonly #options: AddressVerifierOptions;
  /** Running and finished verifications by member ID. Each generation is verified once. */
  readonly #verifications = new Map<string, Verification>();

  constructor(options: AddressVerifierOptions) {
    this.#options = options;
  }

  onHandshake(peer: MeshPeerInfo): void {
    const { transport } = this.#options;
    if (transport.reconnect === undefined || peer.id === transport.self) return;
    const known = this.#verifications.get(peer.id);
    if (known !== undefined && known.peer.generation === peer.generation) return;
    const verification = { peer, attempts: 0, isVerified: false };
    this.#verifications.set(peer.id, verification);
    this.#schedule(verification);
  }

  /** Discards the state of a member that has failed or left. */
  onMemberChange(member: Member): void {
    if (!isLive(member)) this.#verifications.delete(member.id);
  }

  #schedule(verification: Verification): void {
    this.#options.after(ATTEMPT_INTERVAL_MS, () => {
      const isCurrent = this.#verifications.get(verification.peer.id) === verification;
      if (isCurrent && !verification.isVerified) this.#attempt(verification);
    });
  }

  #attempt(verification: Verification): void {
    const { transport, memberOf, onUnreachable } = this.#options;
    const { id, address: source } = verification.peer;
    // The member record arrives after the handshake, and never if the peer is an observer.
    const member = memberOf(id);
    const isMember = member !== undefined && isLive(member);
    if (isMember && member.address === source) return;
    if (verification.attempts === ATTEMPTS_MAX) {
      if (member?.status === "alive") onUnreachable(member, source);
      else this.#verifications.delete(id);
      return;
    }
    verification.attempts += 1;
    this.#schedule(verification);
    if (!isMember) return;
    tryAdvertisedAddress(member.address, (address) =>
      transport.reconnect?.(id, address, () => (verification.isVerified = true)),
    );
  }
}
