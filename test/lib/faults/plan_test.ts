/**
 * Tests the catalog of rule kinds and that every kind can fire.
 *
 * @module
 */
import { describe, expect, test } from "vitest";
import { KeyedRandom } from "../../../lib/random.ts";
import { drawNames, ruleKeys } from "../../../lib/faults/draws.ts";
import { faultOf } from "../../../lib/faults/fault.ts";
import { FaultyClocks } from "../../../lib/faults/faulty_clocks.ts";
import { LifecycleFaults } from "../../../lib/faults/lifecycle_faults.ts";
import {
  appliesAt,
  familyOf,
  type FaultPlan,
  isMessageRule,
  isPartitionRule,
  isProcessRule,
  isStoreRule,
  type Rule,
  RULE_KINDS,
} from "../../../lib/faults/plan.ts";
import { isScheduledRule, Schedule } from "../../../lib/faults/process_schedule.ts";
import { StoreFaults } from "../../../lib/faults/store_faults.ts";
import { TickFaults } from "../../../lib/faults/tick_faults.ts";
import { FaultInjector } from "../../../lib/faults/fault_injector.ts";
import { EXAMPLE_ROBOTS, examplePlan } from "../../support/example_plan.ts";
import { PermanentCrashes } from "../../../lib/faults/permanent_crashes.ts";
import { BYTES } from "../../support/fault_outcomes.ts";

const MINUTE_MS = 60_000;

describe("rule kinds", () => {
  test("defines 51 rule kinds in four categories, with an example of each kind", () => {
    expect(examplePlan().rules.map(({ kind }) => kind)).toEqual(RULE_KINDS);
    const counts = Map.groupBy(RULE_KINDS, familyOf);
    expect([...counts].map(([family, kinds]) => [family, kinds.length])).toEqual([
      ["message", 19],
      ["partition", 10],
      ["process", 17],
      ["store", 5],
    ]);
  });

  test("each rule matches the type guard of exactly one category", () => {
    for (const rule of examplePlan().rules) {
      const guards = {
        message: isMessageRule(rule),
        partition: isPartitionRule(rule),
        process: isProcessRule(rule),
        store: isStoreRule(rule),
      };
      const families = Object.entries(guards).flatMap(([family, is]) => (is ? [family] : []));
      expect(families).toEqual([familyOf(rule.kind)]);
    }
  });

  test("familyOf returns undefined for an unknown kind", () => {
    expect(familyOf("earthquake")).toBeUndefined();
    expect(familyOf("toString")).toBeUndefined();
  });

  test("faultOf() supports only message and partition rules", () => {
    for (const rule of examplePlan().rules) {
      if (isMessageRule(rule) || isPartitionRule(rule)) expect(faultOf(rule)).toMatch(/^[a-z]+$/);
      else expect(() => faultOf(rule)).toThrow(`got ${rule.kind}`);
    }
  });
});

test("appliesAt includes the start of a window and excludes its end", () => {
  const window = { afterMs: 10, untilMs: 20 };
  expect([9, 10, 19, 20].map((atMs) => appliesAt(window, atMs))).toEqual([
    false,
    true,
    true,
    false,
  ]);
  expect(appliesAt({}, 0)).toBe(true);
  expect(appliesAt({}, -1)).toBe(false);
});

test("drawNames() builds a unique name from each rule's kind and targets", () => {
  const rules: Rule[] = [
    { kind: "loss", rate: 0.1 },
    { kind: "loss", rate: 0.2, carrying: "update", afterMs: 5 },
    { kind: "loss", rate: 0.1, to: ["r1"] },
    { kind: "halves", robots: ["r1", "r2"] },
    { kind: "halves" },
  ];
  expect(drawNames(rules)).toEqual([
    '["loss",0,0]#0',
    '["loss",0,0]#1',
    '["loss",0,["r1"]]#0',
    '["halves",0,0,["r1","r2"]]#0',
    '["halves",0,0]#0',
  ]);
});

/** Runs a rule under heavy load for one minute and returns the number of times it fired. */
function countFirings(rule: Rule): number {
  const plan: FaultPlan = { ...examplePlan(), rules: [rule] };
  if (rule.kind === "crash-stop")
    return new PermanentCrashes(plan, { robots: 10, seed: "" }).schedule.length;
  const injector = new FaultInjector(plan, "", EXAMPLE_ROBOTS);
  const { recordFiring } = injector;
  const ticks = new TickFaults(plan, "", EXAMPLE_ROBOTS, recordFiring);
  const clocks = new FaultyClocks(plan, "", EXAMPLE_ROBOTS, recordFiring);
  const lifecycle = new LifecycleFaults(plan, "", EXAMPLE_ROBOTS, recordFiring);
  const store = new StoreFaults(plan, "", EXAMPLE_ROBOTS, recordFiring);
  if (isScheduledRule(rule) && !rule.kind.startsWith("clock-")) {
    const draws = new KeyedRandom(plan.seed!);
    recordFiring(
      0,
      new Schedule(rule, ruleKeys(plan.rules)[0]!, draws, EXAMPLE_ROBOTS).between(0, MINUTE_MS)
        .length,
    );
  }
  for (let atMs = 0, n = 0; atMs < MINUTE_MS; atMs += 50) {
    for (const [robot, from] of EXAMPLE_ROBOTS.entries()) {
      n += 1;
      if (atMs === 0) lifecycle.lateStartMs(robot);
      clocks.read(robot, atMs);
      ticks.decide(robot, n, atMs);
      lifecycle.slowMs(robot, atMs);
      for (const to of EXAMPLE_ROBOTS.filter((other) => other !== from)) {
        injector.decide(from, to, atMs, BYTES, n % 2 === 0);
      }
      if (atMs % 1000 > 0) continue;
      lifecycle.crashAfterStart(robot, atMs);
      store.claim(robot, n, atMs);
      store.outageMs(robot, atMs);
      lifecycle.crashesAtClaim(robot, atMs);
      store.failsToWrite(robot, n, atMs);
      lifecycle.crashesAtWrite(robot, atMs);
    }
  }
  return injector.fired[0]!;
}

test.each(examplePlan().rules)("the example $kind rule fires within a minute", (rule) => {
  expect(countFirings(rule)).toBeGreaterThan(0);
});
