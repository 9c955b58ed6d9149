import { expect, test } from "vitest";

import { explainInfeasibility } from "../../../coordinator/progress/feasibility.ts";
import type { Rule } from "../../../lib/faults/plan.ts";
import type { RunConfig } from "../../../robots/redis/run_config.ts";
import { RUN_CONFIG } from "../../support/run_config.ts";

type Settings = Partial<RunConfig> & { rule?: Rule; killEveryMs?: number; wordCount?: number };

const LOSS = { kind: "loss", rate: 1 } as const;

/** By default, ten robots have a minute, and a quiet period of one second. */
function explain({ rule, killEveryMs, wordCount = 80, ...settings }: Settings) {
  const config = {
    ...RUN_CONFIG,
    robots: 10,
    secret: { ...RUN_CONFIG.secret, wordCount },
    ...settings,
  };
  return explainInfeasibility(config, { rules: rule ? [rule] : [] }, killEveryMs);
}

test.for<[Settings, string]>([
  [{ quietMs: 60_000 }, "no robot can win: --quiet-period 1m is not shorter than --timeout 1m"],
  [{ quietMs: 59_900 }, "too short for --gossip-interval 100ms and --quiet-period"],
  [{ gossipMs: 30_000 }, "too short for --gossip-interval 30s"],
  [{ rule: { kind: "delay", delayMs: 30_000 } }, "a delay of 30s"],
  [{ rule: { kind: "delay", delayMs: 60_000 } }, "removed: delay"],
  [{ rule: LOSS }, "removed: drop"],
  [{ rule: LOSS, idleTimeoutMs: 60_000 }, "removed: drop"],
  [{ rule: { ...LOSS, untilMs: 59_000 } }, "removed: drop"],
  [{ rule: LOSS, wordCount: 2, copies: 1 }, "removed: drop"],
  [{ rule: LOSS, wordCount: 1, waitForAll: true }, "removed: drop"],
  [{ rule: { kind: "corrupt", rate: 1 } }, "removed: corrupt"],
  [{ rule: { kind: "tick-loss", rate: 1 }, copies: 10 }, "removed: skip"],
  [{ rule: { kind: "write-error", rate: 1 } }, "removed: fail"],
  [{ rule: { kind: "store-outage", everyMs: 100, forMs: 100 } }, "removed: disconnect"],
  [{ rule: { kind: "late-start", delayMs: 60_000 } }, "removed: start"],
  [{ killEveryMs: 200, quietMs: 20_000 }, "with --kill-every 200ms"],
])("explains why %j cannot be won", ([settings, text]) => {
  expect(explain(settings)).toContain(text);
});

test.for<Settings>([
  {},
  { quietMs: 59_899 },
  { gossipMs: 30_000, copies: 10 },
  { rule: { ...LOSS, rate: 0.9 } },
  { rule: { ...LOSS, afterMs: 5000 } },
  { rule: { ...LOSS, untilMs: 50_000 } },
  { rule: { ...LOSS, untilMs: 75_000 }, idleTimeoutMs: 60_000 },
  { rule: { kind: "late-start", delayMs: 75_000 }, idleTimeoutMs: 60_000 },
  { rule: { ...LOSS, from: ["r1"] } },
  { rule: LOSS, copies: 10, waitForAll: true },
  { rule: LOSS, wordCount: 1 },
  { rule: LOSS, wordCount: 1, copies: 1 },
  { rule: { kind: "delay", delayMs: 60_000 }, copies: 10 },
  { rule: { kind: "duplicate", rate: 1, copies: 1 } },
  { rule: { kind: "store-outage", everyMs: 100, forMs: 99 } },
  { rule: { kind: "late-start", delayMs: 50_000 } },
  { killEveryMs: 200, quietMs: 10_000 },
])("has no objection to %j", (settings) => {
  expect(explain(settings)).toBeUndefined();
});
