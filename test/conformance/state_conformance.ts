/**
 * Tests that CRDT replicas converge to identical bytes over a transport, for every reconciliation
 * strategy, with and without faults.
 *
 * @module
 */
import { afterEach, beforeEach, expect, test } from "vitest";
import { encodeState } from "../../crdt/types/entries.ts";
import { LwwMap } from "../../crdt/types/lww_map.ts";
import { robotId } from "../../lib/ids.ts";
import { seededRandom } from "../../lib/random.ts";
import { Robot } from "../../robots/engine/robot.ts";
import { AntiEntropy } from "../../robots/protocols/anti_entropy.ts";
import { Roster } from "../../robots/engine/roster.ts";
import { StateReplica } from "../../crdt/gossip/state_replica.ts";
import { FaultyTransport } from "../../lib/faults/faulty_transport.ts";
import type { FaultPlan } from "../../lib/faults/plan.ts";
import { STRATEGY_NAMES, type StrategyName } from "../../crdt/reconcile/strategy.ts";
import { Driver } from "../../crdt/gossip/driver.ts";
import { eventually } from "../support/eventually.ts";
import type { Harness } from "./harness.ts";

const ROBOTS = ["a", "b", "c"];
const KEYS_PER_ROBOT = 60;
/** Message size limit, small enough that transferring the state takes several messages. */
const MESSAGE_BYTES_MAX = 1024;
const GOSSIP_INTERVAL_MS = 5;

const NO_FAULTS: FaultPlan = { rules: [] };
const FAULTS: FaultPlan = {
  rules: [
    { kind: "loss", rate: 0.3 },
    { kind: "duplicate", rate: 0.2, copies: 1 },
    { kind: "delay", rate: 0.3, delayMs: 8 },
  ],
};

export function stateConformance(open: () => Promise<Harness>): void {
  let harness: Harness;
  let drivers: Driver[];
  let rejections: string[];

  beforeEach(async () => {
    harness = await open();
    drivers = [];
    rejections = [];
  });
  afterEach(async () => {
    await Promise.all(drivers.map((driver) => driver.stop()));
    await harness.dispose();
  });

  /** Starts a robot that writes its own set of keys plus one key that all robots write. */
  async function startRobot(
    name: string,
    strategy: StrategyName,
    plan: FaultPlan,
  ): Promise<LwwMap> {
    const id = robotId(name);
    const state = new LwwMap(name);
    for (let i = 0; i < KEYS_PER_ROBOT; i++)
      state.set(`${name}${i}`, new Uint8Array([i]), 1000 + i);
    state.set("common", new TextEncoder().encode(name), 2000);
    const replica = new StateReplica(state, { strategy, messageBytesMax: MESSAGE_BYTES_MAX });
    const robot = new Robot({
      id,
      generation: 1,
      replica,
      quietMs: 1000,
      nowMs: 0,
      behavior: new AntiEntropy(),
    });
    robot.setPeers(new Roster(ROBOTS.map(robotId)));
    const driver = new Driver({
      robot,
      transport: new FaultyTransport({
        inner: await harness.transport(id),
        plan,
        seed: name,
        onFault: () => {},
      }),
      now: () => 10_000,
      random: seededRandom(name),
      quarantine: (_evidence, reason) => rejections.push(reason),
      failed: (error) => {
        throw error;
      },
    });
    drivers.push(driver);
    await driver.start();
    return state;
  }

  const cases = STRATEGY_NAMES.flatMap((strategy) => [
    [strategy, "no faults", NO_FAULTS] as const,
    [strategy, "loss, duplicates and delay", FAULTS] as const,
  ]);

  test.each(cases)(
    "replicas converge using the %s strategy (%s)",
    async (strategy, _label, plan) => {
      const states: LwwMap[] = [];
      for (const name of ROBOTS) states.push(await startRobot(name, strategy, plan));
      const ticking = setInterval(() => {
        for (const driver of drivers) driver.tick();
      }, GOSSIP_INTERVAL_MS);
      try {
        await eventually(() => new Set(states.map(hexOf)).size === 1);
        expect(states[0]!.size).toBe(ROBOTS.length * KEYS_PER_ROBOT + 1);
        expect(rejections).toEqual([]);
      } finally {
        clearInterval(ticking);
      }
    },
  );
}

function hexOf(state: LwwMap): string {
  return Buffer.from(encodeState(state)).toString("hex");
}
