/**
 * Compares the simulator's event rate with that of a minimal implementation on typed arrays.
 *
 * Events are ticks and deliveries, and rates include setup. The simulator restores and stores a
 * real robot for each event, whereas an update in the baseline is two integers.
 *
 * @module
 */
import { median } from "../tools/statistics.ts";
import { atLeast, type BenchContext, type Benchmark, type Measurement } from "./benchmark.ts";
import { Peer } from "./peer.ts";
import { figure } from "./report.ts";
import { interleave, ratio } from "./rounds.ts";
import type { SimulatorReply, SimulatorRequest } from "./simulator_peer.ts";

const FULL_PLAN = { robots: 100_000, rounds: 3 };
const QUICK_PLAN = { robots: 5000, rounds: 1 };

/** Enlarging V8's young generation reduces copying by the garbage collector. */
const LARGE_HEAP_ENV = { NODE_OPTIONS: "--max-old-space-size=12000 --max-semi-space-size=64" };

export const simulator: Benchmark = {
  name: "simulator",
  description: "event rate with 100,000 robots vs. typed arrays",
  headlineRowCount: 1,
  run,
};

async function run({ quick, progress }: BenchContext): Promise<Measurement> {
  const { robots, rounds } = quick ? QUICK_PLAN : FULL_PLAN;
  progress(`${figure(robots)} robots`);
  const peer = new Peer("simulator_peer.ts", {}, LARGE_HEAP_ENV);
  let seed = 0;
  const rate = (model: SimulatorRequest["model"]) => async (): Promise<number> => {
    const request: SimulatorRequest = { model, robots, seed: ++seed };
    const { events, elapsedMs } = await peer.request<SimulatorReply>(request);
    return events / elapsedMs / 1000;
  };
  try {
    const rates = await interleave(rounds, { ours: rate("engine"), ceiling: rate("ceiling") });
    const rows = [
      {
        label: `events without invariant checks, ${figure(robots)} robots, 64 words`,
        ours: `${figure(median(rates.ours))} M/s`,
        baseline: `${figure(median(rates.ceiling))} M/s typed arrays`,
        ...ratio(rates.ours, rates.ceiling),
        target: atLeast(0.1),
      },
    ];
    return { rows };
  } finally {
    await peer.end();
  }
}
