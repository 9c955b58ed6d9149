/**
 * Tests that malicious messages cannot crash or isolate a member of an unencrypted mesh, or exhaust
 * its memory.
 */
import { expect, test } from "vitest";

import { ByteWriter } from "../../../robots/crdt/bytes.ts";
import { writeMember } from "../../../robots/mesh/member.ts";
import { MEMBERSHIP } from "../../../robots/mesh/message.ts";
import { randomBelow, seededRandom } from "../../../robots/engine/random.ts";
import { heapBytes, mutateDatagram } from "../../support/hostile.ts";
import { runs } from "../../support/runs.ts";
import { MeshWorld } from "./mesh_world.ts";

const MESSAGE_COUNT = runs(20_000, 1_000_000);

/** Message kind of a membership ping. */
const PING = 1;

/** Maximum allowed heap growth, regardless of the number of messages. */
const HEAP_GROWTH_BYTES_MAX = 64 * 1024 * 1024;

test("keeps memory bounded and recovers after a flood of forged, corrupted and replayed messages", () => {
  const world = new MeshWorld();
  const nodes = ["a", "b", "c"].map((id) => world.start(id));
  const [a, b] = nodes;
  world.advance(2000);
  world.shouldDrop = () => true;
  for (let i = 0; i < 100; i++) {
    a!.store.set(`m\0${i % 10}`, i);
    world.advance(50);
  }
  world.shouldDrop = () => false;
  world.advance(5000);
  const recorded = world.dropped.map(({ bytes }) => bytes);
  const random = seededRandom("hostile");
  const before = heapBytes();
  for (let i = 0; i < MESSAGE_COUNT; i++) {
    b!.core.receive(mutateDatagram(recorded[randomBelow(random, recorded.length)]!, random));
    if (i % 100 === 0) world.advance(10);
  }
  expect(heapBytes() - before).toBeLessThan(HEAP_GROWTH_BYTES_MAX);
  world.until(() =>
    nodes.every(({ core }) => nodes.every((each) => core.isAlive(each.core.state.node))),
  );
  a!.store.set("m\0x", "still there");
  world.until(() => nodes.every(({ store }) => store.get("m\0x") === "still there"));
});

test("a flood of forged members neither stops replication nor grows the member list without bound", () => {
  const world = new MeshWorld();
  const nodes = ["a", "b", "c"].map((id) => world.start(id));
  const [a, b] = nodes;
  world.advance(2000);
  const before = heapBytes();
  for (let i = 0; i < MESSAGE_COUNT; i++) {
    const forged = {
      id: `x${i}`,
      generation: 1 + i,
      incarnation: 0,
      address: "",
      status: "alive",
    } as const;
    const writer = new ByteWriter().fixed(MEMBERSHIP, 1).number(PING);
    writeMember(writer, forged);
    b!.core.receive(writer.number(i).bytes(new Uint8Array()).number(0).finish());
    if (i % 1000 === 0) world.advance(100);
  }
  expect(heapBytes() - before).toBeLessThan(HEAP_GROWTH_BYTES_MAX);
  expect(b!.core.membership.members.length).toBeLessThan(5000);
  a!.store.set("m\0x", "still there");
  world.until(() => nodes.every(({ store }) => store.get("m\0x") === "still there"));
});
