/**
 * Derives rates and replication progress from the samples of one mesh node.
 *
 * Comparing digests would raise false alarms, because they rarely match during continuous writes.
 * Instead, the monitor measures how long the node takes to reach the changes seen on other nodes.
 *
 * @module
 */
import { type VersionVector, versionOf } from "../../lib/version_vector.ts";
import type { MeshMetrics, NodeSample } from "../../mesh/mod.ts";

/** Nodes send a sample every second, so this tolerates a few lost ones. */
const STALE_AFTER_MS = 5000;

/** Rates and averages cover this many samples, which span five seconds. */
const WINDOW_SAMPLES = 6;

/** Limit on unreached checkpoints. Newer ones are skipped, since the oldest determines the result. */
const CHECKPOINTS_MAX = 60;

/** The latest sample of a node and the values derived from it. */
export interface NodeReading extends NodeSample {
  /** Time for which the node is known to have lacked a change that another node has. */
  readonly behindMs: number;
  /** Recent mean replication lag, or `undefined` if the node received no values. */
  readonly lagMs: number | undefined;
  readonly sentBytesPerS: number | undefined;
  readonly receivedBytesPerS: number | undefined;
}

export class NodeMonitor {
  /** Recent samples, oldest first. */
  #window: { readonly sample: NodeSample; readonly atMs: number }[] = [];
  /** Past frontiers that the node has not reached, oldest first. */
  #checkpoints: { readonly versions: VersionVector; readonly atMs: number }[] = [];

  add(sample: NodeSample, atMs: number): void {
    this.#window = [...this.#window, { sample, atMs }].slice(-WINDOW_SAMPLES);
  }

  /** Returns the latest sample unless it is stale. */
  current(nowMs: number): NodeSample | undefined {
    const latest = this.#window.at(-1);
    return latest && nowMs - latest.atMs <= STALE_AFTER_MS ? latest.sample : undefined;
  }

  /**
   * Records a checkpoint and returns the node's reading, or `undefined` if its sample is stale.
   *
   * @param frontier The union of the changes that the reporting nodes have now.
   */
  update(frontier: VersionVector, nowMs: number): NodeReading | undefined {
    const sample = this.current(nowMs);
    if (sample === undefined) return undefined;
    if (this.#checkpoints.length < CHECKPOINTS_MAX)
      this.#checkpoints.push({ versions: frontier, atMs: nowMs });
    this.#checkpoints = this.#checkpoints.filter(
      ({ versions }) => !hasReached(sample.versions, versions, frontier),
    );
    const sampledAtMs = this.#window.at(-1)!.atMs;
    const windowS = (sampledAtMs - this.#window[0]!.atMs) / 1000;
    return {
      ...sample,
      behindMs: Math.max(0, sampledAtMs - (this.#checkpoints[0]?.atMs ?? sampledAtMs)),
      lagMs: ratio(this.#increase("lagSumMs"), this.#increase("lagCount")),
      sentBytesPerS: ratio(this.#increase("sentBytes"), windowS),
      receivedBytesPerS: ratio(this.#increase("receivedBytes"), windowS),
    };
  }

  /** Returns a counter's increase within the window, unless it is absent or a restart reset it. */
  #increase(counter: Exclude<keyof MeshMetrics, "members">): number | undefined {
    const [first, last] = [0, -1].map((at) => this.#window.at(at)!.sample.metrics[counter]);
    return first === undefined || last === undefined || last < first ? undefined : last - first;
  }
}

/** Ignores changes that have left the frontier, such as the ephemeral keys of a failed member. */
function hasReached(
  versions: VersionVector,
  checkpoint: VersionVector,
  frontier: VersionVector,
): boolean {
  return checkpoint
    .entries()
    .every(
      ([writer, seq]) => versionOf(versions, writer) >= Math.min(seq, versionOf(frontier, writer)),
    );
}

function ratio(dividend: number | undefined, divisor = 0): number | undefined {
  return dividend === undefined || divisor === 0 ? undefined : dividend / divisor;
}
