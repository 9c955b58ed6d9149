/** Tests that the recording of a simulated run includes every message outcome and robot outage. */
import { expect, it } from "vitest";

import { buildRunMetadata } from "../../../ui/recording/run_metadata.ts";
import { RunRecording } from "../../../lab/replay/run_recording.ts";
import { DEFAULT_SCENARIO, type RobotScenario } from "../../../lab/simulator/scenario.ts";
import { simulate } from "../../../lab/simulator/simulate.ts";
import type { SimulationStep } from "../../../lab/simulator/step.ts";
import { RunData } from "../../../ui/web/client/run.ts";

it("records the same message and outage counts as the simulator under mixed faults", () => {
  const scenario: RobotScenario = {
    ...DEFAULT_SCENARIO,
    inboxMax: 1,
    faultsMs: 1500,
    convergenceRoundsMax: 100,
    plan: {
      rules: [
        { kind: "loss", rate: 0.1 },
        { kind: "duplicate", rate: 0.2, copies: 2 },
        { kind: "corrupt", rate: 0.2 },
        { kind: "saturate", rate: 0.1 },
        { kind: "partition", groups: [["r1", "r2"]], afterMs: 200, untilMs: 600 },
        { kind: "crash", everyMs: 300, downMs: 200 },
        { kind: "pause", everyMs: 400, forMs: 150 },
      ],
    },
  };
  const steps = new Map<string, number>();
  const count = (name: string): number => steps.get(name) ?? 0;
  const countStep = (step: SimulationStep): void => {
    const isPartition = step.kind === "lost" && step.rule === 4;
    const name = isPartition ? "cut" : step.kind;
    steps.set(name, count(name) + 1);
  };
  let run: RunData | undefined;
  const recording = new RunRecording(scenario);
  run = new RunData(buildRunMetadata(scenario, 2000));
  const { result, virtualMs } = simulate(scenario, {
    recorder: (step) => {
      countStep(step);
      recording.step(step);
    },
  });
  recording.end();
  for (const block of recording.blocks) run.add(block);
  run.messages.end(virtualMs / 1000);
  const byOutcome = Map.groupBy(run.messages.deliveries.list(), ({ outcome }) => outcome);
  const countOf = (kind: Parameters<typeof byOutcome.get>[0]): number =>
    byOutcome.get(kind)?.length ?? 0;
  expect(run.messages.sentS).toHaveLength(result!.messages.sent);
  expect(countOf("received")).toBe(count("received"));
  expect(countOf("loss")).toBe(count("lost"));
  expect(countOf("cut")).toBe(count("cut"));
  expect(countOf("refused")).toBe(count("refused") + count("rejected") + count("overflowed"));
  for (const kind of ["received", "loss", "cut", "refused"] as const) {
    expect(countOf(kind)).toBeGreaterThan(0);
  }
  const outages = Map.groupBy(run.robots.outages, ({ condition }) => condition);
  expect(outages.get("down")).toHaveLength(count("generation-ended"));
  expect(outages.get("paused")).toHaveLength(count("paused"));
  expect(run.robots.completeAt(virtualMs / 1000)).toBe(scenario.robots);
});
