/**
 * Tests behavior specific to `MemoryNetwork`. Shared transport tests are in test/conformance.
 *
 * @module
 */
import { beforeEach, expect, test } from "vitest";
import { type RobotId, robotId } from "../../../lib/ids.ts";
import { MemoryNetwork } from "../../../lib/transport/memory_network.ts";
import type { Transport, TransportHandlers } from "../../../lib/transport/transport.ts";

const A = robotId("a");
const B = robotId("b");

let scheduledDeliveries: (() => void)[];
let network: MemoryNetwork;
let a: Transport;
let lost: number;

/** Runs the pending deliveries. Newly scheduled deliveries wait for the next call. */
function runDeliveries(): void {
  for (const deliver of scheduledDeliveries.splice(0)) deliver();
}

function handlers(message: TransportHandlers["message"] = () => {}): TransportHandlers {
  return { message, malformed: () => {}, lost: (_to, count) => (lost += count) };
}

function open(id: RobotId, message?: TransportHandlers["message"]): Transport {
  const transport = network.transport(id);
  void transport.start(handlers(message));
  return transport;
}

beforeEach(() => {
  scheduledDeliveries = [];
  lost = 0;
  network = new MemoryNetwork({
    inboxMax: 3,
    schedule: (deliver) => scheduledDeliveries.push(deliver),
  });
  a = open(A);
});

test("delivers queued messages asynchronously in one batch", () => {
  const received: number[] = [];
  open(B, (bytes) => received.push(bytes[0]!));
  void a.send(B, Uint8Array.of(1));
  void a.send(B, Uint8Array.of(2));
  expect(received).toEqual([]);
  expect(scheduledDeliveries).toHaveLength(1);
  runDeliveries();
  expect(received).toEqual([1, 2]);
});

test("yields between deliveries when two robots keep replying to each other", () => {
  let replies = 0;
  const b = open(B, () => void b.send(A, Uint8Array.of(1)));
  void a.close();
  const reopened = open(A, () => {
    replies += 1;
    void reopened.send(B, Uint8Array.of(1));
  });
  void reopened.send(B, Uint8Array.of(1));
  for (let i = 0; i < 10; i++) {
    expect(scheduledDeliveries).toHaveLength(1);
    runDeliveries();
  }
  expect(replies).toBe(5);
});

test("delivers asynchronously even when a robot sends a message to itself", () => {
  let received = 0;
  const b = open(B, () => {
    received += 1;
    void b.send(B, Uint8Array.of(1));
  });
  void b.send(B, Uint8Array.of(1));
  runDeliveries();
  expect(received).toBe(1);
  runDeliveries();
  expect(received).toBe(2);
});

test("drops a message and notifies the sender when the receiver's inbox is full", () => {
  open(B);
  for (let i = 0; i < 5; i++) void a.send(B, Uint8Array.of(i));
  expect(network.backlog(B)).toBe(3);
  expect(lost).toBe(2);
  runDeliveries();
  expect(network.backlog(B)).toBe(0);
});

test("silently drops a message to an unknown robot", async () => {
  await a.send(B, Uint8Array.of(1));
  expect(lost).toBe(0);
  open(B, () => expect.unreachable());
  runDeliveries();
});

test("copies a pooled Buffer on send", () => {
  const received: Uint8Array[] = [];
  open(B, (bytes) => received.push(bytes));
  const bytes = Buffer.from([1, 2]);
  void a.send(B, bytes);
  bytes.fill(0);
  runDeliveries();
  expect([...received[0]!]).toEqual([1, 2]);
});

test("delivers the remaining messages after a transport is closed and reopened", () => {
  const first: number[] = [];
  const b = open(B, (bytes) => {
    first.push(bytes[0]!);
    void b.close();
  });
  for (let i = 1; i <= 3; i++) void a.send(B, Uint8Array.of(i));
  runDeliveries();
  expect(first).toEqual([1]);
  expect(network.backlog(B)).toBe(2);
  const second: number[] = [];
  open(B, (bytes) => second.push(bytes[0]!));
  runDeliveries();
  expect(second).toEqual([2, 3]);
});

test("closing a robot's old transport does not affect its new one", () => {
  const first = open(B, () => expect.unreachable());
  let received = 0;
  open(B, () => (received += 1));
  void first.close();
  void a.send(B, Uint8Array.of(1));
  runDeliveries();
  expect(received).toBe(1);
});

test("continues with the next message after a handler throws", () => {
  const received: number[] = [];
  open(B, (bytes) => {
    received.push(bytes[0]!);
    if (bytes[0] === 1) throw new Error("reader");
  });
  for (let i = 1; i <= 3; i++) void a.send(B, Uint8Array.of(i));
  expect(runDeliveries).toThrow("reader");
  runDeliveries();
  expect(received).toEqual([1, 2, 3]);
});
