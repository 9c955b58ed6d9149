/**
 * A cluster of Serf agents without encryption. Membership is read from
 * the agents' logs, because RPC calls would count as traffic.
 *
 * @module
 */
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { EventEmitter, once } from "node:events";
import { createInterface } from "node:readline";
import { findFreePort } from "../../redis/server/private_server.ts";
import { sleep, withDeadline } from "../../lib/platform/deadline.ts";
import { track } from "../peer.ts";
import { Network } from "./network.ts";

/** An agent that misses a rumor catches up at its next full sync, within a minute at 50 nodes. */
const TIMEOUT_MS = 120_000;

/** Ten gossip intervals, after which the agents have stopped repeating an update. */
const DRAIN_MS: Record<SerfProfile, number> = { lan: 2000, wan: 5000 };

/** The value of Serf's option `-profile`, which selects its timers. */
export type SerfProfile = "lan" | "wan";

export const NO_SERF = "serf is not installed (apt-get install serf)";

/** Seconds from a crash until the first agent suspects it, and until all have declared it. */
export interface DetectionTimes {
  readonly suspicionS: number;
  readonly verdictS: number;
}

export function isSerfInstalled(): boolean {
  return spawnSync("serf", ["version"]).error === undefined;
}

export class SerfCluster {
  readonly network: Network;
  readonly #profile: SerfProfile;
  readonly #agents: Agent[] = [];
  #spawnCount = 0;

  private constructor(network: Network, profile: SerfProfile) {
    this.network = network;
    this.#profile = profile;
  }

  static async start(size: number, profile: SerfProfile = "lan"): Promise<SerfCluster> {
    const cluster = new SerfCluster(await Network.open(), profile);
    await cluster.grow(size);
    return cluster;
  }

  /** Adds agents until there are `size`, and waits until they all know each other. */
  async grow(size: number): Promise<void> {
    while (this.#agents.length < size) {
      const id = `n${this.#spawnCount++}`;
      // A port that is free on the machine may be taken in the namespace, so vary the IP as well.
      const address = `127.0.1.${this.#spawnCount}:${await findFreePort()}`;
      await this.#join(id, address);
    }
  }

  /** Kills the oldest agent after the first, and waits until all others have declared it dead. */
  async crashOne(): Promise<void> {
    await this.#crash(this.#agents[1]!);
  }

  /**
   * Kills a random agent and times its detection. The agent then returns under its own name, because
   * dead members would count toward the cluster's size and lengthen Serf's timeouts.
   */
  async crashAndRestart(): Promise<DetectionTimes> {
    const victim = this.#agents[Math.floor(Math.random() * this.#agents.length)]!;
    for (const agent of this.#agents) agent.suspicions = [];
    const startMs = performance.now();
    await this.#crash(victim);
    const verdictS = Math.round(performance.now() - startMs) / 1000;
    const timesMs = this.#agents.flatMap(
      (agent) => agent.suspicions.find(({ id }) => id === victim.id)?.atMs ?? [],
    );
    if (timesMs.length === 0) throw new Error(`no Serf agent logged a suspicion of ${victim.id}`);
    await sleep(DRAIN_MS[this.#profile]);
    await this.#join(victim.id, victim.address);
    await sleep(DRAIN_MS[this.#profile]);
    return { suspicionS: Math.round(Math.min(...timesMs) - startMs) / 1000, verdictS };
  }

  /** Counts the probes that fail within the next `durationMs`. */
  async countSuspicions(durationMs: number): Promise<number> {
    for (const agent of this.#agents) agent.suspicions = [];
    await sleep(durationMs);
    return this.#agents.flatMap((agent) => agent.suspicions).length;
  }

  stop(): void {
    for (const agent of this.#agents) agent.kill();
    this.network.close();
  }

  async #join(id: string, address: string): Promise<void> {
    // Joining through every agent avoids a wait for the next full sync if a rumor is missed.
    const seeds = this.#agents.map((agent) => agent.address);
    this.#agents.push(new Agent(id, address, seeds, this.network, this.#profile));
    await this.#until(`${id} to join`, (members) => members.has(id));
  }

  async #crash(victim: Agent): Promise<void> {
    this.#agents.splice(this.#agents.indexOf(victim), 1);
    victim.kill();
    await this.#until(`${victim.id} to fail`, (members) => !members.has(victim.id));
  }

  async #until(event: string, condition: Condition): Promise<void> {
    const all = Promise.all(this.#agents.map((agent) => agent.until(condition)));
    await withDeadline(all, TIMEOUT_MS, `waiting for Serf agent ${event}`);
  }
}

type Condition = (liveMembers: ReadonlySet<string>) => boolean;

class Agent {
  readonly id: string;
  readonly address: string;
  /** The target and the time of each failed probe. */
  suspicions: { id: string; atMs: number }[] = [];
  readonly #process: ChildProcess;
  readonly #members = new Set<string>();
  readonly #events = new EventEmitter();

  constructor(
    id: string,
    address: string,
    seeds: readonly string[],
    network: Network,
    profile: SerfProfile,
  ) {
    this.id = id;
    this.address = address;
    const options = [
      `-node=${id}`,
      `-bind=${address}`,
      `-profile=${profile}`,
      "-rpc-addr=127.0.0.1:0",
    ];
    const joins = seeds.map((seed) => `-join=${seed}`);
    const [command, ...args] = [...network.launcher, "serf", "agent", ...options, ...joins];
    this.#process = track(spawn(command!, args, { stdio: ["ignore", "pipe", "inherit"] }));
    createInterface(this.#process.stdout!).on("line", (line) => this.#onLogLine(line));
  }

  async until(condition: Condition): Promise<void> {
    while (!condition(this.#members)) await once(this.#events, "change");
  }

  kill(): void {
    this.#process.kill("SIGKILL");
  }

  #onLogLine(line: string): void {
    const suspect = /Suspect (\S+) has failed/.exec(line)?.[1];
    if (suspect !== undefined) this.suspicions.push({ id: suspect, atMs: performance.now() });
    const [, event, id] = /EventMember(Join|Failed): (\S+)/.exec(line) ?? [];
    if (id === undefined) return;
    if (event === "Join") this.#members.add(id);
    else this.#members.delete(id);
    this.#events.emit("change");
  }
}
