/**
 * Tests the datagram protocol in virtual time. Once faults end, every message must be delivered
 * exactly once and unchanged.
 */
import { describe, expect, test } from "vitest";
import { SwarmRandom } from "../../../../lib/simulation/swarm_random.ts";
import { drawRule } from "../../../../lib/simulation/swarm_rules.ts";
import type { NodeId } from "../../../../lib/ids.ts";
import { KeyedRandom, randomBelow, seededRandom } from "../../../../lib/random.ts";
import { familyOf, type FaultPlan, RULE_KINDS } from "../../../../lib/faults/plan.ts";
import { seeds } from "../../../support/runs.ts";
import { type UdpNode, type JoinOptions, UdpWorld } from "../../../support/udp_world.ts";

const NAMES = ["r1", "r2", "r3"];

/** ID and address of a node that never starts. */
const ABSENT = "absent" as NodeId;

/** Approximate duration of the fault phase, during which messages are sent. */
const FAULT_PHASE_MS = 3000;

/**
 * Time to wait after the faults end. It is long enough for all retransmissions to complete, even at
 * maximum backoff.
 */
const RECOVERY_MS = 30_000;

const LINK_KINDS = RULE_KINDS.filter((kind) => /message|partition/.test(familyOf(kind) ?? ""));

/** Generates a plan with one to four random message or partition faults. */
function randomFaultPlan(seed: string): FaultPlan {
  const random = seededRandom(`${seed}:plan`);
  const draws = new KeyedRandom(seed);
  const rules = Array.from({ length: 1 + randomBelow(random, 4) }, (_, i) => {
    const ruleRandom = new SwarmRandom(draws, NAMES.length, 100, i);
    return drawRule(LINK_KINDS[randomBelow(random, LINK_KINDS.length)]!, ruleRandom);
  });
  return { rules, seed };
}

/** Generates a distinct payload for each number. Every third payload is compressible. */
function payload(number: number, length: number): Uint8Array {
  const random = seededRandom(String(number));
  const variety = number % 3 === 0 ? 4 : 256;
  const bytes = new Uint8Array(length);
  for (let i = 0; i < length; i++) bytes[i] = randomBelow(random, variety);
  return Buffer.concat([Buffer.from(`${number}:`), bytes]);
}

function hexOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("hex");
}

const KEY = new Uint8Array(32).fill(7);
const NEXT_KEY = new Uint8Array(32).fill(8);

function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString();
}

/** Creates two nodes that know each other's address. */
function createPair(world: UdpWorld, options: JoinOptions = {}): [UdpNode, UdpNode] {
  const a = world.join("a", options);
  const b = world.join("b", options);
  a.endpoint.setAddress(b.id, "b");
  b.endpoint.setAddress(a.id, "a");
  return [a, b];
}

describe("Endpoint under random faults", () => {
  test.each(seeds(60, 5000))(
    "each message arrives exactly once and unchanged (seed %s)",
    (seed) => {
      const world = new UdpWorld(seed, randomFaultPlan(seed));
      const keys = Number(seed) % 4 === 0 ? [KEY] : [];
      const nodes = NAMES.map((name) => world.join(name, { keys }));
      for (const { endpoint } of nodes) for (const { id } of nodes) endpoint.setAddress(id, id);
      const random = seededRandom(seed);
      const sent = new Map<UdpNode, string[]>(nodes.map((node) => [node, []]));
      for (let number = 0; number < 60; number++) {
        world.timers.advance(random() * (FAULT_PHASE_MS / 30));
        const from = nodes[randomBelow(random, nodes.length)]!;
        const to = nodes[randomBelow(random, nodes.length)]!;
        const bytes = payload(number, random() < 0.8 ? 50 : randomBelow(random, 20_000));
        void from.endpoint.send(to.id, bytes);
        sent.get(to)!.push(hexOf(bytes));
      }
      world.heal();
      world.timers.advance(RECOVERY_MS);
      for (const node of nodes) {
        expect(node.lost, "messages reported lost").toBe(0);
        expect(node.received.map(({ bytes }) => hexOf(bytes)).sort()).toEqual(
          sent.get(node)!.sort(),
        );
      }
    },
  );
});

describe("Endpoint under 30% packet loss", () => {
  const MESSAGES = 1000;

  /** Returns the latencies of the delivered messages in ascending order. */
  function latenciesMs(unreliable: boolean): number[] {
    const world = new UdpWorld("7", { rules: [{ kind: "loss", rate: 0.3 }] });
    const [a, b] = createPair(world);
    void a.endpoint.send(b.id, payload(0, 10));
    world.timers.advance(5000);
    const times: number[] = [];
    for (let number = 0; number < MESSAGES; number++) {
      const before = b.received.length;
      void a.endpoint.send(b.id, payload(number, 10), { unreliable });
      let waitedMs = 0;
      for (; waitedMs < 2000 && b.received.length === before; waitedMs++) world.timers.advance(1);
      if (b.received.length > before) times.push(waitedMs);
    }
    return times.sort((x, y) => x - y);
  }

  test("delivers every message, 99% of them within 500 ms", () => {
    const times = latenciesMs(false);
    expect(times).toHaveLength(MESSAGES);
    expect(times[0.99 * MESSAGES]).toBeLessThanOrEqual(500);
  });

  test("does not recover lost messages when retransmission is disabled", () => {
    const times = latenciesMs(true);
    expect(times.length).toBeGreaterThan(0.6 * MESSAGES);
    expect(times.length).toBeLessThan(0.8 * MESSAGES);
  });
});

describe("Link", () => {
  test("sends nothing while idle", () => {
    const world = new UdpWorld("7");
    const [a, b] = createPair(world);
    for (let i = 0; i < 10; i++) void a.endpoint.send(b.id, payload(i, 10));
    world.timers.advance(1000);
    expect(b.received).toHaveLength(10);
    const before = world.datagrams;
    world.timers.advance(3_600_000);
    expect(world.datagrams).toBe(before);
    expect(world.timers.pending).toBe(0);
  });

  test("packs small messages into shared datagrams", () => {
    const world = new UdpWorld("7");
    const [a, b] = createPair(world);
    void a.endpoint.send(b.id, payload(0, 10));
    world.timers.advance(1000);
    const before = world.datagrams;
    for (let i = 0; i < 100; i++) void a.endpoint.send(b.id, payload(i, 50));
    world.timers.advance(1000);
    expect(b.received).toHaveLength(101);
    // Expect five datagrams with messages and one with an acknowledgment.
    expect(world.datagrams - before).toBe(6);
  });

  test("gives up on an unresponsive peer and reports the messages as lost", () => {
    const world = new UdpWorld("7");
    const a = world.join("a");
    a.endpoint.setAddress("b" as NodeId, "b");
    for (let i = 0; i < 1000; i++) void a.endpoint.send("b" as NodeId, payload(i, 1000));
    world.timers.advance(60_000);
    expect(a.lost).toBe(1000);
    expect(world.datagrams).toBeLessThan(30);
    expect(world.timers.pending).toBe(0);
  });

  test("gives up on an unresponsive peer, then resumes sending when the peer recovers", () => {
    const world = new UdpWorld("7");
    const [a, b] = createPair(world);
    void a.endpoint.send(b.id, payload(0, 10));
    world.timers.advance(1000);
    a.medium.setPlan({ rules: [{ kind: "loss", rate: 1 }] });
    for (let i = 0; i < 1000; i++) void a.endpoint.send(b.id, payload(i, 1000));
    world.timers.advance(60_000);
    expect(a.lost).toBe(1000);
    expect(world.timers.pending).toBe(0);
    world.heal();
    // Check that the receiver has stopped waiting for the dropped segments. If it were still
    // waiting, this many messages would overflow its window.
    for (let i = 0; i < 1000; i++) void a.endpoint.send(b.id, payload(i, 1000));
    world.timers.advance(1000);
    expect(b.received).toHaveLength(1001);
  });
});

describe.each([
  ["with encryption", [KEY]],
  ["without encryption", []],
])("peer restart (%s)", (_label, keys) => {
  test("reconnects to a restarted peer without delivering messages sent before the restart", () => {
    const world = new UdpWorld("7");
    const [a, b] = createPair(world, { keys });
    void a.endpoint.send(b.id, Buffer.from("first"));
    world.timers.advance(1000);
    b.endpoint.close();
    const restarted = world.join("b", { generation: "2", keys });
    void a.endpoint.send(b.id, Buffer.from("for the old generation"));
    world.timers.advance(100);
    void a.endpoint.send(b.id, Buffer.from("for the new generation"));
    world.timers.advance(1000);
    expect(a.peers.map(({ generation }) => generation)).toEqual(["1", "2"]);
    expect(restarted.received.map(({ bytes }) => textOf(bytes))).toEqual([
      "for the new generation",
    ]);
    expect(a.lost).toBe(1);
  });

  test("rejects replayed datagrams before and after a restart", () => {
    const world = new UdpWorld("7");
    const recorded: Uint8Array[] = [];
    world.sniff = (datagram, _from, to) => {
      if (to === "b") recorded.push(datagram);
    };
    const [a, b] = createPair(world, { keys });
    for (let i = 0; i < 1000; i++) {
      void a.endpoint.send(b.id, payload(i, 10), { unreliable: i % 2 === 0 });
      world.timers.advance(10);
    }
    expect(b.received).toHaveLength(1000);
    world.sniff = () => {};
    for (const datagram of recorded) b.endpoint.receive(datagram, "a");
    world.timers.advance(1000);
    expect(b.received).toHaveLength(1000);
    const restarted = world.join("b", { generation: "2", keys });
    for (const datagram of recorded) restarted.endpoint.receive(datagram, "a");
    world.timers.advance(1000);
    expect(restarted.received).toEqual([]);
  });
});

describe("encryption keys", () => {
  test("nodes with different keys cannot communicate", () => {
    const world = new UdpWorld("7");
    const a = world.join("a", { keys: [KEY] });
    const b = world.join("b", { keys: [NEXT_KEY] });
    const c = world.join("c");
    for (const { endpoint } of [a, b, c])
      for (const { id } of [a, b, c]) endpoint.setAddress(id, id);
    for (const from of [a, b, c]) {
      for (const to of [a, b, c]) if (to !== from) void from.endpoint.send(to.id, payload(1, 10));
    }
    world.timers.advance(60_000);
    for (const node of [a, b, c]) {
      expect(node.received).toEqual([]);
      expect(node.peers).toEqual([]);
      expect(node.lost).toBe(2);
    }
  });

  test("key rotation loses no messages", () => {
    const world = new UdpWorld("7");
    const [a, b] = createPair(world, { keys: [KEY] });
    const steps = [
      () => a.keys.add(NEXT_KEY),
      () => b.keys.add(NEXT_KEY),
      () => a.keys.use(NEXT_KEY),
      () => b.keys.use(NEXT_KEY),
      () => a.keys.remove(KEY),
      () => b.keys.remove(KEY),
    ];
    let sent = 0;
    for (const step of [() => {}, ...steps]) {
      step();
      for (let i = 0; i < 100; i++) {
        // Disable retransmission so that it cannot hide a lost message.
        void a.endpoint.send(b.id, payload(sent, 10), { unreliable: sent > 0 });
        void b.endpoint.send(a.id, payload(sent, 10), { unreliable: sent > 0 });
        sent += 1;
        world.timers.advance(3);
      }
    }
    world.timers.advance(1000);
    expect(a.received).toHaveLength(sent);
    expect(b.received).toHaveLength(sent);
    const late = world.join("c", { keys: [KEY] });
    late.endpoint.connect("a");
    world.timers.advance(10_000);
    expect(late.peers).toEqual([]);
  });
});

test("connects promptly to a late-starting peer without excessive retries", () => {
  const world = new UdpWorld("1");
  const a = world.join("a");
  const perMinute = [1, 2].map(() => {
    const before = world.datagrams;
    for (let i = 0; i < 120; i++) {
      a.endpoint.connect("b");
      world.timers.advance(500);
    }
    return world.datagrams - before;
  });
  expect(Math.max(...perMinute)).toBeLessThan(250);
  world.join("b");
  world.timers.advance(1100);
  expect(a.peers.map(({ id }) => id)).toEqual(["b"]);
});

test("piggybacks the acknowledgment on an immediate reply instead of sending it separately", () => {
  const world = new UdpWorld("1");
  const a = world.join("a");
  const b: UdpNode = world.join("b", {
    onMessage: () => void b.endpoint.send(a.id, Buffer.from("pong"), { unreliable: true }),
  });
  a.endpoint.setAddress(b.id, "b");
  b.endpoint.connect("a");
  world.timers.advance(1000);
  const senders: string[] = [];
  world.sniff = (_datagram, from) => {
    // Break out of an endless exchange of acknowledgments, which would stall virtual time.
    if (senders.push(from) > 10) b.endpoint.close();
  };
  void a.endpoint.send(b.id, Buffer.from("ping"));
  world.timers.advance(RECOVERY_MS);
  expect(senders).toEqual(["a", "b"]);
  expect(a.endpoint.isBusy).toBe(false);
});

describe("removePeer", () => {
  test.each(["a", "b"])(
    "delivers both ways after only one side forgot (%s sends first)",
    (first) => {
      const world = new UdpWorld("1");
      const [a, b] = createPair(world);
      const texts = ["1", "2", "3", "4"];
      for (const text of texts) {
        for (const from of first === "a" ? [a, b] : [b, a]) {
          void from.endpoint.send(from === a ? b.id : a.id, Buffer.from(text));
          world.timers.advance(1000);
        }
        a.endpoint.removePeer(b.id);
        if (first === "a") a.endpoint.setAddress(b.id, "b");
      }
      for (const { received } of [a, b])
        expect(received.map(({ bytes }) => textOf(bytes))).toEqual(texts);
    },
  );

  test("stops handshakes and reports queued messages as lost", () => {
    const world = new UdpWorld("1");
    const a = world.join("a");
    a.endpoint.setAddress(ABSENT, ABSENT);
    void a.endpoint.send(ABSENT, Buffer.from("hello"));
    a.endpoint.removePeer(ABSENT);
    world.timers.advance(RECOVERY_MS);
    expect([world.datagrams, a.lost]).toEqual([1, 1]);
  });
});

describe("connect", () => {
  test.each(["a", "b"])("reports responder %s to concurrent and later callers", (address) => {
    const world = new UdpWorld("1");
    const [a, b] = createPair(world);
    const ids: string[] = [];
    void a.endpoint.send(b.id, Buffer.from("starts another handshake"));
    for (const pauseMs of [0, 1000, 1000]) {
      a.endpoint.connect(address, (id) => ids.push(id));
      world.timers.advance(pauseMs);
    }
    expect(ids).toEqual([address, address, address]);
  });

  test("does not mistake a host that echoes datagrams for this node", () => {
    const world = new UdpWorld("1");
    const { endpoint } = world.join("a");
    const ids: string[] = [];
    world.sniff = (datagram) =>
      void world.timers.after(1, () => endpoint.receive(datagram, ABSENT));
    endpoint.connect(ABSENT, (id) => ids.push(id));
    world.timers.advance(RECOVERY_MS);
    expect(ids).toEqual([]);
  });

  test("completes a single attempt whose reply arrives after the timeout", () => {
    const world = new UdpWorld("1");
    const [a] = createPair(world, { retry: { firstTimeoutMs: 1 } });
    a.endpoint.connect("b", undefined, 1);
    world.timers.advance(1000);
    expect(a.peers).toMatchObject([{ id: "b" }]);
  });
});

test("a reflected data datagram does not start another handshake", () => {
  const world = new UdpWorld("1");
  const [a] = createPair(world);
  const sent: Uint8Array[] = [];
  world.sniff = (datagram) => void sent.push(datagram);
  a.endpoint.connect("b");
  world.timers.advance(1000);
  // The third datagram is the one with which the initiator completes the handshake.
  const [, , data] = sent.splice(0);
  a.endpoint.receive(data!, "b");
  world.timers.advance(1000);
  expect(sent).toEqual([]);
});

test("an unreliable message to a peer that never responded costs one datagram", () => {
  const world = new UdpWorld("1");
  const a = world.join("a");
  a.endpoint.setAddress(ABSENT, ABSENT);
  for (const text of ["exhausts the handshake attempts", "ping"]) {
    world.datagrams = 0;
    void a.endpoint.send(ABSENT, Buffer.from(text), { unreliable: true });
    world.timers.advance(2 * RECOVERY_MS);
  }
  expect(world.datagrams).toBe(1);
});
