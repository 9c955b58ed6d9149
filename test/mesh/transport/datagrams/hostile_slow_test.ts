/**
 * Tests that malicious datagrams are rejected when encryption is enabled and cannot crash a node
 * when it is disabled. Memory use must stay bounded in both cases.
 */
import { describe, expect, test } from "vitest";
import { ByteWriter } from "../../../../lib/bytes.ts";
import { nodeId } from "../../../../lib/ids.ts";
import { type Random, randomBelow, seededRandom } from "../../../../lib/random.ts";
import { randomize } from "../../../../lib/faults/corruption.ts";
import { REPLAY_WINDOW_SIZE } from "../../../../mesh/transport/datagrams/replay_window.ts";
import {
  DATAGRAM_BYTES_MAX,
  PART,
  writeSegment,
} from "../../../../mesh/transport/datagrams/segment.ts";
import { RETRY_DEFAULTS } from "../../../../mesh/transport/datagrams/round_trip.ts";
import { Keyring } from "../../../../mesh/transport/datagrams/keyring.ts";
import type { Session } from "../../../../mesh/transport/datagrams/session.ts";
import { SessionLayer } from "../../../../mesh/transport/datagrams/session_layer.ts";
import { heapBytes, mutateDatagram } from "../../../support/hostile.ts";
import { runs, seedFor } from "../../../support/runs.ts";
import { type UdpNode, UdpWorld } from "../../../support/udp_world.ts";

const KEY = new Uint8Array(32).fill(7);
const DATAGRAM_COUNT = runs(8000, 1_000_000);

/**
 * Maximum allowed heap growth, regardless of the number of datagrams. It leaves room for thousands
 * of peers with incomplete messages.
 */
const HEAP_GROWTH_BYTES_MAX = 256 * 1024 * 1024;

const NOISE = randomize(new Uint8Array(1100), seededRandom("noise"));

/** A random payload that is larger than the maximum fragment size. */
const LONG_NOISE = randomize(new Uint8Array(30_000), seededRandom("noise"));

/** Number of attacker node IDs. Kept small so that the victim does not evict any peers. */
const ATTACKER_ID_COUNT = 10;

/** Exchanges messages between two nodes and records the datagrams in both directions. */
function recordTraffic(world: UdpWorld): [UdpNode, UdpNode, Uint8Array[]] {
  const recorded: Uint8Array[] = [];
  world.sniff = (datagram) => void recorded.push(datagram);
  const [a, b] = ["a", "b"].map((name) => world.join(name, { keys: [KEY] })) as [UdpNode, UdpNode];
  a.endpoint.connect("b");
  for (let i = 0; i < 100; i++) {
    world.timers.advance(20);
    void a.endpoint.send(b.id, new Uint8Array(i * 100).fill(i));
    void b.endpoint.send(a.id, new Uint8Array(i * 10).fill(i), { unreliable: i % 2 === 0 });
  }
  world.timers.advance(1000);
  world.sniff = () => {};
  return [a, b, recorded];
}

test("rejects all forged, corrupted and replayed datagrams when encryption is enabled", () => {
  const world = new UdpWorld("7");
  const [a, b, recorded] = recordTraffic(world);
  const received = b.received.length;
  const met = b.peers.length;
  const random = seededRandom("hostile");
  const before = heapBytes();
  for (let i = 0; i < DATAGRAM_COUNT; i++) {
    const datagram = mutateDatagram(recorded[randomBelow(random, recorded.length)]!, random);
    b.endpoint.receive(datagram, `x${randomBelow(random, 10_000)}`);
    if (i % 1000 === 0) world.timers.advance(10);
  }
  expect(heapBytes() - before).toBeLessThan(HEAP_GROWTH_BYTES_MAX);
  expect(b.received).toHaveLength(received);
  expect(b.peers).toHaveLength(met);
  void a.endpoint.send(b.id, Buffer.from("still there"));
  world.timers.advance(1000);
  expect(Buffer.from(b.received.at(-1)!.bytes).toString()).toBe("still there");
});

describe("without encryption", () => {
  /** A peer that completes handshakes and then violates the protocol. */
  class Attacker {
    readonly #world: UdpWorld;
    readonly #victim: UdpNode;
    readonly #random: Random;
    readonly #keys = new Keyring();
    #session: Session | undefined;

    constructor(world: UdpWorld, victim: UdpNode, random: Random) {
      this.#world = world;
      this.#victim = victim;
      this.#random = random;
    }

    /** Starts a session with a random ID. */
    connect(): void {
      const random = this.#random;
      const self = nodeId(`x${randomBelow(random, 100_000)}`);
      const layer = new SessionLayer(
        {
          self,
          generation: String(randomBelow(random, 3)),
          environment: { nowMs: () => 0, after: () => () => {}, random },
          keys: this.#keys,
          retry: RETRY_DEFAULTS,
          randomBytes: (count) => new Uint8Array(count).map(() => randomBelow(random, 256)),
          transmit: (datagram) => void this.#victim.endpoint.receive(datagram, self),
        },
        {
          onEstablished: (session) => void (this.#session = session),
          onDuplicate() {},
          onReset() {},
        },
      );
      this.#world.sniff = (datagram) => void layer.receive(datagram, this.#victim.id);
      layer.initiator.dial(this.#victim.id);
      this.#world.sniff = () => {};
    }

    /** Sends a datagram that has a valid checksum but contains invalid fields or random bytes. */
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

  test("keeps working and bounds memory use when many peers send malformed segments", () => {
    const world = new UdpWorld("7");
    const victim = world.join("v");
    const honestPeer = world.join("f");
    honestPeer.endpoint.connect("v");
    world.timers.advance(100);
    const random = seededRandom("hostile");
    const attacker = new Attacker(world, victim, random);
    const before = heapBytes();
    // Almost fill the peer table without the cost of handshakes, so that the attacker overflows it.
    for (let i = 0; i < 2000; i++) victim.endpoint.setAddress(nodeId(`idle${i}`), "idle");
    for (let i = 0; i < DATAGRAM_COUNT; i++) {
      if (i % 100 === 0) attacker.connect();
      attacker.attack();
      if (i % 1000 === 0) world.timers.advance(10);
      victim.received.length = 0;
      victim.peers.length = 0;
    }
    expect(heapBytes() - before).toBeLessThan(HEAP_GROWTH_BYTES_MAX);
    world.sniff = () => {};
    void honestPeer.endpoint.send(victim.id, Buffer.from("still there"));
    world.timers.advance(1000);
    expect(Buffer.from(victim.received.at(-1)!.bytes).toString()).toBe("still there");
  });

  test("bounds the memory used by incomplete messages", () => {
    const world = new UdpWorld("7");
    const victim = world.join("v");
    const attacker = new Attacker(world, victim, seededRandom("hostile"));
    const before = heapBytes();
    for (let name = 0; name < ATTACKER_ID_COUNT; name++) {
      attacker.connect();
      // Never send sequence number 0. The gap keeps the receiver's window from advancing, so the
      // receiver cannot discard the incomplete messages.
      for (let seq = 1; seq < REPLAY_WINDOW_SIZE; seq++) {
        const part = { kind: PART, index: 0, count: 2, content: LONG_NOISE } as const;
        const content = new ByteWriter().number(0);
        writeSegment(content, part, seq, 0);
        attacker.attack(content.finish());
      }
    }
    expect(heapBytes() - before).toBeLessThan(
      ATTACKER_ID_COUNT * REPLAY_WINDOW_SIZE * 2 * DATAGRAM_BYTES_MAX,
    );
    // Using `victim` here also prevents it from being garbage-collected before the heap is
    // measured.
    expect(victim.received).toEqual([]);
  });
});

test("repeats its reply to a HELLO only for the latest 1,024 handshakes", () => {
  const random = seededRandom(seedFor("replies"));
  const world = new UdpWorld(seedFor("replies"));
  const victim = world.join("v");
  let lastSent: Uint8Array = new Uint8Array();
  world.sniff = (datagram) => void (lastSent = datagram);
  const replyTo = (hello: Uint8Array): string => {
    victim.endpoint.receive(hello, "absent");
    return String(lastSent);
  };
  const handshakes = Array.from({ length: 1025 + randomBelow(random, 50) }, (_, index) => {
    const { endpoint } = world.join("x", { generation: String(index) });
    endpoint.connect("absent");
    const hello = lastSent;
    const reply = replyTo(hello);
    endpoint.close();
    // At this rate, the victim does not ask for a cookie.
    world.timers.advance(200 + randomBelow(random, 100));
    return { hello, reply };
  });
  const newestFirst = handshakes.toReversed();
  expect(newestFirst.findIndex(({ hello, reply }) => replyTo(hello) !== reply)).toBe(1024);
});
