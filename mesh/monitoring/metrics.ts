/**
 * The metrics of a mesh node, and their Prometheus names.
 *
 * @module
 */
import {
  formatMetric,
  type Labels,
  type MetricType,
  type Sample,
  samplesBy,
} from "../../lib/platform/prometheus.ts";
import type { Member, MemberStatus } from "../membership/member.ts";

/** The metrics of one node. Totals count from the start of the node. */
export interface MeshMetrics {
  /** Number of members in each state, including the node itself. */
  readonly members: Readonly<Record<MemberStatus, number>>;
  /** Number of stored keys in all collections. */
  readonly keys: number;
  /** Number of records of recent removals. */
  readonly tombstones: number;
  /** Total replication lag of the batches in `lagCount`, in milliseconds. */
  readonly lagSumMs: number;
  /** Number of batches of new durable values received since the initial sync. */
  readonly lagCount: number;
  /** Bytes that the slowest live peer has yet to acknowledge. */
  readonly peerBacklogBytes: number;
  /** Bytes that have yet to reach the journal. Absent without `dir`. */
  readonly diskBacklogBytes?: number;
  /** Number of failed attempts to write the journal. Absent without `dir`. */
  readonly diskErrors?: number;
  /** Number of failures to send. */
  readonly sendErrors?: number;
  /** Number of times that a new member was ignored because the member list was full. */
  readonly ignoredMembers?: number;
  /** Number of application messages that this node did not send, counted once per recipient. */
  readonly droppedMessages?: number;
  /** Number of application messages that this node skipped because they did not arrive in time. */
  readonly lostMessages?: number;
  /** Bytes sent. Absent, like the next three counters, if the transport has no `stats()`. */
  readonly sentBytes?: number;
  /** Bytes received. */
  readonly receivedBytes?: number;
  /** Number of datagrams sent again because they were not acknowledged. */
  readonly retransmissions?: number;
  /** Number of received datagrams that were malformed, unauthenticated, duplicated or outdated. */
  readonly rejectedDatagrams?: number;
}

/** The metrics that consist of one number. */
export type ScalarMetric = Exclude<keyof MeshMetrics, "members">;

type Definition = readonly [
  name: string,
  type: MetricType,
  help: string,
  samplesOf: (metrics: MeshMetrics) => Sample[],
];

const DEFINITIONS: readonly Definition[] = [
  [
    "members",
    "gauge",
    "Members by state, including this node.",
    ({ members }) => samplesBy("state", Object.entries(members)),
  ],
  ["keys", "gauge", "Stored keys in all collections.", scalar("keys")],
  ["tombstones", "gauge", "Records of recent removals.", scalar("tombstones")],
  [
    "replication_lag_seconds",
    "summary",
    "Age of the oldest new durable value in each batch applied after the initial sync.",
    ({ lagSumMs, lagCount }) => [
      { suffix: "_sum", value: lagSumMs / 1000 },
      { suffix: "_count", value: lagCount },
    ],
  ],
  ["peer_backlog_bytes", "gauge", "Backlog of the slowest live peer.", scalar("peerBacklogBytes")],
  ["disk_backlog_bytes", "gauge", "Backlog of the journal.", scalar("diskBacklogBytes")],
  ["sent_bytes_total", "counter", "Bytes sent.", scalar("sentBytes")],
  ["received_bytes_total", "counter", "Bytes received.", scalar("receivedBytes")],
  ["retransmissions_total", "counter", "Retransmitted datagrams.", scalar("retransmissions")],
  ["rejected_datagrams_total", "counter", "Rejected datagrams.", scalar("rejectedDatagrams")],
  ["send_errors_total", "counter", "Failures to send.", scalar("sendErrors")],
  [
    "ignored_members_total",
    "counter",
    "Member records ignored because the member list was full.",
    scalar("ignoredMembers"),
  ],
  [
    "dropped_messages_total",
    "counter",
    "Application messages not sent, per recipient.",
    scalar("droppedMessages"),
  ],
  [
    "lost_messages_total",
    "counter",
    "Application messages that did not arrive in time.",
    scalar("lostMessages"),
  ],
  ["disk_errors_total", "counter", "Failed attempts to write the journal.", scalar("diskErrors")],
];

/**
 * Formats the metrics of one or more nodes in the Prometheus text format, for example the samples
 * that a `MeshObserver` receives. The nodes must have distinct labels, such as `{ node: id }`.
 */
export function formatMeshMetrics(
  nodes: readonly { readonly metrics: MeshMetrics; readonly labels?: Labels }[],
): string {
  return DEFINITIONS.map(([name, type, help, samplesOf]) => {
    const samples = nodes.flatMap(({ metrics, labels }) =>
      samplesOf(metrics).map((sample) => ({ ...sample, labels: { ...labels, ...sample.labels } })),
    );
    return formatMetric(`mesh_${name}`, type, help, samples);
  }).join("");
}

export function countByStatus(members: readonly Member[]): Record<MemberStatus, number> {
  const counts = { alive: 0, suspect: 0, dead: 0, left: 0 };
  for (const { status } of members) counts[status] += 1;
  return counts;
}

function scalar(field: ScalarMetric): (metrics: MeshMetrics) => Sample[] {
  return ({ [field]: value }) => (value === undefined ? [] : [{ value }]);
}
