/**
 * Tests `publish()`, `send()` and `subscribe()` over the simulated UDP network.
 *
 * @module
 */
import { expect, test } from "vitest";

import type { Mesh, MeshMessage } from "../../mesh/mod.ts";
import { simulateMesh } from "../support/simulated_mesh.ts";

const MIB = 1024 * 1024;

test("publish reaches every member and the sender, and send reaches only its addressee", () =>
  simulateMesh(async (sim) => {
    const [a, b, c] = await sim.openAll(["a", "b", "c"]);
    const received = [a, b, c].map((mesh) => collect(mesh));
    expect(a.publish("t", { n: 1 })).toEqual({ queued: 2, dropped: [] });
    expect(a.send("b", "t", Uint8Array.of(2))).toEqual({ queued: 1, dropped: [] });
    expect(a.send("a", "t", 3)).toEqual({ queued: 0, dropped: [] });
    a.publish("other", 4);
    await sim.sleep(100);
    const message = (value: unknown) => ({ topic: "t", value, from: "a" });
    expect(received).toEqual([
      [message({ n: 1 }), message(3)],
      [message({ n: 1 }), message(Uint8Array.of(2))],
      [message({ n: 1 })],
    ]);
  }));

test("a burst and a message of the maximum size arrive although the sender closes at once", () =>
  simulateMesh(async (sim) => {
    const [a, b] = await sim.openAll(["a", "b"]);
    const received = collect(b);
    for (let i = 0; i < 10_000; i++) a.publish("t", i);
    a.publish("t", "x".repeat(4 * MIB - 2));
    a.publish("t", "last");
    await a.close();
    expect(received.map(({ value }) => value)).toEqual([
      ...Array(10_000).keys(),
      "x".repeat(4 * MIB - 2),
      "last",
    ]);
  }));

function collect(mesh: Mesh, topic = "t"): MeshMessage[] {
  const received: MeshMessage[] = [];
  mesh.subscribe(topic, (message) => void received.push(message));
  return received;
}
