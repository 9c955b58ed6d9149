/**
 * Tests the hosts' scheduling policy under simulated host, Redis and robot faults. Each robot must
 * run on only one host and restart promptly. Eventually, the robots must be spread evenly across
 * the hosts and stop moving.
 */
import assert from "node:assert/strict";
import { expect, test } from "vitest";

import { LEASE_MS, RENEW_MS } from "../../../coordinator/host/leases.ts";
import { simulate, type SimulationTest } from "../../../lab/simulator/mod.ts";
import { isOutageRule, familyOf, type Rule, RULE_KINDS } from "../../../lib/faults/plan.ts";
import { robotId } from "../../../lib/ids.ts";
import { COMMAND_TIMEOUT_MS } from "../../../robots/redis/connect.ts";
import { FIRST_SEED, runs } from "../../support/runs.ts";
import { CHECK_INTERVAL_MS, HostInvariants } from "./hosts/host_invariants.ts";
import type { HostPlan } from "./hosts/host_program.ts";

const SLOTS = Array.from({ length: 7 }, (_, i) => robotId(`robot${i + 1}`));

/** Hosts use monotonic clocks, and TCP turns the corruption of a command into its loss. */
const KINDS = RULE_KINDS.filter(
  (kind) =>
    (["message", "partition"].includes(familyOf(kind)!) || isOutageRule({ kind } as Rule)) &&
    !["corrupt", "truncate", "pad", "blank", "garbage"].includes(kind),
);

/** The kinds that make leases expire most often. Every other seed draws only from these. */
const OUTAGES = ["pause", "isolate", "flapping"] as const;

/** The simulated Redis discards reordered commands, so jitter would act as a fault that never ends. */
const IN_ORDER = { latencyJitterMs: 0 };

/** @param brokenCount Number of robots that always crash shortly after starting. */
function hostsTest(brokenCount: number, settledMs: number): SimulationTest {
  return async (sim) => {
    // The faults last long enough for leases to expire.
    const durationMs = 10_000 + Math.floor(20_000 * sim.random());
    const invariants = new HostInvariants(SLOTS.slice(brokenCount), () => sim.nowMs());
    const onOutput = (line: string): void => invariants.onRedisOutput(line);
    await sim.host("redis", "./hosts/redis_program.ts", { args: [String(LEASE_MS)], onOutput });
    setInterval(() => invariants.check(), CHECK_INTERVAL_MS).unref();
    for (const name of ["h1", "h2", "h3", "h4"].slice(0, 2 + (Number(sim.seed) % 3))) {
      const plan: HostPlan = {
        capacity: name === "h2" ? 1 : SLOTS.length,
        slots: SLOTS,
        broken: SLOTS.slice(0, brokenCount),
        killsUntilMs: Date.now() + durationMs,
        leaseMs: LEASE_MS,
        renewMs: RENEW_MS,
        timeoutMs: COMMAND_TIMEOUT_MS,
      };
      await sim.host(name, "./hosts/host_program.ts", {
        args: [JSON.stringify(plan)],
        onOutput: (line) => invariants.onHostOutput(name, line),
      });
      // A host that joins late makes the others give up robots.
      await sim.sleep(sim.random() < 0.5 ? 0 : 2000);
    }
    await sim.injectFaults({ durationMs, kinds: Number(sim.seed) % 2 === 0 ? OUTAGES : KINDS });
    const deadlineMs = sim.nowMs() + settledMs;
    do {
      assert.ok(sim.nowMs() < deadlineMs, `the robots did not settle within ${settledMs} ms`);
      await sim.sleep(2000);
    } while (!invariants.isSettled);
  };
}

test("keeps each robot on exactly one host through failover and rebalancing", async () => {
  const { faultsFired } = await simulate(
    { ...IN_ORDER, seed: FIRST_SEED, seeds: runs(20, 3000) },
    hostsTest(0, 24_000),
  );
  expect(Object.keys(faultsFired).length).toBeGreaterThan(5);
});

test("a crash-looping robot is restarted with backoff and eventually marked as failed", async () => {
  const { faultsFired } = await simulate(
    { ...IN_ORDER, seed: FIRST_SEED, seeds: runs(3, 500) },
    hostsTest(1, 80_000),
  );
  expect(faultsFired).not.toEqual({});
});
