/**
 * Tests that the wire format changes only together with the protocol version. Nodes that announce
 * the same version but encode messages differently look connected and never converge.
 */
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";

import type { MeshTransport } from "../../mesh/mod.ts";
import { simulateMesh } from "../support/simulated_mesh.ts";
import { createMemoryNetwork, openWithTransport } from "./membership/membership_helpers.ts";
import { isPendingAfter } from "./scenarios.ts";
import { encodeSamples, FIXTURE_PATH } from "./wire_samples.ts";

/** Marks a message as one of the next protocol version. */
function raise(bytes: Uint8Array): Uint8Array {
  return bytes.with(0, bytes[0]! + 8);
}

test("every kind of message is encoded as the fixtures of this protocol version show", async () => {
  const hint =
    "raise PROTOCOL_VERSION and run `node test/mesh/wire_samples.ts`; never edit fixtures";
  expect(await encodeSamples(), hint).toEqual(JSON.parse(readFileSync(FIXTURE_PATH, "utf8")));
});

test("nodes of different versions refuse each other on a transport without a handshake", () =>
  simulateMesh(async (sim) => {
    const network = createMemoryNetwork(sim);
    const old = await openWithTransport(sim, { id: "old", transport: network.transport("old") });
    old.set("x", 1);
    const inner = network.transport("new");
    const transport: MeshTransport = {
      self: inner.self,
      start: (handlers) =>
        inner.start({
          ...handlers,
          message: (bytes, from) => handlers.message(raise(bytes), from),
        }),
      send: (to, bytes) => inner.send(to, to === inner.self ? bytes : raise(bytes)),
      close: () => inner.close(),
    };
    const mesh = await openWithTransport(sim, { id: "new", transport, peers: ["old", "new"] });
    expect(await isPendingAfter(sim, 30_000, mesh.joined())).toBe(true);
    expect(mesh.status().joinError).toContain("the wire protocol versions differ");
    expect([old.peers, mesh.peers]).toEqual([[], []]);
  }));
