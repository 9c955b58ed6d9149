/**
 * Monitors a mesh without joining it. An observer stores no data and does not affect membership.
 *
 * @module
 */
import { ByteWriter } from "../../lib/bytes.ts";
import type { NodeId } from "../../lib/ids.ts";
import { NODE_PLATFORM } from "../../lib/platform/platform.ts";
import type { HearsayEvent } from "../../lib/events.ts";
import { Diagnostics } from "../discovery/diagnostics.ts";
import type { SeedStatus } from "../discovery/seed_status.ts";
import { SEED_TIMEOUT_MS_DEFAULT, Seeds } from "../discovery/seeds.ts";
import {
  compareMembers,
  eventOf,
  isLive,
  type Member,
  type MemberEventKind,
} from "../membership/member.ts";
import { checkOptions, CONNECTION_OPTIONS } from "./mesh_options.ts";
import { OBSERVE, REPORT } from "./message.ts";
import {
  type MeshTransport,
  openUdp,
  type UdpOptions,
  tryAdvertisedAddress,
} from "../transport/mesh_transport.ts";
import type { NodeSample } from "../monitoring/node_sample.ts";
import { OBSERVER_LEASE_MS } from "../monitoring/observers.ts";
import { TimerGroup } from "../../lib/timer_group.ts";
import { decodeReport } from "../monitoring/report.ts";

/**
 * Something that happened on a member. Occurrences of the same kind that are close in time are
 * combined into one event, whose lists hold up to 16 samples each.
 */
export interface ObservedEvent {
  /**
   * `started` once when the observer subscribes, `sent` and `received` for replication messages,
   * `wrote` for the member's own changes, and `merged` for those of its peers. `joined`, `left`,
   * `failed` and `returned` describe the members in `peers`.
   */
  kind: "started" | "sent" | "received" | "wrote" | "merged" | MemberEventKind;
  /** ID of the member that reports the event. */
  node: string;
  /** A number that changes each time the member restarts. */
  generation: number;
  /** Number of the event within the generation, starting at 1. */
  seq: number;
  /** Mesh time of the latest occurrence, in milliseconds since the Unix epoch. */
  atMs: number;
  /** Number of occurrences. */
  count: number;
  /** IDs of the other members involved. */
  peers: string[];
  /** The keys that were changed. */
  keys: string[];
  /** IDs of the messages that were sent or received. */
  messageIds: string[];
  /**
   * For each message ID: its time before `atMs`, the position of its peer in `peers` (from 1, or 0
   * if it is not listed), and whether it carried data.
   */
  passages: { agoMs: number; peer: number; hasUpdate: boolean }[];
  /** Number of the messages that carried data. */
  payloads: number;
  /** Number of entries that the member holds, in `started`, `wrote` and `merged` events. */
  known?: number;
  /** Digest of the member's data, in the same events. Members with equal data have equal digests. */
  state?: string;
}

/** Options for {@linkcode MeshObserver.open}. */
export interface MeshObserverOptions extends Omit<UdpOptions, "id" | "tcp"> {
  /** Observer ID, which must differ from every member's ID. @default a random ID */
  readonly id?: string;
  /** Transport to use instead of UDP. It is closed when the observer closes. */
  readonly transport?: MeshTransport;
  /** Seed peers, in the same format as for {@linkcode Mesh.open}. */
  readonly peers: readonly string[];
  /**
   * Called for every message, write and membership change that a member reports. Each member's
   * events are delivered in order. `atMs` is measured on the mesh's shared clock.
   */
  readonly event?: (event: ObservedEvent) => void;
  /** Called once per second for each reachable member, with its metrics. */
  readonly sample?: (sample: NodeSample) => void;
  /**
   * Called with the member list of the member `id`, every five seconds and whenever that member
   * sees another one join, leave, fail or return. The lists differ during a partition.
   */
  readonly memberList?: (id: string, members: readonly Member[]) => void;
}

/**
 * A passive subscriber to the events of every member of a mesh.
 *
 * @example
 * ```ts
 * import { Mesh } from "./mesh.ts";
 * import { MeshObserver } from "./mesh_observer.ts";
 * const mesh = await Mesh.open({ id: "a" });
 * const observer = await MeshObserver.open({
 *   peers: [mesh.status().address],
 *   event: async ({ kind, node, keys }) => {
 *     if (kind === "started") mesh.set("message", "hello");
 *     if (kind !== "wrote") return;
 *     console.log(node, kind, keys); // a wrote [ 'message' ]
 *     await Promise.all([observer.close(), mesh.close()]);
 *   },
 * });
 * ```
 */
export class MeshObserver implements AsyncDisposable {
  /** This observer's ID. */
  readonly id: string;
  readonly #transport: MeshTransport;
  readonly #listeners: Pick<MeshObserverOptions, "event" | "sample" | "memberList">;
  readonly #nowMs: () => number;
  readonly #timers: TimerGroup;
  readonly #diagnostics: Diagnostics;
  readonly #seeds: Seeds;
  readonly #members = new Map<string, Member>();
  /** Time at which each member last appeared in a reported member list. */
  readonly #listedAtMs = new Map<string, number>();

  private constructor(transport: MeshTransport, options: MeshObserverOptions) {
    const { peers, logger, platform = NODE_PLATFORM } = options;
    this.#timers = new TimerGroup(platform);
    this.id = transport.self;
    this.#transport = transport;
    this.#listeners = options;
    this.#nowMs = platform.nowMs;
    this.#diagnostics = new Diagnostics(this.id, platform, logger);
    this.#seeds = new Seeds(
      peers,
      {
        transport,
        environment: { ...platform, after: this.#timers.after },
        timeoutMs: SEED_TIMEOUT_MS_DEFAULT,
        memberOf: (id) => this.#members.get(id),
        isAlone: () => !this.members.some(isLive),
        isBlocked: () => false,
        contact: (id) => this.#subscribe(id),
        onChange: () => {},
      },
      this.#diagnostics,
    );
  }

  /**
   * Starts an observer. It discovers members through `options.peers` and subscribes to all of them.
   *
   * @throws InvalidValueError if an option is unknown, or the ID, an address or a key is invalid.
   * @throws KeyRequiredError if `bind` is not a loopback address and neither `keys` nor `insecure`
   *   is set.
   */
  static async open(options: MeshObserverOptions): Promise<MeshObserver> {
    const { platform = NODE_PLATFORM } = options;
    const generation = Buffer.from(platform.randomBytes(4)).toString("hex");
    const { id = options.transport?.self ?? `observer-${generation}` } = options;
    checkOptions({ ...options, id }, [...CONNECTION_OPTIONS, "event", "sample", "memberList"]);
    const transport =
      options.transport ?? (await openUdp({ ...options, id, tcp: false }, generation));
    const observer = new MeshObserver(transport, options);
    try {
      await observer.#start();
      return observer;
    } catch (error) {
      await observer.close();
      throw error;
    }
  }

  /** State and last error of each seed. */
  get seeds(): readonly SeedStatus[] {
    return this.#seeds.statuses;
  }

  /** All discovered members, until every reporting node has reaped them. */
  get members(): readonly Member[] {
    return [...this.#members.values()];
  }

  /** Stops observing and closes the transport. */
  async close(): Promise<void> {
    this.#timers.cancelAll();
    await this.#transport.close();
  }

  /** Calls {@linkcode close} at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #start(): Promise<void> {
    this.#transport.onPeer?.(({ id }) => this.#subscribe(id));
    await this.#transport.start({
      message: (bytes) => this.#receive(bytes),
      malformed: () => {},
      lost: () => {},
    });
    this.#seeds.start();
    this.#subscribeAll();
  }

  /** Renews all subscriptions periodically, before their leases expire. */
  #subscribeAll(): void {
    for (const id of this.#members.keys()) this.#subscribe(id);
    this.#timers.after(OBSERVER_LEASE_MS / 3, () => this.#subscribeAll());
  }

  #subscribe(id: string): void {
    const request = new ByteWriter().fixed(OBSERVE, 1).text(this.id).finish();
    // Ignore send errors, because the transport may already be closed.
    this.#transport.send(id as NodeId, request).catch(() => {});
  }

  #receive(bytes: Uint8Array): void {
    const report = bytes[0] === REPORT ? decodeReport(bytes.subarray(1)) : undefined;
    if (report === undefined) return;
    for (const member of report.members) this.#updateMember(member);
    // A member lists itself first.
    const [reporter] = report.members;
    if (reporter !== undefined) {
      this.#forgetReapedMembers();
      this.#listeners.memberList?.(reporter.id, report.members);
    }
    for (const event of report.events) this.#listeners.event?.(toObservedEvent(event));
    if (report.sample !== undefined) this.#listeners.sample?.(report.sample);
  }

  /** Removes the members that no node has listed for several subscription renewals. */
  #forgetReapedMembers(): void {
    for (const [id, listedAtMs] of this.#listedAtMs) {
      if (this.#nowMs() - listedAtMs <= OBSERVER_LEASE_MS) continue;
      this.#listedAtMs.delete(id);
      this.#members.delete(id);
      this.#transport.removePeer?.(id as NodeId);
    }
  }

  #updateMember(member: Member): void {
    const { id, address, generation } = member;
    this.#listedAtMs.set(id, this.#nowMs());
    const known = this.#members.get(id);
    if (known !== undefined && compareMembers(member, known) <= 0) return;
    this.#members.set(id, member);
    const kind = eventOf(known, member);
    if (kind !== undefined) this.#diagnostics.onMemberChange(kind, member);
    if (known?.generation === generation) return;
    tryAdvertisedAddress(address, (at) => this.#transport.setAddress?.(id as NodeId, at));
    this.#subscribe(id);
  }
}

/** Selects the mesh's fields from the wire format, which it shares with the robots. */
function toObservedEvent(event: HearsayEvent): ObservedEvent {
  return {
    kind: event.kind as ObservedEvent["kind"],
    node: event.robot,
    generation: event.generation ?? 0,
    seq: event.seq ?? 0,
    atMs: event.atMs ?? 0,
    count: event.count ?? 0,
    peers: event.peers ?? [],
    keys: event.keys ?? [],
    messageIds: event.messageIds ?? [],
    passages: (event.passages ?? []).map(({ agoMs, peer, hasUpdate }) => ({
      agoMs: agoMs ?? 0,
      peer: peer ?? 0,
      hasUpdate: hasUpdate ?? false,
    })),
    payloads: event.payloads ?? 0,
    ...(event.state && { known: event.known ?? 0, state: event.state }),
  };
}
