/**
 * Goal: where anybody may talk to a member, nothing that is sent to it breaks it, fills its memory or keeps it from
 * the others.
 */
import { expect, test } from "vitest";

import { ByteWriter } from "../../../robots/crdt/bytes.ts";
import { writeMember } from "../../../robots/mesh/member.ts";
import { MEMBERSHIP } from "../../../robots/mesh/message.ts";
import { randomBelow, seededRandom } from "../../../robots/engine/random.ts";
import { heapBytes, mutated } from "../../support/hostile.ts";
import { runs } from "../../support/runs.ts";
import { MeshWorld } from "./mesh_world.ts";

const MESSAGES = runs(20_000, 1_000_000);

/** A kind of membership message. */
const PING = 1;

/** Twice as many messages take no more. */
const GROWTH_BYTES_MAX = 64 * 1024 * 1024;

test("forged, damaged and repeated messages do no lasting harm", () => {
  const world = new MeshWorld();
  const nodes = ["a", "b", "c"].map((id) => world.begin(id));
  const [a, b] = nodes;
  world.pass(2000);
  world.loses = () => true;
  for (let i = 0; i < 100; i++) {
    a!.store.set(`m\0${i % 10}`, i);
    world.pass(50);
  }
  world.loses = () => false;
  world.pass(5000);
  const recorded = world.lost.map(({ bytes }) => bytes);
  const random = seededRandom("hostile");
  const before = heapBytes();
  for (let i = 0; i < MESSAGES; i++) {
    b!.core.receive(mutated(recorded[randomBelow(random, recorded.length)]!, random));
    if (i % 100 === 0) world.pass(10);
  }
  expect(heapBytes() - before).toBeLessThan(GROWTH_BYTES_MAX);
  world.until(() =>
    nodes.every(({ core }) => nodes.every((each) => core.generations(each.core.state.node))),
  );
  a!.store.set("m\0x", "still there");
  world.until(() => nodes.every(({ store }) => store.get("m\0x") === "still there"));
});

test("made-up members are forgotten, and the real ones are not", () => {
  const world = new MeshWorld();
  const nodes = ["a", "b", "c"].map((id) => world.begin(id));
  const [a, b] = nodes;
  world.pass(2000);
  const before = heapBytes();
  for (let i = 0; i < MESSAGES; i++) {
    const stranger = {
      id: `x${i}`,
      generation: 1 + i,
      incarnation: 0,
      address: "",
      status: "alive",
    } as const;
    const writer = new ByteWriter().fixed(MEMBERSHIP, 1).number(PING);
    writeMember(writer, stranger);
    b!.core.receive(writer.number(i).bytes(new Uint8Array()).number(0).finish());
    if (i % 1000 === 0) world.pass(100);
  }
  expect(heapBytes() - before).toBeLessThan(GROWTH_BYTES_MAX);
  expect(b!.core.membership.members.length).toBeLessThan(5000);
  a!.store.set("m\0x", "still there");
  world.until(() => nodes.every(({ store }) => store.get("m\0x") === "still there"));
});
