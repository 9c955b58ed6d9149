/**
 * Probes a Redis deployment for reachability, authentication, version and configuration. Probes
 * connect to each server directly, because Cluster and Sentinel clients hide the cause of a failure.
 *
 * @module
 */
import { Redis } from "ioredis";

import { UserError } from "../../lib/platform/user_error.ts";
import { close } from "../connect.ts";
import {
  ProbeError,
  explainFailure,
  ReadOnlyReplicaError,
  RedisRejectedError,
  RedisStalledError,
} from "../errors.ts";
import { socketOf } from "../library_patches.ts";
import { tlsOptions, withServerName } from "../tls.ts";
import { type RedisEndpoint, parseRedisUrl, redactRedisUrl, type RedisAddress } from "../url.ts";
import { clusterNodes, clusterPrimaries, requireMode, sentinelPrimary } from "./discovery.ts";
import { describeReplica, fetchInfo, type RedisInfo } from "./server_info.ts";
import { formatDuration } from "../../lib/format.ts";

/** How long a probed server may take to close its side of the connection. */
const DISCONNECT_TIMEOUT_MS = 200;

type ServerKind = "node" | "Sentinel";
type Visitor<T> = (redis: Redis, info: RedisInfo) => Promise<T>;

/**
 * Returns the INFO fields of a primary at `url`. Avoids CONFIG, which managed services disable.
 *
 * @throws UserError if the server is unusable or does not respond within `timeoutMs`. The message
 *   never contains the password.
 */
export async function probe(
  url: string,
  timeoutMs: number,
  env: NodeJS.ProcessEnv = process.env,
): Promise<RedisInfo> {
  return new Prober(url, timeoutMs, env).info();
}

/** Opens short-lived connections to the servers of a URL, and reports failures as `UserError`. */
export class Prober {
  readonly #address: RedisAddress;
  readonly #redactedUrl: string;
  readonly #timeoutMs: number;
  readonly #env: NodeJS.ProcessEnv;

  /** @param timeoutMs Time limit for each connection. */
  constructor(url: string, timeoutMs: number, env: NodeJS.ProcessEnv) {
    this.#address = parseRedisUrl(url);
    this.#redactedUrl = redactRedisUrl(url);
    this.#timeoutMs = timeoutMs;
    this.#env = env;
  }

  /** Returns the INFO fields of the first primary that responds. */
  async info(): Promise<RedisInfo> {
    return this.#visitAny(await this.#primaries(), "node", async (redis, info) => {
      if (info.mode === "cluster") await clusterPrimaries(redis, info);
      else requireMode(info, "standalone");
      return info;
    });
  }

  /** Returns the addresses of a cluster's primaries and replicas, possibly with duplicates. */
  clusterNodes(): Promise<RedisEndpoint[]> {
    return this.#visitAny(this.#address.endpoints, "node", clusterNodes);
  }

  /** Calls `visitor` with a connection to each primary. */
  async visitPrimaries(visitor: Visitor<void>): Promise<void> {
    const primaries = await this.#primaries();
    await Promise.all(primaries.map((endpoint) => this.#visit(endpoint, "node", visitor)));
  }

  async #primaries(): Promise<readonly RedisEndpoint[]> {
    const { endpoints, topology } = this.#address;
    if (topology.kind === "cluster") return this.#visitAny(endpoints, "node", clusterPrimaries);
    if (topology.kind !== "sentinel") return endpoints;
    return this.#visitAny(endpoints, "Sentinel", async (redis, info) => [
      await sentinelPrimary(redis, info, topology.name),
    ]);
  }

  /** Returns the first successful result. If there is none, a rejection outranks an outage. */
  async #visitAny<T>(
    endpoints: readonly RedisEndpoint[],
    kind: ServerKind,
    visitor: Visitor<T>,
  ): Promise<T> {
    try {
      return await Promise.any(endpoints.map((endpoint) => this.#visit(endpoint, kind, visitor)));
    } catch (error) {
      const errors = (error as AggregateError).errors as Error[];
      throw errors.find((each) => each instanceof RedisRejectedError) ?? errors[0]!;
    }
  }

  async #visit<T>(endpoint: RedisEndpoint, kind: ServerKind, visitor: Visitor<T>): Promise<T> {
    const { db, tls, topology } = this.#address;
    const redis = this.#createClient(endpoint, kind);
    // `connect` always rejects with the generic message "Connection is closed.", so take the actual
    // cause from the `error` event.
    let cause: Error | undefined;
    redis.on("error", (error: Error) => void (cause ??= error));
    const { promise: timeout, reject } = Promise.withResolvers<never>();
    let isStalled = false;
    const timer = setTimeout(() => {
      // The kernel accepts connections for a frozen server, but not for a wrong address.
      isStalled = socketOf(redis)?.connecting === false;
      reject(new ProbeError("silent", `no response within ${formatDuration(this.#timeoutMs)}`));
    }, this.#timeoutMs);
    try {
      const result = redis.connect().then(async () => {
        const info = await fetchInfo(redis);
        // A read-only replica refuses each write by itself. A cluster's replica redirects it.
        if (info.replica?.mayBeWritable && info.mode !== "cluster") {
          throw new ReadOnlyReplicaError(
            `cannot use Redis at ${this.#redactedUrl}: ${describeReplica(info.replica)}`,
          );
        }
        // The `db` option would silently fall back to database 0 if the database does not exist.
        if (kind === "node" && info.mode !== "sentinel" && db !== 0) await redis.select(db);
        return visitor(redis, info);
      });
      return await Promise.race([result, timeout]);
    } catch (error) {
      if (error instanceof UserError) throw error;
      const server =
        topology.kind === "standalone" ? "" : ` (${kind} ${endpoint.host}:${endpoint.port})`;
      const failure = await explainFailure(
        this.#redactedUrl + server,
        { ...endpoint, tls },
        cause ?? (error as Error),
      );
      throw isStalled ? new RedisStalledError(failure.message) : failure;
    } finally {
      clearTimeout(timer);
      // Until it is closed, this connection counts toward maxclients.
      await close(redis);
    }
  }

  #createClient(endpoint: RedisEndpoint, kind: ServerKind): Redis {
    const { credentials, topology } = this.#address;
    const tls = this.#address.tls && tlsOptions(this.#env);
    return new Redis({
      ...endpoint,
      ...(kind === "Sentinel" && topology.kind === "sentinel" ? topology.credentials : credentials),
      // The job's clients send a Sentinel no server name, so a probe that sent one could pass in vain.
      ...(tls && { tls: kind === "Sentinel" ? tls : withServerName(tls, endpoint.host) }),
      lazyConnect: true,
      connectTimeout: this.#timeoutMs,
      disconnectTimeout: DISCONNECT_TIMEOUT_MS,
      retryStrategy: () => null,
      enableReadyCheck: false,
      maintNotifications: "disabled",
    });
  }
}
