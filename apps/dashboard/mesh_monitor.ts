/**
 * Combines the samples of all mesh nodes and decides whether their replicas agree.
 *
 * @module
 */
import { mergeVersions } from "../../lib/version_vector.ts";
import { formatMeshMetrics, type Member, type NodeSample } from "../../mesh/mod.ts";
import { formatMetric, samplesBy } from "../../lib/platform/prometheus.ts";
import { NodeMonitor, type NodeReading } from "./node_monitor.ts";

/** A replica counts as behind after this long. It allows for several rounds of anti-entropy. */
export const BEHIND_AFTER_MS = 5000;

export interface NodeView {
  readonly member: Member;
  readonly replica: "current" | "behind" | "unknown";
  /** Absent if the node has not reported recently. */
  readonly reading: NodeReading | undefined;
}

export interface MeshView {
  /** `replicating` means that the replicas differ, but none is behind. */
  readonly agreement: "identical" | "replicating" | "diverged" | "unknown";
  /** All members that have not left. */
  readonly nodes: readonly NodeView[];
  /** The IDs of the members that have left and have not been reaped yet, latest first. */
  readonly stoppedIds: readonly string[];
  /**
   * The IDs of the reporting nodes, grouped by whether they can reach each other, directly or
   * through others. More than one group means a partition. The largest group comes first.
   */
  readonly sides: readonly (readonly string[])[];
}

export class MeshMonitor {
  readonly #monitors = new Map<string, NodeMonitor>();
  /** For each node, the members that it last listed as live. */
  readonly #livePeers = new Map<string, ReadonlySet<string>>();
  readonly #isTemporary: (id: string) => boolean;
  #stoppedIds: readonly string[] = [];

  /** @param isTemporary Recognizes the nodes that only visit the mesh, so that their end is no news. */
  constructor(isTemporary: (id: string) => boolean = () => false) {
    this.#isTemporary = isTemporary;
  }

  setMemberList(id: string, members: readonly Member[]): void {
    const live = members.filter(({ status }) => status === "alive" || status === "suspect");
    this.#livePeers.set(id, new Set(live.map((member) => member.id)));
  }

  add(sample: NodeSample, nowMs: number): void {
    this.#monitors.getOrInsertComputed(sample.id, () => new NodeMonitor()).add(sample, nowMs);
  }

  /** Compares the replicas. Call it about once per second. */
  update(members: readonly Member[], nowMs: number): MeshView {
    const expected = members.filter(({ status }) => status !== "left");
    const ids = new Set(expected.map(({ id }) => id));
    for (const byId of [this.#monitors, this.#livePeers])
      for (const id of byId.keys()) if (!ids.has(id)) byId.delete(id);
    const frontier = [...this.#monitors.values()]
      .flatMap((monitor) => monitor.current(nowMs)?.versions ?? [])
      .reduce(mergeVersions, new Map());
    const nodes = expected.map((member) => {
      const reading = this.#monitors.get(member.id)?.update(frontier, nowMs);
      return { member, reading, replica: replicaStateOf(reading) };
    });
    const sides = this.#sidesOf(nodes.flatMap(({ reading }) => reading?.id ?? []));
    const stopped = new Set(
      members.flatMap(({ id }) => (ids.has(id) || this.#isTemporary(id) ? [] : id)),
    );
    this.#stoppedIds = [
      ...stopped.difference(new Set(this.#stoppedIds)),
      ...this.#stoppedIds.filter((id) => stopped.has(id)),
    ];
    return { nodes, stoppedIds: this.#stoppedIds, sides, agreement: agreementOf(nodes) };
  }

  /** Finds the connected components. Two nodes are connected if either lists the other as live. */
  #sidesOf(ids: readonly string[]): string[][] {
    const lists = (a: string, b: string): boolean => this.#livePeers.get(a)?.has(b) ?? true;
    const unassigned = new Set(ids.toSorted(compareIds));
    const sides: string[][] = [];
    for (const first of unassigned) {
      const side = [first];
      unassigned.delete(first);
      // The loop also visits the nodes that it appends.
      for (const id of side)
        for (const other of unassigned) {
          if (!lists(id, other) && !lists(other, id)) continue;
          unassigned.delete(other);
          side.push(other);
        }
      sides.push(side.sort(compareIds));
    }
    return sides.sort((a, b) => b.length - a.length);
  }
}

/** Orders node IDs for display, with `node2` before `node10`. */
export const compareIds: (a: string, b: string) => number = new Intl.Collator("en", {
  numeric: true,
}).compare;

/** Formats a view as Prometheus metrics. A node that does not report has only `mesh_up`. */
export function formatViewMetrics({ nodes }: MeshView): string {
  const readings = nodes.flatMap(({ reading }) => reading ?? []);
  const up = nodes.map(({ member, reading }) => [member.id, reading ? 1 : 0] as const);
  const behind = readings.map(({ id, behindMs }) => [id, Math.round(behindMs) / 1000] as const);
  return [
    formatMetric("mesh_up", "gauge", "Whether the node reported recently.", samplesBy("node", up)),
    formatMetric(
      "mesh_behind_seconds",
      "gauge",
      "Time for which the node has lacked a change that another node has.",
      samplesBy("node", behind),
    ),
    formatMeshMetrics(readings.map(({ id, metrics }) => ({ metrics, labels: { node: id } }))),
  ].join("");
}

function replicaStateOf(reading: NodeReading | undefined): NodeView["replica"] {
  if (reading === undefined) return "unknown";
  return reading.behindMs > BEHIND_AFTER_MS ? "behind" : "current";
}

function agreementOf(nodes: readonly NodeView[]): MeshView["agreement"] {
  if (nodes.some(({ replica }) => replica === "behind")) return "diverged";
  if (nodes.length === 0 || nodes.some(({ replica }) => replica === "unknown")) return "unknown";
  // The digest changes at the start of a large merge, so compare the key counts too.
  const states = new Set(nodes.map(({ reading }) => `${reading?.digest} ${reading?.metrics.keys}`));
  return states.size === 1 ? "identical" : "replicating";
}
