/**
 * A real Redis Cluster of masters on loopback, whose traffic and failure detection can be measured.
 *
 * @module
 */
import { readFileSync } from "node:fs";
import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Redis } from "ioredis";
import { pollUntil, retryFor, sleep } from "../lib/platform/deadline.ts";
import type { RedisBinary } from "../redis/server/binary.ts";
import { type GuardedProcess, spawnGuarded } from "../redis/server/guard.ts";
import { findFreePort } from "../redis/server/private_server.ts";
import { waitFor } from "./poll.ts";

const SLOT_COUNT = 16_384;

/** How long to try other ports, because a connection can take a free one before the server does. */
const START_RETRY_MS = 5000;

/** A node answers within milliseconds, unless the machine is overloaded. */
const COMMAND_TIMEOUT_MS = 30_000;

/** Forming, detecting and recovering each take at most about three node timeouts. */
const WAIT_NODE_TIMEOUTS_MAX = 6;
const WAIT_MARGIN_MS = 60_000;

export interface ClusterSetting {
  readonly masters: number;
  /** The value of `cluster-node-timeout`. */
  readonly timeoutMs: number;
}

/** What one node of a healthy cluster sends on average. The bytes exclude TCP/IP headers. */
export interface BusTraffic {
  readonly pingsPerS: number;
  readonly bytesPerS: number;
}

/** Seconds from a failure until the first node flags it as PFAIL, and until all flag it as FAIL. */
export interface FailureTimes {
  readonly pfailS: number;
  readonly failS: number;
}

interface Master {
  readonly server: GuardedProcess;
  readonly port: number;
  readonly busPort: number;
  readonly client: Redis;
}

/** The numeric fields of `CLUSTER INFO`, without the prefix `cluster_`. */
type ClusterInfo = (field: string) => number;

export class RedisCluster {
  readonly setting: ClusterSetting;
  readonly #masters: Master[] = [];

  constructor(setting: ClusterSetting) {
    this.setting = setting;
  }

  /** Starts the masters one at a time, because a burst of handshakes can overload the machine. */
  async start(binary: RedisBinary): Promise<void> {
    const { masters, timeoutMs } = this.setting;
    const firstSlot = (index: number) => Math.floor((index * SLOT_COUNT) / masters);
    for (let i = 0; i < masters; i++) {
      const master = await retryFor(START_RETRY_MS, () => startMaster(binary, timeoutMs));
      this.#masters.push(master);
      // Only a master with slots has a vote.
      await master.client.call("CLUSTER", "ADDSLOTSRANGE", firstSlot(i), firstSlot(i + 1) - 1);
      await master.client.call("CLUSTER", "SET-CONFIG-EPOCH", i + 1);
      const { port, busPort } = this.#masters[0]!;
      if (i > 0) await master.client.call("CLUSTER", "MEET", "127.0.0.1", port, busPort);
    }
    await this.#untilHealthy("the cluster to form");
  }

  async measureTraffic(durationMs: number): Promise<BusTraffic> {
    // In this order, the replies to our own commands do not count as traffic.
    const pingsBefore = await this.#countPings();
    const bytesBefore = this.#countBytes();
    const startMs = performance.now();
    await sleep(durationMs);
    const nodeSeconds = (this.#masters.length * (performance.now() - startMs)) / 1000;
    const bytes = this.#countBytes() - bytesBefore;
    const pings = (await this.#countPings()) - pingsBefore;
    return {
      pingsPerS: Number((pings / nodeSeconds).toFixed(3)),
      bytesPerS: Math.round(bytes / nodeSeconds),
    };
  }

  /**
   * Freezes a master, times its detection, and waits until it has rejoined. Like a host that has lost
   * power, a frozen process neither answers nor closes its connections.
   */
  async failAndRecover(index: number): Promise<FailureTimes> {
    const victim = this.#masters[index]!;
    const others = this.#masters.filter((master) => master !== victim);
    process.kill(victim.server.pid, "SIGSTOP");
    const startMs = performance.now();
    const elapsedS = () => Math.round(performance.now() - startMs) / 1000;
    // No ping can time out sooner, so polling would only load the machine.
    await sleep(this.setting.timeoutMs);
    await this.#until("a suspicion", async () =>
      (await Promise.all(others.map(readInfo))).some(
        (info) => info("slots_pfail") + info("slots_fail") > 0,
      ),
    );
    const pfailS = elapsedS();
    await this.#untilEach("agreement on the failure", others, (info) => info("slots_fail") > 0);
    const failS = elapsedS();
    process.kill(victim.server.pid, "SIGCONT");
    await this.#untilHealthy("the cluster to recover");
    return { pfailS, failS };
  }

  async stop(): Promise<void> {
    for (const { client } of this.#masters) client.disconnect();
    await Promise.all(this.#masters.map(({ server }) => server.stop()));
  }

  async #countPings(): Promise<number> {
    const infos = await Promise.all(this.#masters.map(readInfo));
    return infos.reduce((sum, info) => sum + info("stats_messages_ping_sent"), 0);
  }

  /** Redis does not count the bytes of its cluster bus, but an idle node writes nothing else. */
  #countBytes(): number {
    return this.#masters.reduce((sum, { server }) => sum + writtenBytes(server.pid), 0);
  }

  #untilHealthy(event: string): Promise<void> {
    return this.#untilEach(event, this.#masters, (info) => info("slots_ok") === SLOT_COUNT);
  }

  /** Polls one master at a time, which suffices for a condition that stays true. */
  #untilEach(
    event: string,
    masters: readonly Master[],
    holds: (info: ClusterInfo) => boolean,
  ): Promise<void> {
    const remaining = [...masters];
    return this.#until(event, async () => {
      while (remaining.length > 0 && holds(await readInfo(remaining[0]!))) remaining.shift();
      return remaining.length === 0;
    });
  }

  async #until(event: string, check: () => Promise<boolean>): Promise<void> {
    const { masters, timeoutMs } = this.setting;
    const limitMs = WAIT_NODE_TIMEOUTS_MAX * timeoutMs + WAIT_MARGIN_MS;
    if (await pollUntil(limitMs, check, Boolean)) return;
    throw new Error(`timed out waiting for ${event}, with ${masters} masters`);
  }
}

async function startMaster(binary: RedisBinary, timeoutMs: number): Promise<Master> {
  const directory = await mkdtemp(join(tmpdir(), "hearsay-bench-"));
  const port = await findFreePort();
  const busPort = await findFreePort();
  const settings = {
    bind: "127.0.0.1",
    port,
    dir: directory,
    save: "",
    "cluster-enabled": "yes",
    "cluster-port": busPort,
    "cluster-node-timeout": timeoutMs,
  };
  const args = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, `${value}`]);
  const server = await spawnGuarded(binary, args, directory);
  let logTail: string | undefined;
  void server.exited.then((text) => (logTail = text.trim()));
  await waitFor("Redis to start", () => logTail !== undefined || server.isListening());
  if (logTail !== undefined) throw new Error(`cannot start a Redis Cluster node: ${logTail}`);
  const client = new Redis(port, "127.0.0.1", {
    commandTimeout: COMMAND_TIMEOUT_MS,
    retryStrategy: () => null,
  });
  // A lost connection also fails the next command, which reports it.
  client.on("error", () => {});
  return { server, port, busPort, client };
}

async function readInfo({ client }: Master): Promise<ClusterInfo> {
  const text = await client.cluster("INFO");
  // Redis omits the counter of a message that it has never sent.
  return (field) => Number(new RegExp(`^cluster_${field}:(\\d+)`, "m").exec(text)?.[1] ?? 0);
}

function writtenBytes(pid: number): number {
  return Number(/^wchar: (\d+)$/m.exec(readFileSync(`/proc/${pid}/io`, "utf8"))![1]);
}
