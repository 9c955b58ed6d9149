/**
 * Wire format of the replication protocol. A message consists of a header and a delta, and is sent
 * as one frame per page of the delta.
 *
 * ```text
 * frame   type, sender ID, sender generation, message number, page index, header, page, CRC-32
 * ```
 *
 * @module
 */
import { ByteReader, ByteWriter } from "../../lib/bytes.ts";
import { isNodeId, type Origin } from "../../lib/ids.ts";
import { checksumOf } from "../../lib/checksum.ts";

const JOIN_PHASES = ["discovering", "syncing", "joined"] as const;

/** The progress of a node's initial sync, which tells a newcomer whether to rely on that node. */
export interface JoinStatus {
  /** A node is `discovering` while its seeds or `bootstrapExpect` keep it from starting a mesh. */
  readonly phase: (typeof JOIN_PHASES)[number];
  /** Whether the node has any durable entries. */
  readonly hasData: boolean;
  /** Hash of the node's list of live members. */
  readonly liveHash: number;
}

/** The purpose of a message, which determines the meaning of its delta. */
export type Header =
  /** The delta is a commit made by the node `root`. */
  | { readonly kind: "push"; readonly root: string }
  /**
   * Requests the changes that the sender lacks. The delta has no entries. It carries the sender's
   * context, and how much it has kept of interrupted replies; see `PartialDelta`.
   */
  | { readonly kind: "pull"; readonly requestId: number }
  | { readonly kind: "pullReply"; readonly requestId: number; readonly status: JoinStatus }
  /** Requests a reply once the recipient has stored the changes that the delta depends on. */
  | { readonly kind: "confirm"; readonly requestId: number }
  | { readonly kind: "confirmReply"; readonly requestId: number }
  /** Like `confirm`, but the changes need only be readable, and a leaving recipient replies too. */
  | { readonly kind: "wait" | "waitReply"; readonly requestId: number }
  /**
   * Requests a reply once the recipient has merged the changes that the delta depends on. It is
   * used for flow control; see `SendWindow`.
   */
  | { readonly kind: "checkpoint" | "checkpointReply"; readonly offset: number }
  /** Requests an immediate reply; see `Barrier`. */
  | { readonly kind: "barrier" | "barrierReply"; readonly requestId: number }
  /**
   * Requests the recipient's heads, which identify the latest changes that it has seen. The reply
   * carries them as the dependencies of an empty delta.
   */
  | { readonly kind: "heads" | "headsReply" }
  /**
   * Like `heads`, but the reply is matched to its request, and has only the durable heads. If the
   * recipient is neither `caller` nor `callee`, it relays the message across their broken link.
   */
  | {
      readonly kind: "rollCall" | "rollCallReply";
      readonly requestId: number;
      readonly caller: string;
      readonly callee: string;
      /** Digest of the caller's durable context. A callee with the same digest omits its heads. */
      readonly digest: number;
    }
  /**
   * Like `heads`, but the recipient replies only once it has applied the sender's ephemeral entries,
   * which the delta depends on; see `ReadGroup`. `liveHash` identifies the sender's member list.
   */
  | { readonly kind: "exchange"; readonly requestId: number; readonly liveHash: number }
  | { readonly kind: "exchangeReply"; readonly requestId: number }
  /** Reports the digest of the sender's context. The recipient replies if its own differs. */
  | { readonly kind: "digest" | "digestReply"; readonly digest: number };

const HEADER_KINDS = [
  "push",
  "pull",
  "pullReply",
  "confirm",
  "confirmReply",
  "digest",
  "digestReply",
  "checkpoint",
  "checkpointReply",
  "barrier",
  "barrierReply",
  "heads",
  "headsReply",
  "wait",
  "waitReply",
  "rollCall",
  "rollCallReply",
  "exchange",
  "exchangeReply",
] as const;

/** An `offer` announces a large message. The recipient requests each page with a `fetch`. */
const FRAME_TYPES = ["page", "lastPage", "offer", "fetch"] as const;

/** A frame. In a `fetch`, `generation` and `seq` identify the offered message. */
export interface Frame extends Origin {
  readonly type: (typeof FRAME_TYPES)[number];
  readonly index: number;
  readonly header: Header;
  readonly page: Uint8Array;
}

const CHECKSUM_BYTES = 4;

export function encodeFrame({
  type,
  from,
  generation,
  seq,
  index,
  header,
  page,
}: Frame): Uint8Array {
  const writer = new ByteWriter(page.length + 64).number(FRAME_TYPES.indexOf(type));
  writeHeader(writer.text(from).fixed(generation).number(seq).number(index), header);
  writer.bytes(page);
  return writer.fixed(checksumOf(writer.view(0), writer.length)).view(0);
}

/** Decodes a frame, or returns `undefined` if it is malformed or corrupted. */
export function decodeFrame(bytes: Uint8Array): Frame | undefined {
  const reader = new ByteReader(bytes);
  const type = FRAME_TYPES[reader.number()];
  const from = reader.text();
  const generation = reader.fixed();
  const seq = reader.number();
  const index = reader.number();
  const header = readHeader(reader);
  const page = reader.bytes();
  const checksum = reader.fixed();
  if (!reader.end || type === undefined || header === undefined || !isNodeId(from))
    return undefined;
  if (checksum !== checksumOf(bytes, bytes.length - CHECKSUM_BYTES)) return undefined;
  return { type, from, generation, seq, index, header, page };
}

function writeHeader(writer: ByteWriter, header: Header): void {
  writer.number(HEADER_KINDS.indexOf(header.kind));
  if (header.kind === "push") writer.text(header.root);
  else if ("offset" in header) writer.number(header.offset);
  else if ("requestId" in header) writer.number(header.requestId);
  if ("caller" in header) writer.text(header.caller).text(header.callee);
  if ("digest" in header) writer.number(header.digest);
  if (header.kind === "exchange") writer.fixed(header.liveHash);
  if (header.kind !== "pullReply") return;
  const { phase, hasData, liveHash } = header.status;
  writer.number(JOIN_PHASES.indexOf(phase)).number(Number(hasData)).fixed(liveHash);
}

function readHeader(reader: ByteReader): Header | undefined {
  const kind = HEADER_KINDS[reader.number()];
  if (kind === "push") {
    const root = reader.text();
    return isNodeId(root) ? { kind, root } : undefined;
  }
  if (kind === "digest" || kind === "digestReply") return { kind, digest: reader.number() };
  if (kind === "checkpoint" || kind === "checkpointReply") return { kind, offset: reader.number() };
  if (kind === "heads" || kind === "headsReply") return { kind };
  const requestId = reader.number();
  if (kind === "rollCall" || kind === "rollCallReply") {
    const caller = reader.text();
    const callee = reader.text();
    const digest = reader.number();
    return isNodeId(caller) && isNodeId(callee)
      ? { kind, requestId, caller, callee, digest }
      : undefined;
  }
  if (kind === "exchange") return { kind, requestId, liveHash: reader.fixed() };
  if (kind !== "pullReply") return kind && { kind, requestId };
  const phase = JOIN_PHASES[reader.number()];
  const hasData = reader.number() === 1;
  const liveHash = reader.fixed();
  return phase && { kind, requestId, status: { phase, hasData, liveHash } };
}
