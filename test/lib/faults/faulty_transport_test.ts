/**
 * Tests FaultyTransport with manual timers. The transport contract is covered in test/conformance.
 *
 * @module
 */
import { beforeEach, describe, expect, test } from "vitest";
import { type RobotId, robotId } from "../../../lib/ids.ts";
import type { Fault } from "../../../lib/faults/fault.ts";
import {
  FaultyTransport,
  HELD_BYTES_MAX,
  HELD_MESSAGES_MAX,
} from "../../../lib/faults/faulty_transport.ts";
import type { Rule } from "../../../lib/faults/plan.ts";
import { randomBelow, seededRandom } from "../../../lib/random.ts";
import {
  MESSAGE_BYTES_MAX,
  type MessageLabel,
  type SendOptions,
  type Transport,
  TransportClosedError,
  type TransportHandlers,
} from "../../../lib/transport/transport.ts";
import { seedFor } from "../../support/runs.ts";
import { ManualTimers } from "../../support/timers.ts";

const A = robotId("a");
const B = robotId("b");
const BYTES = Uint8Array.of(1, 2, 3, 4);
const LABEL: MessageLabel = { id: "a-1-1", kind: "summary" };

/** A stub transport that records calls. */
class StubTransport implements Transport {
  readonly self = A;
  readonly sent: { to: RobotId; bytes: Uint8Array; label: MessageLabel | undefined }[] = [];
  reply: Promise<void> = Promise.resolve();
  closed = false;
  handlers: TransportHandlers | undefined;

  start(handlers: TransportHandlers): Promise<void> {
    this.handlers = handlers;
    return this.reply;
  }

  send(to: RobotId, bytes: Uint8Array, options?: SendOptions): Promise<void> {
    this.sent.push({ to, bytes, label: options?.label });
    return this.reply;
  }

  close(): Promise<void> {
    this.closed = true;
    return this.reply;
  }
}

let inner: StubTransport;
let timers: ManualTimers;
let faults: Fault[];
let losses: string[];

beforeEach(() => {
  inner = new StubTransport();
  timers = new ManualTimers();
  faults = [];
  losses = [];
});

function createTransport(...rules: Rule[]): FaultyTransport {
  const transport = new FaultyTransport({
    inner,
    plan: { rules },
    seed: "7",
    timers,
    startedAtMs: timers.nowMs(),
    onFault: (fault) => faults.push(fault),
    hasLabels: true,
  });
  void transport.start({
    message: () => {},
    malformed: () => {},
    lost: (to, count, reason) => losses.push(`${count} to ${to}: ${reason}`),
  });
  return transport;
}

describe("pass-through", () => {
  test("passes messages straight through when the fault plan is empty", () => {
    const transport = createTransport();
    expect(transport.send(B, BYTES, { label: LABEL })).toBe(inner.reply);
    expect(inner.sent[0]!.bytes).toBe(BYTES);
    expect(inner.sent[0]!.label).toBe(LABEL);
  });

  test("delegates to the inner transport when no rule fires", () => {
    const transport = createTransport(
      { kind: "loss", rate: 0 },
      { kind: "loss", rate: 1, to: ["c"] },
    );
    expect(transport.send(B, BYTES)).toBe(inner.reply);
    expect(inner.sent[0]!.bytes).toBe(BYTES);
  });

  test("delegates start() and the `self` property to the inner transport", () => {
    const transport = createTransport();
    expect(transport.self).toBe(A);
    expect(inner.handlers).toBeDefined();
  });
});

describe("fault reporting", () => {
  test("reports an injected drop to onFault but does not notify the sender", async () => {
    await createTransport({ kind: "loss", rate: 1 }).send(B, BYTES, { label: LABEL });
    expect(inner.sent).toEqual([]);
    expect(faults).toEqual([{ kind: "lost", to: B, count: 1, rule: 0, label: LABEL }]);
    expect(losses).toEqual([]);
  });

  test("reports a send rejected by a 'saturate' rule as a fault, not as a lost message", async () => {
    await createTransport({ kind: "saturate", rate: 1 }).send(B, BYTES);
    expect(inner.sent).toEqual([]);
    expect(faults).toEqual([{ kind: "rejected", to: B, count: 1, rule: 0 }]);
    expect(losses).toEqual([]);
  });

  test("reports every rule that fired, in plan order", async () => {
    await createTransport(
      { kind: "duplicate", rate: 1, copies: 2 },
      { kind: "corrupt", rate: 1 },
      { kind: "truncate", rate: 1 },
      { kind: "delay", delayMs: 1 },
      { kind: "reorder", rate: 1, delayMs: 1 },
    ).send(B, BYTES);
    expect(faults.map(({ kind, count, rule }) => [kind, count, rule])).toEqual([
      ["duplicated", 2, 0],
      ["corrupted", 3, 1],
      ["truncated", 3, 2],
      ["delayed", 3, 3],
      ["reordered", 3, 4],
    ]);
  });
});

describe("rule inputs", () => {
  test("an update-only rule affects only messages labeled as updates", async () => {
    const transport = createTransport({ kind: "loss", rate: 1, carrying: "update" });
    for (const kind of ["summary", "update", "summary+update"]) {
      await transport.send(B, BYTES, { label: { id: "a-1-1", kind } });
    }
    await transport.send(B, BYTES);
    expect(inner.sent.map(({ label }) => label?.kind)).toEqual(["summary", undefined]);
  });

  test("keeps the robot list from setRobots() when the fault plan changes", async () => {
    const transport = createTransport();
    await transport.send(B, BYTES);
    transport.setRobots(["a", "b"]);
    transport.setPlan({ rules: [{ kind: "isolate" }] });
    await transport.send(B, BYTES);
    expect(inner.sent).toHaveLength(1);
    transport.setPlan({ rules: [{ kind: "halves" }] });
    await transport.send(B, BYTES);
    expect(inner.sent).toHaveLength(1);
  });

  test("uses sharedSeed to choose the sides of a partition", () => {
    const robots = Array.from({ length: 20 }, (_, i) => (i === 0 ? "a" : `r${i}`));
    const reached = (seed: string, sharedSeed: string): string => {
      const transport = new FaultyTransport({
        inner,
        plan: { rules: [{ kind: "halves" }] },
        seed,
        sharedSeed,
        robots,
        timers,
        startedAtMs: 0,
      });
      const from = inner.sent.length;
      for (const robot of robots.slice(1)) void transport.send(robotId(robot), BYTES);
      return inner.sent
        .slice(from)
        .map(({ to }) => to)
        .join(" ");
    };
    expect(reached("7:1", "7")).toBe(reached("7:2", "7"));
    expect(reached("7:1", "7")).not.toBe(reached("7:1", "8"));
  });
});

describe("echo", () => {
  test("echoes a copy back to the sender and reports the fault", async () => {
    const transport = createTransport({ kind: "echo", rate: 1 });
    await transport.send(B, BYTES, { label: LABEL });
    expect(inner.sent.map(({ to }) => to)).toEqual([B, A]);
    expect(inner.sent[1]!.bytes).toEqual(BYTES);
    expect(faults).toEqual([{ kind: "duplicated", to: B, count: 1, rule: 0, label: LABEL }]);
    transport.setPlan({
      rules: [
        { kind: "echo", rate: 1 },
        { kind: "delay", delayMs: 10 },
      ],
    });
    await transport.send(B, BYTES);
    expect(inner.sent).toHaveLength(2);
    timers.advance(10);
    expect(inner.sent.slice(2).map(({ to }) => to)).toEqual([B, A]);
  });
});

describe("replay", () => {
  test("replays the original bytes even if the sender modifies its array", async () => {
    const bytes = Uint8Array.from(BYTES);
    await createTransport({ kind: "replay", rate: 1, delayMs: 10 }).send(B, bytes);
    bytes.fill(0);
    timers.advance(10);
    expect(inner.sent).toHaveLength(2);
    expect(inner.sent[1]!.bytes).toEqual(BYTES);
  });
});

test("does not pad a message beyond the size limit", async () => {
  const transport = createTransport({ kind: "pad", rate: 1, bytes: 1024 });
  await transport.send(B, new Uint8Array(MESSAGE_BYTES_MAX - 1));
  expect(inner.sent[0]!.bytes).toHaveLength(MESSAGE_BYTES_MAX);
});

describe("delay", () => {
  test("resolves send() immediately and delivers the message after the delay", async () => {
    const transport = createTransport({ kind: "delay", delayMs: 10 });
    await transport.send(B, BYTES, { label: LABEL });
    timers.advance(9.9);
    expect(inner.sent).toEqual([]);
    expect(transport.heldCount).toBe(1);
    timers.advance(0.1);
    expect(inner.sent).toEqual([{ to: B, bytes: BYTES, label: LABEL }]);
    expect(transport.heldCount).toBe(0);
  });

  test("delivers the original bytes even if the sender modifies its array", async () => {
    const bytes = Uint8Array.from(BYTES);
    await createTransport({ kind: "delay", delayMs: 10 }).send(B, bytes);
    bytes.fill(0);
    timers.advance(10);
    expect(inner.sent[0]!.bytes).toEqual(BYTES);
  });

  test("copies a delayed message so that the sender can reuse its pooled Buffer", async () => {
    const bytes = Buffer.from(BYTES);
    await createTransport({ kind: "delay", delayMs: 10 }).send(B, bytes);
    bytes.fill(0);
    timers.advance(10);
    expect([...inner.sent[0]!.bytes]).toEqual([...BYTES]);
  });

  test("preserves the order of messages with equal delays", async () => {
    const transport = createTransport({ kind: "delay", delayMs: 10 });
    for (let i = 0; i < 5; i++) await transport.send(B, Uint8Array.of(i));
    timers.advance(10);
    expect(inner.sent.map(({ bytes }) => bytes[0])).toEqual([0, 1, 2, 3, 4]);
  });

  test("drops delayed messages and cancels their timers on close", async () => {
    const transport = createTransport({ kind: "delay", delayMs: 10 });
    await transport.send(B, BYTES);
    await transport.close();
    expect(timers.pending).toBe(0);
    timers.advance(100);
    expect(inner.sent).toEqual([]);
    expect(inner.closed).toBe(true);
    expect(transport.heldCount).toBe(0);
  });

  test("reports a delayed message as lost if the underlying send() fails", async () => {
    const transport = createTransport({ kind: "delay", delayMs: 10 });
    await transport.send(B, BYTES);
    inner.reply = Promise.reject(new Error("broken"));
    timers.advance(10);
    await inner.reply.catch(() => {});
    await Promise.resolve();
    expect(losses).toEqual(["1 to b: unreachable"]);
  });

  test("when the delay buffer is full, drops new messages and reports them as lost", async () => {
    const random = seededRandom(seedFor("delay buffer"));
    const transport = createTransport({ kind: "delay", delayMs: 10 });
    const source = new Uint8Array(MESSAGE_BYTES_MAX);
    // Large messages reach the byte limit, and then small ones reach the limit on their number.
    for (const sizeBytesMax of [MESSAGE_BYTES_MAX, 50]) {
      timers.advance(10);
      let heldCount = 0;
      let heldBytes = 0;
      for (let lostCount = 0; lostCount < 20;) {
        const sizeBytes = randomBelow(random, sizeBytesMax);
        void transport.send(B, source.subarray(0, sizeBytes));
        if (heldCount < HELD_MESSAGES_MAX && heldBytes + sizeBytes <= HELD_BYTES_MAX) {
          heldCount += 1;
          heldBytes += sizeBytes;
        } else lostCount += 1;
      }
      expect(transport.heldCount).toBe(heldCount);
      expect(losses.splice(0)).toEqual(Array(20).fill("1 to b: outbox-full"));
    }
    await transport.close();
  });
});

describe("send errors", () => {
  test("rejects an oversized message even if the plan would drop it", async () => {
    const transport = createTransport({ kind: "loss", rate: 1 });
    const large = new Uint8Array(MESSAGE_BYTES_MAX + 1);
    await expect(transport.send(B, large)).rejects.toThrow(RangeError);
    expect(faults).toEqual([]);
  });

  test("send() rejects after close(), even if the message would be dropped", async () => {
    const transport = createTransport({ kind: "loss", rate: 1 });
    await transport.close();
    await expect(transport.send(B, BYTES)).rejects.toThrow(TransportClosedError);
  });

  test("send() rejects when the inner transport fails to send a duplicated message", async () => {
    inner.reply = Promise.reject(new Error("broken"));
    const transport = createTransport({ kind: "duplicate", rate: 1, copies: 2 });
    await expect(transport.send(B, BYTES)).rejects.toThrow("broken");
    expect(inner.sent).toHaveLength(3);
  });
});

describe("setPlan", () => {
  test("applies the new plan to later messages but not to those already delayed", async () => {
    const transport = createTransport({ kind: "delay", delayMs: 10 });
    await transport.send(B, Uint8Array.of(1));
    transport.setPlan({ rules: [{ kind: "loss", rate: 1 }] });
    await transport.send(B, Uint8Array.of(2));
    transport.setPlan({ rules: [] });
    await transport.send(B, Uint8Array.of(3));
    timers.advance(10);
    expect(inner.sent.map(({ bytes }) => bytes[0])).toEqual([3, 1]);
    expect(faults.map(({ kind }) => kind)).toEqual(["delayed", "lost"]);
  });

  test("setPlan() resets the fault counts but not the elapsed time", async () => {
    const transport = createTransport({ kind: "loss", rate: 1, untilMs: 10 });
    await transport.send(B, BYTES);
    expect(transport.injector.fired).toEqual([1]);
    timers.advance(10);
    await transport.send(B, BYTES);
    expect(inner.sent).toHaveLength(1);
    transport.setPlan({ rules: [{ kind: "loss", rate: 1, afterMs: 15 }] });
    expect(transport.injector.neverFired()).toEqual([0]);
    await transport.send(B, BYTES);
    timers.advance(5);
    await transport.send(B, BYTES);
    expect(inner.sent).toHaveLength(2);
    expect(transport.injector.fired).toEqual([1]);
  });
});
