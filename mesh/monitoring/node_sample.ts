/**
 * The periodic summary that a member sends to its observers.
 *
 * ```text
 * sample   id, digest, versions, member counts, keys, tombstones, lag sum, lag count, peer backlog,
 *          optional counters (0 if absent, otherwise the value plus 1)
 * ```
 *
 * @module
 */
import type { ByteReader, ByteWriter } from "../../lib/bytes.ts";
import {
  readVersions,
  type VersionVector,
  versionOf,
  writeVersions,
} from "../../lib/version_vector.ts";
import { MEMBER_STATUSES } from "../membership/member.ts";
import { countByStatus, type MeshMetrics, type ScalarMetric } from "./metrics.ts";
import { isEphemeral } from "../replication/mesh_replica.ts";

/** A member's metrics and replication progress at one moment. */
export interface NodeSample {
  /** The member's ID. */
  readonly id: string;
  /** The values behind `Mesh.metrics()`. */
  readonly metrics: MeshMetrics;
  /** A hash of the changes seen. Replicas with equal digests have equal entries. */
  readonly digest: number;
  /**
   * Number of changes that the member has seen from each group of writers. If a member has a lower
   * count than another member for some group, it is missing changes.
   */
  readonly versions: ReadonlyMap<string, number>;
}

const OPTIONAL_COUNTERS = [
  "diskErrors",
  "sentBytes",
  "receivedBytes",
  "retransmissions",
  "rejectedDatagrams",
  "diskBacklogBytes",
  "sendErrors",
  "ignoredMembers",
  "droppedMessages",
  "lostMessages",
] as const;

/**
 * Writers are grouped by this many leading characters of their names. The names of durable writers
 * are random base64, so there are at most 4,096 groups.
 */
const GROUP_PREFIX_LENGTH = 2;

/**
 * Summarizes a context by adding up the sequence numbers in each group of writers. A context gains
 * a writer with every restart, whereas the summary has a bounded size.
 */
export function groupVersions(context: VersionVector): VersionVector {
  const groups = new Map<string, number>();
  for (const [writer, seq] of context) {
    const group = isEphemeral({ writer })
      ? writer
      : writer.slice(0, GROUP_PREFIX_LENGTH).toWellFormed();
    // Sequence numbers come from peers, and the sum must remain encodable.
    groups.set(group, Math.min(versionOf(groups, group) + seq, Number.MAX_SAFE_INTEGER));
  }
  return groups;
}

export function writeSample(
  writer: ByteWriter,
  { id, digest, versions, metrics }: NodeSample,
): void {
  writeVersions(writer.text(id).number(digest), versions);
  for (const status of MEMBER_STATUSES) writer.number(metrics.members[status]);
  writer.number(metrics.keys).number(metrics.tombstones);
  writer.number(metrics.lagSumMs).number(metrics.lagCount).number(metrics.peerBacklogBytes);
  for (const field of OPTIONAL_COUNTERS) writer.number((metrics[field] ?? -1) + 1);
}

/** Decodes a sample. If it is invalid, `reader` is marked as failed. */
export function readSample(reader: ByteReader): NodeSample {
  const id = reader.text();
  const digest = reader.number();
  const versions = readVersions(reader);
  const members = countByStatus([]);
  for (const status of MEMBER_STATUSES) members[status] = reader.number();
  const keys = reader.number();
  const tombstones = reader.number();
  const lagSumMs = reader.number();
  const lagCount = reader.number();
  const peerBacklogBytes = reader.number();
  const counters: Partial<Record<ScalarMetric, number>> = {};
  for (const field of OPTIONAL_COUNTERS) {
    const encoded = reader.number();
    if (encoded > 0) counters[field] = encoded - 1;
  }
  return {
    id,
    digest,
    versions,
    metrics: { ...counters, members, keys, tombstones, lagSumMs, lagCount, peerBacklogBytes },
  };
}
