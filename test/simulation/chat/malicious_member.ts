/**
 * A simulated member that holds the cluster key and attacks the other participants' events. It
 * never relays or acknowledges an event.
 *
 * @module
 */
import { generationName } from "../../../lib/generation_name.ts";
import type { Platform } from "../../../lib/platform/platform.ts";
import { Mesh } from "../../../mesh/mod.ts";
import { type ChatEvent, eventKey, type Joined } from "../../../apps/chat/core/event.ts";
import { encodeEntry, HASH_BYTES } from "../../../apps/chat/core/event_set.ts";
import { Identity } from "../../../apps/chat/core/identity.ts";
import { encodeRecord } from "../../../apps/chat/core/record.ts";
import { ChatChannel } from "../../../apps/chat/replication/channel.ts";
import type { OpenTransport } from "../../../apps/chat/transports.ts";

export const ATTACKS = [
  "delete",
  "overwrite",
  "preempt",
  "claimHash",
  "duplicate",
  "claimName",
  "equivocate",
] as const;

export type Attack = (typeof ATTACKS)[number];

export class MaliciousMember {
  readonly channel: ChatChannel;
  readonly #identity: Identity;
  #generation = 0;

  private constructor(channel: ChatChannel, identity: Identity) {
    this.channel = channel;
    this.#identity = identity;
    // Claim to have the same events as any peer that asks.
    channel.onFrame = ({ kind, from, parts }) => {
      if (kind === "open") channel.send(from, "equal", parts);
    };
  }

  static async open(open: OpenTransport, platform: Platform): Promise<MaliciousMember> {
    const identity = Identity.create(platform.randomBytes);
    const { id } = identity;
    const { transport, peers } = await open(id, generationName({ id, generation: 0 }));
    const mesh = await Mesh.open({ id, platform, transport, peers });
    return new MaliciousMember(new ChatChannel(mesh), identity);
  }

  get id(): string {
    return this.#identity.id;
  }

  /** Attacks `target`, an event of another participant, at every reachable member. */
  attack(attack: Attack, target: ChatEvent): void {
    if (attack === "delete") return this.#deleteFromMesh(target);
    const entries = this.#forge(attack, target);
    for (const [i, peer] of this.channel.peers.entries())
      this.channel.send(peer, "push", [entries[i % entries.length]!]);
  }

  /** Returns a correctly signed, backdated join under a new author name. */
  signJoin(name: string): Joined {
    const author = generationName({ id: this.id, generation: ++this.#generation });
    const header = { author, seq: 1, seen: {}, orderMs: 1, wallMs: 1, signature: "" };
    return this.#identity.sign({ kind: "joined", ...header, name });
  }

  #deleteFromMesh(target: ChatEvent): void {
    const map = this.channel.mesh.map("chat");
    map.set(eventKey(target), "deleted");
    map.delete(eventKey(target));
  }

  /** Returns the forged entries. If there are several, different peers receive different ones. */
  #forge(attack: Exclude<Attack, "delete">, target: ChatEvent): Uint8Array[] {
    const altered = { ...target, kind: "message", text: "forged" } as const;
    const join = this.signJoin("name" in target ? target.name : "mallory");
    const forgeries = {
      overwrite: () => [altered, this.#identity.sign(altered)].map(encodeEntry),
      preempt: () => [encodeEntry({ ...altered, seq: target.seq + 1 })],
      claimHash: () => [
        Buffer.concat([encodeRecord(join), encodeEntry(target).subarray(-HASH_BYTES)]),
      ],
      duplicate: () => [encodeEntry({ ...target, signature: `${target.signature}==` })],
      claimName: () => [encodeEntry(join)],
      equivocate: () => [join, this.#identity.sign({ ...join, name: "eve" })].map(encodeEntry),
    };
    return forgeries[attack]();
  }
}
