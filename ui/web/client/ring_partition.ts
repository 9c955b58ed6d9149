/**
 * Draws a network partition as a labeled barrier across the ring of robots.
 *
 * @module
 */
import type { FaultMetadata, RunData } from "./run.ts";
import type { Surface } from "./surface.ts";

const LABEL = "partition";
/** Width of the barrier, as a fraction of the ring size. */
const BARRIER_WIDTH = 0.05;

/** Draws the partition that is active at `atS`, if any. The origin must be the ring's center. */
export function drawPartition(run: RunData, atS: number, sheet: Surface): void {
  const groupOf = groupsAt(run, atS);
  if (groupOf === undefined) return;
  drawBarrier(boundaryAngles(gatherGroups(groupOf).groupAt), sheet);
  drawLabel(sheet);
}

/** Returns each node's group in the partition that is active at `atS`, if there is one. */
export function groupsAt({ metadata, endS }: RunData, atS: number): number[] | undefined {
  // A partition that never heals is recorded as ending with the run.
  const partition = metadata.faults.findLast(
    ({ kind, fromS, toS }) => kind === "cut" && fromS <= atS && (atS < toS || toS >= endS),
  );
  return partition?.groups && groupsOf(partition, metadata.nodes);
}

/** Returns each node's group index, or -1 for nodes that the partition does not list. */
export function groupsOf({ groups = [] }: FaultMetadata, nodes: readonly string[]): number[] {
  const byName = new Map(groups.flatMap((group, i) => group.map((name) => [name, i] as const)));
  return nodes.map((name) => byName.get(name) ?? -1);
}

/**
 * Assigns positions on the ring so that each group is contiguous. Nodes move only if the groups are
 * interleaved, because a barrier would then also separate nodes that are connected.
 *
 * @returns The position of each node, and the group at each position.
 */
export function gatherGroups(groupOf: readonly number[]): {
  positionOf: number[];
  groupAt: number[];
} {
  const nodes = [...groupOf.keys()];
  const isInterleaved = boundaryAngles(groupOf).length > new Set(groupOf).size;
  const order = isInterleaved ? nodes.toSorted((a, b) => groupOf[a]! - groupOf[b]!) : nodes;
  const positionOf = [...nodes];
  for (const [position, node] of order.entries()) positionOf[node] = position;
  return { positionOf, groupAt: order.map((node) => groupOf[node]!) };
}

/** Returns the angles at which the ring passes from one group to the next. */
export function boundaryAngles(groupOf: readonly number[]): number[] {
  const starts = [...groupOf.keys()].filter((node) => groupOf[node] !== groupOf.at(node - 1));
  return starts.map((node) => (node / groupOf.length) * 2 * Math.PI - Math.PI / 2);
}

function drawBarrier(angles: readonly number[], { context, width, height, color }: Surface): void {
  const size = Math.min(width, height);
  context.save();
  context.beginPath();
  for (const angle of angles) {
    context.moveTo(0, 0);
    context.lineTo((Math.cos(angle) * size) / 2, (Math.sin(angle) * size) / 2);
  }
  context.strokeStyle = color("bad");
  context.globalAlpha = 0.12;
  context.lineWidth = size * BARRIER_WIDTH;
  context.stroke();
  context.globalAlpha = 1;
  context.lineWidth = 3;
  context.setLineDash([10, 6]);
  context.stroke();
  context.restore();
}

function drawLabel({ context, color }: Surface): void {
  context.save();
  context.font = "600 14px system-ui, sans-serif";
  context.textAlign = "center";
  context.textBaseline = "middle";
  const width = context.measureText(LABEL).width + 12;
  context.fillStyle = color("bad");
  context.fillRect(-width / 2, -11, width, 22);
  context.fillStyle = color("paper");
  context.fillText(LABEL, 0, 0);
  context.restore();
}
