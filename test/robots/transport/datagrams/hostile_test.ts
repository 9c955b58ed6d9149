/**
 * Datagrams that nobody should send: with a key none is accepted, without one nothing breaks, and memory is
 * bounded in both.
 */
import { describe, expect, test } from "vitest";
import { ByteWriter } from "../../../../robots/crdt/bytes.ts";
import { robotId } from "../../../../robots/engine/ids.ts";
import { type Random, randomBelow, seededRandom } from "../../../../robots/engine/random.ts";
import { garbled } from "../../../../robots/faults/damage.ts";
import { NUMBERS_MAX } from "../../../../robots/transport/datagrams/seen_numbers.ts";
import {
  DATAGRAM_BYTES_MAX,
  PART,
  writeSegment,
} from "../../../../robots/transport/datagrams/segment.ts";
import { ClusterKey } from "../../../../robots/transport/datagrams/seal.ts";
import {
  type Introduction,
  openIntroduction,
  sealIntroduction,
  Session,
  tokenOf,
} from "../../../../robots/transport/datagrams/session.ts";
import { heapBytes, mutated } from "../../../support/hostile.ts";
import { runs } from "../../../support/runs.ts";
import { type Inhabitant, UdpWorld } from "../../../support/udp_world.ts";

const KEY = new Uint8Array(32).fill(7);
const DATAGRAMS = runs(20_000, 1_000_000);

/**
 * What an attack may fill: thousands of peers, each with messages whose rest never comes. Twice as many
 * datagrams take no more.
 */
const GROWTH_BYTES_MAX = 256 * 1024 * 1024;

const NOISE = garbled(new Uint8Array(1100), seededRandom("noise"));

/** More than a part of a message can have. */
const LONG_NOISE = garbled(new Uint8Array(30_000), seededRandom("noise"));

/** Names of one attacker: fewer than are remembered. */
const NAMES = 10;

/** What two robots say to each other, both ways. */
function recordedTalk(world: UdpWorld): [Inhabitant, Inhabitant, Uint8Array[]] {
  const recorded: Uint8Array[] = [];
  world.sniff = (datagram) => void recorded.push(datagram);
  const [a, b] = ["a", "b"].map((name) => world.join(name, { keys: [KEY] })) as [
    Inhabitant,
    Inhabitant,
  ];
  a.endpoint.greet("b");
  for (let i = 0; i < 100; i++) {
    world.timers.advance(20);
    void a.endpoint.send(b.id, new Uint8Array(i * 100).fill(i));
    void b.endpoint.send(a.id, new Uint8Array(i * 10).fill(i), i % 2 === 0);
  }
  world.timers.advance(1000);
  world.sniff = () => {};
  return [a, b, recorded];
}

test("with a key none of many forged, damaged and replayed datagrams is accepted", () => {
  const world = new UdpWorld("7");
  const [a, b, recorded] = recordedTalk(world);
  const [received, met] = [b.received.length, b.met.length];
  const random = seededRandom("hostile");
  const before = heapBytes();
  for (let i = 0; i < DATAGRAMS; i++) {
    const datagram = mutated(recorded[randomBelow(random, recorded.length)]!, random);
    b.endpoint.receive(datagram, `x${randomBelow(random, 10_000)}`);
    if (i % 1000 === 0) world.timers.advance(10);
  }
  expect(heapBytes() - before).toBeLessThan(GROWTH_BYTES_MAX);
  expect(b.received).toHaveLength(received);
  expect(b.met).toHaveLength(met);
  void a.endpoint.send(b.id, Buffer.from("still there"));
  world.timers.advance(1000);
  expect(Buffer.from(b.received.at(-1)!.bytes).toString()).toBe("still there");
});

describe("without a key", () => {
  /** Somebody who knows the protocol and does not keep to it. */
  class Attacker {
    readonly #world: UdpWorld;
    readonly #victim: Inhabitant;
    readonly #random: Random;
    readonly #key = new ClusterKey();
    #session: Session | undefined;

    constructor(world: UdpWorld, victim: Inhabitant, random: Random) {
      this.#world = world;
      this.#victim = victim;
      this.#random = random;
    }

    /** Begins a session under some name. */
    greet(): void {
      const random = this.#random;
      const mine: Introduction = {
        id: robotId(`x${randomBelow(random, 100_000)}`),
        generation: String(randomBelow(random, 3)),
        token: randomBelow(random, 2 ** 32),
        secret: new Uint8Array(16),
      };
      this.#world.sniff = (datagram) => {
        if (tokenOf(datagram) !== mine.token) return;
        const theirs = openIntroduction(this.#key, datagram, mine.secret);
        if (theirs === undefined) return;
        this.#session = new Session({ key: this.#key, mine, theirs, isGreeter: true });
      };
      this.#victim.endpoint.receive(sealIntroduction(this.#key, new Uint8Array(12), mine), mine.id);
    }

    /** A sealed datagram whose content has the right form and the wrong numbers, or no form. */
    attack(content = this.#content()): void {
      if (this.#session === undefined) return;
      const datagram = this.#session.seal(content);
      this.#victim.endpoint.receive(datagram, `x${randomBelow(this.#random, 10_000)}`);
    }

    #content(): Uint8Array {
      const random = this.#random;
      const any = (): number => randomBelow(random, 2 ** randomBelow(random, 50));
      const bytes = NOISE.subarray(randomBelow(random, NOISE.length));
      if (random() < 0.2) return bytes;
      const content = new ByteWriter();
      if (random() < 0.5) content.number(0);
      else content.number(9).number(any()).raw(new Uint8Array(8).fill(any()));
      content.fixed(randomBelow(random, 5), 1).number(any()).number(any());
      if (random() < 0.7) content.number(randomBelow(random, 130)).number(randomBelow(random, 130));
      return content.raw(bytes).finish();
    }
  }

  test("nothing that a peer makes up breaks a robot or fills its memory", () => {
    const world = new UdpWorld("7");
    const victim = world.join("v");
    const friend = world.join("f");
    friend.endpoint.greet("v");
    world.timers.advance(100);
    const random = seededRandom("hostile");
    const attacker = new Attacker(world, victim, random);
    const before = heapBytes();
    for (let i = 0; i < DATAGRAMS; i++) {
      // First so often that more names come than are remembered.
      if (i % (i < 20_000 ? 4 : 100) === 0) attacker.greet();
      attacker.attack();
      if (i % 1000 === 0) world.timers.advance(10);
      victim.received.length = 0;
      victim.met.length = 0;
    }
    expect(heapBytes() - before).toBeLessThan(GROWTH_BYTES_MAX);
    world.sniff = () => {};
    void friend.endpoint.send(victim.id, Buffer.from("still there"));
    world.timers.advance(1000);
    expect(Buffer.from(victim.received.at(-1)!.bytes).toString()).toBe("still there");
  });

  test("messages whose rest never comes take little", () => {
    const world = new UdpWorld("7");
    const victim = world.join("v");
    const attacker = new Attacker(world, victim, seededRandom("hostile"));
    const before = heapBytes();
    for (let name = 0; name < NAMES; name++) {
      attacker.greet();
      // The first number is missing, so all others are kept.
      for (let seq = 1; seq < NUMBERS_MAX; seq++) {
        const part = { kind: PART, index: 0, count: 2, content: LONG_NOISE } as const;
        const content = new ByteWriter().number(0);
        writeSegment(content, part, seq, 0);
        attacker.attack(content.finish());
      }
    }
    expect(heapBytes() - before).toBeLessThan(NAMES * NUMBERS_MAX * 2 * DATAGRAM_BYTES_MAX);
    // Until here it must not be garbage itself.
    expect(victim.received).toEqual([]);
  });
});
