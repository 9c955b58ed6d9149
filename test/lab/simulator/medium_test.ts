/** Tests message latency, message integrity, and the order and capacity of inboxes. */
import { describe, expect, test } from "vitest";

import { runScenario, type Recording, stepsOf } from "./steps.ts";

/** Returns the latency of each delivered message, in milliseconds. */
function latenciesMs(run: Recording): number[] {
  const sent = new Map(stepsOf(run, "sent").map((step) => [step.messageId, step.atMs]));
  return stepsOf(run, "received").map((step) => step.atMs - sent.get(step.messageId)!);
}

describe("Medium", () => {
  test("delays each message by the base latency plus bounded jitter", () => {
    const times = latenciesMs(runScenario([], { robots: 8, latencyMs: 3, latencyJitterMs: 20 }));
    expect(times.length).toBeGreaterThan(30);
    expect(Math.min(...times)).toBeGreaterThanOrEqual(3);
    expect(Math.max(...times)).toBeLessThan(23);
    expect(Math.max(...times) - Math.min(...times)).toBeGreaterThan(10);
  });

  test("delays messages by exactly the base latency when jitter is disabled", () => {
    for (const timeMs of latenciesMs(runScenario([], { latencyMs: 7, latencyJitterMs: 0 }))) {
      expect(timeMs).toBeCloseTo(7, 6);
    }
  });

  test("delivers message content unchanged", () => {
    const run = runScenario([]);
    const sent = new Map(stepsOf(run, "sent").map((step) => [step.messageId, step]));
    for (const { atMs: _, ...step } of stepsOf(run, "received")) {
      const { atMs: __, bytes: _bytes, ...original } = sent.get(step.messageId)!;
      expect(step).toEqual({
        ...original,
        kind: "received",
        robot: original.peer,
        peer: original.robot,
      });
    }
  });

  test("sends messages back to their sender when an echo fault is active", () => {
    const run = runScenario([{ kind: "echo", rate: 1 }]);
    const own = stepsOf(run, "received").filter(({ robot, peer }) => robot === peer);
    expect(own.length).toBeGreaterThan(10);
    // Robots must not reply to their own messages.
    expect(stepsOf(run, "sent").filter(({ robot, peer }) => robot === peer)).toEqual([]);
    expect(run.outcome.violations).toEqual([]);
  });

  test("rejects corrupted messages before they reach the robot", () => {
    const run = runScenario([{ kind: "corrupt", rate: 1, bytes: 3 }]);
    const before = run.steps.filter(({ atMs }) => atMs < 1000);
    expect(stepsOf({ steps: before }, "refused").length).toBeGreaterThan(10);
    expect(stepsOf({ steps: before }, "received")).toEqual([]);
    expect(run.outcome.violations).toEqual([]);
  });

  test("counts sent messages, messages that contain words, and dropped messages", () => {
    const run = runScenario([{ kind: "loss", rate: 0.3 }]);
    const sent = stepsOf(run, "sent");
    expect(run.outcome.result!.messages.sent).toBe(sent.length);
    expect(run.outcome.result!.payloadMessages).toBe(
      sent.filter((step) => "update" in step && step.update).length,
    );
    const lost = stepsOf(run, "lost").length;
    expect(run.outcome.fired).toEqual([lost]);
    expect(lost).toBeGreaterThan(0);
  });
});

describe("inbox", () => {
  test("drops messages when a paused robot's inbox is full", () => {
    const rule = { kind: "pause", everyMs: 1000, forMs: 900, robots: ["r1"] } as const;
    const full = runScenario([rule], { inboxMax: 2, robots: 10, faultsMs: 3000 });
    expect(stepsOf(full, "overflowed").length).toBeGreaterThan(0);
    expect(stepsOf(full, "overflowed").every(({ peer }) => peer === 0)).toBe(true);
    expect(full.outcome.violations).toEqual([]);
    expect(stepsOf(runScenario([rule], { robots: 10, faultsMs: 3000 }), "overflowed")).toEqual([]);
  });

  test("delivers messages to a slow robot one at a time, in order", () => {
    const run = runScenario([{ kind: "slow", delayMs: 30, robots: ["r1"] }], {
      robots: 8,
      latencyJitterMs: 0,
    });
    const sent = stepsOf(run, "sent").filter(({ peer }) => peer === 0);
    const received = stepsOf(run, "received").filter(({ robot }) => robot === 0);
    expect(received.length).toBeGreaterThan(5);
    expect(received.map(({ messageId }) => messageId)).toEqual(
      sent.slice(0, received.length).map(({ messageId }) => messageId),
    );
    const slow = received.filter(({ atMs }) => atMs < 1000);
    for (const [i, { atMs }] of slow.entries()) {
      if (i > 0) expect(atMs - slow[i - 1]!.atMs).toBeGreaterThan(29.9);
    }
    expect(run.outcome.violations).toEqual([]);
  });

  test("messages sent while a robot is down are lost", () => {
    const run = runScenario([{ kind: "crash", everyMs: 500, downMs: 300, robots: ["r1"] }], {
      robots: 6,
    });
    const [crash] = stepsOf(run, "generation-ended");
    const restart = stepsOf(run, "generation-started").find(
      ({ robot, generation }) => robot === 0 && generation === 2,
    )!;
    const meanwhile = stepsOf(run, "sent").filter(
      ({ peer, atMs }) => peer === 0 && atMs > crash!.atMs && atMs < restart.atMs - 20,
    );
    expect(meanwhile.length).toBeGreaterThan(0);
    const lost = stepsOf(run, "undelivered").map(({ messageId }) => messageId);
    const received = stepsOf(run, "received").map(({ messageId }) => messageId);
    for (const { messageId } of meanwhile) {
      expect(lost).toContain(messageId);
      expect(received).not.toContain(messageId);
    }
  });

  test("a robot that crashes loses its backlog", () => {
    const run = runScenario([
      { kind: "slow", delayMs: 900, robots: ["r1"] },
      { kind: "crash", everyMs: 100, afterMs: 700, untilMs: 800, downMs: 0, robots: ["r1"] },
    ]);
    expect(stepsOf(run, "undelivered")[0]!.atMs).toBe(stepsOf(run, "generation-ended")[0]!.atMs);
  });
});
