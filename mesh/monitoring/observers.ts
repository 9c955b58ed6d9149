/**
 * Streams a member's events and metrics to subscribed observers. Observers are not members and must
 * keep renewing their subscriptions.
 *
 * @module
 */
import { ByteReader } from "../../lib/bytes.ts";
import { isNodeId, messageId, type Origin, type NodeId } from "../../lib/ids.ts";
import { EventBuffer, type EventKind, type Occurrence } from "../../lib/events.ts";
import type { Member } from "../membership/member.ts";
import type { MemberEventKind } from "../membership/membership.ts";
import type { MeshMetrics } from "./metrics.ts";
import { groupVersions } from "./node_sample.ts";
import type { MeshReplica } from "../replication/mesh_replica.ts";
import { encodeReport } from "./report.ts";
import { ROSTER_PREFIX } from "../expiry/roll_call.ts";
import { labelOf } from "../base/values.ts";

/** A subscription expires unless it is renewed within this time. */
export const OBSERVER_LEASE_MS = 15_000;

/** How long to batch events before sending them to observers. */
const REPORT_DELAY_MS = 100;

const SAMPLE_INTERVAL_MS = 1000;

const OBSERVERS_MAX = 16;

/** Maximum number of key names reported per batch of changes. */
const REPORTED_KEYS_MAX = 16;

/** Reported key names are truncated to this length. */
const LABEL_LENGTH_MAX = 64;

/** The interface to the member being observed. */
export interface ObservedMember {
  readonly self: Pick<Origin, "generation"> & { readonly id: NodeId };
  /** Returns the time on the mesh's shared clock. */
  readonly nowMs: () => number;
  readonly after: (delayMs: number, action: () => void) => void;
  readonly members: () => readonly Member[];
  readonly state: () => Pick<MeshReplica, "digest" | "context">;
  readonly entryCount: () => number;
  readonly metrics: () => MeshMetrics;
  /**
   * Called when an observer subscribes or renews its subscription. Observers are never members,
   * even if listed as seed peers.
   */
  readonly onSubscribe: (id: string) => void;
  readonly send: (to: string, report: Uint8Array, unreliable?: boolean) => void;
}

export class Observers {
  readonly #observed: ObservedMember;
  readonly #events: EventBuffer;
  readonly #startedAtMs: number;
  /** Time at which each observer's subscription expires. */
  readonly #expiresAtMs = new Map<string, number>();
  #isReporting = false;
  #isSampling = false;
  /** Whether the next report must include the member list. */
  #membersChanged = false;

  constructor(observed: ObservedMember) {
    this.#observed = observed;
    this.#events = new EventBuffer(observed.self.id, observed.self.generation, "");
    this.#startedAtMs = observed.nowMs();
  }

  get ids(): readonly string[] {
    const nowMs = this.#observed.nowMs();
    for (const [id, expiresAtMs] of this.#expiresAtMs)
      if (expiresAtMs < nowMs) this.#expiresAtMs.delete(id);
    return [...this.#expiresAtMs.keys()];
  }

  /** Handles a subscription request and responds with the member list. */
  receive(request: Uint8Array): void {
    const { nowMs, members, onSubscribe, send } = this.#observed;
    const reader = new ByteReader(request);
    const id = reader.text();
    if (!reader.end || !isNodeId(id)) return;
    onSubscribe(id);
    const isNew = !this.ids.includes(id);
    // Respond even if no subscription is free, because `hearsay mesh members` needs only this list.
    send(id, encodeReport({ nowMs: nowMs(), members: members(), events: [] }));
    if (isNew && this.#expiresAtMs.size >= OBSERVERS_MAX) return;
    this.#expiresAtMs.set(id, nowMs() + OBSERVER_LEASE_MS);
    if (isNew) this.#add("started", { alone: true, fields: this.#state() }, this.#startedAtMs);
    if (!this.#isSampling) this.#sampleWhileObserved();
  }

  /** @param payload Whether the message carries data, rather than a request or a digest. */
  sent(message: Origin, to: string, payload: boolean): void {
    if (this.#expiresAtMs.size > 0)
      this.#add("sent", { messageId: messageId(message), payload, peer: to as NodeId });
  }

  received(message: Origin, payload: boolean): void {
    if (this.#expiresAtMs.size > 0)
      this.#add("received", { messageId: messageId(message), payload, peer: message.from });
  }

  /** Records that the node `origin`, which may be this one, has changed some keys. */
  changed(stored: readonly { readonly key: string }[], origin: string): void {
    if (this.#expiresAtMs.size === 0) return;
    const changes = stored.filter(({ key }) => !key.startsWith(ROSTER_PREFIX));
    if (changes.length === 0) return;
    const peer = origin === this.#observed.self.id ? undefined : (origin as NodeId);
    const kind = peer === undefined ? "wrote" : "merged";
    const reported = changes.slice(0, REPORTED_KEYS_MAX);
    for (const { key } of reported) {
      const label = labelOf(key).slice(0, LABEL_LENGTH_MAX);
      this.#add(kind, { key: label, ...(peer !== undefined && { peer }) });
    }
    this.#add(kind, { count: changes.length - reported.length, fields: this.#state() });
  }

  memberChanged(kind: MemberEventKind, { id }: Member): void {
    if (this.#expiresAtMs.size === 0) return;
    this.#membersChanged = true;
    this.#add(kind, { peer: id as NodeId });
  }

  #add(kind: EventKind, occurrence: Occurrence, atMs: number = this.#observed.nowMs()): void {
    this.#events.add(kind, atMs, occurrence);
    if (this.#isReporting) return;
    this.#isReporting = true;
    this.#observed.after(REPORT_DELAY_MS, () => this.#report());
  }

  #report(): void {
    this.#isReporting = false;
    const { nowMs, members, send } = this.#observed;
    const report = encodeReport({
      nowMs: nowMs(),
      members: this.#membersChanged ? members() : [],
      events: this.#events.drain(),
    });
    this.#membersChanged = false;
    for (const id of this.ids) send(id, report);
  }

  #sampleWhileObserved(): void {
    const { self, nowMs, after, state, metrics, send } = this.#observed;
    const { ids } = this;
    this.#isSampling = ids.length > 0;
    if (!this.#isSampling) return;
    const { digest, context } = state();
    const sample = { id: self.id, digest, versions: groupVersions(context), metrics: metrics() };
    const report = encodeReport({ nowMs: nowMs(), members: [], events: [], sample });
    // Send it unreliably, because a retransmitted sample would be outdated but look current.
    for (const id of ids) send(id, report, true);
    after(SAMPLE_INTERVAL_MS, () => this.#sampleWhileObserved());
  }

  #state(): { readonly known: number; readonly state: string } {
    const { entryCount, state } = this.#observed;
    return { known: entryCount(), state: state().digest.toString(36) };
  }
}
