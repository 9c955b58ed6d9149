/**
 * Exchanges chat frames as application messages of the mesh. The topic is the kind of frame, and the
 * value is a list of length-prefixed parts.
 *
 * ```text
 * push    new entries             ack     the keys of the pushed entries that were stored
 * open    token, opening message  equal   the token, if the recipient has the same events
 * sync    any later reconciliation message
 * ```
 *
 * @module
 */
import { ByteReader, ByteWriter } from "../../../lib/bytes.ts";
import { readEntries, writeEntries } from "../../../crdt/reconcile/entry_transfer.ts";
import { type Mesh, MeshClosedError } from "../../../mesh/mod.ts";

const KINDS = ["push", "ack", "open", "equal", "sync"] as const;

/** A peer with a larger backlog gets no optional frames, since anti-entropy makes up for them. */
const BACKLOG_BYTES_MAX = 64 * 1024;

/** The mesh allows much larger messages, but no honest frame needs them. */
const FRAME_BYTES_MAX = 128 * 1024;

export interface ChatFrame {
  readonly kind: (typeof KINDS)[number];
  /** The sender's ID. It is not authenticated. */
  readonly from: string;
  readonly parts: readonly Uint8Array[];
}

export class ChatChannel {
  readonly mesh: Mesh;
  /** Receives the well-formed frames. */
  onFrame: ((frame: ChatFrame) => void) | undefined;

  constructor(mesh: Mesh) {
    this.mesh = mesh;
    for (const kind of KINDS)
      mesh.subscribe(kind, ({ from, value }) => {
        if (!(value instanceof Uint8Array) || value.length > FRAME_BYTES_MAX) return;
        const reader = new ByteReader(value);
        const parts = readEntries(reader);
        if (reader.end) this.onFrame?.({ kind, from, parts });
      });
  }

  /** IDs of the live members that this node can reach and `mesh.partition()` does not block. */
  get peers(): string[] {
    const { partitionedFrom } = this.mesh.status();
    return this.mesh.peers
      .filter(
        ({ status, isReachable }) => isReachable && (status === "alive" || status === "suspect"),
      )
      .map(({ id }) => id)
      .filter((id) => !partitionedFrom.includes(id));
  }

  isCongested(peer: string): boolean {
    return this.mesh.peers.some(
      ({ id, messageBacklogBytes }) => id === peer && messageBacklogBytes > BACKLOG_BYTES_MAX,
    );
  }

  /** Sends a frame. Replication tolerates its loss. */
  send(to: string, kind: ChatFrame["kind"], parts: ChatFrame["parts"]): void {
    const writer = new ByteWriter();
    writeEntries(writer, parts);
    try {
      this.mesh.send(to, kind, writer.view(0));
    } catch (error) {
      // A name conflict closes the mesh before the chat hears of it.
      if (!(error instanceof MeshClosedError)) throw error;
    }
  }
}
