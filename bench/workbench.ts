/**
 * Benchmarks how fast the network of `hearsay test` routes messages between node processes and how
 * much latency it adds. Unlike the command, it records no message. In the baseline, the same
 * processes are connected directly by pipes.
 *
 * @module
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Message } from "../workbench/node/message.ts";
import { withDeadline } from "../lib/platform/deadline.ts";
import type { Envelope, NetworkJournal } from "../workbench/maelstrom/network/envelope.ts";
import type { NodeHost } from "../workbench/maelstrom/nodes/node_host.ts";
import { Network } from "../workbench/maelstrom/network/network.ts";
import { DEFAULT_PLAN } from "../workbench/maelstrom/plan.ts";
import { processHost } from "../workbench/maelstrom/nodes/process_host.ts";
import { WallClock } from "../workbench/maelstrom/clock/wall_clock.ts";
import type { BenchContext, Benchmark, Measurement, Row } from "./benchmark.ts";
import { figure } from "./report.ts";
import { interleave, ratio } from "./rounds.ts";
import { median, quantile } from "../tools/statistics.ts";

const PROGRAM = join(import.meta.dirname, "workbench_node.mjs");

const NODES = ["n0", "n1"];

/** Number of messages kept in flight, chosen so that neither node is ever idle. */
const MESSAGES_IN_FLIGHT = 1000;

/** Simulated network latency. */
const LATENCY_MS = 10;
/** Maximum pause between two latency measurements. */
const PAUSE_MS = 10;

const REPLY_TIMEOUT_MS = 30_000;

export const workbench: Benchmark = {
  name: "workbench",
  description: "message rate of the workbench's network vs. direct pipes",
  headlineRowCount: 1,
  run,
};

async function run({ quick, progress }: BenchContext): Promise<Measurement> {
  const ms = quick ? 500 : 3000;
  progress("messages");
  const rates = await interleave(quick ? 1 : 3, {
    ours: () => measureRoutedRate(ms),
    direct: () => measureDirectRate(ms),
  });
  progress("latency");
  const trips = quick ? 50 : 600;
  const overheadsMs = await measureOverheadMs(LATENCY_MS, trips);
  const label = `overhead on ${LATENCY_MS} ms latency, ${trips} round trips`;
  const rows = [
    {
      label: `unrecorded messages between two nodes, ${figure(MESSAGES_IN_FLIGHT)} in flight`,
      ours: perSecond(rates.ours),
      baseline: `${perSecond(rates.direct)} direct pipes`,
      ...ratio(rates.ours, rates.direct),
    },
    latencyRow(`${label}, p50`, overheadsMs, 0.5),
    latencyRow(`${label}, p99`, overheadsMs, 0.99),
  ];
  return { rows };
}

function latencyRow(label: string, samples: readonly number[], p: number): Row {
  const value = quantile(samples, p);
  return { label, ours: `${figure(value)} ms`, value, unit: "ms" };
}

function perSecond(samples: readonly number[]): string {
  return `${figure(median(samples) / 1000)} k/s`;
}

/** Benchmark setup consisting of two node processes and their clients on a simulated network. */
class Bench {
  readonly network: Network;
  readonly #clock = new WallClock();
  readonly #host: NodeHost;
  received = 0;

  constructor(latencyMs: number) {
    const journal: NetworkJournal = {
      sent() {},
      received: () => {
        this.received += 1;
      },
      lost() {},
      duplicated() {},
    };
    const latency = { meanMs: latencyMs, distribution: "constant" } as const;
    const plan = { ...DEFAULT_PLAN, latency };
    this.network = new Network({ clock: this.#clock, plan, journal });
    this.#host = processHost({ clock: this.#clock, bin: PROGRAM, args: [] })({
      send: (message, line) =>
        this.network.send(message, line) ? undefined : "unknown destination",
      crashed: ({ how, lastLines }) => {
        throw new Error(`benchmark node exited: ${how}\n${lastLines.join("\n")}`);
      },
      badOutput: ({ text, reason }) => {
        throw new Error(`invalid output from benchmark node: ${text} (${reason})`);
      },
      overflowed: (node) => {
        throw new Error(`benchmark node ${node} fell behind with its input`);
      },
      garbled() {},
      clockMs: () => 0,
    });
  }

  async begin(): Promise<void> {
    for (const node of NODES) {
      const deliver = (envelope: Envelope): void => this.#host.deliver(node, envelope);
      this.network.attach(node, { kind: "node", deliver });
      this.#host.start(node);
    }
    await Promise.all(
      NODES.map((node, i) => this.request(`c${i}`, node, { type: "init", node_id: node })),
    );
  }

  /** Sends a request from a client and waits for the reply. */
  request(client: string, node: string, body: Message["body"]): Promise<Message> {
    const { promise, resolve } = Promise.withResolvers<Message>();
    this.network.attach(client, { kind: "client", deliver: resolve });
    this.network.send({ src: client, dest: node, body: { ...body, msg_id: 1 } });
    return withDeadline(promise, REPLY_TIMEOUT_MS, `sending ${body.type} to ${node}`);
  }

  async stop(): Promise<void> {
    await this.#host.stop();
    this.#clock.stop();
  }
}

async function withBench<T>(latencyMs: number, measure: (bench: Bench) => Promise<T>): Promise<T> {
  const bench = new Bench(latencyMs);
  try {
    await bench.begin();
    return await measure(bench);
  } finally {
    await bench.stop();
  }
}

/** Measures how many messages per second the workbench routes between two nodes under full load. */
function measureRoutedRate(ms: number): Promise<number> {
  return withBench(0, async (bench) => {
    const body = { type: "flood", to: "n1", window: MESSAGES_IN_FLIGHT };
    bench.network.send({ src: "c0", dest: "n0", body });
    return await measureRate(ms, () => bench.received);
  });
}

/** Measures throughput in messages per second when two nodes are connected directly by pipes. */
async function measureDirectRate(ms: number): Promise<number> {
  const [n0, n1] = NODES.map((node) => {
    const child = spawn(PROGRAM, { stdio: ["pipe", "pipe", "pipe"] });
    child.stdin.write(asLine("c0", node, { type: "init", node_id: node }));
    // Ignore EPIPE when one node exits before the other.
    child.stdin.on("error", () => {});
    return child;
  }) as [ReturnType<typeof spawn>, ReturnType<typeof spawn>];
  try {
    await Promise.all([once(n0.stdout!, "data"), once(n1.stdout!, "data")]);
    n0.stdout!.pipe(n1.stdin!);
    n1.stdout!.pipe(n0.stdin!);
    n0.stdin!.write(asLine("c0", "n0", { type: "flood", to: "n1", window: MESSAGES_IN_FLIGHT }));
    const startedMs = performance.now();
    await sleep(ms);
    const counts = [n0, n1].map((node) => once(node.stderr!, "data"));
    for (const node of [n0, n1]) node.stdin!.write(asLine("c0", "n0", { type: "stop" }));
    const received = (await Promise.all(counts)).map(([count]) => Number(String(count)));
    return ((received[0]! + received[1]!) * 1000) / (performance.now() - startedMs);
  } finally {
    for (const node of [n0, n1]) node.kill("SIGKILL");
  }
}

function asLine(src: string, dest: string, body: object): string {
  return `${JSON.stringify({ src, dest, body })}\n`;
}

/**
 * Measures how fast a counter grows, per second. `ms` is the measurement time. A warm-up one third
 * as long runs first.
 */
async function measureRate(ms: number, count: () => number): Promise<number> {
  await sleep(ms / 3);
  const startedMs = performance.now();
  const before = count();
  await sleep(ms);
  return ((count() - before) * 1000) / (performance.now() - startedMs);
}

/**
 * Measures the latency that the workbench adds to a message. Each sample is half the round-trip
 * time minus the configured latency.
 */
function measureOverheadMs(latencyMs: number, count: number): Promise<number[]> {
  return withBench(latencyMs, async (bench) => {
    const body = { type: "trips", to: "n1", count, pauseMs: PAUSE_MS };
    const { body: reply } = await bench.request("c2", "n0", body);
    return (reply["us"] as number[]).map((us) => us / 2000 - latencyMs);
  });
}
