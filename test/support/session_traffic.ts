/**
 * Clients that continuously log in to the server of docs/mesh/three_servers.md and read their
 * sessions, and end every second one. They never retry a request.
 *
 * @module
 */
import { Agent, type IncomingMessage, request } from "node:http";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { onTestFinished } from "vitest";

import { BOUNDED_MS } from "./eventually.ts";

/** Number of clients. Half of them use keep-alive connections. */
const CLIENT_COUNT = 8;

/** Pause between a client's logins, which leaves processor time for the workers that start. */
const PAUSE_MS = 50;

/** Number of requests after which a client takes a new address, to stay below the rate limit. */
const REQUESTS_PER_ADDRESS = 500;

export interface TrafficReport {
  readonly requestCount: number;
  readonly sessionCount: number;
  readonly logoutCount: number;
  /** The errors of the requests that did not end with status 200, since the previous report. */
  readonly failures: readonly string[];
  /** The users who were not logged in at some read after their login. */
  readonly lostSessions: readonly string[];
  /** The users who were logged in at some read after their logout. */
  readonly revivedSessions: readonly string[];
}

interface Client {
  readonly index: number;
  readonly agent: Agent;
  requestCount: number;
}

interface Session {
  readonly user: string;
  readonly cookie: string;
  /** A session is `ending` from the start of its logout, and stays so if that request fails. */
  state: "active" | "ending" | "ended";
}

export class SessionTraffic {
  readonly #port: number;
  readonly #clients: readonly Client[];
  readonly #running: Promise<unknown>;
  readonly #sessions: Session[] = [];
  readonly #failures: string[] = [];
  readonly #lostSessions = new Set<string>();
  readonly #revivedSessions = new Set<string>();
  readonly #ended: Session[] = [];
  #isStopped = false;

  /** Starts the clients, which stop with the test at the latest. */
  constructor(port: number) {
    this.#port = port;
    this.#clients = Array.from({ length: CLIENT_COUNT }, (_, index) => ({
      index,
      agent: new Agent({ keepAlive: index % 2 === 0 }),
      requestCount: 0,
    }));
    this.#running = Promise.all(this.#clients.map((client) => this.#run(client)));
    onTestFinished(() => void (this.#isStopped = true));
  }

  /** Number of logouts that have been acknowledged. */
  get logoutCount(): number {
    return this.#ended.length;
  }

  /** Stops the logins, reads every session once more, and closes the connections. */
  async finish(): Promise<TrafficReport> {
    this.#isStopped = true;
    await this.#running;
    const unread = this.#sessions.values();
    await Promise.all(
      this.#clients.map(async (client) => {
        for (const session of unread) await this.#read(client, session);
        client.agent.destroy();
      }),
    );
    return {
      requestCount: this.#clients.reduce((sum, client) => sum + client.requestCount, 0),
      sessionCount: this.#sessions.length,
      logoutCount: this.logoutCount,
      failures: this.#failures.splice(0),
      revivedSessions: [...this.#revivedSessions],
      lostSessions: [...this.#lostSessions],
    };
  }

  async #run(client: Client): Promise<void> {
    while (!this.#isStopped) {
      const user = `user-${client.index}-${client.requestCount}`;
      const login = await this.#send(client, "POST", `/login/${user}`);
      if (login !== undefined) {
        const count = this.#sessions.push({ user, cookie: login.cookie, state: "active" });
        await this.#read(client, this.#sessions.at(-1)!);
        await this.#read(client, this.#sessions[Math.floor(count / 2)]!);
        // End both old sessions, which outdated journals still hold, and new ones.
        if (count % 4 === 0) await this.#logOut(client, this.#sessions[count / 2]!);
        if (count % 4 === 2) await this.#logOut(client, this.#sessions[count - 1]!);
      }
      if (this.#ended.length > 0) await this.#read(client, this.#ended.at(-1)!);
      await sleep(PAUSE_MS);
    }
  }

  async #logOut(client: Client, session: Session): Promise<void> {
    session.state = "ending";
    if (!(await this.#send(client, "POST", "/logout", { cookie: session.cookie }))) return;
    session.state = "ended";
    this.#ended.push(session);
  }

  async #read(client: Client, session: Session): Promise<void> {
    const { user, cookie, state: stateBefore } = session;
    const reply = await this.#send(client, "GET", "/", { cookie });
    if (reply === undefined) return;
    const isLoggedIn = reply.body === `${user} is logged in\n`;
    if (!isLoggedIn && session.state === "active") this.#lostSessions.add(user);
    if (isLoggedIn && stateBefore === "ended") this.#revivedSessions.add(user);
  }

  /** Returns the reply, or records the failure and returns `undefined`. */
  async #send(
    client: Client,
    method: string,
    path: string,
    headers: Record<string, string> = {},
  ): Promise<{ body: string; cookie: string } | undefined> {
    const { index, agent } = client;
    const addressIndex = Math.floor(client.requestCount++ / REQUESTS_PER_ADDRESS);
    const localAddress = `127.1.${index}.${1 + addressIndex}`;
    const signal = AbortSignal.timeout(BOUNDED_MS);
    const options = { method, headers, agent, localAddress, signal };
    try {
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        request(`http://127.0.0.1:${this.#port}${path}`, options, resolve)
          .on("error", reject)
          .end();
      });
      const body = await text(response);
      if (response.statusCode !== 200) throw new Error(`status ${response.statusCode}: ${body}`);
      return { body, cookie: response.headers["set-cookie"]?.[0]?.split(";")[0] ?? "" };
    } catch (error) {
      this.#failures.push(`${new Date().toISOString()} ${method} ${path}: ${String(error)}`);
      return undefined;
    }
  }
}
