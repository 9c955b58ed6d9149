/**
 * Verifies the advertised address of a member whose datagrams come from a different address. If the
 * advertised address is wrong, the member appears healthy to its seeds, but other nodes cannot
 * connect to it. The member cannot test this itself, because many NATs do not loop traffic back to
 * its sender.
 *
 * If several live members advertise the same address, it also finds out which of them is there. The
 * others have usually crashed and been restarted under new IDs.
 *
 * @module
 */
import type { Environment } from "../../lib/environment.ts";
import type { NodeId } from "../../lib/ids.ts";
import { isLive, type Member, type MemberEventKind } from "../membership/member.ts";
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
  readonly members: () => readonly Member[];
  readonly onWrongAddress: (member: Member, source: string) => void;
  /** Called for a member at whose address another member has completed a handshake. */
  readonly onReplaced: (member: Member) => void;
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

  onMemberChange(kind: MemberEventKind, member: Member): void {
    if (!isLive(member)) this.#verifications.delete(member.id);
    else if (kind === "joined" && member.address !== "") this.#findOwner(member.address, 0);
  }

  #findOwner(address: string, attempts: number): void {
    const { transport, after, members, onReplaced } = this.#options;
    const claimants = members().filter((each) => each.address === address && isLive(each));
    if (claimants.length < 2 || attempts === ATTEMPTS_MAX) return;
    const cancel = after(ATTEMPT_INTERVAL_MS, () => this.#findOwner(address, attempts + 1));
    // The process that started last is the likely owner, and a handshake proves it.
    const newest = claimants.reduce((a, b) => (b.generation > a.generation ? b : a));
    const onConnected = (): void => {
      cancel();
      for (const each of claimants) if (each !== newest) onReplaced(each);
    };
    tryAdvertisedAddress(address, (at) =>
      transport.reconnect?.(newest.id as NodeId, at, onConnected),
    );
  }

  #schedule(verification: Verification): void {
    this.#options.after(ATTEMPT_INTERVAL_MS, () => {
      const isCurrent = this.#verifications.get(verification.peer.id) === verification;
      if (isCurrent && !verification.isVerified) this.#attempt(verification);
    });
  }

  #attempt(verification: Verification): void {
    const { transport, memberOf, onWrongAddress } = this.#options;
    const { id, address: source } = verification.peer;
    // The member record arrives after the handshake, and never if the peer is an observer.
    const member = memberOf(id);
    const isMember = member !== undefined && isLive(member);
    if (isMember && member.address === source) return;
    if (verification.attempts === ATTEMPTS_MAX) {
      if (member?.status === "alive") onWrongAddress(member, source);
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
