/** Tests that an observer receives every member's events without affecting the mesh. */
import { expect, onTestFinished, test } from "vitest";

import {
  type HearsayEvent,
  Mesh,
  MeshObserver,
  type MeshObserverOptions,
  type MeshOptions,
} from "../../../robots/mesh/mod.ts";
import { OBSERVER_LEASE_MS } from "../../../robots/mesh/observers.ts";
import { eventually } from "../../support/eventually.ts";
import { simulateMesh } from "../../support/simulated_mesh.ts";

const FAST_PROBES = { probeIntervalMs: 100, probeTimeoutMs: 50 };

async function open(id: string, options: Partial<MeshOptions> = {}): Promise<Mesh> {
  const mesh = await Mesh.open({ id, ...FAST_PROBES, ...options });
  onTestFinished(() => mesh.close());
  return mesh;
}

interface Watcher {
  readonly observer: MeshObserver;
  readonly events: HearsayEvent[];
  /**
   * Returns whether `robot` reported an event of the given kind. `subject` optionally filters by
   * key or peer.
   */
  readonly saw: (robot: string, kind: string, subject?: string) => boolean;
}

async function watch(mesh: Mesh, options: Partial<MeshObserverOptions> = {}): Promise<Watcher> {
  const events: HearsayEvent[] = [];
  const peers = [mesh.status().address];
  const event = (each: HearsayEvent): void => void events.push(each);
  const observer = await MeshObserver.open({ peers, event, ...options });
  onTestFinished(() => observer.close());
  const saw = (robot: string, kind: string, subject?: string): boolean =>
    events.some((each) => {
      const subjects = [...(each.keys ?? []), ...(each.peers ?? [])];
      return (
        each.robot === robot &&
        each.kind === kind &&
        (subject === undefined || subjects.includes(subject))
      );
    });
  return { observer, events, saw };
}

test("an observer receives events for the writes, messages, joins and failures of every member", async () => {
  const keys = ["a strong test passphrase"];
  const a = await open("a", { keys });
  const b = await open("b", { keys, peers: [a.status().address] });
  await eventually(() => a.status().alive === 1);
  const { observer, events, saw } = await watch(a, { keys });
  await eventually(() => saw("a", "started") && saw("b", "started"));
  a.set("message", "hello");
  b.counter("votes").add();
  await eventually(() => saw("a", "wrote", "message") && saw("b", "merged", "message"));
  await eventually(() => saw("a", "merged", "votes"));
  const sent = new Set(
    events.flatMap(({ kind, messageIds }) => (kind === "sent" ? messageIds! : [])),
  );
  const received = events.filter(({ kind }) => kind === "received");
  expect(received.some(({ messageIds }) => messageIds!.some((id) => sent.has(id)))).toBe(true);
  const latest = (id: string) => events.findLast((each) => each.robot === id && each.state);
  await eventually(() => latest("a")!.known === latest("b")!.known);
  const c = await open("c", { keys, peers: [b.status().address] });
  await eventually(() => saw("a", "joined", "c") && saw("c", "started"));
  c.partition(["a", "b"]);
  await c.close();
  await eventually(() => saw("a", "failed", "c") && saw("b", "failed", "c"));
  expect(observer.members.map(({ id, status }) => `${id} ${status}`).sort()).toEqual([
    "a alive",
    "b alive",
    "c dead",
  ]);
});

test("an observer is not a member and does not count as a replica for flush()", async () => {
  const a = await open("a");
  const { observer, saw } = await watch(a);
  await eventually(() => saw("a", "started"));
  expect([a.peers, a.status().alive, a.status().observers]).toEqual([[], 0, [observer.id]]);
  a.set("x", 1);
  let isFlushed = false;
  const flushed = a.flush().then(() => (isFlushed = true));
  await eventually(() => saw("a", "wrote", "x"));
  expect(isFlushed).toBe(false);
  await open("b", { peers: [a.status().address] });
  await flushed;
});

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
