/**
 * Benchmarks the simulator. Compares its event rate with a minimal implementation based on typed
 * arrays. Also measures a simulation of a million robots, the vectorized model, and randomized
 * (swarm) testing with all checkers enabled.
 *
 * Events are ticks and deliveries, and rates include setup. The simulator restores and stores a
 * real robot for each event, whereas an update in the baseline is two integers.
 *
 * @module
 */
import { atLeast, atMost, type BenchContext, type Benchmark, type Row } from "./benchmark.ts";
import { Peer } from "./peer.ts";
import { interleave, ratio } from "./rounds.ts";
import type { SimulatorReply, SimulatorRequest } from "./simulator_peer.ts";
import { median, range } from "../tools/statistics.ts";

const LARGE_ROBOT_COUNT = 100_000;

const MILLION = 1_000_000;

/**
 * Heap settings for simulating a million robots, which takes several gigabytes. Enlarging V8's
 * young generation reduces copying by the garbage collector.
 */
const LARGE_HEAP_ENV = { NODE_OPTIONS: "--max-old-space-size=12000 --max-semi-space-size=64" };

/** Timeout for simulating a million robots on a busy machine. */
const MILLION_ROBOTS_TIMEOUT_MS = 240_000;

/**
 * Number of processes that run randomized simulations in parallel. The performance target assumes
 * two CPU cores.
 */
const SWARM_PROCESSES = 2;

export const simulator: Benchmark = {
  name: "simulator",
  description:
    "simulator speed vs. a minimal typed-array implementation, with up to a million robots",
  run,
};

async function run({ quick, progress }: BenchContext): Promise<Row[]> {
  return [
    ...(await eventRows(quick, progress)),
    ...(await vectorRows(quick, progress)),
    ...(await swarmRows(quick, progress)),
    ...(quick ? [] : await millionRows(progress)),
  ];
}

async function eventRows(quick: boolean, progress: BenchContext["progress"]): Promise<Row[]> {
  progress(`${LARGE_ROBOT_COUNT} robots`);
  const peer = new Peer("simulator_peer.ts", {}, LARGE_HEAP_ENV);
  let seed = 0;
  const rate = (model: "engine" | "ceiling") => async (): Promise<number> => {
    const { count, elapsedMs } = await sendRequest(peer, {
      do: model,
      robots: LARGE_ROBOT_COUNT,
      seed: ++seed,
    });
    return count / elapsedMs / 1000;
  };
  try {
    const rates = await interleave(quick ? 2 : 5, {
      ours: rate("engine"),
      ceiling: rate("ceiling"),
    });
    const row = {
      ours: millions(median(rates.ours)),
      baseline: `${millions(median(rates.ceiling))} typed arrays`,
    };
    return [
      {
        ...row,
        label: "100,000 real robots, 64 words: relative event rate",
        ...ratio(rates.ours, rates.ceiling),
        target: atLeast(0.1),
      },
      {
        ...row,
        label: "100,000 real robots, 64 words: absolute event rate",
        value: median(rates.ours),
        range: range(rates.ours),
        unit: "M/s",
        target: atLeast(2),
      },
    ];
  } finally {
    await peer.end();
  }
}

async function vectorRows(quick: boolean, progress: BenchContext["progress"]): Promise<Row[]> {
  progress("vectorized model");
  const peer = new Peer("simulator_peer.ts", {}, LARGE_HEAP_ENV);
  const losses = [
    { name: "no loss", loss: 0, lossOf: "messages", target: atMost(1) },
    { name: "30% of updates lost", loss: 0.3, lossOf: "updates" },
    { name: "30% of all messages lost", loss: 0.3, lossOf: "messages" },
  ] as const;
  try {
    const rows: Row[] = [];
    for (const { name, loss, lossOf, ...target } of losses) {
      const replies: SimulatorReply[] = [];
      for (let seed = 0; seed < (quick ? 2 : 6); seed++) {
        replies.push(
          await sendRequest(peer, { do: "vector", robots: MILLION, loss, lossOf, seed }),
        );
      }
      // Discard the warm-up run.
      const seconds = replies.slice(1).map(({ elapsedMs }) => elapsedMs / 1000);
      rows.push({
        label: `vectorized model, a million robots, 64 words, ${name}`,
        ours: `${median(replies.map(({ count }) => count))} rounds`,
        baseline: "",
        value: median(seconds),
        range: range(seconds),
        unit: "s",
        ...target,
      });
    }
    return rows;
  } finally {
    await peer.end();
  }
}

async function swarmRows(quick: boolean, progress: BenchContext["progress"]): Promise<Row[]> {
  progress("swarm testing");
  const peers = Array.from({ length: SWARM_PROCESSES }, () => new Peer("simulator_peer.ts", {}));
  const swarms = (forMs: number): Promise<SimulatorReply[]> =>
    Promise.all(
      peers.map((peer, i) => sendRequest(peer, { do: "swarm", seed: 1 + i * 1e6, forMs })),
    );
  try {
    await swarms(quick ? 500 : 2000);
    const replies = await swarms(quick ? 2000 : 10_000);
    const violated = replies.find((reply) => reply.violated !== undefined)?.violated;
    if (violated !== undefined) {
      throw new Error(`invariant violated; reproduce with hearsay sim --swarm --seed ${violated}`);
    }
    const perMinute = replies.map(({ count, elapsedMs }) => (60_000 * count) / elapsedMs);
    return [
      {
        label: "10 robots, 64 words, random faults, all checkers, two processes",
        ours: `${Math.round(perMinute[0]!)}/min per process`,
        baseline: "",
        value: perMinute.reduce((sum, each) => sum + each, 0),
        unit: "seeds/min",
        target: atLeast(60_000),
      },
    ];
  } finally {
    await Promise.all(peers.map((peer) => peer.end()));
  }
}

async function millionRows(progress: BenchContext["progress"]): Promise<Row[]> {
  progress("a million robots");
  const measure = async (model: "engine" | "ceiling"): Promise<SimulatorReply> => {
    const peer = new Peer("simulator_peer.ts", {}, LARGE_HEAP_ENV);
    try {
      return await sendRequest(
        peer,
        { do: model, robots: MILLION, seed: 1 },
        MILLION_ROBOTS_TIMEOUT_MS,
      );
    } finally {
      await peer.end();
    }
  };
  const ours = await measure("engine");
  const ceiling = await measure("ceiling");
  return [
    {
      label: "a million real robots, 64 words: time to converge",
      ours: eventsOf(ours),
      baseline: `${(ceiling.elapsedMs / 1000).toFixed(1)} s typed arrays, ${eventsOf(ceiling)}`,
      value: ours.elapsedMs / 1000,
      unit: "s",
      target: atMost(60),
    },
    {
      label: "a million real robots: peak memory",
      ours: `${Math.round((ours.peakMb * 1024 * 1024) / MILLION)} bytes per robot`,
      baseline: `${(ceiling.peakMb / 1024).toFixed(2)} GB typed arrays`,
      value: ours.peakMb / 1024,
      unit: "GB",
      target: atMost(8),
    },
  ];
}

function sendRequest(
  peer: Peer,
  request: SimulatorRequest,
  timeoutMs?: number,
): Promise<SimulatorReply> {
  return peer.request<SimulatorReply>(request, timeoutMs);
}

function eventsOf({ count }: SimulatorReply): string {
  return `${(count / 1e6).toFixed(1)} M events`;
}

function millions(rate: number): string {
  return `${rate.toFixed(2)} M/s`;
}
