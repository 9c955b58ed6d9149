/**
 * Test message for the transport benchmarks: a real envelope with a 64-byte payload.
 *
 * @module
 */
import { robotId } from "../lib/ids.ts";
import type { GossipMessage } from "../robots/engine/message.ts";
import type { ReplicaCodec } from "../robots/engine/replica.ts";

/** Payload size of both our messages and the baseline's stream entries. */
export const PAYLOAD_BYTES = 64;

export const SENDER = robotId("r1");
export const RECEIVER = robotId("r2");

/** Pass-through codec, so that only the envelope is encoded. */
export const bytesCodec: ReplicaCodec<Uint8Array, Uint8Array> = {
  encodeSummary: (bytes) => bytes,
  decodeSummary: (bytes) => bytes,
  encodeUpdate: (bytes) => bytes,
  decodeUpdate: (bytes) => bytes,
};

export function payloadMessage(
  seq: number,
  update: Uint8Array,
): GossipMessage<Uint8Array, Uint8Array> {
  return {
    from: SENDER,
    generation: 1,
    seq,
    lamport: seq,
    wantsUpdate: false,
    offersUpdate: false,
    summary: undefined,
    update,
  };
}
