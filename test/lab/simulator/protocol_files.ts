/**
 * Test helpers that simulate a protocol file with the settings of `sim`.
 *
 * @module
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { simulate } from "../../../lab/simulator/simulate.ts";
import type { SimulationStep } from "../../../lab/simulator/step.ts";
import { planSimulation } from "../../../lab/sweep/plan.ts";
import { compileProtocol } from "../../../robots/protocols/compile.ts";
import type { SettingValues } from "../../../robots/settings.ts";
import { tempDirectory } from "../../support/hearsay.ts";

/** Writes a protocol whose default export has these properties, and returns its path. */
export function protocolFile(properties: string): string {
  const path = join(tempDirectory(), "mine.js");
  writeFileSync(path, `export default { ${properties} };`);
  return path;
}

/** Writes a protocol of ten rounds whose robots report `log`, to which `note` adds with the time. */
export function logging(body: string, observer = "({})"): string {
  return protocolFile(`parameters: { rounds: 10 },
    start(robot) {
      const log = [];
      const note = (text) => log.push(text + "@" + robot.nowMs);
      const handlers = {};
      ${body};
      return { ...handlers, report: () => log };
    },
    observe: () => (reports, round, timeMs, context) => ${observer}`);
}

/** Simulates two robots with a latency of 1 ms, unless `settings` differ. */
export function runFile(
  protocol: string,
  rules: readonly object[] = [],
  settings: SettingValues = {},
) {
  const faults = rules.length > 0 ? JSON.stringify({ rules }) : undefined;
  const plan = planSimulation({ protocol, robots: 2, latency: "1ms", faults, ...settings });
  const protocolModule = plan.protocolSource && compileProtocol(plan.protocolSource);
  const steps: SimulationStep[] = [];
  const reports: unknown[] = [];
  const recorder = (step: SimulationStep): void => {
    steps.push(step);
    if (step.kind === "reported") reports[step.robot] = JSON.parse(step.report);
  };
  /** The times at which r1 was drawn, and its values. */
  const shown: [atMs: number, value: unknown][] = [];
  const outcome = simulate(plan.series.base, {
    protocolModule,
    recorder,
    recordsReports: true,
    onShown: (atUs, robot, { value }) => robot === 1 && shown.push([atUs / 1000, value]),
  });
  return { outcome, steps, reports, shown, observation: outcome.result!.observation! };
}
