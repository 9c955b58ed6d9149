/**
 * Watches a mesh without being a member: it holds no data, and nobody counts on it.
 *
 * @module
 */
import { randomBytes } from "node:crypto";
import { ByteWriter } from "../crdt/bytes.ts";
import type { RobotId } from "../engine/ids.ts";
import type { HearsayEvent } from "../runtime/events.ts";
import { compareMembers, type Member } from "./member.ts";
import { OBSERVE, REPORT } from "./message.ts";
import {
  greetRegularly,
  type MeshTransport,
  openUdp,
  type UdpOptions,
  tryAdvertisedAddress,
} from "./mesh_transport.ts";
import { OBSERVER_LEASE_MS } from "./observers.ts";
import { OwnTimers } from "./own_timers.ts";
import { decodeReport } from "./report.ts";

export type { HearsayEvent } from "../runtime/events.ts";

export interface MeshObserverOptions extends Omit<UdpOptions, "id"> {
  /** No member may have the same name. @default one by chance */
  readonly id?: string;
  /** A medium instead of UDP, which the observer closes in the end. */
  readonly transport?: MeshTransport;
  /** Some members, as for {@linkcode Mesh.open}. */
  readonly peers: readonly string[];
  /**
   * Hears what each member does: messages, writes, and whom it takes for new, dead or back. Events of one member
   * come in their order; `atMs` is by the time of the mesh, which all members share.
   */
  readonly event: (event: HearsayEvent) => void;
}

/**
 * @example
 * ```ts
 * import { Mesh } from "./mesh.ts";
 * import { MeshObserver } from "./mesh_observer.ts";
 * const mesh = await Mesh.open({ id: "a" });
 * const observer = await MeshObserver.open({
 *   peers: [mesh.status().address],
 *   event: async ({ kind, robot, keys }) => {
 *     if (kind === "started") mesh.set("greeting", "hello");
 *     if (kind !== "wrote") return;
 *     console.log(robot, kind, keys); // a wrote [ 'greeting' ]
 *     await Promise.all([observer.close(), mesh.close()]);
 *   },
 * });
 * ```
 */
export class MeshObserver implements AsyncDisposable {
  readonly id: string;
  readonly #transport: MeshTransport;
  readonly #event: (event: HearsayEvent) => void;
  readonly #timers = new OwnTimers();
  readonly #members = new Map<string, Member>();

  private constructor(transport: MeshTransport, event: (event: HearsayEvent) => void) {
    this.id = transport.self;
    this.#transport = transport;
    this.#event = event;
  }

  /** @throws As {@linkcode Mesh.open}. */
  static async open(options: MeshObserverOptions): Promise<MeshObserver> {
    const generation = randomBytes(4).toString("hex");
    const { id = `observer-${generation}`, peers, event } = options;
    const transport = options.transport ?? (await openUdp({ ...options, id }, generation));
    const observer = new MeshObserver(transport, event);
    transport.onPeer?.((peer) => observer.#ask(peer.id));
    await transport.start({
      message: (bytes) => observer.#receive(bytes),
      malformed: () => {},
      lost: () => {},
    });
    const { after } = observer.#timers;
    if (transport.greet !== undefined)
      greetRegularly(transport, peers, () => observer.members.length === 0, after);
    observer.#askAll(transport.greet === undefined ? peers : []);
    return observer;
  }

  /** All members that anybody has told of. */
  get members(): readonly Member[] {
    return [...this.#members.values()];
  }

  async close(): Promise<void> {
    this.#timers.end();
    await this.#transport.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Asks again before the members forget it. */
  #askAll(names: readonly string[]): void {
    for (const id of new Set([...names, ...this.#members.keys()])) this.#ask(id);
    this.#timers.after(OBSERVER_LEASE_MS / 3, () => this.#askAll(names));
  }

  #ask(id: string): void {
    const question = new ByteWriter().fixed(OBSERVE, 1).text(this.id).finish();
    // It was closed meanwhile.
    this.#transport.send(id as RobotId, question).catch(() => {});
  }

  #receive(bytes: Uint8Array): void {
    const report = bytes[0] === REPORT ? decodeReport(bytes.subarray(1)) : undefined;
    if (report === undefined) return;
    for (const member of report.members) this.#learn(member);
    for (const event of report.events) this.#event(event);
  }

  #learn(member: Member): void {
    const { id, address, generation } = member;
    const known = this.#members.get(id);
    if (known !== undefined && compareMembers(member, known) <= 0) return;
    this.#members.set(id, member);
    if (known?.generation === generation) return;
    tryAdvertisedAddress(address, (at) => this.#transport.learn?.(id as RobotId, at));
    this.#ask(id);
  }
}
