/**
 * Checks that the idle traffic of a mesh node does not grow with the size of the mesh. Each node is
 * a real process.
 *
 * @module
 */
import { atMost, type Benchmark } from "./benchmark.ts";
import { measureIdle } from "./mesh_measures.ts";

const BASELINE_SIZE = 5;

/** A multiple of every mesh size, because each node writes an equal share. */
const KEY_COUNT = 200;

export const meshSize: Benchmark = {
  name: "mesh-size",
  description: "idle traffic per mesh node, 50 processes vs. 5",
  async run({ quick, progress }) {
    const measureBytesPerSecond = async (size: number): Promise<number> => {
      progress(`${size} idle nodes`);
      const usage = await measureIdle({ name: "mesh", size }, KEY_COUNT, quick ? 10_000 : 120_000);
      return usage.sentBytes / size / (usage.forMs / 1000);
    };
    const size = quick ? 8 : 50;
    const baseline = await measureBytesPerSecond(BASELINE_SIZE);
    const ours = await measureBytesPerSecond(size);
    return [
      {
        label: `idle traffic per node, ${size} processes`,
        ours: `${Math.round(ours)} B/s`,
        baseline: `${Math.round(baseline)} B/s with ${BASELINE_SIZE}`,
        value: ours / baseline,
        target: atMost(1.5),
      },
    ];
  },
};
