/** Tests a Redis host from inside a simulation: its clocks, faults, trace and refusals. */
import { once } from "node:events";
import { readdirSync } from "node:fs";
import net from "node:net";
import type { Redis } from "ioredis";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import {
  type RedisHostOptions,
  simulate,
  type Simulation,
} from "../../../../workbench/programs/mod.ts";
import { runProgram } from "../../../../workbench/programs/run.ts";
import { outside } from "../../../../workbench/programs/runtime/context.ts";
import { tempDirectory } from "../../../support/hearsay.ts";
import { REQUIRES_SIM_REDIS } from "../../../support/requirements.ts";

type Config = NonNullable<RedisHostOptions["config"]>;

/** Connects the calling host. The client retries until the server answers. */
async function connect(sim: Simulation, url = "redis://redis"): Promise<Redis> {
  const ioredis = await sim.import<{ Redis: typeof Redis }>("ioredis");
  const options = { maxRetriesPerRequest: null, retryStrategy: () => 100 };
  return new ioredis.Redis(url, options).on("error", () => {});
}

async function reconnect(redis: Redis): Promise<void> {
  redis.disconnect(true);
  await once(redis, "ready");
}

/** Runs `test` once, with a host called `redis` and a client of it, and throws if the run fails. */
async function withRedis<T>(
  test: (sim: Simulation, redis: Redis) => Promise<T>,
  { config = {}, seed = "1" }: { readonly config?: Config; readonly seed?: string } = {},
) {
  const { failure, result, lines, evidence } = await runProgram(
    async (sim) => {
      await sim.redis("redis", { config });
      const redis = await connect(sim);
      await redis.ping();
      return test(sim, redis).finally(() => redis.disconnect());
    },
    { seed },
  );
  if (failure !== undefined) throw failure.error;
  return { result: result as T, lines, evidence };
}

/** Simulates a client that increments a counter and ignores errors. One of its commands is wrong. */
function countUnderFaults(config: Config) {
  return simulate({ seeds: 2 }, async (sim) => {
    await sim.redis("redis", { config });
    const client = sim.client("app", async () => {
      const redis = await connect(sim);
      for (let i = 0; i < 10; i++, await sim.sleep(200)) redis.incr("count").catch(() => {});
      await redis
        .set("text", "a")
        .then(() => redis.incr("text"))
        .catch(() => {});
      redis.disconnect();
    });
    await Promise.all([client, sim.injectFaults({ durationMs: 2000, kinds: ["delay"] })]);
  });
}

/**
 * Sends each string on one connection, a second apart, and waits for each number of milliseconds.
 * Returns what the server has sent, which must be the same in two runs.
 */
async function converse(steps: readonly (string | number)[], config: Config = {}): Promise<string> {
  const { runs } = await simulate({ out: false }, async (sim) => {
    await sim.redis("redis", { config });
    let received = "";
    const socket = net.connect(6379, "redis");
    socket.on("data", (bytes: Buffer) => (received += bytes.toString()));
    socket.on("close", () => (received += "(closed)")).on("error", () => {});
    for (const step of steps) {
      if (typeof step === "string") socket.write(`${step}\r\n`);
      await sim.sleep(typeof step === "string" ? 1000 : step);
    }
    socket.destroy();
    return received;
  });
  return runs[0]!.result;
}

function refusal(text: string): object {
  return { code: "ERR_SIMULATION_REFUSED", message: expect.stringContaining(text) };
}

/** Returns whether a promise is still pending after ten seconds. */
function hangs(sim: Simulation, promise: Promise<unknown>): Promise<boolean> {
  return Promise.race([promise.then(() => false), sim.sleep(10_000).then(() => true)]);
}

/** Writes about 50 times, cuts the power, and returns the age of the oldest write that was lost. */
async function lostMs(appendfsync: string, durationMs: number, seed: string): Promise<number> {
  const test = async (sim: Simulation, redis: Redis): Promise<number> => {
    const writtenMs: number[] = [];
    for (const endMs = durationMs + 1000 * sim.random(); sim.nowMs() < endMs;) {
      await sim.sleep(durationMs / 50);
      await redis.incr("count");
      writtenMs.push(sim.nowMs() - 1);
    }
    const cutMs = sim.nowMs();
    sim.powerCut("redis");
    await sim.restart("redis");
    return cutMs - (writtenMs[Number(await redis.get("count"))] ?? cutMs);
  };
  return (await withRedis(test, { config: { appendfsync }, seed })).result;
}

describe("time", REQUIRES_SIM_REDIS, () => {
  it("expires a key after its virtual lifetime, and notifies subscribers", async () => {
    const config = { "notify-keyspace-events": "Ex" };
    await withRedis(
      async (sim, redis) => {
        const subscriber = await connect(sim);
        const expired: string[] = [];
        await subscriber
          .on("message", (_, key) => expired.push(key))
          .subscribe("__keyevent@0__:expired");
        await redis.set("lease", "1", "EX", 60);
        await sim.sleep(59_900);
        expect([await redis.get("lease"), expired]).toEqual(["1", []]);
        await sim.sleep(400);
        expect(expired).toEqual(["lease"]);
        subscriber.disconnect();
      },
      { config },
    );
  });

  it("ends a blocking read at its timeout, or as soon as another client writes", async () => {
    await withRedis(async (sim, redis) => {
      const writer = await connect(sim);
      const startMs = sim.nowMs();
      expect(await redis.blpop("list", 20)).toBeNull();
      expect(sim.nowMs() - startMs).toBeGreaterThan(20_000);
      expect(sim.nowMs() - startMs).toBeLessThan(20_150);
      const read = redis.blpop("list", 0);
      expect(await hangs(sim, read)).toBe(true);
      await writer.rpush("list", "a");
      expect(await read).toEqual(["list", "a"]);
      writer.disconnect();
    });
  });

  it("takes stream IDs and expiry from the wall clock of its own host", async () => {
    await withRedis(async (sim, redis) => {
      const offsetMs = async (): Promise<number> => {
        const sentMs = Date.now();
        return Number.parseInt((await redis.xadd("stream", "*", "a", "1"))!) - sentMs;
      };
      await redis.set("lease", "1", "EX", 60);
      expect(Math.abs(await offsetMs())).toBeLessThan(15);
      sim.setClockSkew("redis", 3_600_000);
      expect(Math.abs((await offsetMs()) - 3_600_000)).toBeLessThan(15);
      expect(await redis.get("lease")).toBeNull();
    });
  });

  it("closes a connection that is idle for longer than the setting timeout", async () => {
    expect(await converse(["PING", 4000], { timeout: 2 })).toBe("+PONG\r\n(closed)");
    expect(await converse(["PING", 4000], { timeout: 10 })).toBe("+PONG\r\n");
  });
});

describe("faults", REQUIRES_SIM_REDIS, () => {
  it.for(["partition", "pause"])("a %s delays a reply until it ends", async (fault) => {
    await withRedis(async (sim, redis) => {
      if (fault === "pause") sim.pause("redis");
      else sim.partition(["redis"], ["test"]);
      const reply = redis.incr("count");
      expect(await hangs(sim, reply)).toBe(true);
      if (fault === "pause") sim.resume("redis");
      else sim.heal();
      expect(await reply).toBe(1);
    });
  });

  it.for([
    ["stop", {}, false, "1"],
    ["stop", { appendfsync: "no" }, false, "1"],
    ["crash", { appendfsync: "no" }, false, "1"],
    ["crash", { appendonly: "no" }, false, null],
    ["crash", {}, true, null],
  ] as const)("after %s with %j and eraseDisk: %s, a key is %s", async (row) => {
    const [fault, config, eraseDisk, value] = row;
    await withRedis(
      async (sim, redis) => {
        await redis.set("key", "1");
        await sim[fault]("redis");
        const reply = redis.get("key");
        expect(await hangs(sim, reply)).toBe(true);
        await sim.restart("redis", { eraseDisk });
        expect(await reply).toBe(value);
      },
      { config },
    );
  });

  it("keeps a snapshot of SAVE, and forgets scripts, across a restart", async () => {
    await withRedis(
      async (sim, redis) => {
        const hash = String(await redis.script("LOAD", "return 1"));
        await redis.pipeline().set("key", "saved").save().set("key", "unsaved").exec();
        await sim.restart("redis");
        expect([await redis.get("key"), await redis.script("EXISTS", hash)]).toEqual([
          "saved",
          [0],
        ]);
      },
      { config: { appendonly: "no" } },
    );
  });

  it.for([
    ["crash", "1"],
    ["crash-amnesia", null],
  ] as const)("after the seeded fault %s, a key is %s", async ([kind, value]) => {
    await withRedis(async (sim, redis) => {
      await redis.set("key", "1");
      const rules = [{ kind, everyMs: 1000, downMs: 100, robots: ["redis"] }];
      await sim.injectFaults({ durationMs: 3000, plan: { rules } });
      expect(await redis.get("key")).toBe(value);
    });
  });

  it.for([
    ["always", 500, 0],
    ["everysec", 5000, 1200],
    ["no", 55_000, 30_000],
  ] as const)("a power cut with appendfsync %s after %i ms loses at most %i ms", async (row) => {
    const [appendfsync, durationMs, lostMsMax] = row;
    const losses: number[] = [];
    for (const seed of "1234") losses.push(await lostMs(appendfsync, durationMs, seed));
    expect(Math.max(...losses)).toBeLessThanOrEqual(lostMsMax);
    expect(Math.max(...losses)).toBeGreaterThanOrEqual(lostMsMax / 6);
  });

  it("drops the connection of an unreachable client once keep-alive probes fail", async () => {
    await withRedis(
      async (sim, redis) => {
        const count = async (): Promise<number> =>
          String(await redis.client("LIST")).match(/^id=/gm)!.length;
        const other = await sim.client("other", async () => {
          const client = await connect(sim);
          await client.ping();
          return { close: () => client.disconnect() };
        });
        sim.partition(["other"], ["redis"]);
        await sim.sleep(9000);
        expect(await count()).toBe(2);
        await sim.sleep(30_000);
        expect(await count()).toBe(1);
        other.close();
      },
      { config: { "tcp-keepalive": 10 } },
    );
  });

  it("keeps the data, port and faults of several hosts apart", async () => {
    await withRedis(async (sim, first) => {
      await sim.redis("cache", { config: { port: 7000, requirepass: "two words" } });
      const second = await connect(sim, "redis://:two%20words@cache:7000");
      await Promise.all([first.set("key", "first"), second.set("key", "second")]);
      await sim.restart("redis", { eraseDisk: true });
      expect([await first.get("key"), await second.get("key")]).toEqual([null, "second"]);
      second.disconnect();
    });
  });
});

describe("a failover", REQUIRES_SIM_REDIS, () => {
  it.for<Config>([
    {},
    { appendfsync: "no", appendfilename: "log.aof" },
    { appendonly: "no", dbfilename: "data.rdb" },
  ])("loses exactly the writes of its lag with %j, and lists them", async (config) => {
    const { lines } = await withRedis(
      async (sim, redis) => {
        await redis.set("kept", "1", "EX", 60);
        await redis.multi({ pipeline: false });
        await redis.incr("a");
        await sim.sleep(1000);
        await redis.incr("b");
        await redis.exec();
        await redis.get("kept");
        await redis.del("kept");
        expect(sim.failover("redis", { lagMs: 500 })).toBe(true);
        await expect(redis.incr("a")).rejects.toThrow("READONLY");
        expect(await redis.mget("kept", "a", "b")).toEqual([null, "1", "1"]);
        await reconnect(redis);
        expect(await redis.mget("kept", "a", "b")).toEqual(["1", null, null]);
        expect([await redis.ttl("kept"), await redis.incr("a")]).toEqual([59, 1]);
      },
      { config },
    );
    expect(lines.map(({ text }) => text).filter((text) => text.includes("loses"))).toEqual([
      "fails over with a lag of 500 ms, and loses 2 writes",
      "loses the write from test: EXEC",
      "loses the write from test: DEL kept",
    ]);
  });

  it("keeps the random choices and the times of the old primary", async () => {
    await withRedis(async (sim, redis) => {
      const read = () => Promise.all([redis.sort("set", "ALPHA"), redis.xrange("log", "-", "+")]);
      await redis.sadd("set", ...Array.from({ length: 600 }, (_, i) => `member${i}`));
      for (const skewMs of [5000, 9000]) {
        sim.setClockSkew("redis", skewMs);
        await redis.pipeline().spop("set", 20).xadd("log", "*", "a", "1").exec();
        const before = await read();
        sim.failover("redis", { lagMs: 0 });
        await reconnect(redis);
        expect(await read()).toEqual(before);
      }
    });
  });

  it("unblocks readers, leaves subscribers behind, and forgets scripts", async () => {
    await withRedis(async (sim, redis) => {
      const hash = String(await redis.script("LOAD", "return 1"));
      const subscriber = await connect(sim);
      await subscriber.subscribe("news");
      const read = redis.blpop("list", 0);
      await sim.sleep(100);
      sim.failover("redis", { lagMs: 0 });
      await expect(read).rejects.toThrow("UNBLOCKED");
      await sim.sleep(5000);
      expect(await redis.script("EXISTS", hash)).toEqual([0]);
      expect([await redis.publish("news", "a"), subscriber.status]).toEqual([0, "ready"]);
      subscriber.disconnect();
    });
  });

  it.for([
    ["crash", {}, "2"],
    ["stop", {}, "2"],
    ["powerCut", {}, "2"],
    ["pause", {}, "2"],
    ["crash", { appendonly: "no" }, null],
  ] as const)("is followed by a %s of both servers with %j", async ([fault, config, value]) => {
    await withRedis(
      async (sim, old) => {
        await old.incr("count");
        sim.failover("redis", { lagMs: 0 });
        const redis = await connect(sim);
        await redis.incr("count");
        await sim[fault]("redis");
        expect(sim.failover("redis")).toBe(false);
        const replies = [old.get("count"), redis.get("count")];
        expect(await hangs(sim, Promise.race(replies))).toBe(true);
        await sim.restart("redis");
        expect(await Promise.all(replies)).toEqual([value, value]);
        redis.disconnect();
      },
      { config },
    );
  });

  it("ends each old primary with its last connection", async () => {
    const directory = tempDirectory();
    vi.stubEnv("TMPDIR", directory);
    onTestFinished(() => void vi.unstubAllEnvs());
    const serverCount = (): number => outside(() => readdirSync(directory).length);
    await withRedis(async (sim, redis) => {
      for (let i = 0; i < 3; i++) sim.failover("redis");
      await redis.ping();
      expect(serverCount()).toBe(2);
      await reconnect(redis);
      await sim.sleep(31_000);
      expect(serverCount()).toBe(1);
      sim.failover("redis");
      await redis.ping();
    });
    expect(serverCount()).toBe(0);
  });

  it("loses up to a second of writes as a seeded fault, and sometimes none", async () => {
    const { runs } = await simulate({ seeds: 6, out: false }, async (sim) => {
      await sim.redis("redis", { config: { requirepass: "two words" } });
      const lostCount = sim.client("app", async () => {
        const redis = await connect(sim, "redis://:two%20words@redis");
        let count = 0;
        for (; await redis.incr("count").catch(() => 0); count++) await sim.sleep(100);
        await reconnect(redis);
        return count - Number(await redis.get("count").finally(() => redis.disconnect()));
      });
      const rules = [{ kind: "failover", everyMs: 1000, afterMs: 2000 }] as const;
      await sim.injectFaults({ durationMs: 3000, plan: { rules } });
      return lostCount;
    });
    const lostCounts = runs.map(({ result }) => result);
    expect(Math.min(...lostCounts)).toBe(0);
    expect(Math.max(...lostCounts)).toBeGreaterThan(2);
    expect(Math.max(...lostCounts)).toBeLessThanOrEqual(10);
  });

  const rules = [{ kind: "failover", everyMs: 100, robots: ["app"] }] as const;
  it.for<[string, (sim: Simulation) => unknown]>([
    ["cannot fail over app: it is not a host from sim.redis", (sim) => sim.failover("app")],
    ["lagMs must be a non-negative number", (sim) => sim.failover("redis", { lagMs: -1 })],
    ["must be able to run SAVE, got ERR unknown command", (sim) => sim.failover("redis")],
    [
      "cannot inject failover: it applies only to hosts from sim.redis",
      (sim) => sim.injectFaults({ durationMs: 1000, kinds: ["failover"], hosts: ["app"] }),
    ],
    [
      "only to hosts from sim.redis",
      (sim) => sim.injectFaults({ durationMs: 1000, plan: { rules } }),
    ],
  ])("is refused with: %s", async ([message, failOver]) => {
    const run = simulate({ out: false }, async (sim) => {
      await sim.redis("redis", { config: { "rename-command": "SAVE STORE" } });
      await sim.client("app", () => {});
      await failOver(sim);
    });
    await expect(run).rejects.toMatchObject(refusal(message));
  });
});

describe("the protocol", REQUIRES_SIM_REDIS, () => {
  it("shows commands, scripts and replies readably in the trace", async () => {
    const { lines } = await withRedis(async (_, redis) => {
      const hash = String(await redis.script("LOAD", "-- Renews a lease\nreturn {1, false}"));
      await redis.evalsha(hash, 0);
      await redis.mset("text", "two words", "binary", Buffer.of(0, 255), "long", "x".repeat(99));
      await redis.incr("text").catch(() => {});
    });
    const texts = lines.filter(({ host }) => host === "redis").map(({ text }) => text);
    expect(texts[0]).toMatch(/^runs (Redis|Valkey) \d+\.\d+\.\d+$/);
    expect(texts.filter((text) => /^(from|to) /.test(text)).slice(-6)).toEqual([
      'from test: EVALSHA 33da9a "Renews a lease" 0',
      "to test: [1 (nil)]",
      `from test: MSET text "two words" binary (2 bytes) long ${"x".repeat(47)}…`,
      "to test: OK",
      "from test: INCR text",
      "to test: (error) ERR value is not an integer or out of range",
    ]);
  });

  it("shows only the number of a script's many keys", async () => {
    const { lines } = await withRedis((_, redis) =>
      redis.eval("return 1", 4, "a", "b", "c", "d", "job"),
    );
    expect(lines.map(({ text }) => text)).toContain(
      'from test: EVAL e0e1f9 "return 1" (4 keys) job',
    );
  });

  it("tells apart scripts that share their first line", async () => {
    const { lines } = await withRedis(async (_sim, redis) => {
      for (const result of [1, 2]) await redis.eval(`-- A header\nreturn ${result}`, 0);
    });
    const calls = lines.map(({ text }) => text).filter((text) => text.includes("A header"));
    expect(new Set(calls).size).toBe(2);
  });

  it("counts every error reply, also in a transaction and after a subscription", async () => {
    const { evidence } = await withRedis(async (_sim, redis) => {
      await redis.evalsha("0".repeat(40), 0).catch(String);
      await redis.multi().set("text", "a").incr("text").lpop("text").exec();
      await redis.subscribe("news");
      await redis.unsubscribe("news");
      await redis.lpop("text").catch(String);
    });
    expect(evidence!.errors).toMatchObject({
      "test: Redis EVALSHA NOSCRIPT": 1,
      "test: Redis EXEC ERR value is not an integer": 1,
      "test: Redis EXEC WRONGTYPE": 1,
      "test: Redis WRONGTYPE": 1,
    });
  });

  it("passes if Redis rejects every use of one command, which the client may expect", async () => {
    const { errors } = await countUnderFaults({ maxmemory: 1 });
    expect(errors).toMatchObject({ "app: Redis INCR OOM": 20 });
  });

  it("is inconclusive if Redis answers the clients with nothing but errors", async () => {
    await expect(countUnderFaults({ requirepass: "secret" })).rejects.toMatchObject({
      code: "ERR_SIMULATION_INCONCLUSIVE",
      message: expect.stringContaining("no request of a client succeeded"),
    });
  });

  it("hides the real machine in INFO, also in RESP3, transactions and scripts", async () => {
    const info = "INFO everything";
    const script = `EVAL "return redis.call('info', 'cpu', 'memory'):sub(3)" 0`;
    const replies = await converse([info, `MULTI\r\n${info}\r\nEXEC`, "HELLO 3", info, script]);
    expect(replies.match(/^(os|executable):.*/gm)).toEqual(
      Array.from({ length: 3 }, () => ["os:0", "executable:0"]).flat(),
    );
    expect(replies.match(/^used_cpu_user:[0.]+\r/gm)).toHaveLength(4);
  });

  it("returns a stored value that looks like INFO unchanged, also after a restart", async () => {
    await withRedis(async (sim, redis) => {
      const value = "# Memory\r\nused_memory:123\r\n";
      await redis.set("report", value);
      await sim.restart("redis");
      const [, stored] = await Promise.all([redis.info(), redis.get("report")]);
      expect(stored).toBe(value);
    });
  });

  it("repeats client lists, the slow log, random choices and evictions", async () => {
    const writes = Array.from({ length: 40 }, (_, i) => `SETRANGE key${i} 200000 x`).join("\r\n");
    const config = {
      maxmemory: "4mb",
      "maxmemory-policy": "allkeys-lru",
      "slowlog-log-slower-than": 0,
    };
    const reads = ["CLIENT LIST", "SLOWLOG GET", "ACL GENPASS", "KEYS *", "INFO stats"];
    expect(await converse([writes, ...reads], config)).toMatch(/^evicted_keys:[1-9]/m);
  });

  it.for([
    ["QUIT", "+OK\r\n"],
    ["CLIENT KILL TYPE normal SKIPME no", ":1\r\n"],
    ["SHUTDOWN", ""],
    ["*1\r\n*1", "-ERR Protocol error: expected '$', got '*'\r\n"],
  ])("delivers the last reply and closes the connection after %j", async ([text, reply]) => {
    expect(await converse([text!])).toBe(`${reply}(closed)`);
  });

  it("carries a large value that piled up during a pause", async () => {
    await withRedis(async (sim, redis) => {
      const value = "line\r\n".repeat(500_000);
      sim.pause("redis");
      const written = redis.set("key", value);
      await sim.sleep(5000);
      sim.resume("redis");
      await written;
      await sim.restart("redis");
      expect((await redis.get("key")) === value).toBe(true);
    });
  });

  it("accepts as many connections as maxclients allows, and no more", async () => {
    await withRedis(
      async (sim) => {
        const replies = Array.from({ length: 400 }, () => "");
        const sockets = replies.map((_, index) => {
          const socket = net.connect(6379, "redis").on("error", () => {});
          socket.on("data", (bytes) => (replies[index] += String(bytes))).write("PING\r\n");
          return socket;
        });
        await sim.sleep(5000);
        expect(replies.filter((reply) => reply !== "+PONG\r\n")).toEqual([
          "-ERR max number of clients reached\r\n",
        ]);
        for (const socket of sockets) socket.destroy();
      },
      { config: { maxclients: 400 } },
    );
  });
});

describe("refusals", REQUIRES_SIM_REDIS, () => {
  it.for([
    ["replicaof", "other 6379", "replication"],
    ["cluster-enabled", "yes", "Redis Cluster"],
    ["save", "60 1", "a background save"],
    ["auto-aof-rewrite-percentage", 100, "a background save"],
    ["io-threads", 4, "multithreading"],
    ["loadmodule", "json.so", "a module"],
    ["tls-port", 6380, "TLS"],
    ["bind", "0.0.0.0", "choosing an address"],
    ["dir", "/", "access to the real machine"],
  ] as const)("refuses the setting %s %s as %s", async ([name, value, feature]) => {
    const expected = refusal(`cannot use the Redis setting ${name}: ${feature} is not simulated`);
    await expect(converse([], { [name]: value })).rejects.toMatchObject(expected);
    const command = `config set hz 5 ${name} "${value}"`;
    await expect(converse([command])).rejects.toMatchObject(expected);
  });

  it.for([
    ["replicaof other 6379", "cannot run REPLICAOF: replication"],
    ["REPLICAOF no 6379", "cannot run REPLICAOF: replication"],
    ["PSYNC ? -1", "cannot run PSYNC: replication"],
    ["MIGRATE other 6379 key 0 1000", "cannot run MIGRATE: replication"],
    ["BGSAVE", "cannot run BGSAVE: a background save"],
    ["MODULE LOAD json.so", "cannot run MODULE LOAD: a module"],
    ["DEBUG SLEEP 1", "cannot run DEBUG: access to the real process"],
    ["SCRIPT DEBUG SYNC", "cannot run SCRIPT DEBUG SYNC: the Lua debugger"],
  ])("refuses the command %s", async ([command, message]) => {
    const expected = refusal(`${message} is not simulated (sent by test)`);
    await expect(converse([command!])).rejects.toMatchObject(expected);
  });

  it.for([
    ["CONFIG SET appendonly yes", "a background save or rewrite (fork)"],
    ["CONFIG SET port 7000", "listening on another port"],
    ["MOVEKEY 127.0.0.1 1 key 0 1000", "connecting to another server"],
  ])("refuses %s when the server tries to leave the simulation", async ([command, action]) => {
    const config = { appendonly: "no", "rename-command": "MIGRATE MOVEKEY" };
    await expect(converse(["SET key 1", command!], config)).rejects.toMatchObject(
      refusal(`${action} is not simulated (during ${command})`),
    );
  });

  it("allows the settings and commands that turn a refused feature off", async () => {
    const config = { save: "", "cluster-enabled": "no", "io-threads": 1 };
    const commands = ['CONFIG SET save "" hz 5', "REPLICAOF NO ONE", "WAIT 1 100"];
    expect(await converse(commands, config)).toBe("+OK\r\n+OK\r\n:0\r\n");
  });

  it.for([
    [{ port: 1 }, "port"],
    [{ config: null }, "config must be an object that maps names from redis.conf"],
    [{ config: [] }, "config must be an object"],
    [{ config: { appendonly: true } }, "config must be an object"],
    [{ config: { "--dir": "/" } }, "config must be an object"],
    [{ config: { port: 0 } }, "port must be an integer from 1 to 65535, got 0"],
    [
      { config: { maxmemory: "lots" } },
      "did not start: argument must be a memory value (maxmemory",
    ],
    [{ config: { nonsense: 1 } }, "(nonsense"],
  ] as const)("refuses the options %j", async ([options, message]) => {
    const run = simulate({ out: false }, (sim) => sim.redis("redis", options as never));
    await expect(run).rejects.toMatchObject(refusal(message));
  });

  it("refuses an eraseDisk that is not a boolean", async () => {
    const run = withRedis((sim) => sim.restart("redis", { eraseDisk: "yes" as never }));
    await expect(run).rejects.toThrow("eraseDisk must be true or false");
  });
});
