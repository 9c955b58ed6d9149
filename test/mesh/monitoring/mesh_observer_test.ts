/** Tests that an observer receives every member's events without affecting the mesh. */
import { expect, test } from "vitest";

import { randomBelow, seededRandom } from "../../../lib/random.ts";
import { type ObservedEvent, MeshObserver, type MeshObserverOptions } from "../../../mesh/mod.ts";
import { OBSERVER_LEASE_MS } from "../../../mesh/monitoring/observers.ts";
import { seedFor } from "../../support/runs.ts";
import { type MeshSimulation, simulateMesh } from "../../support/simulated_mesh.ts";

interface Watcher {
  readonly observer: MeshObserver;
  readonly events: ObservedEvent[];
  /**
   * Returns whether `node` reported an event of the given kind. `subject` optionally filters by
   * key or peer.
   */
  readonly saw: (node: string, kind: string, subject?: string) => boolean;
}

/** Opens an observer that connects through node `a`. */
async function watch(
  sim: MeshSimulation,
  options: Partial<MeshObserverOptions> = {},
): Promise<Watcher> {
  const events: ObservedEvent[] = [];
  const event = (each: ObservedEvent): void => void events.push(each);
  const observer = await MeshObserver.open({
    bind: sim.address("page"),
    peers: [sim.address("a")],
    insecure: true,
    platform: sim.host("page").spawn().platform,
    event,
    ...options,
  });
  const saw = (node: string, kind: string, subject?: string): boolean =>
    events.some((each) => {
      const subjects = [...(each.keys ?? []), ...(each.peers ?? [])];
      return (
        each.node === node &&
        each.kind === kind &&
        (subject === undefined || subjects.includes(subject))
      );
    });
  return { observer, events, saw };
}

test("an observer receives events for the writes, messages, joins and failures of every member", () =>
  simulateMesh(async (sim) => {
    const keys = ["a strong test passphrase"];
    const a = await sim.open("a", { keys });
    const b = await sim.open("b", { keys, seeds: ["a"] });
    await sim.until(() => a.status().alive === 1);
    const { observer, events, saw } = await watch(sim, { keys });
    await sim.until(() => saw("a", "started") && saw("b", "started"));
    a.set("message", "hello");
    b.counter("votes").add();
    await sim.until(() => saw("a", "wrote", "message") && saw("b", "merged", "message"));
    await sim.until(() => saw("a", "merged", "votes"));
    const sent = new Set(
      events.flatMap(({ kind, messageIds }) => (kind === "sent" ? messageIds : [])),
    );
    const received = events.filter(({ kind }) => kind === "received");
    expect(received.some(({ messageIds }) => messageIds.some((id) => sent.has(id)))).toBe(true);
    const latest = (id: string) => events.findLast((each) => each.node === id && each.state);
    await sim.until(() => latest("a")!.known === latest("b")!.known);
    const c = await sim.open("c", { keys, seeds: ["b"] });
    await sim.until(() => saw("a", "joined", "c") && saw("c", "started"));
    c.partition(["a", "b"]);
    await c.close();
    await sim.until(() => saw("a", "failed", "c") && saw("b", "failed", "c"));
    expect(observer.members.map(({ id, status }) => `${id} ${status}`).sort()).toEqual([
      "a alive",
      "b alive",
      "c dead",
    ]);
  }));

test("an observer is not a member and does not count as a replica for flush()", () =>
  simulateMesh(async (sim) => {
    const a = await sim.open("a");
    const { observer, saw } = await watch(sim);
    await sim.until(() => saw("a", "started"));
    expect([a.peers, a.status().alive, a.status().observers]).toEqual([[], 0, [observer.id]]);
    a.set("x", 1);
    let isFlushed = false;
    const flushed = a.flush().then(() => (isFlushed = true));
    await sim.until(() => saw("a", "wrote", "x"));
    expect(isFlushed).toBe(false);
    await sim.open("b", { seeds: ["a"] });
    await flushed;
  }));

test("the subscription of a killed observer expires", () =>
  simulateMesh(async (sim) => {
    const a = await sim.open("a");
    const process = sim.host("page").spawn();
    const observer = await MeshObserver.open({
      bind: sim.address("page"),
      peers: [sim.address("a")],
      insecure: true,
      platform: process.platform,
      event: () => {},
    });
    await sim.sleep(2 * OBSERVER_LEASE_MS);
    expect(a.status().observers).toEqual([observer.id]);
    process.kill();
    await sim.sleep(2 * OBSERVER_LEASE_MS);
    expect([a.status().observers, a.peers]).toEqual([[], []]);
  }));

test("a member reports to 16 observers, and to another once one has closed", () =>
  simulateMesh(async (sim) => {
    const random = seededRandom(seedFor("observers"));
    const mesh = await sim.open("a");
    const watchers: Watcher[] = [];
    for (let index = 0; index < 18; index++) {
      const { platform } = sim.host(`page${index}`).spawn();
      watchers.push(await watch(sim, { bind: sim.address(`page${index}`), platform }));
      await sim.sleep(200 * random());
    }
    for (const key of ["first", "second"]) {
      await sim.sleep(2 * OBSERVER_LEASE_MS);
      mesh.set(key, 1);
      await sim.sleep(1000);
      const served = watchers.filter(({ events }) =>
        events.some(({ keys }) => keys?.includes(key)),
      );
      expect(served).toHaveLength(16);
      await served[randomBelow(random, served.length)]!.observer.close();
    }
  }));
