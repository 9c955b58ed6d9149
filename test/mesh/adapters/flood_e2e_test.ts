/** Floods the adapters in three processes that have a small heap and the default size limits. */
import { expect, onTestFinished, test } from "vitest";

import { Peer } from "../../../bench/peer.ts";
import { eventually } from "../../support/eventually.ts";
import { byTier, LONG } from "../../support/runs.ts";
import type { Flood, FloodReply, FloodRequest } from "./flood_program.ts";

const MIB = 1024 * 1024;
const HEAP_MIB = 128;

const ALL = ["cache", "sessions", "logouts", "limiter"] as const;
const BASE = {
  kind: "flood",
  targets: ALL,
  keyLength: 0,
  valueLength: 0,
  ttlMs: 3_600_000,
} as const;
const LARGE: Flood = { ...BASE, count: 200, keyLength: 7000, valueLength: 90_000, concurrency: 10 };
const TINY: Flood = { ...BASE, count: 10_000, concurrency: 100 };

async function startServers(): Promise<Peer[]> {
  const env = { NODE_OPTIONS: `--max-old-space-size=${HEAP_MIB} --expose-gc --no-warnings` };
  const start = (peers: string[]): Peer => {
    const server = new Peer("../test/mesh/adapters/flood_program.ts", { peers }, env);
    onTestFinished(() => server.end());
    return server;
  };
  const first = start([]);
  const [{ address }] = (await ask([first], { kind: "sync" })) as [FloodReply];
  const servers = [first, start([address]), start([address])];
  await untilConnected(servers);
  return servers;
}

/** Rejects if a server has died. */
function ask(servers: readonly Peer[], request: FloodRequest): Promise<FloodReply[]> {
  return Promise.all(servers.map((server) => server.request<FloodReply>(request)));
}

/** Sends a flood in parts, so that the timeout of a request measures progress. */
async function send(servers: readonly Peer[], flood: Flood): Promise<void> {
  const partCount = 10 * flood.concurrency;
  for (let done = 0; done < flood.count; done += partCount)
    await ask(servers, { ...flood, count: Math.min(partCount, flood.count - done) });
}

function untilConnected(servers: readonly Peer[]): Promise<unknown> {
  return eventually(async () =>
    (await ask(servers, { kind: "sync" })).every(({ alive }) => alive === servers.length - 1),
  );
}

/** Checks that every server is running, and has at least this share of its heap free. */
async function expectHealthy(servers: readonly Peer[], freeShare = 1 / 2): Promise<void> {
  await untilConnected(servers);
  for (const { heapUsedBytes } of await ask(servers, { kind: "sync" }))
    expect(heapUsedBytes).toBeLessThan((1 - freeShare) * HEAP_MIB * MIB);
}

test("survives large keys and values in all adapters at once", async () => {
  const servers = await startServers();
  await send(servers, { ...LARGE, count: 70 });
  await expectHealthy(servers);
});

for (const [rows, tier] of byTier<[string, Flood]>(
  [],
  [
    ["large entries in all adapters", LARGE],
    ["tiny cache entries", { ...TINY, targets: ["cache"], count: 20_000 }],
    ["short TTLs", { ...LARGE, count: 600, valueLength: 20_000, ttlMs: 50 }],
  ],
  [
    ["tiny sessions", { ...TINY, targets: ["sessions"], count: 20_000 }],
    ["rate limit keys", { ...TINY, targets: ["limiter"], count: 50_000 }],
    ["tiny entries in all adapters", TINY],
  ],
))
  test.each(rows)("survives %s", tier, async (_, flood) => {
    const servers = await startServers();
    await send(servers, flood);
    await expectHealthy(servers);
  });

test.each([3_600_000, 50])(
  "survives a flood with a TTL of %i ms while a server is frozen",
  LONG,
  async (ttlMs) => {
    const servers = await startServers();
    const [frozen, ...others] = servers as [Peer, ...Peer[]];
    await send(servers, { ...LARGE, count: 50 });
    process.kill(frozen.pid, "SIGSTOP");
    await send(others, { ...LARGE, count: 400, ttlMs });
    process.kill(frozen.pid, "SIGCONT");
    await expectHealthy(servers);
  },
);

for (const [rows, tier] of byTier<[string, Flood]>([], [["large", LARGE]], [["tiny", TINY]]))
  test.each(rows)(
    "survives healing after %s entries have filled three sides of a partition",
    tier,
    async (_, flood) => {
      const servers = await startServers();
      await ask(servers, { kind: "partition" });
      await send(servers, flood);
      await ask(servers, { kind: "heal" });
      await expectHealthy(servers, 1 / 4);
      for (const { cachedCount } of await ask(servers, { kind: "sync" }))
        expect(cachedCount).toBeGreaterThan(0);
    },
  );
