/**
 * Simulates an ordinary week of a small service, with the default timers: sessions that expire,
 * scaling every hour under random IDs, and one rollout and one SIGKILL every day. It takes about
 * 20 minutes, and `--silent=false` shows the result of each day.
 */
import assert from "node:assert/strict";
import { expect, test } from "vitest";

import { randomBelow, seededRandom } from "../../lib/random.ts";
import type { Mesh } from "../../mesh/mod.ts";
import { NIGHTLY, seedFor } from "../support/runs.ts";
import { type MeshSimulation, simulateMesh } from "../support/simulated_mesh.ts";

const MINUTE_MS = 60_000;
const MINUTES_PER_DAY = 1440;
const TTL_MINUTES = 30;
const TTL = { ttlMs: TTL_MINUTES * MINUTE_MS };

/** Of the users who log in each minute, one returns once, one logs out, and the others just leave. */
const LOGINS_PER_MINUTE = 10;
const RETURN_MINUTES = 20;
const LOGOUT_MINUTES = 5;

/** Servers behind one DNS name, and the data that they have confirmed to their users. */
class Service {
  /** The running servers, oldest first. */
  readonly servers: { readonly host: string; readonly mesh: Mesh }[] = [];
  readonly errors: unknown[] = [];
  readonly #sim: MeshSimulation;
  readonly #random = seededRandom(seedFor("week"));
  /** The minute in which each session expires. */
  readonly #sessions = new Map<string, number>();
  /** The latest value of each permanent key. */
  readonly #settings = new Map<string, number>();
  #startCount = 0;

  constructor(sim: MeshSimulation) {
    this.#sim = sim;
  }

  async add(): Promise<void> {
    const host = `server${this.#startCount++}`;
    this.#updateDns(host);
    const options: object = { id: undefined, peers: ["service:7946"] };
    const mesh = await this.#sim.open(host, options);
    mesh.on("error", (error) => this.errors.push(error));
    await mesh.joined();
    this.servers.push({ host, mesh });
  }

  async stopOldest(): Promise<void> {
    const { mesh } = this.servers.shift()!;
    this.#updateDns();
    assert.deepEqual(await mesh.drain(), { isHandedOff: true });
    await mesh.close();
  }

  killOldest(): void {
    this.#sim.kill(this.servers.shift()!.host);
    this.#updateDns();
  }

  async serve(minute: number): Promise<void> {
    const { mesh } = this.servers[randomBelow(this.#random, this.servers.length)]!;
    const sessions = mesh.map("sessions");
    for (let user = 0; user < LOGINS_PER_MINUTE; user++) {
      sessions.set(`${minute}/${user}`, user, TTL);
      this.#sessions.set(`${minute}/${user}`, minute + TTL_MINUTES);
    }
    if (minute >= RETURN_MINUTES) {
      sessions.touch(`${minute - RETURN_MINUTES}/0`, TTL);
      this.#sessions.set(`${minute - RETURN_MINUTES}/0`, minute + TTL_MINUTES);
    }
    for (const map of [sessions, this.#sessions]) map.delete(`${minute - LOGOUT_MINUTES}/1`);
    // Each setting must last for a day, and so outlives every server that saw it written.
    if (minute % 60 === 0)
      for (const map of [mesh, this.#settings]) map.set(`${minute % MINUTES_PER_DAY}`, minute);
    await mesh.flush();
  }

  check(minute: number): void {
    for (const [key, end] of this.#sessions) if (end <= minute) this.#sessions.delete(key);
    const expected = [...this.#sessions.keys()].sort().join();
    for (const { host, mesh } of this.servers) {
      const keys = Array.from(mesh.map("sessions").entries(), ([key]) => key);
      assert.equal(keys.join(), expected, `${host} has the wrong sessions in minute ${minute}`);
      assert.equal(mesh.map("sessions").size, keys.length);
      assert.deepEqual(new Map(mesh.entries()), this.#settings);
    }
  }

  #updateDns(...starting: string[]): void {
    const hosts = [...this.servers.map(({ host }) => host), ...starting];
    this.#sim.cluster.dns.set(
      "service",
      hosts.map((host) => this.#sim.host(host).ip),
    );
  }
}

/** Makes the changes to the deployment that are due in a minute of the day. */
async function operate(service: Service, minute: number): Promise<void> {
  if (minute % 120 === 0) await service.add();
  if (minute % 120 === 60) await service.stopOldest();
  if (minute === 200) {
    service.killOldest();
    await service.add();
  }
  if (minute !== 870) return;
  for (let left = service.servers.length; left > 0; left--) {
    await service.add();
    await service.stopOldest();
  }
}

test("a week loses no confirmed write, and storage stops growing on the second day", NIGHTLY, () =>
  simulateMesh(
    async (sim) => {
      const service = new Service(sim);
      while (service.servers.length < 3) await service.add();
      const startMs = sim.nowMs();
      const sleepUntil = (minute: number): Promise<void> =>
        sim.sleep(startMs + minute * MINUTE_MS - sim.nowMs());
      const peaks = Array.from({ length: 7 }, () => 0);
      for (let minute = 0; minute < 7 * MINUTES_PER_DAY; minute++) {
        await sleepUntil(minute);
        await service.serve(minute);
        await operate(service, minute % MINUTES_PER_DAY);
        await sleepUntil(minute + 0.9);
        service.check(minute);
        const day = Math.floor(minute / MINUTES_PER_DAY);
        for (const { mesh } of service.servers)
          peaks[day] = Math.max(peaks[day]!, mesh.status().storage.entries);
        if ((minute + 1) % MINUTES_PER_DAY === 0)
          console.log(`Day ${day + 1}: at most ${peaks[day]} entries on a node.`);
      }
      expect([...service.errors, ...sim.cluster.warnings]).toEqual([]);
      // Daily peaks differ by a few entries in both directions.
      expect(Math.max(...peaks.slice(2))).toBeLessThanOrEqual(peaks[1]! + LOGINS_PER_MINUTE);
      // A node stores the current sessions, and those that the latest crashed node had.
      expect(peaks[1]).toBeLessThan(3 * TTL_MINUTES * LOGINS_PER_MINUTE);
    },
    { seed: seedFor("week"), timeLimitMs: 8 * MINUTES_PER_DAY * MINUTE_MS },
  ),
);
