/**
 * Runs a real Express application with `MeshSessionStore` in the simulator, under pauses, crashes,
 * partitions and replacements. It checks "When a read can be stale" in docs/mesh/guarantees.md.
 * In half of the runs, a crawler keeps the store full, which checks "A full session store" in adapters.md.
 */
import assert from "node:assert/strict";
import { get } from "node:http";
import { text } from "node:stream/consumers";
import { expect, test } from "vitest";

import { simulate, type Simulation } from "../../../workbench/programs/mod.ts";
import { byTier, FIRST_SEED, LONG, runs } from "../../support/runs.ts";

/** The documented time within which servers are up to date again after a partition has healed. */
const RECOVERY_MS = 10_000;

/** The longest that a login may take on a server that has no fault itself. */
const LOGIN_MS_MAX = 1500;

/** The usual time within which the mesh detects a crash. */
const DETECTION_MS = 10_000;

/** The `sizeBytesMax` of the servers. */
const LIMIT_BYTES = 1024 * 1024;

/** The size of an unused session, without its token. */
const SESSION_BYTES = 3500;

/** The crawler's sessions are large, so that it replaces all of them within a long fault. */
const TOKEN_BYTES = 30_000;
const FORM_PATH = `/form/${TOKEN_BYTES}`;

/** The time within which a server without faults passes a change on. */
const REPLICATION_MS = 1000;

interface Span {
  readonly startMs: number;
  endMs: number;
}

interface Request extends Span {
  readonly server: string;
  /** Whether the session was valid, or `undefined` if the request failed. */
  isLoggedIn?: boolean;
  cookie?: string | undefined;
}

interface User {
  readonly login: Request;
  logout?: Request;
  readonly reads: Request[];
}

function overlap(a: Span, b: Span): boolean {
  return a.startMs <= b.endMs && b.startMs <= a.endMs;
}

/** The servers of one run, and the faults that they have had. */
class Cluster {
  /** The servers that the load balancer uses. It does not notice pauses or partitions. */
  readonly servers: string[] = [];
  /** When each server was starting, paused or gone. */
  readonly absences: (Span & { readonly server: string })[] = [];
  /** When one server was cut off from the others, including the time to recover. */
  readonly cuts: (Span & { readonly server: string })[] = [];
  /** When no server was running, so that none could pass writes on. */
  readonly blackouts: Span[] = [];
  /** The requests that had no cookie, each of which stores a session. */
  readonly creations: { readonly request: Request; readonly isCrawler: boolean }[] = [];
  readonly #sim: Simulation;
  readonly #bug: string;
  #startedCount = 0;

  constructor(sim: Simulation, bug: string) {
    this.#bug = bug;
    this.#sim = sim;
  }

  pick<T>(items: readonly T[]): T {
    return items[Math.floor(this.#sim.random() * items.length)]!;
  }

  /** Returns a time from 200 ms to 25 s. Half of them are shorter than failure detection. */
  durationMs(): number {
    return 200 * 125 ** this.#sim.random();
  }

  async start(): Promise<void> {
    const server = `s${this.#startedCount++}`;
    const absence = this.#begin(this.absences, server);
    await this.#sim.host(server, "./express_session_program.ts", {
      args: [...this.servers],
      env: { BUG: this.#bug },
    });
    this.servers.push(server);
    await this.request(server, "/login", "");
    absence.endMs = this.#sim.nowMs();
  }

  async pause(server: string, durationMs = this.durationMs()): Promise<void> {
    const absence = this.#begin(this.absences, server);
    this.#sim.pause(server);
    // The simulator would queue all datagrams, but a real socket's buffer overflows.
    const heal = this.#sim.random() < 0.5 ? this.#sim.partition([server]) : undefined;
    await this.#sim.sleep(durationMs);
    heal?.();
    this.#sim.resume(server);
    await this.request(server, "/login", "");
    absence.endMs = this.#sim.nowMs();
    this.#sim.count("pauses");
  }

  async crash(server: string): Promise<void> {
    this.#remove(server).endMs = this.#sim.nowMs() + DETECTION_MS;
    if (this.#sim.random() < 0.5) this.#sim.crash(server);
    else this.#sim.powerCut(server);
    await this.#sim.sleep(this.durationMs() / 2);
    this.#sim.count("crashes");
  }

  async replace(server: string): Promise<void> {
    await this.start();
    const absence = this.#remove(server);
    await this.#sim.stop(server);
    absence.endMs = this.#sim.nowMs();
    this.#sim.count("replacements");
  }

  async partition(server: string, during?: () => Promise<void>): Promise<void> {
    const cut = this.#begin(this.cuts, server);
    const heal = this.#sim.partition([server]);
    await Promise.all([this.#sim.sleep(this.durationMs()), during?.()]);
    heal();
    await this.#sim.sleep(RECOVERY_MS);
    cut.endMs = this.#sim.nowMs();
    this.#sim.count("partitions");
  }

  /** Runs one fault, or two that overlap, and restores the number of servers. */
  async injectFault(): Promise<void> {
    const first = this.pick(this.servers);
    const second = this.pick(this.servers.filter((server) => server !== first));
    const later = (fault: () => Promise<void>) =>
      this.#sim.sleep(this.durationMs() / 2).then(fault);
    const { length } = this.servers;
    const faults: (() => Promise<unknown>)[] = [
      () => this.pause(first),
      () => this.crash(first),
      () => this.replace(first),
      () => this.partition(first),
      async () => {
        const blackout = { startMs: this.#sim.nowMs(), endMs: Infinity };
        if (length === 2) this.blackouts.push(blackout);
        await Promise.all([this.pause(first), later(() => this.pause(second))]);
        if (length === 2) await this.#sim.sleep(RECOVERY_MS);
        blackout.endMs = this.#sim.nowMs();
      },
    ];
    // With two servers, these would destroy the only copy of a write, which no store can survive.
    if (length > 2)
      faults.push(
        () => Promise.all([this.pause(first), later(() => this.crash(second))]),
        () => Promise.all([this.pause(first), later(() => this.replace(second))]),
        () => this.partition(first, () => later(() => this.crash(second))),
      );
    await this.pick(faults)();
    if (this.servers.length < length) await this.start();
  }

  /** Sends a request. The record that `onStart` receives is completed when the request ends. */
  request(server: string, path: string, cookie: string, onStart?: (request: Request) => void) {
    const request: Request = { server, startMs: this.#sim.nowMs(), endMs: Infinity };
    onStart?.(request);
    if (cookie === "") this.creations.push({ request, isCrawler: path === FORM_PATH });
    return new Promise<Request>((resolve, reject) => {
      const end = (): void => resolve(Object.assign(request, { endMs: this.#sim.nowMs() }));
      const options = { headers: { cookie }, agent: false, signal: AbortSignal.timeout(45_000) };
      get(`http://${server}${path}`, options, (response) => {
        if (response.statusCode !== 200) reject(new Error(`${server} failed to answer ${path}`));
        request.cookie = response.headers["set-cookie"]?.[0]?.split(";")[0];
        void text(response)
          .then((body) => (request.isLoggedIn = body === "true"))
          .then(end, end);
      }).on("error", end);
    });
  }

  /** Returns whether the documentation allows `read` to miss `write`. */
  allowsStale(write: Request, read: Request): boolean {
    const isDuring = (span: Span): boolean => overlap(span, write) && overlap(span, read);
    const separates = (server: string): boolean =>
      (server === write.server) !== (server === read.server);
    return (
      this.cuts.some((cut) => isDuring(cut) && separates(cut.server)) ||
      (write.server !== read.server && this.blackouts.some(isDuring))
    );
  }

  /**
   * Returns whether the documentation allows a session to be evicted: newer sessions of the crawler
   * have filled the store before all servers could know that its cookie had come back.
   */
  allowsEviction({ login, reads }: User, missed: Request): boolean {
    const knownMs = reads.filter((read) => read.isLoggedIn).map((read) => this.#knownMs(read));
    const unused = { startMs: login.startMs, endMs: Math.min(missed.endMs, ...knownMs) };
    let sizeBytes = 0;
    for (const { request, isCrawler } of this.creations) {
      if (isCrawler && overlap(request, unused)) sizeBytes += SESSION_BYTES + TOKEN_BYTES;
      if (!isCrawler && request.startMs <= unused.endMs) sizeBytes += SESSION_BYTES;
    }
    return sizeBytes > LIMIT_BYTES;
  }

  /** Returns the time by which all servers know of a read. */
  #knownMs(read: Request): number {
    const sending = { startMs: read.endMs, endMs: read.endMs + REPLICATION_MS };
    const stops = this.absences.filter(({ server }) => server === read.server);
    if (stops.some(({ startMs }) => startMs >= read.startMs && startMs <= sending.endMs))
      return Infinity;
    const delays = [...this.cuts, ...this.blackouts].filter((span) => overlap(span, sending));
    return Math.max(sending.endMs, ...delays.map(({ endMs }) => endMs));
  }

  #remove(server: string): Span {
    this.servers.splice(this.servers.indexOf(server), 1);
    return this.#begin(this.absences, server);
  }

  #begin(spans: Cluster["cuts"], server: string): Span {
    spans.push({ server, startMs: this.#sim.nowMs(), endMs: Infinity });
    return spans.at(-1)!;
  }
}

/** Logs in, and later out, while sending other requests that do not wait for each other. */
async function browse(sim: Simulation, cluster: Cluster, users: User[]): Promise<void> {
  const login = await cluster.request(cluster.pick(cluster.servers), "/login", "");
  if (login.isLoggedIn === undefined) return;
  const user: User = { login, reads: [] };
  users.push(user);
  const send = (path: string, onStart = (read: Request) => void user.reads.push(read)) =>
    cluster.request(cluster.pick(cluster.servers), path, login.cookie!, onStart);
  const requests = [send("/read")];
  await sim.sleep(cluster.durationMs() / 2);
  requests.push(send(`/visit/${Math.floor(cluster.durationMs() / 10)}`));
  if (sim.random() < 0.8) await send("/logout", (logout) => void (user.logout = logout));
  requests.push(send("/visit/0"));
  await sim.sleep(cluster.durationMs() / 5);
  await Promise.all([...requests, send("/visit/0")]);
}

function crawl(cluster: Cluster): Promise<Request> {
  return cluster.request(cluster.pick(cluster.servers), FORM_PATH, "");
}

async function fillStore(sim: Simulation, cluster: Cluster): Promise<void> {
  const { server, cookie } = await crawl(cluster);
  for (let sizeBytes = 0; sizeBytes < LIMIT_BYTES; sizeBytes += TOKEN_BYTES) await crawl(cluster);
  const { isLoggedIn } = await cluster.request(server, "/read", cookie!);
  assert.equal(isLoggedIn, false, "the oldest unused session was not evicted");
  sim.count("full stores");
}

function checkUser(sim: Simulation, cluster: Cluster, user: User): void {
  const { login, logout, reads } = user;
  for (const read of logout ? [...reads, logout] : reads) {
    if (read.isLoggedIn === undefined) continue;
    const isBeforeLogout = read === logout || read.endMs < (logout?.startMs ?? Infinity);
    // A logout that did not find the session has destroyed a new one instead.
    const isAfterLogout = logout?.isLoggedIn === true && read.startMs >= logout.endMs;
    if (isBeforeLogout || isAfterLogout) sim.count("checked reads");
    const missed = read.isLoggedIn ? isAfterLogout && logout : isBeforeLogout && login;
    if (!missed) continue;
    if (cluster.allowsStale(missed, read)) sim.count("stale reads");
    else if (missed === login && cluster.allowsEviction(user, read)) sim.count("evicted reads");
    else assert.fail(`a read missed a write: ${JSON.stringify({ write: missed, read })}`);
  }
  const faults = [...cluster.absences, ...cluster.cuts].filter((fault) => overlap(fault, login));
  const isHealthy = !cluster.absences.some(
    (absence) => absence.server === login.server && faults.includes(absence),
  );
  // A login makes two writes, so with two faults, each can wait for a different server.
  if (isHealthy && faults.length <= 1)
    assert.ok(login.endMs - login.startMs <= LOGIN_MS_MAX, `slow login: ${JSON.stringify(login)}`);
}

async function sessionsTest(sim: Simulation, bug = ""): Promise<void> {
  const cluster = new Cluster(sim, bug);
  for (let count = 0; count < 2 + Math.sign(Number(sim.seed) % 3); count++) await cluster.start();
  const users: User[] = [];
  const isFull = Number(sim.seed) % 2 === 0;
  if (isFull) await fillStore(sim, cluster);
  const visits: Promise<unknown>[] = [];
  const arrivals = setInterval(() => {
    visits.push(browse(sim, cluster, users));
    if (isFull) visits.push(crawl(cluster));
  }, 700);
  for (let count = 0; count < 3; count++) {
    await sim.sleep(2000 * sim.random());
    await cluster.injectFault();
  }
  clearInterval(arrivals);
  await Promise.all(visits);
  // Every fault has healed, so no allowance covers these reads.
  await sim.sleep(1);
  await Promise.all(
    users.flatMap(({ login, reads }) =>
      cluster.servers.map(async (server) => {
        const read = await cluster.request(server, "/read", login.cookie!);
        assert.notEqual(read.isLoggedIn, undefined, `${server} did not answer after healing`);
        reads.push(read);
      }),
    ),
  );
  sim.sometimes("a user logged out")(users.some(({ logout }) => logout?.isLoggedIn === true));
  for (const user of users) checkUser(sim, cluster, user);
  for (const server of cluster.servers) sim.crash(server);
}

// Seeds 2 and 3 together have a full store and a spacious one, and two servers as well as three.
for (const [rows, tier] of byTier(
  [{ seed: FIRST_SEED + 1, seeds: 2 }],
  [{ seed: FIRST_SEED, seeds: runs(4, 500) }],
))
  test.each(rows)(
    "no fault undoes a logout, stalls a login or causes an undocumented stale read in $seeds seeds",
    { ...tier, timeout: runs(240_000, 7_200_000) },
    async (range) => {
      const options = { ...range, out: false } as const;
      const { counters } = await simulate(options, sessionsTest);
      expect(counters["checked reads"]).toBeGreaterThan(100 * options.seeds);
      expect(counters["full stores"]).toBe(options.seeds / 2);
    },
  );

test("notices the eviction of a session whose cookie came back in time", LONG, async () => {
  const options = { seed: 2, seeds: 1, out: false } as const;
  await expect(simulate(options, (sim) => sessionsTest(sim, "late-protection"))).rejects.toThrow(
    "a read missed a write",
  );
});
