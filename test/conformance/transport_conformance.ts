/**
 * The conformance suite for all transports. Each is tested three ways: directly, through an
 * inactive fault injection layer, and with faults injected.
 *
 * @module
 */
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { robotId } from "../../lib/ids.ts";
import { randomBelow, seededRandom } from "../../lib/random.ts";
import { FaultyTransport } from "../../lib/faults/faulty_transport.ts";
import type { FaultPlan } from "../../lib/faults/plan.ts";
import { MESSAGE_BYTES_MAX, TransportClosedError } from "../../lib/transport/transport.ts";
import { eventually } from "../support/eventually.ts";
import {
  type Harness,
  expectedMessages,
  join,
  type Listener,
  END_MARKER,
  message,
  numberedTexts,
  sendAll,
} from "./harness.ts";
import { faultConformance } from "./fault_conformance.ts";
import { meshConformance } from "./mesh_conformance.ts";
import { stateConformance } from "./state_conformance.ts";

/**
 * A fault plan whose rule never fires, but which still exercises the whole fault injection layer.
 */
const NEVER_FIRING_PLAN: FaultPlan = { rules: [{ kind: "loss", rate: 0 }] };

/** Delay before resending a message that may have been lost. */
const RESEND_DELAY_MS = 200;

/** Batch size for flooding a robot. Small enough to fit in any outbox. */
const FLOOD_BATCH_SIZE = 256;

/** Registers the suite for one transport. @param open Creates a fresh harness. */
export function transportConformance(name: string, open: () => Promise<Harness>): void {
  const idle: FaultPlan = { rules: [] };
  describe(`${name}, without a fault layer`, () => {
    bareConformance(open);
  });
  describe(`${name}, without faults`, () => {
    bareConformance(() => withFaultLayer(open, idle));
  });
  describe(`${name}, wrapped in an inactive fault injection layer`, () => {
    bareConformance(() => withFaultLayer(open, NEVER_FIRING_PLAN));
  });
  describe(`${name}, under faults`, () => {
    faultConformance(open);
  });
  describe(`${name}, with CRDT replicas`, () => {
    stateConformance(open);
  });
  describe(`${name}, with a mesh`, () => {
    meshConformance(open);
  });
}

/** Opens a harness whose transports are wrapped in a fault layer with `plan`. */
async function withFaultLayer(open: () => Promise<Harness>, plan: FaultPlan): Promise<Harness> {
  const harness = await open();
  return {
    transport: async (id) =>
      new FaultyTransport({
        inner: await harness.transport(id),
        plan,
        seed: "conformance",
      }),
    lossless: harness.lossless,
    unreadMessagesMax: harness.unreadMessagesMax,
    dispose: () => harness.dispose(),
  };
}

function bareConformance(open: () => Promise<Harness>): void {
  let harness: Harness;
  let a: Listener;
  let b: Listener;

  beforeEach(async () => {
    harness = await open();
    [a, b] = await Promise.all([join(harness, "a"), join(harness, "b")]);
  });
  afterEach(() => harness.dispose());

  /**
   * Sends `bytes` from robot `a` and returns the received copy. Resends as needed on lossy
   * transports.
   */
  async function deliver(bytes: Uint8Array, to: Listener = b): Promise<Uint8Array> {
    const before = to.received.length;
    await a.transport.send(to.id, bytes);
    if (harness.lossless) {
      await eventually(() => to.received.length > before);
      return to.received[before]!;
    }
    let resendAtMs = performance.now() + RESEND_DELAY_MS;
    let at = before;
    await eventually(async () => {
      for (; at < to.received.length; at++) {
        if (Buffer.compare(to.received[at]!, bytes) === 0) return true;
      }
      if (performance.now() < resendAtMs) return false;
      resendAtMs = performance.now() + RESEND_DELAY_MS;
      await a.transport.send(to.id, bytes);
      return false;
    });
    return to.received[at]!;
  }

  /**
   * Waits for the expected number of messages. On a lossy transport, waits for the end marker
   * instead.
   */
  async function waitForMessages(listener: Listener, expected: number): Promise<void> {
    if (harness.lossless) {
      await eventually(() => listener.received.length >= expected);
    } else {
      await deliver(message(END_MARKER));
    }
  }

  test("delivers messages unchanged at sizes from one byte up to the limit", async () => {
    const random = seededRandom("bytes");
    for (const size of [1, 2, 255, 256, 1200, 65_536, MESSAGE_BYTES_MAX - 1, MESSAGE_BYTES_MAX]) {
      const bytes = Uint8Array.from({ length: size }, () => randomBelow(random, 256));
      const received = await deliver(bytes);
      expect(Buffer.compare(received, bytes), `${size} bytes`).toBe(0);
    }
  });

  test("delivers a burst of 1,000 messages (in order on lossless transports)", async () => {
    const sent = numberedTexts("m", 1000);
    await sendAll(a, b.id, sent);
    await waitForMessages(b, sent.length);
    expect(b.texts()).toEqual(expectedMessages(harness, sent, b.texts()));
  });

  test("delivers messages from multiple senders; lossless transports keep per-sender order", async () => {
    const senders = await Promise.all(["c", "d", "e", "f"].map((name) => join(harness, name)));
    await Promise.all(senders.map((sender) => sendAll(sender, b.id, numberedTexts(sender.id, 50))));
    await waitForMessages(b, 200);
    for (const sender of senders) {
      const texts = b.texts().filter((text) => text.startsWith(sender.id));
      expect(texts).toEqual(expectedMessages(harness, numberedTexts(sender.id, 50), texts));
    }
  });

  test("delivers each message only to its recipient", async () => {
    const receivers = await Promise.all(["c", "d", "e", "f"].map((name) => join(harness, name)));
    await Promise.all(receivers.map(({ id }) => sendAll(a, id, numberedTexts(id, 50))));
    for (const receiver of receivers) await waitForMessages(receiver, 50);
    for (const { id, texts } of receivers) {
      expect(texts()).toEqual(expectedMessages(harness, numberedTexts(id, 50), texts()));
    }
    expect(a.received).toEqual([]);
  });

  test("drops a message to an unknown robot without throwing", async () => {
    await expect(a.transport.send(robotId("unknown"), message("hello?"))).resolves.toBeUndefined();
    await deliver(message("still works"));
    expect(b.texts()).toContain("still works");
  });

  test("rejects an oversized message without delivering any part of it", async () => {
    const large = new Uint8Array(MESSAGE_BYTES_MAX + 1);
    await expect(a.transport.send(b.id, large)).rejects.toThrow(RangeError);
    await deliver(message("next"));
    expect(new Set(b.texts())).toEqual(new Set(["next"]));
  });

  test("does not share buffers between sender and receiver", async () => {
    const bytes = message("original");
    await a.transport.send(b.id, bytes);
    bytes.fill(0);
    await waitForMessages(b, 1);
    expect(b.texts()).toEqual(expectedMessages(harness, ["original"], b.texts()));
    const kept = message("kept");
    (await deliver(kept)).fill(0);
    expect(kept).toEqual(message("kept"));
  });

  test("send() rejects with TransportClosedError after close()", async () => {
    await a.transport.close();
    await expect(a.transport.send(b.id, message("late"))).rejects.toThrow(TransportClosedError);
  });

  test("close() is idempotent and works before start()", async () => {
    await a.transport.close();
    await expect(a.transport.close()).resolves.toBeUndefined();
    const unstarted = await harness.transport(robotId("c"));
    await unstarted.close();
    await expect(unstarted.close()).resolves.toBeUndefined();
  });

  test("settles all pending sends on close()", async () => {
    const sends = numberedTexts("m", 500).map((text) => a.transport.send(b.id, message(text)));
    const closing = a.transport.close();
    const settled = await Promise.allSettled(sends);
    await closing;
    const reasons = settled.flatMap((send) => (send.status === "rejected" ? [send.reason] : []));
    expect(reasons.filter((reason) => !(reason instanceof TransportClosedError))).toEqual([]);
  });

  test("stops delivering after close() and resumes after a restart", async () => {
    await b.transport.close();
    await sendAll(a, b.id, numberedTexts("m", 20));
    // Wait for a delivery to another robot. If the closed transport were still active, this would
    // give it time to deliver too.
    await deliver(message("elsewhere"), await join(harness, "c"));
    const firstGeneration = b;
    b = await join(harness, "b");
    await waitForMessages(b, 20);
    expect(b.texts()).toEqual(expectedMessages(harness, numberedTexts("m", 20), b.texts()));
    expect(firstGeneration.received).toEqual([]);
  });

  test("bounds a stalled receiver's backlog and reports the overflow as lost", async () => {
    await b.transport.close();
    let sent = 0;
    while (a.lost() === 0) {
      expect(sent, "messages without a loss").toBeLessThanOrEqual(harness.unreadMessagesMax);
      await sendAll(a, b.id, numberedTexts("flood", FLOOD_BATCH_SIZE));
      sent += FLOOD_BATCH_SIZE;
    }
    // The backlog is full, so all further messages are dropped.
    const lostBefore = a.lost();
    await sendAll(a, b.id, numberedTexts("more", FLOOD_BATCH_SIZE));
    expect(a.lost() - lostBefore).toBe(FLOOD_BATCH_SIZE);
    b = await join(harness, "b");
    await waitForMessages(b, sent + FLOOD_BATCH_SIZE - a.lost());
    expect(b.received.length).toBeLessThanOrEqual(harness.unreadMessagesMax + 1);
    // A receiver acknowledges messages after it has read them, and only that frees its backlog.
    // Until then, the sender reports each new message as lost.
    await eventually(async () => {
      const lost = a.lost();
      await sendAll(a, b.id, ["welcome back"]);
      return a.lost() === lost;
    });
    if (!harness.lossless) await deliver(message("welcome back"));
    await eventually(() => b.texts().includes("welcome back"));
  });
}
