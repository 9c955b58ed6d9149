/**
 * A Redis server process on loopback, the building block of the topologies in redis_topologies.ts.
 *
 * @module
 */
import { mkdtemp, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Redis } from "ioredis";
import { onTestFinished } from "vitest";

import { spawnGuarded } from "../../redis/server/guard.ts";
import { tlsOptions } from "../../redis/tls.ts";
import { eventually } from "./eventually.ts";
import { freePorts } from "./free_ports.ts";
import { redisBinary } from "./redis.ts";

export const LOOPBACK = "127.0.0.1";

export interface NodeSecurity {
  readonly password?: string;
  /** Paths of a self-signed certificate and its key. If set, the server accepts only TLS. */
  readonly tls?: { readonly cert: string; readonly key: string };
}

export interface RedisNode {
  readonly port: number;
  /** Port of the cluster bus, in cluster mode. */
  readonly busPort: number;
  readonly pid: number;
  /** A direct connection to this server. */
  readonly redis: Redis;
}

/** Starts a server with extra redis.conf lines. It is killed when the current test finishes. */
export async function startNode(
  mode: "standalone" | "sentinel" | "cluster",
  security: NodeSecurity,
  settings: readonly string[] = [],
): Promise<RedisNode> {
  const [port = 0, busPort = 0] = await freePorts(2);
  const directory = await mkdtemp(join(tmpdir(), "hearsay-redis-"));
  const file = join(directory, "redis.conf");
  const lines = [
    `dir "${directory}"`,
    ...listenSettings(port, security),
    ...(mode === "sentinel" ? [] : ['save ""', "hz 100", "repl-diskless-sync-delay 0"]),
    ...(mode === "cluster" ? ["cluster-enabled yes", `cluster-port ${busPort}`] : []),
    ...settings,
  ];
  await writeFile(file, `${lines.join("\n")}\n`);
  const args = mode === "sentinel" ? [file, "--sentinel"] : [file];
  const server = await spawnGuarded(redisBinary(), args, directory);
  const redis = new Redis(port, LOOPBACK, {
    ...(security.password !== undefined && { password: security.password }),
    ...(security.tls && { tls: tlsOptions({ HEARSAY_REDIS_CA: security.tls.cert }) }),
    lazyConnect: true,
    retryStrategy: () => 50,
    maxRetriesPerRequest: null,
  }).on("error", () => {});
  let log: string | undefined;
  void server.exited.then((tail) => (log = tail));
  onTestFinished(async () => {
    redis.disconnect();
    if (log !== undefined) return;
    try {
      // SIGTERM would not end a frozen server, and makes a primary wait for its replicas.
      process.kill(server.pid, "SIGKILL");
    } catch {
      // The test has already killed the server.
    }
    await server.stop();
  });
  // If another server has taken the port, it would answer the PING.
  await eventually(async () => log !== undefined || (await server.isListening()));
  const reply = log ?? (await Promise.race([redis.ping(), server.exited]));
  if (reply === "PONG") return { port, busPort, pid: server.pid, redis };
  if (/Address already in use/i.test(reply)) return startNode(mode, security, settings);
  throw new Error(`cannot start Redis: ${reply}`);
}

function listenSettings(port: number, { password, tls }: NodeSecurity): string[] {
  const settings = [`bind ${LOOPBACK}`];
  if (password !== undefined) settings.push(`requirepass ${password}`, `masterauth ${password}`);
  if (tls === undefined) return [...settings, `port ${port}`];
  return [
    ...settings,
    "port 0",
    `tls-port ${port}`,
    `tls-cert-file "${tls.cert}"`,
    `tls-key-file "${tls.key}"`,
    `tls-ca-cert-file "${tls.cert}"`,
    "tls-auth-clients no",
    "tls-replication yes",
    "tls-cluster yes",
  ];
}
