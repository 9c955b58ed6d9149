/**
 * Exchanges chat frames with the members of a mesh over the mesh's own transport.
 *
 * @module
 */
import type { RobotId } from "../../../lib/ids.ts";
import { Mesh } from "../../../mesh/mesh.ts";
import type { MeshOptions } from "../../../mesh/mesh_options.ts";
import type { MeshTransport } from "../../../mesh/mesh_transport.ts";
import { SendBacklog } from "../../../mesh/send_backlog.ts";
import { decodeFrame, encodeFrame, type ChatFrame } from "./frame.ts";

export class ChatChannel {
  readonly mesh: Mesh;
  /** Receives the frames of known members, unless `mesh.partition()` blocks them. */
  onFrame: ((frame: ChatFrame) => void) | undefined;
  readonly #transport: MeshTransport;
  readonly #backlog = new SendBacklog();

  private constructor(mesh: Mesh, transport: MeshTransport) {
    this.mesh = mesh;
    this.#transport = transport;
  }

  /** Opens a mesh and its channel. Closing the mesh closes both. */
  static async open(options: MeshOptions & { transport: MeshTransport }): Promise<ChatChannel> {
    let channel: ChatChannel | undefined;
    const transport = divertFrames(options.transport, (frame) => {
      if (channel !== undefined) channel.#receive(frame);
    });
    channel = new ChatChannel(await Mesh.open({ ...options, transport }), options.transport);
    return channel;
  }

  /** IDs of the live members that `mesh.partition()` does not block. */
  get peers(): string[] {
    const { partitionedFrom } = this.mesh.status();
    return this.mesh.peers
      .filter(({ status }) => status === "alive" || status === "suspect")
      .map(({ id }) => id)
      .filter((id) => !partitionedFrom.includes(id));
  }

  isCongested(peer: string): boolean {
    return this.#backlog.isCongested(peer);
  }

  /** Sends a frame. A send error is treated as packet loss. */
  send(to: string, kind: ChatFrame["kind"], parts: ChatFrame["parts"]): void {
    const bytes = encodeFrame({ kind, from: this.mesh.id, parts });
    this.#backlog.track(to, bytes.length, this.#transport.send(to as RobotId, bytes));
  }

  #receive(frame: ChatFrame): void {
    const isMember = this.mesh.peers.some(({ id }) => id === frame.from);
    if (isMember && !this.mesh.status().partitionedFrom.includes(frame.from)) this.onFrame?.(frame);
  }
}

/** Returns a view of `transport` that delivers chat frames to `onFrame` instead of its owner. */
function divertFrames(
  transport: MeshTransport,
  onFrame: (frame: ChatFrame) => void,
): MeshTransport {
  const start: MeshTransport["start"] = (handlers) =>
    transport.start({
      ...handlers,
      message(bytes, ...origin) {
        const frame = decodeFrame(bytes);
        if (frame === undefined) handlers.message(bytes, ...origin);
        else onFrame(frame);
      },
    });
  // A proxy preserves which of the optional methods the transport has.
  return new Proxy(transport, {
    get(target, property): unknown {
      const value: unknown = property === "start" ? start : Reflect.get(target, property);
      return typeof value === "function" ? value.bind(target) : value;
    },
  });
}
