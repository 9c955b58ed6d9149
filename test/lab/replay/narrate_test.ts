import { expect, test } from "vitest";

import { narrate } from "../../../lab/replay/narrate.ts";
import type { SimulationStep } from "../../../lab/simulator/step.ts";
import type { FaultPlan } from "../../../lib/faults/plan.ts";

// The trace omits the time window of the rule.
const PLAN: FaultPlan = { rules: [{ kind: "loss", rate: 0.1, afterMs: 5, untilMs: 500 }] };

const MESSAGE = {
  robot: 0,
  peer: 2,
  messageId: "r1-1-7",
  lamport: 9,
  wantsUpdate: true,
  offersUpdate: true,
  summary: [0, 1, 2, 5],
  update: undefined,
};

const EMPTY_MESSAGE = { ...MESSAGE, wantsUpdate: false, offersUpdate: false, summary: undefined };

const CASES: readonly (readonly [object, string])[] = [
  [
    { kind: "generation-started", robot: 0, generation: 2, knows: [0, 3, 4, 5] },
    "r1 starts generation 2 and knows words 0,3-5",
  ],
  [
    { kind: "generation-started", robot: 1, generation: 1, knows: [] },
    "r2 starts generation 1 and knows nothing",
  ],
  [{ kind: "generation-ended", robot: 0, reason: "out of memory" }, "r1 crashes: out of memory"],
  [
    { kind: "generation-ended", robot: 0, reason: "crash", rule: 0 },
    "r1 crashes: rule 1, drop 10% of messages",
  ],
  [{ kind: "ticked", robot: 9 }, "r10 ticks"],
  [{ kind: "tick-lost", robot: 0 }, "r1 misses a tick"],
  [{ kind: "sent", ...MESSAGE }, "r1 sends r3 summary 0-2,5, request, offer (r1-1-7)"],
  [{ kind: "sent", ...EMPTY_MESSAGE, update: [1, 2] }, "r1 sends r3 words 1-2 (r1-1-7)"],
  [{ kind: "sent", ...EMPTY_MESSAGE }, "r1 sends r3 nothing (r1-1-7)"],
  [
    { kind: "lost", rule: 0, ...MESSAGE },
    "r1-1-7 from r1 to r3 is dropped: rule 1, drop 10% of messages",
  ],
  [{ kind: "lost", rule: 4, ...MESSAGE }, "r1-1-7 from r1 to r3 is dropped: rule 5"],
  [
    { kind: "rejected", rule: 0, ...MESSAGE },
    "r1-1-7 from r1 to r3 is rejected: rule 1, drop 10% of messages",
  ],
  [
    { kind: "overflowed", robot: 0, peer: 1, messageId: "r1-1-7" },
    "r2's inbox is full: r1-1-7 from r1 is rejected",
  ],
  [
    { kind: "refused", robot: 0, peer: 1, messageId: "r2-1-7", reason: "bad checksum" },
    "r1 rejects r2-1-7 from r2: bad checksum",
  ],
  [{ kind: "converged", robot: 0 }, "r1 knows every word"],
  [{ kind: "done", robot: 0 }, "r1 reports done"],
  [{ kind: "claimed", robot: 0, result: "won" }, "r1 claims the winner key: won"],
  [{ kind: "wrote", robot: 0, bytes: 12 }, "r1 writes the file, 12 bytes"],
  [{ kind: "forgot-share", robot: 0 }, "r1 permanently loses its share"],
  [{ kind: "store-forgot" }, "the store loses the winner key"],
  [{ kind: "paused", robot: 0, rule: 0 }, "r1 pauses: rule 1, drop 10% of messages"],
  [{ kind: "resumed", robot: 0 }, "r1 resumes"],
  [{ kind: "healed" }, "all faults end"],
  [
    { kind: "violated", robot: 0, checker: "monotone", what: "bad" },
    "VIOLATION at r1: monotone: bad",
  ],
  [{ kind: "violated", robot: -1, checker: "monotone", what: "bad" }, "VIOLATION: monotone: bad"],
];

test.for(CASES)("formats the step %j", ([step, expected]) => {
  expect(narrate({ ...step, atMs: 12.3456 } as SimulationStep, PLAN)).toBe(
    `    12.346 ms  ${expected}`,
  );
});

test("shows which robot received a message and which words that robot now knows", () => {
  const step: SimulationStep = { kind: "received", ...MESSAGE, robot: 2, peer: 0, atMs: 1 };
  expect(narrate(step, PLAN)).toBe("     1.000 ms  r3 receives r1-1-7 from r1");
  const then: SimulationStep = { kind: "learned", robot: 2, knows: [0, 1], atMs: 1 };
  expect(narrate(then, PLAN)).toBe("     1.000 ms  r3 now knows words 0-1");
});

test.for([
  [{ kind: "delay", delayMs: 20 }, 1, "delayed"],
  [{ kind: "duplicate", rate: 1, copies: 2 }, 2, "duplicated (2 copies)"],
  [{ kind: "garbage", rate: 1 }, 1, "corrupted"],
] as const)("says what %j has done to a message", ([rule, count, effect]) => {
  const step = { kind: "altered", atMs: 0, rule: 0, count, ...MESSAGE } as const;
  expect(narrate(step, { rules: [rule] })).toContain(`from r1 to r3 is ${effect}: rule 1, `);
});
