/**
 * Compares `MeshSessionStore` with connect-redis in the same Express application, on three healthy
 * servers, and on two or three of which one is paused, crashes or joins.
 *
 * @module
 */
import { setTimeout } from "node:timers/promises";
import { median, quantile } from "../tools/statistics.ts";
import { atLeast, atMost, type Benchmark, type Row, type Target } from "./benchmark.ts";
import { sendRequests } from "./http_load.ts";
import { absolute, compare } from "./mesh/rows.ts";
import { figure } from "./report.ts";
import { interleave } from "./rounds.ts";
import {
  countLoggedOut,
  countUndone,
  countUndoneByPause,
  LOGGED_OUT,
  SERVERS,
  SessionCluster,
} from "./sessions_cluster.ts";

const FULL_PLAN = {
  races: 100,
  logins: 2000,
  requests: 4800,
  rounds: 11,
  pauseMs: 8000,
  stored: 40_000,
};
const QUICK_PLAN = { races: 10, logins: 50, requests: 160, rounds: 1, pauseMs: 1200, stored: 200 };

const BASELINE = "connect-redis";

/** Number of users who log out during a pause. */
const PAUSE_LOGOUTS = 50;

/** A login on a healthy server should not take longer, whatever happens to another server. */
const SLOW_LOGIN_MS = 1500;

export const sessions: Benchmark = {
  name: "mesh:sessions",
  description: "express-session on three servers, against connect-redis",
  async run({ redisUrl, quick, progress }) {
    const plan = quick ? QUICK_PLAN : FULL_PLAN;
    const { races, logins, requests, rounds } = plan;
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
        await readRow(`authenticated reads, ${logins} sessions`, "/role", atLeast(0.9)),
        await readRow("authenticated reads, each with a renewal", "/renew"),
        loginRow("p50", 0.5),
        loginRow("p99", 0.99),
        absolute("login latency at 10% loss, p50", "ms", median(lossyMs)),
        absolute("login latency at 10% loss, p99", "ms", quantile(lossyMs, 0.99)),
        ...raceRows,
      ];
      await Promise.all([mesh.stop(), redis.stop()]);
      for (const servers of quick ? [2] : [2, SERVERS]) {
        progress(`faults, ${servers} servers`);
        const results = [
          await measureFaults(servers, plan),
          await measureFaults(servers, plan, redisUrl),
        ] as const;
        rows.push(...faultRows(`${servers} servers`, plan, ...results));
      }
      return { rows };
    } finally {
      await Promise.all(Object.values(clusters).map((cluster) => cluster.stop()));
    }
  },
};

interface FaultResults {
  readonly undone: number;
  readonly crashMs: readonly number[];
  readonly joinMs: readonly number[];
  readonly residentBytes: number;
}

/** Pauses one of the servers, then kills one, and then starts a new one. */
async function measureFaults(
  servers: number,
  { pauseMs, stored }: typeof FULL_PLAN,
  redisUrl?: string,
): Promise<FaultResults> {
  const cluster = new SessionCluster(redisUrl === undefined ? {} : { redisUrl });
  /** Returns the time of each login on the other servers, at 20 logins per second. */
  const logInDuring = async (fault: () => Promise<void>): Promise<number[]> => {
    const logins: Promise<number>[] = [];
    const timer = setInterval(
      () => logins.push(timeLogin(cluster, logins.length % (servers - 1))),
      50,
    );
    // The logins continue until the mesh has detected a crash.
    await Promise.all([fault(), setTimeout(pauseMs)]).finally(() => clearInterval(timer));
    return Promise.all(logins);
  };
  try {
    await cluster.start(servers);
    const undone = await countUndoneByPause(cluster, PAUSE_LOGOUTS, pauseMs);
    const residentBytes = median(await cluster.fill(stored));
    const crashMs = await logInDuring(() => cluster.crash());
    const joinMs = await logInDuring(() => cluster.start(servers));
    return { undone, crashMs, joinMs, residentBytes };
  } finally {
    await cluster.stop();
  }
}

function faultRows(
  size: string,
  { pauseMs, stored }: typeof FULL_PLAN,
  ours: FaultResults,
  theirs: FaultResults,
): Row[] {
  const loginRow = (event: string, key: "crashMs" | "joinMs"): Row => ({
    label: `logins over ${SLOW_LOGIN_MS / 1000} s ${event}, ${size}`,
    ours: describeLogins(ours[key]),
    baseline: `${describeLogins(theirs[key])} ${BASELINE}`,
    value: countSlow(ours[key]),
    unit: "count",
    target: atMost(0),
  });
  return [
    {
      label: `logouts undone by a pause of ${pauseMs / 1000} s, ${size}`,
      ours: `${ours.undone} of ${PAUSE_LOGOUTS}`,
      baseline: `${theirs.undone} of ${PAUSE_LOGOUTS} ${BASELINE}`,
      value: ours.undone,
      unit: "count",
      target: atMost(0),
    },
    loginRow("after a crash", "crashMs"),
    loginRow("during a join", "joinMs"),
    compare(`memory per server with ${stored} sessions, ${size}`, "MB", ours.residentBytes / 1e6, [
      BASELINE,
      theirs.residentBytes / 1e6,
    ]),
  ];
}

async function timeLogin(cluster: SessionCluster, server: number): Promise<number> {
  const startMs = performance.now();
  await cluster.get(server, "/set-role/admin", "");
  return performance.now() - startMs;
}

function countSlow(timesMs: readonly number[]): number {
  return timesMs.filter((ms) => ms > SLOW_LOGIN_MS).length;
}

function describeLogins(timesMs: readonly number[]): string {
  return `${countSlow(timesMs)} of ${timesMs.length}, slowest ${figure(Math.max(...timesMs))} ms`;
}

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
