/**
 * Compares `MeshSessionStore` with connect-redis in the same three-server Express application.
 *
 * @module
 */
import { median, quantile } from "../tools/statistics.ts";
import { atLeast, atMost, type Benchmark, type Row, type Target } from "./benchmark.ts";
import { sendRequests } from "./http_load.ts";
import { absolute, compare } from "./mesh/rows.ts";
import { interleave } from "./rounds.ts";
import {
  countLoggedOut,
  countUndone,
  LOGGED_OUT,
  SERVERS,
  SessionCluster,
} from "./sessions_cluster.ts";

const FULL_PLAN = { races: 100, logins: 2000, requests: 4800, rounds: 11 };
const QUICK_PLAN = { races: 10, logins: 50, requests: 160, rounds: 1 };

const BASELINE = "connect-redis";

export const sessions: Benchmark = {
  name: "mesh:sessions",
  description: "express-session on three servers, against connect-redis",
  async run({ redisUrl, quick, progress }) {
    const { races, logins, requests, rounds } = quick ? QUICK_PLAN : FULL_PLAN;
    const mesh = new SessionCluster();
    const redis = new SessionCluster({ redisUrl });
    const lossy = new SessionCluster({ loss: 0.1 });
    const clusters = { mesh, "mesh at 10% loss": lossy, [BASELINE]: redis };
    try {
      const raceRows: Row[] = [];
      for (const [name, cluster] of Object.entries(clusters)) {
        progress(`races, ${name}`);
        await cluster.start();
        raceRows.push(...(await measureRaces(name, cluster, races)));
      }
      progress("logins");
      const lossyMs = (await logIn(lossy, 2 * races)).latenciesMs;
      await lossy.stop();
      const ours = await logIn(mesh, logins);
      const theirs = await logIn(redis, logins);
      progress("reads");
      const readRow = async (label: string, path: string, target?: Target): Promise<Row> => {
        const rates = await interleave(rounds, {
          mesh: () => measureReadRate(mesh, path, ours.cookies, requests),
          redis: () => measureReadRate(redis, path, theirs.cookies, requests),
        });
        return compare(label, "requests/s", rates.mesh, [BASELINE, rates.redis], target);
      };
      const loginRow = (name: string, fraction: number): Row =>
        compare(`login latency, ${name}`, "ms", quantile(ours.latenciesMs, fraction), [
          BASELINE,
          quantile(theirs.latenciesMs, fraction),
        ]);
      const rows = [
        await readRow(`authenticated reads, ${logins} sessions`, "/role", atLeast(1)),
        await readRow("authenticated reads, each with a renewal", "/renew"),
        loginRow("p50", 0.5),
        loginRow("p99", 0.99),
        absolute("login latency at 10% loss, p50", "ms", median(lossyMs)),
        absolute("login latency at 10% loss, p99", "ms", quantile(lossyMs, 0.99)),
        ...raceRows,
      ];
      return { rows };
    } finally {
      await Promise.all(Object.values(clusters).map((cluster) => cluster.stop()));
    }
  },
};

async function measureRaces(name: string, cluster: SessionCluster, count: number): Promise<Row[]> {
  const results = [
    ["logouts undone by a read", await countUndone(cluster, count, "/logout", LOGGED_OUT), count],
    [
      "updates undone by a read",
      await countUndone(cluster, count, "/set-role/guest", "guest"),
      count,
    ],
    ["logged out on the next server", await countLoggedOut(cluster, 2 * count), 2 * count],
  ] as const;
  return results.map(([label, value, total]) => ({
    label: `${label}, ${name}`,
    ours: `${value} of ${total}`,
    value,
    unit: "count",
    ...(name !== BASELINE && { target: atMost(0) }),
  }));
}

/** Logs in one user at a time, and measures the time to the end of each response. */
async function logIn(
  cluster: SessionCluster,
  count: number,
): Promise<{ cookies: string[]; latenciesMs: number[] }> {
  const cookies: string[] = [];
  const latenciesMs: number[] = [];
  for (let user = 0; user < count; user++) {
    const startMs = performance.now();
    const response = await fetch(`${cluster.urls[user % SERVERS]}/set-role/admin`);
    await response.text();
    latenciesMs.push(performance.now() - startMs);
    cookies.push(response.headers.getSetCookie()[0]!.split(";")[0]!);
  }
  return { cookies, latenciesMs };
}

/** Sends `count` reads to each server at once, and returns the total requests per second. */
async function measureReadRate(
  { urls }: SessionCluster,
  path: string,
  cookies: readonly string[],
  count: number,
): Promise<number> {
  const startMs = performance.now();
  await Promise.all(
    urls.map((url, server) =>
      sendRequests(
        url,
        count,
        () => path,
        (i) => cookies[(i * SERVERS + server) % cookies.length]!,
      ),
    ),
  );
  return (1000 * SERVERS * count) / (performance.now() - startMs);
}
