/**
 * Monitors a mesh without joining it. An observer stores no data and does not affect membership.
 *
 * @module
 */
import { ByteWriter } from "../crdt/bytes.ts";
import type { RobotId } from "../engine/ids.ts";
import { NODE_PLATFORM, type Platform } from "../platform/platform.ts";
import type { HearsayEvent } from "../runtime/events.ts";
import { compareMembers, type Member } from "./member.ts";
import { checkOptions, CONNECTION_OPTIONS } from "./mesh_options.ts";
import { OBSERVE, REPORT } from "./message.ts";
import {
  connectPeriodically,
  type MeshTransport,
  openUdp,
  type UdpOptions,
  tryAdvertisedAddress,
} from "./mesh_transport.ts";
import { OBSERVER_LEASE_MS } from "./observers.ts";
import { TimerGroup } from "./timer_group.ts";
import { decodeReport } from "./report.ts";

export type { HearsayEvent } from "../runtime/events.ts";

/** Options for {@linkcode MeshObserver.open}. */
export interface MeshObserverOptions extends Omit<UdpOptions, "id"> {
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
  readonly event: (event: HearsayEvent) => void;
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
 *   event: async ({ kind, robot, keys }) => {
 *     if (kind === "started") mesh.set("message", "hello");
 *     if (kind !== "wrote") return;
 *     console.log(robot, kind, keys); // a wrote [ 'message' ]
 *     await Promise.all([observer.close(), mesh.close()]);
 *   },
 * });
 * ```
 */
export class MeshObserver implements AsyncDisposable {
  /** This observer's ID. */
  readonly id: string;
  readonly #transport: MeshTransport;
  readonly #event: (event: HearsayEvent) => void;
  readonly #timers: TimerGroup;
  readonly #members = new Map<string, Member>();

  private constructor(
    transport: MeshTransport,
    event: (event: HearsayEvent) => void,
    platform: Platform,
  ) {
    this.#timers = new TimerGroup(platform);
    this.id = transport.self;
    this.#transport = transport;
    this.#event = event;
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
    const { id = options.transport?.self ?? `observer-${generation}`, peers, event } = options;
    checkOptions({ ...options, id }, [...CONNECTION_OPTIONS, "event"]);
    const transport = options.transport ?? (await openUdp({ ...options, id }, generation));
    const observer = new MeshObserver(transport, event, platform);
    transport.onPeer?.((peer) => observer.#subscribe(peer.id));
    await transport.start({
      message: (bytes) => observer.#receive(bytes),
      malformed: () => {},
      lost: () => {},
    });
    const { after } = observer.#timers;
    if (transport.connect !== undefined)
      connectPeriodically(
        (address) => transport.connect!(address),
        peers,
        () => observer.members.length === 0,
        after,
      );
    observer.#subscribeAll(transport.connect === undefined ? peers : []);
    return observer;
  }

  /** All members discovered so far. */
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

  /** Renews all subscriptions periodically, before their leases expire. */
  #subscribeAll(names: readonly string[]): void {
    for (const id of new Set([...names, ...this.#members.keys()])) this.#subscribe(id);
    this.#timers.after(OBSERVER_LEASE_MS / 3, () => this.#subscribeAll(names));
  }

  #subscribe(id: string): void {
    const request = new ByteWriter().fixed(OBSERVE, 1).text(this.id).finish();
    // Ignore send errors, because the transport may already be closed.
    this.#transport.send(id as RobotId, request).catch(() => {});
  }

  #receive(bytes: Uint8Array): void {
    const report = bytes[0] === REPORT ? decodeReport(bytes.subarray(1)) : undefined;
    if (report === undefined) return;
    for (const member of report.members) this.#updateMember(member);
    for (const event of report.events) this.#event(event);
  }

  #updateMember(member: Member): void {
    const { id, address, generation } = member;
    const known = this.#members.get(id);
    if (known !== undefined && compareMembers(member, known) <= 0) return;
    this.#members.set(id, member);
    if (known?.generation === generation) return;
    tryAdvertisedAddress(address, (at) => this.#transport.setAddress?.(id as RobotId, at));
    this.#subscribe(id);
  }
}
