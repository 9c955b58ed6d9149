/**
 * Tests the driver over an in-memory network: message delivery, effects and invalid input.
 *
 * @module
 */
import { expect, test } from "vitest";
import { messageId, type RobotId, robotId } from "../../../lib/ids.ts";
import type { GossipMessage } from "../../../robots/engine/message.ts";
import { seededRandom } from "../../../lib/random.ts";
import type { InvariantViolation } from "../../../robots/engine/replica.ts";
import { type Exchange, Robot } from "../../../robots/engine/robot.ts";
import { Roster } from "../../../robots/engine/roster.ts";
import { Driver } from "../../../robots/engine/driver.ts";
import { decodeMessage, encodeMessage } from "../../../robots/engine/envelope.ts";
import { EventBuffer, type EventKind } from "../../../lib/events.ts";
import { secretCodec } from "../../../robots/secret/codec.ts";
import {
  SecretReplica,
  type SecretSummary,
  type SecretUpdate,
} from "../../../robots/secret/secret_replica.ts";
import { WORDS_MAX } from "../../../robots/secret/split.ts";
import { MemoryNetwork } from "../../../lib/transport/memory_network.ts";
import {
  MESSAGE_BYTES_MAX,
  type MessageSource,
  type Transport,
  type TransportHandlers,
} from "../../../lib/transport/transport.ts";
import { runReceive, sends, runTick } from "../../support/effects.ts";

const WORD_COUNT = 30;
const QUIET_MS = 100;
const codec = secretCodec(WORD_COUNT);

/** A fake network that delivers messages only when the test triggers delivery. */
class ManualNetwork {
  readonly #due: (() => void)[] = [];
  readonly network: MemoryNetwork;
  nowMs = 0;

  constructor(inboxMax = 1024) {
    this.network = new MemoryNetwork({ inboxMax, schedule: (fn) => void this.#due.push(fn) });
  }

  /** Delivers messages until none is in flight. */
  settle(): void {
    for (let turn = 0; this.#due.length > 0; turn++) {
      if (turn > 10_000) throw new Error("the network did not settle");
      this.#due.shift()!();
    }
  }
}

interface TestRobot {
  readonly id: RobotId;
  readonly driver: Driver<SecretSummary, SecretUpdate>;
  readonly replica: SecretReplica;
  readonly robot: Robot<SecretSummary, SecretUpdate>;
  readonly events: EventBuffer;
  readonly transport: Transport;
  readonly quarantined: { evidence: Uint8Array; reason: string; source: MessageSource }[];
  readonly panics: { violation: InvariantViolation; evidence: Uint8Array; source: MessageSource }[];
  readonly failures: unknown[];
  done: number;
}

interface TestRobotOptions {
  readonly words?: Iterable<number>;
  readonly peers?: readonly string[];
  readonly exchange?: Exchange;
  readonly fanout?: number;
  readonly transport?: Transport;
}

async function startRobot(
  world: ManualNetwork,
  name: string,
  options: TestRobotOptions = {},
): Promise<TestRobot> {
  const id = robotId(name);
  const replica = new SecretReplica(id, WORD_COUNT);
  replica.merge(updateOf(options.words ?? []), { from: id, generation: 0, seq: 0 });
  const { exchange = "push-pull", fanout = 1 } = options;
  const times = { quietMs: QUIET_MS, nowMs: 0 };
  const robot = new Robot({ id, generation: 1, replica, exchange, fanout, ...times });
  robot.setPeers(new Roster((options.peers ?? []).map(robotId)));
  const transport = options.transport ?? world.network.transport(id);
  const events = new EventBuffer(id, 1, "here");
  const driver = new Driver({
    robot,
    codec,
    transport,
    now: () => world.nowMs,
    random: seededRandom(name),
    events,
    quarantine: (evidence, reason, source) =>
      fixture.quarantined.push({ evidence, reason, source }),
    done: () => (fixture.done += 1),
    panic: (violation, evidence, source) => fixture.panics.push({ violation, evidence, source }),
    failed: (error) => fixture.failures.push(error),
  });
  const fixture: TestRobot = {
    id,
    driver,
    replica,
    robot,
    events,
    transport,
    quarantined: [],
    panics: [],
    failures: [],
    done: 0,
  };
  await driver.start();
  return fixture;
}

function updateOf(indexes: Iterable<number>): SecretUpdate {
  return [...indexes].map((index) => ({ index, value: Buffer.from(`word${index} `) }));
}

function sum(numbers: readonly (number | null | undefined)[]): number {
  return numbers.reduce<number>((a, b) => a + (b ?? 0), 0);
}

/** Returns the report, event and payload totals for one event kind. */
function total(events: ReturnType<EventBuffer["drain"]>, kind: EventKind) {
  const reports = events.filter((event) => event.kind === kind);
  return {
    reports: reports.length,
    count: sum(reports.map(({ count }) => count)),
    payloads: sum(reports.map(({ payloads }) => payloads)),
  };
}

/** Encodes a message from r9, which is not a peer. */
function forgeMessage(update: SecretUpdate, seq = 1): Uint8Array {
  const message: GossipMessage<SecretSummary, SecretUpdate> = {
    from: robotId("r9"),
    generation: 1,
    seq,
    lamport: 1,
    wantsUpdate: false,
    offersUpdate: false,
    summary: undefined,
    update,
  };
  return encodeMessage(message, codec);
}

const NAMES = ["a", "b", "c"];
const SECRET = updateOf(Array(WORD_COUNT).keys())
  .map(({ value }) => Buffer.from(value).toString())
  .join("");

for (const exchange of ["push-pull", "push", "pull"] as const) {
  test(`three robots converge on the secret in ${exchange} mode, and each calls done() once`, async () => {
    const world = new ManualNetwork();
    const robots = await Promise.all(
      NAMES.map((name, i) => {
        const words = [...Array(WORD_COUNT).keys()].filter((index) => index % 3 === i);
        return startRobot(world, name, { words, peers: NAMES, exchange });
      }),
    );
    for (let ticks = 0; robots.some(({ done }) => done === 0); ticks++) {
      expect(ticks, "ticks").toBeLessThan(100);
      for (const { driver } of robots) driver.tick();
      world.settle();
      world.nowMs += 20;
    }
    for (let more = 0; more < 10; more++) for (const { driver } of robots) driver.tick();
    world.settle();
    for (const { replica, done, failures, quarantined } of robots) {
      expect(Buffer.from(replica.read()).toString()).toBe(SECRET);
      expect({ done, failures, quarantined }).toEqual({ done: 1, failures: [], quarantined: [] });
    }
  });
}

test("does not call the done callback before the quiet period ends", async () => {
  const world = new ManualNetwork();
  const a = await startRobot(world, "a", { words: Array(WORD_COUNT).keys() });
  world.nowMs = QUIET_MS - 1;
  a.driver.tick();
  expect(a.done).toBe(0);
  world.nowMs = QUIET_MS;
  a.driver.tick();
  expect(a.done).toBe(1);
});

test("sent and received counts match on a lossless network", async () => {
  const world = new ManualNetwork();
  const robots = await Promise.all(
    NAMES.map((name, i) => startRobot(world, name, { words: [i, 10 + i], peers: NAMES })),
  );
  for (let ticks = 0; ticks < 20; ticks++) {
    for (const { driver } of robots) driver.tick();
    world.settle();
  }
  const events = robots.flatMap((fixture) => fixture.events.drain());
  const sent = total(events, "sent");
  expect(sent).toEqual(total(events, "received"));
  expect(sent.count).toBeGreaterThan(60);
  expect(sent.payloads).toBeGreaterThan(0);
  expect(total(events, "ticked").count).toBe(60);
  // Each of the three robots started with two of the six words, so it had to merge four.
  expect(total(events, "merged").count).toBe(12);
  expect(total(events, "lost").count).toBe(0);
});

test("includes the number of known words in 'merged' events", async () => {
  const world = new ManualNetwork();
  const a = await startRobot(world, "a", { words: [0] });
  await world.network.transport(robotId("r9")).send(a.id, forgeMessage(updateOf([1, 2])));
  world.settle();
  const merged = a.events.drain().find(({ kind }) => kind === "merged");
  expect(merged).toMatchObject({ count: 2, known: 3, total: WORD_COUNT, peers: ["r9"] });
});

test("quarantines undecodable bytes and keeps running", async () => {
  const world = new ManualNetwork();
  const a = await startRobot(world, "a");
  const outside = world.network.transport(robotId("r9"));
  const garbage = [
    Buffer.from("garbage"),
    forgeMessage(updateOf([1])).slice(0, -1),
    Buffer.alloc(0),
  ];
  for (const bytes of garbage) await outside.send(a.id, bytes);
  await outside.send(a.id, forgeMessage(updateOf([3])));
  world.settle();
  expect(a.quarantined.map(({ evidence }) => Buffer.from(evidence))).toEqual(
    garbage.map((bytes) => Buffer.from(bytes)),
  );
  for (const { reason, source } of a.quarantined) {
    expect(reason).toBe("the checksum does not match");
    expect(source).not.toBe("");
  }
  expect([...a.replica.summarize().values()]).toEqual([3]);
  expect(total(a.events.drain(), "received").count).toBe(1);
  expect(a.panics).toEqual([]);
});

test("quarantines input that the transport reports as malformed", async () => {
  const world = new ManualNetwork();
  const { transport, handlers } = createSpyTransport();
  const a = await startRobot(world, "a", { transport });
  handlers().malformed(Buffer.from("evidence"), "no body", "1-0");
  expect(a.quarantined).toEqual([
    { evidence: Buffer.from("evidence"), reason: "no body", source: "1-0" },
  ]);
});

test("stops permanently after an invariant violation", async () => {
  const world = new ManualNetwork();
  const a = await startRobot(world, "a", { words: [0], peers: ["b"] });
  await startRobot(world, "b");
  const outside = world.network.transport(robotId("r9"));
  const poison = forgeMessage([{ index: 0, value: Buffer.from("conflicting value") }], 7);
  for (const bytes of [poison, forgeMessage(updateOf([1]), 8), poison, Buffer.from("garbage")]) {
    await outside.send(a.id, bytes);
  }
  world.settle();
  expect(a.panics).toHaveLength(1);
  const [{ violation, evidence, source }] = a.panics as [(typeof a.panics)[0]];
  expect(Buffer.from(evidence)).toEqual(Buffer.from(poison));
  expect(violation.evidence).toMatchObject({ robot: "a", index: 0, messageId: "r9-1-7" });
  expect(source).toBe("1");
  expect([...a.replica.summarize().values()]).toEqual([0]);
  expect(a.quarantined).toEqual([]);
  const before = a.events.drain();
  expect(total(before, "received").count).toBe(1);
  world.nowMs = 10 * QUIET_MS;
  a.driver.tick();
  world.settle();
  expect(a.events.drain()).toEqual([]);
  expect(a.done).toBe(0);
});

test("reports inbox overflows as 'rejected' and other drops as 'lost'", async () => {
  const world = new ManualNetwork();
  const { transport, handlers } = createSpyTransport();
  const a = await startRobot(world, "a", { transport });
  handlers().lost(robotId("b"), 3, "inbox-full");
  handlers().lost(robotId("c"), 2, "unreachable");
  handlers().lost(robotId("c"), 4, "outbox-full");
  expect(a.events.drain()).toMatchObject([
    { kind: "rejected", count: 3, reason: "inbox-full", peers: ["b"] },
    { kind: "lost", count: 2, reason: "unreachable", peers: ["c"] },
    { kind: "lost", count: 4, reason: "outbox-full", peers: ["c"] },
  ]);
});

test("labels every message with its ID and payload kind", async () => {
  const world = new ManualNetwork();
  const { transport, labels } = createSpyTransport();
  const a = await startRobot(world, "a", { transport, peers: ["b"] });
  a.driver.tick();
  a.driver.tick();
  expect(labels).toEqual([
    { id: "a-1-1", kind: "summary" },
    { id: "a-1-2", kind: "summary" },
  ]);
});

test("encodes a separate buffer for each peer in a tick", async () => {
  const world = new ManualNetwork();
  const { transport, sent } = createSpyTransport();
  const a = await startRobot(world, "a", { transport, peers: ["b", "c", "d"], fanout: 3 });
  a.driver.tick();
  const decoded = sent.map((bytes) => decodeMessage(bytes, codec));
  expect(decoded.map((each) => each.ok && messageId(each.message))).toEqual([
    "a-1-1",
    "a-1-2",
    "a-1-3",
  ]);
});

test("calls the 'failed' callback when the transport rejects a send", async () => {
  const world = new ManualNetwork();
  const broken = new Error("permanent failure");
  const { transport } = createSpyTransport(() => Promise.reject(broken));
  const a = await startRobot(world, "a", { transport, peers: ["b"] });
  a.driver.tick();
  await Promise.resolve();
  expect(a.failures).toEqual([broken]);
});

test("ignores messages, ticks and failed sends after stop()", async () => {
  const world = new ManualNetwork();
  const late = Promise.withResolvers<void>();
  const { transport, handlers, labels } = createSpyTransport(() => late.promise);
  const a = await startRobot(world, "a", { transport, peers: ["b"] });
  a.driver.tick();
  await a.driver.stop();
  late.reject(new Error("closed"));
  handlers().message(forgeMessage(updateOf([1])), "1");
  a.driver.tick();
  await late.promise.catch(() => {});
  await Promise.resolve();
  expect(a.failures).toEqual([]);
  expect(labels).toHaveLength(1);
  expect(a.replica.progress().known).toBe(0);
  expect(total(a.events.drain(), "ticked").count).toBe(1);
});

test("a response that carries both a summary and an update fits the message size limit", () => {
  for (const [words, bytes] of [
    [1000, 4096],
    [200_000, 6],
  ] as const) {
    expect(largestResponseSize(words, bytes), `${words} words`).toBeLessThanOrEqual(
      MESSAGE_BYTES_MAX,
    );
  }
});

test("the largest response fits the message size limit when the secret has WORDS_MAX words", () => {
  expect(largestResponseSize(WORDS_MAX, 16)).toBeLessThanOrEqual(MESSAGE_BYTES_MAX);
});

/**
 * Returns the encoded size of a gossip response between two robots that hold alternating words of
 * the secret.
 */
function largestResponseSize(words: number, bytes: number): number {
  const value = new Uint8Array(bytes);
  const [requester, responder] = [0, 1].map((parity) => {
    const id = robotId(`r${parity}`);
    const replica = new SecretReplica(id, words);
    const share = Array.from({ length: words / 2 }, (_, i) => ({ index: 2 * i + parity, value }));
    replica.merge(share, { from: id, generation: 0, seq: 0 });
    return new Robot({ id, generation: 1, replica, quietMs: 0, nowMs: 0 });
  });
  const roster = new Roster([requester!.id, responder!.id]);
  for (const robot of [requester!, responder!]) robot.setPeers(roster);
  const [request] = sends(runTick(requester!, 0, () => 0));
  const [response] = sends(runReceive(responder!, request!, 0));
  return encodeMessage(response!, secretCodec(words)).length;
}

/** Creates a transport that records the driver's calls. */
function createSpyTransport(send: () => Promise<void> = () => Promise.resolve()) {
  let registered: TransportHandlers | undefined;
  const labels: unknown[] = [];
  const sent: Uint8Array[] = [];
  const transport: Transport = {
    self: robotId("a"),
    start(handlers) {
      registered = handlers;
      return Promise.resolve();
    },
    send(_to, bytes, options) {
      sent.push(bytes);
      labels.push(options?.label);
      return send();
    },
    discard: () => Promise.resolve(),
    close: () => Promise.resolve(),
  };
  return { transport, labels, sent, handlers: () => registered! };
}
