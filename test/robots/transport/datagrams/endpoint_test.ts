/**
 * Messages over datagrams in virtual time: under every fault each arrives once and as it was sent, as soon
 * as the faults end.
 */
import { describe, expect, test } from "vitest";
import { SwarmRandom } from "../../../../coordinator/simulator/world/swarm_random.ts";
import { drawRule } from "../../../../coordinator/simulator/world/swarm_rules.ts";
import type { RobotId } from "../../../../robots/engine/ids.ts";
import { KeyedRandom, randomBelow, seededRandom } from "../../../../robots/engine/random.ts";
import { familyOf, type FaultPlan, RULE_KINDS } from "../../../../robots/faults/plan.ts";
import { seeds } from "../../../support/runs.ts";
import { type Inhabitant, type JoinOptions, UdpWorld } from "../../../support/udp_world.ts";

const NAMES = ["r1", "r2", "r3"];

/** As long as faults last, messages are sent. */
const FAULTS_MS = 3000;

/** By then all is repeated, also what was tried for the last time just before the faults ended. */
const HEALED_MS = 30_000;

const LINK_KINDS = RULE_KINDS.filter((kind) => /message|partition/.test(familyOf(kind) ?? ""));

/** One to four rules about messages, of all kinds there are. */
function drawPlan(seed: string): FaultPlan {
  const random = seededRandom(`${seed}:plan`);
  const draws = new KeyedRandom(seed);
  const rules = Array.from({ length: 1 + randomBelow(random, 4) }, (_, i) => {
    const dice = new SwarmRandom(draws, NAMES.length, 100, i);
    return drawRule(LINK_KINDS[randomBelow(random, LINK_KINDS.length)]!, dice);
  });
  return { rules, seed };
}

/** Different bytes for each number, some of which can be compressed. */
function payload(number: number, length: number): Uint8Array {
  const random = seededRandom(String(number));
  const variety = number % 3 === 0 ? 4 : 256;
  const bytes = Uint8Array.from({ length }, () => randomBelow(random, variety));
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

/** Two robots that know where the other one is. */
function pair(world: UdpWorld, options: JoinOptions = {}): [Inhabitant, Inhabitant] {
  const a = world.join("a", options);
  const b = world.join("b", options);
  a.endpoint.learn(b.id, "b");
  b.endpoint.learn(a.id, "a");
  return [a, b];
}

describe("under faults of all kinds", () => {
  test.each(seeds(60, 5000))("each message arrives once and unchanged, seed %s", (seed) => {
    const world = new UdpWorld(seed, drawPlan(seed));
    const keys = Number(seed) % 4 === 0 ? [KEY] : [];
    const nodes = NAMES.map((name) => world.join(name, { keys }));
    for (const { endpoint } of nodes) for (const { id } of nodes) endpoint.learn(id, id);
    const random = seededRandom(seed);
    const sent = new Map<Inhabitant, string[]>(nodes.map((node) => [node, []]));
    for (let number = 0; number < 60; number++) {
      world.timers.advance(random() * (FAULTS_MS / 30));
      const from = nodes[randomBelow(random, nodes.length)]!;
      const to = nodes[randomBelow(random, nodes.length)]!;
      const bytes = payload(number, random() < 0.8 ? 50 : randomBelow(random, 20_000));
      void from.endpoint.send(to.id, bytes);
      sent.get(to)!.push(hexOf(bytes));
    }
    world.heal();
    world.timers.advance(HEALED_MS);
    for (const node of nodes) {
      expect(node.lost, "given up").toBe(0);
      expect(node.received.map(({ bytes }) => hexOf(bytes)).sort()).toEqual(sent.get(node)!.sort());
    }
  });
});

describe("with a third of all datagrams lost", () => {
  const MESSAGES = 1000;

  /** How long each message took that arrived, shortest first. */
  function timesMs(once: boolean): number[] {
    const world = new UdpWorld("7", { rules: [{ kind: "loss", rate: 0.3 }] });
    const [a, b] = pair(world);
    void a.endpoint.send(b.id, payload(0, 10));
    world.timers.advance(5000);
    const times: number[] = [];
    for (let number = 0; number < MESSAGES; number++) {
      const before = b.received.length;
      void a.endpoint.send(b.id, payload(number, 10), once);
      let waitedMs = 0;
      for (; waitedMs < 2000 && b.received.length === before; waitedMs++) world.timers.advance(1);
      if (b.received.length > before) times.push(waitedMs);
    }
    return times.sort((x, y) => x - y);
  }

  test("99 of 100 messages arrive within half a second, and all of them do", () => {
    const times = timesMs(false);
    expect(times).toHaveLength(MESSAGES);
    expect(times[0.99 * MESSAGES]).toBeLessThanOrEqual(500);
  });

  test("a third of what is sent once never arrives: it is the repetition that helps", () => {
    const times = timesMs(true);
    expect(times.length).toBeGreaterThan(0.6 * MESSAGES);
    expect(times.length).toBeLessThan(0.8 * MESSAGES);
  });
});

describe("a link", () => {
  test("is silent when it is idle", () => {
    const world = new UdpWorld("7");
    const [a, b] = pair(world);
    for (let i = 0; i < 10; i++) void a.endpoint.send(b.id, payload(i, 10));
    world.timers.advance(1000);
    expect(b.received).toHaveLength(10);
    const before = world.datagrams;
    world.timers.advance(3_600_000);
    expect(world.datagrams).toBe(before);
    expect(world.timers.pending).toBe(0);
  });

  test("takes small messages together", () => {
    const world = new UdpWorld("7");
    const [a, b] = pair(world);
    void a.endpoint.send(b.id, payload(0, 10));
    world.timers.advance(1000);
    const before = world.datagrams;
    for (let i = 0; i < 100; i++) void a.endpoint.send(b.id, payload(i, 50));
    world.timers.advance(1000);
    expect(b.received).toHaveLength(101);
    // Five of messages and one acknowledgment.
    expect(world.datagrams - before).toBe(6);
  });

  test("to a peer that never answers costs little, and what was sent is reported lost", () => {
    const world = new UdpWorld("7");
    const a = world.join("a");
    a.endpoint.learn("b" as RobotId, "b");
    for (let i = 0; i < 1000; i++) void a.endpoint.send("b" as RobotId, payload(i, 1000));
    world.timers.advance(60_000);
    expect(a.lost).toBe(1000);
    expect(world.datagrams).toBeLessThan(30);
    expect(world.timers.pending).toBe(0);
  });

  test("to a peer that went silent gives up in the end, and works again when it is back", () => {
    const world = new UdpWorld("7");
    const [a, b] = pair(world);
    void a.endpoint.send(b.id, payload(0, 10));
    world.timers.advance(1000);
    a.medium.setPlan({ rules: [{ kind: "loss", rate: 1 }] });
    for (let i = 0; i < 1000; i++) void a.endpoint.send(b.id, payload(i, 1000));
    world.timers.advance(60_000);
    expect(a.lost).toBe(1000);
    expect(world.timers.pending).toBe(0);
    world.heal();
    // More than b would take if it waited for what was given up.
    for (let i = 0; i < 1000; i++) void a.endpoint.send(b.id, payload(i, 1000));
    world.timers.advance(1000);
    expect(b.received).toHaveLength(1001);
  });
});

describe.each([
  ["with a key", [KEY]],
  ["without a key", []],
])("lives, %s", (_words, keys) => {
  test("a peer that was restarted is found at once and gets nothing that its last life was sent", () => {
    const world = new UdpWorld("7");
    const [a, b] = pair(world, { keys });
    void a.endpoint.send(b.id, Buffer.from("first"));
    world.timers.advance(1000);
    b.endpoint.close();
    const again = world.join("b", { generation: "2", keys });
    void a.endpoint.send(b.id, Buffer.from("for the last life"));
    world.timers.advance(100);
    void a.endpoint.send(b.id, Buffer.from("for this life"));
    world.timers.advance(1000);
    expect(a.met.map(({ generation }) => generation)).toEqual(["1", "2"]);
    expect(again.received.map(({ bytes }) => textOf(bytes))).toEqual(["for this life"]);
    expect(a.lost).toBe(1);
  });

  test("nothing that was recorded is accepted again, by the same life or by the next", () => {
    const world = new UdpWorld("7");
    const recorded: Uint8Array[] = [];
    world.sniff = (datagram, _from, to) => {
      if (to === "b") recorded.push(datagram);
    };
    const [a, b] = pair(world, { keys });
    for (let i = 0; i < 1000; i++) {
      void a.endpoint.send(b.id, payload(i, 10), i % 2 === 0);
      world.timers.advance(10);
    }
    expect(b.received).toHaveLength(1000);
    world.sniff = () => {};
    for (const datagram of recorded) b.endpoint.receive(datagram, "a");
    world.timers.advance(1000);
    expect(b.received).toHaveLength(1000);
    const again = world.join("b", { generation: "2", keys });
    for (const datagram of recorded) again.endpoint.receive(datagram, "a");
    world.timers.advance(1000);
    expect(again.received).toEqual([]);
  });
});

describe("keys", () => {
  test("who has another key is not heard", () => {
    const world = new UdpWorld("7");
    const a = world.join("a", { keys: [KEY] });
    const b = world.join("b", { keys: [NEXT_KEY] });
    const c = world.join("c");
    for (const { endpoint } of [a, b, c]) for (const { id } of [a, b, c]) endpoint.learn(id, id);
    for (const from of [a, b, c]) {
      for (const to of [a, b, c]) if (to !== from) void from.endpoint.send(to.id, payload(1, 10));
    }
    world.timers.advance(60_000);
    for (const node of [a, b, c]) {
      expect(node.received).toEqual([]);
      expect(node.met).toEqual([]);
      expect(node.lost).toBe(2);
    }
  });

  test("can be changed while messages flow, none of which is lost", () => {
    const world = new UdpWorld("7");
    const [a, b] = pair(world, { keys: [KEY] });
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
        // Also what would not be repeated.
        void a.endpoint.send(b.id, payload(sent, 10), sent > 0);
        void b.endpoint.send(a.id, payload(sent, 10), sent > 0);
        sent += 1;
        world.timers.advance(3);
      }
    }
    world.timers.advance(1000);
    expect(a.received).toHaveLength(sent);
    expect(b.received).toHaveLength(sent);
    const late = world.join("c", { keys: [KEY] });
    late.endpoint.greet("a");
    world.timers.advance(10_000);
    expect(late.met).toEqual([]);
  });
});

test("an address where nobody answers is asked at a steady rate, and whoever begins there is soon found", () => {
  const world = new UdpWorld("1");
  const a = world.join("a");
  const perMinute = [1, 2].map(() => {
    const before = world.datagrams;
    for (let i = 0; i < 120; i++) {
      a.endpoint.greet("b");
      world.timers.advance(500);
    }
    return world.datagrams - before;
  });
  expect(Math.max(...perMinute)).toBeLessThan(250);
  world.join("b");
  world.timers.advance(1100);
  expect(a.met.map(({ id }) => id)).toEqual(["b"]);
});

test("a reply sent during delivery carries the only acknowledgment", () => {
  const world = new UdpWorld("1");
  const a = world.join("a");
  const b: Inhabitant = world.join("b", {
    onMessage: () => void b.endpoint.send(a.id, Buffer.from("pong"), true),
  });
  a.endpoint.learn(b.id, "b");
  b.endpoint.greet("a");
  world.timers.advance(1000);
  const senders: string[] = [];
  world.sniff = (_datagram, from) => {
    // An acknowledgment loop would keep virtual time from advancing.
    if (senders.push(from) > 10) b.endpoint.close();
  };
  void a.endpoint.send(b.id, Buffer.from("ping"));
  world.timers.advance(HEALED_MS);
  expect(senders).toEqual(["a", "b"]);
  expect(a.endpoint.isBusy).toBe(false);
});
