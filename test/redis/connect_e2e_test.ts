import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect as connectTcp, createServer, type AddressInfo, type Socket } from "node:net";
import { pipeline as pipeStreams } from "node:stream";
import { createServer as createTlsServer } from "node:tls";
import type { Redis } from "ioredis";
import { primaryOf, type RedisClient } from "../../redis/client.ts";
import { describe, expect, it, onTestFinished, vi } from "vitest";

import { close, connect, type RedisConnectOptions, whenReady } from "../../redis/connect.ts";
import { probe } from "../../redis/server/probe.ts";
import { retryFor } from "../../lib/platform/deadline.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { createSelfSignedCertificate } from "../support/certificate.ts";
import { BOUNDED_MS, eventually } from "../support/eventually.ts";
import { freshRun, redisUrl, startRedis } from "../support/redis.ts";
import { slowLink } from "../../tools/slow_link.ts";
import { startNode } from "../support/redis_node.ts";
import { startReplicatedPair, TOPOLOGIES } from "../support/redis_topologies.ts";
import { useVirtualTime } from "../support/virtual_time.ts";

const READY_MS = 2 * BOUNDED_MS;

async function open(url: string, options: RedisConnectOptions = {}): Promise<RedisClient> {
  const redis = connect(url, options);
  onTestFinished(() => redis.disconnect());
  await whenReady(redis, READY_MS);
  return redis;
}

/** Returns the error that `promise` rejects with and the elapsed milliseconds. */
async function captureFailure(promise: Promise<unknown>): Promise<{ error: Error; ms: number }> {
  const beforeMs = performance.now();
  try {
    await promise;
  } catch (error) {
    return { error: error as Error, ms: performance.now() - beforeMs };
  }
  throw new Error("expected the promise to reject");
}

/** Calls `whenReady` and fires its timer after the first connection error, however late that is. */
async function timeOutAfterError(redis: RedisClient): Promise<void> {
  const setTimer = vi.spyOn(globalThis, "setTimeout");
  const ready = whenReady(redis, READY_MS);
  const [onTimeout, delayMs] = setTimer.mock.lastCall!;
  setTimer.mockRestore();
  expect(delayMs).toBe(READY_MS);
  await once(redis, "error");
  onTimeout();
  return ready;
}

/** Starts a TCP proxy to Redis that can drop replies and close connections. */
async function startLossyProxy(url: string) {
  const port = Number(new URL(url).port);
  const sockets = new Set<Socket>();
  const proxy = {
    url: "",
    dropReplies: false,
    disconnect: () => sockets.forEach((socket) => socket.destroy()),
  };
  const server = createServer((client) => {
    const upstream = connectTcp(port, "127.0.0.1");
    for (const socket of [client, upstream]) sockets.add(socket.on("error", () => {}));
    client.on("data", (data) => upstream.write(data));
    upstream.on("data", (data) => proxy.dropReplies || client.write(data));
  });
  await new Promise<void>((resolve) => {
    server.listen(0, "127.0.0.1", resolve);
  });
  onTestFinished(() => {
    proxy.disconnect();
    server.close();
  });
  proxy.url = `redis://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return proxy;
}

describe("connect (commands role)", () => {
  it("rejects pending writes when the connection is lost and never resends them", async () => {
    const proxy = await startLossyProxy(redisUrl());
    const redis = await open(proxy.url);
    const other = await open(redisUrl());
    const key = freshRun();
    proxy.dropReplies = true;
    const single = captureFailure(redis.xadd(key, "*", "n", "1"));
    const pipeline = redis.pipeline().xadd(key, "*", "n", "2").xadd(key, "*", "n", "3").exec();
    await eventually(async () => (await other.xlen(key)) === 3);
    proxy.dropReplies = false;
    proxy.disconnect();
    const { error, ms } = await single;
    expect(error.name).toBe("MaxRetriesPerRequestError");
    expect(ms).toBeLessThan(BOUNDED_MS);
    for (const [failed] of (await pipeline) ?? []) expect(failed).toBeInstanceOf(Error);
    await whenReady(redis, READY_MS);
    // If the client had resent an earlier write, that write would reach Redis before this one.
    await redis.xadd(key, "*", "n", "4");
    expect(await other.xlen(key)).toBe(4);
    await other.del(key);
  });

  it("rejects commands while disconnected instead of queuing them", async () => {
    const redis = connect(redisUrl());
    onTestFinished(() => redis.disconnect());
    const { error } = await captureFailure(redis.ping());
    expect(error.message).toMatch("enableOfflineQueue");
    await whenReady(redis, READY_MS);
    expect(await redis.ping()).toBe("PONG");
  });

  it("commands time out while the server is paused and succeed after it resumes", async () => {
    const { url, pid } = await startRedis();
    const redis = await open(url, { commandTimeoutMs: 200 });
    process.kill(pid, "SIGSTOP");
    const { error, ms } = await captureFailure(redis.ping());
    process.kill(pid, "SIGCONT");
    expect(error.message).toBe("Command timed out");
    expect(ms).toBeGreaterThan(150);
    expect(ms).toBeLessThan(BOUNDED_MS);
    // The resumed server may need more than 200 ms to be scheduled.
    expect(await retryFor(BOUNDED_MS, () => redis.ping())).toBe("PONG");
  });

  it("does not time out a reply that keeps arriving, or the command behind it", async () => {
    const key = freshRun();
    await (await open(redisUrl())).set(key, Buffer.alloc(400_000), "EX", 60);
    using link = await slowLink(redisUrl(), 1);
    const redis = await open(link.url, { commandTimeoutMs: 2000 });
    const [value, pong] = await Promise.all([redis.getBuffer(key), redis.ping()]);
    expect([value?.length, pong]).toEqual([400_000, "PONG"]);
  });

  it("reports connection errors and reconnects soon after the server restarts", async () => {
    const first = await startRedis();
    const errors: Error[] = [];
    const redis = await open(first.url, { onError: (error) => errors.push(error) });
    process.kill(first.pid, "SIGKILL");
    await first.exited;
    await eventually(() => errors.length > 3);
    expect(errors[0]!.message).toMatch("ECONNREFUSED");
    await startRedis({ port: first.port });
    const beforeMs = performance.now();
    await whenReady(redis, READY_MS);
    expect(performance.now() - beforeMs).toBeLessThan(BOUNDED_MS);
    expect(await redis.ping()).toBe("PONG");
  });

  it("uses the configured database, password and connection name", async () => {
    const { port } = await startRedis({ password: "p@ss/w%rd" });
    const redis = await open(`redis://:p%40ss%2Fw%25rd@127.0.0.1:${port}/3`, { name: "tester" });
    expect(await redis.client("INFO")).toMatch(/ name=tester .* db=3 /);
  });
});

describe("connect (blocking role)", () => {
  it("does not time out during a blocking read of the maximum duration", async () => {
    const redis = await open(redisUrl(), { role: "blocking", blockMsMax: 100 });
    expect(await redis.xread("BLOCK", 100, "STREAMS", freshRun(), "$")).toBeNull();
  });

  it("a pending blocking read fails when the connection is lost", async () => {
    const proxy = await startLossyProxy(redisUrl());
    const redis = await open(proxy.url, { role: "blocking" });
    const read = captureFailure(redis.xread("BLOCK", 1_000, "STREAMS", freshRun(), "$"));
    proxy.disconnect();
    expect((await read).error.name).toBe("MaxRetriesPerRequestError");
    await whenReady(redis, READY_MS);
    expect(await redis.xread("BLOCK", 10, "STREAMS", freshRun(), "$")).toBeNull();
  });

  it("times out a blocking read when the server hangs", async () => {
    const { url, pid } = await startRedis();
    const redis = await open(url, { role: "blocking", blockMsMax: 100 });
    process.kill(pid, "SIGSTOP");
    const { error, ms } = await captureFailure(redis.xread("BLOCK", 100, "STREAMS", "key", "$"));
    expect(error.message).toBe("Command timed out");
    expect(ms).toBeLessThan(BOUNDED_MS);
  });
});

describe("connect (bullmq role)", () => {
  it("queues commands until the server is back", async () => {
    const first = await startRedis();
    const redis = await open(first.url, { role: "bullmq" });
    process.kill(first.pid, "SIGKILL");
    await first.exited;
    const errors: Error[] = [];
    redis.on("error", (error: Error) => errors.push(error));
    const late = redis.ping();
    await eventually(() => errors.length > 3);
    await startRedis({ port: first.port });
    expect(await late).toBe("PONG");
  });
});

describe("whenReady", () => {
  it("on timeout, rejects with the most recent connection error", async () => {
    const redis = connect("redis://127.0.0.1:1");
    onTestFinished(() => redis.disconnect());
    const { error, ms } = await captureFailure(timeOutAfterError(redis));
    expect(error.message).toMatch("ECONNREFUSED");
    expect(ms).toBeLessThan(BOUNDED_MS);
  });

  it("whenReady() rejects immediately if the Redis client is already closed", async () => {
    const redis = await open(redisUrl());
    await close(redis);
    const { ms } = await captureFailure(whenReady(redis, READY_MS));
    expect(ms).toBeLessThan(BOUNDED_MS);
  });
});

describe("close", () => {
  it("waits for in-flight replies", async () => {
    const redis = await open(redisUrl());
    const key = freshRun();
    const replies = [redis.set(key, "1", "EX", 10), redis.get(key)];
    await close(redis);
    expect(await Promise.all(replies)).toEqual(["OK", "1"]);
    expect((await captureFailure(redis.ping())).error.message).toBe("Connection is closed.");
  });

  it("closes the connection without waiting for a blocking read to finish", async () => {
    const redis = await open(redisUrl(), { role: "blocking", blockMsMax: 2 * BOUNDED_MS });
    const read = captureFailure(redis.xread("BLOCK", 2 * BOUNDED_MS, "STREAMS", freshRun(), "$"));
    const beforeMs = performance.now();
    await close(redis);
    expect(performance.now() - beforeMs).toBeLessThan(BOUNDED_MS);
    expect((await read).error.message).toBe("Connection is closed.");
  });

  it("closes the connection promptly even if the server is unresponsive", async () => {
    const { url, pid } = await startRedis();
    const redis = await open(url);
    process.kill(pid, "SIGSTOP");
    const beforeMs = performance.now();
    await close(redis);
    await close(redis);
    expect(performance.now() - beforeMs).toBeLessThan(BOUNDED_MS);
    expect(redis.status).toBe("end");
  });

  it("rejects queued commands if the client is closed while waiting to reconnect", async () => {
    const redis = connect("redis://127.0.0.1:1", { role: "bullmq" });
    const waiting = captureFailure(redis.ping());
    await eventually(() => redis.status === "reconnecting");
    await close(redis);
    expect(redis.status).toBe("end");
    expect((await waiting).error.message).toBe("Connection is closed.");
  });

  it("closes a client that has never connected", async () => {
    const redis = connect("redis://127.0.0.1:1");
    await close(redis);
    expect(redis.status).toBe("end");
  });
});

describe("rediss://", () => {
  it("requires a trusted CA, and a client certificate if the server requests one", async (context) => {
    const { cert, key } = createSelfSignedCertificate(context);
    // Terminate TLS in a proxy, because not every Redis build supports it.
    const pem = readFileSync(cert);
    const settings = { cert: pem, key: readFileSync(key), ca: pem, requestCert: true };
    const tlsProxy = createTlsServer(settings, (client) => {
      const upstream = connectTcp(Number(new URL(redisUrl()).port), "127.0.0.1");
      for (const socket of [client, upstream]) socket.on("error", () => {});
      client.pipe(upstream).pipe(client);
    });
    await new Promise<void>((resolve) => {
      tlsProxy.listen(0, "127.0.0.1", resolve);
    });
    onTestFinished(() => void tlsProxy.close());
    const url = `rediss://127.0.0.1:${(tlsProxy.address() as AddressInfo).port}`;
    const all = { HEARSAY_REDIS_CA: cert, HEARSAY_REDIS_CERT: cert, HEARSAY_REDIS_KEY: key };
    expect(await (await open(url, { env: all })).ping()).toBe("PONG");

    await expect(probe(url, 5_000, {})).rejects.toThrow(
      "the certificate is not signed by a trusted authority; set HEARSAY_REDIS_CA to the CA file",
    );
    await expect(probe(url, 5_000, { HEARSAY_REDIS_CA: cert })).rejects.toThrow(
      /HEARSAY_REDIS_CERT and HEARSAY_REDIS_KEY|was reset/,
    );
    await expect(probe(url.replace("rediss", "redis"), 5_000)).rejects.toThrow("use rediss://");

    const untrusted = connect(url, { env: {} });
    onTestFinished(() => untrusted.disconnect());
    expect((await captureFailure(timeOutAfterError(untrusted))).error.message).toMatch(
      "self-signed",
    );

    const anonymous = connect(url, { env: { HEARSAY_REDIS_CA: cert } });
    onTestFinished(() => anonymous.disconnect());
    const { error } = await captureFailure(timeOutAfterError(anonymous));
    expect(error.message).toMatch(/certificate required|ECONNRESET|handshake/i);
  });

  it.for(["standalone", "sentinel", "cluster"] as const)(
    "sends the server name to every server but a Sentinel in %s mode",
    async (mode, context) => {
      const { cert, key } = createSelfSignedCertificate(context, "DNS:localhost");
      const names = new Map<number | undefined, unknown[]>();
      const startProxy = async (target: () => number): Promise<number> => {
        const settings = { cert: readFileSync(cert), key: readFileSync(key) };
        const proxy = createTlsServer(settings, (client) => {
          names.set(client.localPort, [...(names.get(client.localPort) ?? []), client.servername]);
          pipeStreams(client, connectTcp(target(), "127.0.0.1"), client, () => {});
        });
        await once(proxy.listen(0, "localhost"), "listening");
        onTestFinished(() => void proxy.close());
        return (proxy.address() as AddressInfo).port;
      };
      // The client learns the second proxy's address from the server, not from the URL.
      const seedPort = await startProxy(() => seed.port);
      const port = await startProxy(() => primary.port);
      const announce = [
        "cluster-announce-hostname localhost",
        "cluster-preferred-endpoint-type hostname",
        `cluster-announce-port ${port}`,
      ];
      const monitor = [
        "sentinel resolve-hostnames yes",
        "sentinel announce-hostnames yes",
        `sentinel monitor main localhost ${port} 1`,
      ];
      const primary = await (mode === "cluster"
        ? startNode(mode, {}, announce)
        : startNode("standalone", {}));
      const seed = mode === "sentinel" ? await startNode(mode, {}, monitor) : primary;
      if (mode === "cluster") {
        await primary.redis.call("CLUSTER", "ADDSLOTSRANGE", 0, 16_383);
        await eventually(async () => (await primary.redis.cluster("INFO")).includes("state:ok"));
      }

      const query = { standalone: "", sentinel: "?sentinel=main", cluster: "?cluster" }[mode];
      const url = `rediss://localhost:${seedPort}${query}`;
      const env = { HEARSAY_REDIS_CA: cert };
      await probe(url, BOUNDED_MS, env);
      const redis = await open(url, { env, role: "bullmq" });
      // BullMQ makes copies of its client.
      const copy = (redis as Redis).duplicate();
      onTestFinished(() => copy.disconnect());
      await Promise.all([redis.get("key"), copy.get("key")]);
      if (mode !== "standalone") expect(new Set(names.get(port))).toEqual(new Set(["localhost"]));
      expect(new Set(names.get(seedPort))).toEqual(new Set([mode !== "sentinel" && "localhost"]));
    },
  );

  it.for([
    ["localhost", "DNS:localhost", "accepted"],
    ["127.0.0.1", "IP:127.0.0.1", "accepted"],
    ["localhost", "DNS:other.test,IP:127.0.0.1", "refused"],
    ["127.0.0.1", "DNS:localhost", "refused"],
  ] as const)(
    "a Sentinel at %s with a certificate for %s is %s",
    async ([host, subject, expected], context) => {
      const { cert, key } = createSelfSignedCertificate(context, subject);
      const verdict = Promise.withResolvers<string>();
      const settings = { cert: readFileSync(cert), key: readFileSync(key) };
      // A client sends a command only after it has accepted the certificate.
      const sentinel = createTlsServer(settings, (client) => {
        client.on("error", () => {});
        client.once("data", () => {
          verdict.resolve("accepted");
          client.destroy();
        });
      });
      await once(sentinel.listen(0, host), "listening");
      onTestFinished(() => void sentinel.close());
      const { port } = sentinel.address() as AddressInfo;
      const redis = connect(`rediss://${host}:${port}?sentinel=main`, {
        env: { HEARSAY_REDIS_CA: cert },
        onError: () => verdict.resolve("refused"),
      });
      onTestFinished(() => redis.disconnect());
      expect(await verdict.promise).toBe(expected);
    },
  );

  it("throws an error that identifies a missing TLS file", () => {
    const env = { HEARSAY_REDIS_CA: "/nonexistent/ca.pem" };
    expect(() => connect("rediss://127.0.0.1:1", { env })).toThrow(
      new UserError("cannot read the HEARSAY_REDIS_CA file /nonexistent/ca.pem: no such file", 2),
    );
    const half = { HEARSAY_REDIS_CERT: import.meta.filename };
    expect(() => connect("rediss://127.0.0.1:1", { env: half })).toThrow("HEARSAY_REDIS_KEY");
  });
});

describe("recovery", () => {
  it("backs off from 25 ms to 250 ms, less up to half as jitter", async () => {
    const { options } = (await open(redisUrl())) as Redis;
    vi.spyOn(Math, "random").mockReturnValue(0.5);
    expect([1, 4, 100].map((attempt) => options.retryStrategy!(attempt))).toEqual([
      18.75, 75, 187.5,
    ]);
  });

  it.each([
    ["commands", true, undefined],
    ["blocking", true, undefined],
    ["bullmq", 2, 15_000],
  ] as const)("a %s client leaves a demoted server", async (role, action, socketMs) => {
    const { options } = (await open(redisUrl(), { role })) as Redis;
    // For ioredis, 2 means that the command is sent again after reconnecting.
    expect(options.reconnectOnError!(new Error("READONLY replica"))).toBe(action);
    expect(options.reconnectOnError!(new Error("WRONGTYPE"))).toBe(false);
    expect(options.socketTimeout).toBe(socketMs);
  });

  it.for(Object.entries(TOPOLOGIES))(
    "with %s, fails a command and leaves a frozen server within 5 s",
    async ([, deploy]) => {
      const deployment = await deploy();
      useVirtualTime();
      const clients = [
        await open(deployment.url),
        await open(deployment.url, { role: "blocking" }),
      ];
      await Promise.all(clients.map((redis) => redis.get("key")));
      const sockets = clients.map((redis) => primaryOf(redis, "key").stream);
      process.kill(deployment.shardOf("key").primary.pid, "SIGSTOP");
      const errors: string[] = [];
      for (const redis of clients) redis.get("key").catch((error) => errors.push(error.message));
      await vi.advanceTimersByTimeAsync(1900);
      expect(errors).toEqual([]);
      await vi.advanceTimersByTimeAsync(400);
      expect(errors).toEqual(["Command timed out"]);
      await vi.advanceTimersByTimeAsync(1000);
      expect(errors).toEqual(["Command timed out", "Command timed out"]);
      expect(sockets.map(({ destroyed }) => destroyed)).toEqual([false, false]);
      await vi.advanceTimersByTimeAsync(1600);
      expect(sockets.map(({ destroyed }) => destroyed)).toEqual([true, true]);
    },
  );

  it("a client that only reads leaves a demoted primary", async () => {
    const deployment = await startReplicatedPair();
    const roles = ["commands", "blocking", "bullmq"] as const;
    const clients = await Promise.all(roles.map((role) => open(deployment.url, { role })));
    const { primary, replica } = deployment.shardOf("key");
    await deployment.failover("demoted", "key");
    await primary.redis.replicaof("127.0.0.1", 1);
    await replica.redis.set("key", "new");
    const read = () => Promise.all(clients.map((redis) => redis.get("key")));
    await expect.poll(read, { timeout: READY_MS }).toEqual(["new", "new", "new"]);
  });

  it("whenReady() and close() leave no listeners or timers", async () => {
    useVirtualTime();
    const redis = connect(redisUrl());
    const listeners = () => ["error", "ready", "end"].map((name) => redis.listenerCount(name));
    const before = listeners();
    await whenReady(redis);
    expect(listeners()).toEqual(before);
    await close(redis);
    await close(redis);
    await expect(whenReady(redis)).rejects.toThrow("not ready");
    expect([listeners(), vi.getTimerCount()]).toEqual([before, 0]);
  });
});
