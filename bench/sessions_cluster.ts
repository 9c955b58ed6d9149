/**
 * Express processes that share their sessions, and the races and faults that a shared store must
 * withstand.
 *
 * @module
 */
import { setTimeout } from "node:timers/promises";
import { Peer } from "./peer.ts";
import type { SessionServerSettings, SessionServerStatus } from "./sessions_peer.ts";

export const SERVERS = 3;

export const LOGGED_OUT = "logged out";

interface Server extends SessionServerStatus {
  readonly process: Peer;
}

export class SessionCluster {
  readonly #settings: SessionServerSettings;
  readonly #processes: Peer[] = [];
  readonly #servers: Server[] = [];
  readonly #requests = new Set<Promise<unknown>>();

  constructor(settings: SessionServerSettings = {}) {
    this.#settings = settings;
  }

  get urls(): string[] {
    return this.#servers.map(({ url }) => url);
  }

  /** Starts servers until there are `count`, and lets each answer a request. */
  async start(count: number = SERVERS): Promise<void> {
    while (this.#servers.length < count) {
      this.#servers.push(await this.#startServer());
      await this.get(this.#servers.length - 1, "/set-role/admin", "");
    }
  }

  /** Kills the last server. */
  async crash(): Promise<void> {
    await this.#servers.pop()!.process.end();
  }

  /** Keeps the first server paused while `action` runs. */
  async whilePaused<T>(action: () => Promise<T>): Promise<T> {
    const { pid } = this.#servers[0]!.process;
    process.kill(pid, "SIGSTOP");
    return action().finally(() => process.kill(pid, "SIGCONT"));
  }

  /** Adds `count` sessions, a multiple of 100, and returns each server's resident memory in bytes. */
  async fill(count: number): Promise<number[]> {
    await this.#servers[0]!.process.request({ kind: "status", count });
    const statuses = this.#servers.map(({ process }) =>
      process.request<SessionServerStatus>({ kind: "status" }),
    );
    return (await Promise.all(statuses)).map(({ residentBytes }) => residentBytes);
  }

  /** Starts a new server, routes an old server's requests to it, and then stops the old one. */
  async replace(index: number): Promise<void> {
    const old = this.#servers[index]!;
    this.#servers[index] = await this.#startServer();
    await Promise.allSettled(this.#requests);
    await old.process.request({ kind: "stop" });
    await old.process.end();
  }

  /** Sends a request to a server, counted modulo the number of servers, and returns the body. */
  async get(server: number, path: string, cookie: string): Promise<string> {
    return (await this.#fetch(server, path, cookie)).text();
  }

  /** Creates a session. Like a browser that is redirected, it does not wait for the body. */
  async login(server: number, role = "admin"): Promise<string> {
    const response = await this.#fetch(server, `/set-role/${role}`, "");
    void response.text();
    return response.headers.getSetCookie()[0]!.split(";")[0]!;
  }

  async stop(): Promise<void> {
    await Promise.all(this.#processes.map((peer) => peer.end()));
  }

  async #fetch(server: number, path: string, cookie: string): Promise<Response> {
    const request = fetch(this.#servers[server % this.#servers.length]!.url + path, {
      headers: { cookie },
    });
    this.#requests.add(request);
    const response = await request.finally(() => this.#requests.delete(request));
    if (response.status >= 500) throw new Error(`${path} failed with status ${response.status}`);
    return response;
  }

  async #startServer(): Promise<Server> {
    const peers = this.#servers.flatMap(({ meshAddress }) => meshAddress ?? []);
    const process = new Peer("sessions_peer.ts", { ...this.#settings, peers });
    this.#processes.push(process);
    return { process, ...(await process.request<SessionServerStatus>({ kind: "status" })) };
  }
}

/**
 * Changes each of `count` sessions while another server reads it, and returns the number of sessions
 * for which some server does not show `expected`, either at once or after all trials.
 */
export async function countUndone(
  cluster: SessionCluster,
  count: number,
  path: string,
  expected: string,
): Promise<number> {
  const cookies: string[] = [];
  const undone = new Set<string>();
  const check = async (cookie: string): Promise<void> => {
    const roles = await Promise.all(cluster.urls.map((_, at) => cluster.get(at, "/role", cookie)));
    if (roles.some((role) => role !== expected)) undone.add(cookie);
  };
  for (let trial = 0; trial < count; trial++) {
    const cookie = await cluster.login(trial);
    cookies.push(cookie);
    await Promise.all([cluster.get(trial, path, cookie), cluster.get(trial + 1, "/role", cookie)]);
    await check(cookie);
  }
  for (const cookie of cookies) await check(cookie);
  return undone.size;
}

/** Logs in `count` times, and returns how often the next request to another server is logged out. */
export async function countLoggedOut(cluster: SessionCluster, count: number): Promise<number> {
  let loggedOut = 0;
  for (let trial = 0; trial < count; trial++) {
    const cookie = await cluster.login(trial);
    if ((await cluster.get(trial + 1, "/role", cookie)) === LOGGED_OUT) loggedOut += 1;
  }
  return loggedOut;
}

/**
 * Logs `count` users out while a server is paused, and then sends that server a request of each that
 * changes the session. Returns the number of users whom some server takes for logged in after that.
 */
export async function countUndoneByPause(
  cluster: SessionCluster,
  count: number,
  pauseMs: number,
): Promise<number> {
  const cookies = await Promise.all(Array.from({ length: count }, () => cluster.login(0)));
  const visits = await cluster.whilePaused(async () => {
    const logouts = cookies.map((cookie) => cluster.get(1, "/logout", cookie));
    await Promise.all([...logouts, setTimeout(pauseMs)]);
    const requests = cookies.map((cookie) => cluster.get(0, "/visit", cookie));
    // Let the requests reach the server's socket, so that it finds them as soon as it resumes.
    await setTimeout(200);
    return requests;
  });
  const visited = await Promise.all(visits);
  let undone = 0;
  for (const [user, cookie] of cookies.entries()) {
    const roles = await Promise.all(cluster.urls.map((_, at) => cluster.get(at, "/role", cookie)));
    if ([visited[user], ...roles].some((role) => role !== LOGGED_OUT)) undone += 1;
  }
  return undone;
}
