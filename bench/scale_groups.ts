/**
 * Measures what it costs to divide the same robots among more processes: CPU time and Redis
 * commands in real runs, and rounds to converge in the simulator.
 *
 * @module
 */
import { setImmediate as nextTurn } from "node:timers/promises";
import { DEFAULT_SCENARIO, type RobotScenario } from "../lab/simulator/scenario.ts";
import { simulate } from "../lab/simulator/simulate.ts";
import type { Rule } from "../lib/faults/plan.ts";
import { DEFAULT_LATENCY } from "../lib/gossip/network.ts";
import { sum } from "../tools/statistics.ts";
import { atMost, type Benchmark, type Row } from "./benchmark.ts";
import { figure } from "./report.ts";
import { measureTicks, type TickCost } from "./scale_measures.ts";

const FULL_PLAN = { robots: 20_000, processes: 40, windowMs: 8000, seeds: 10 };
const QUICK_PLAN = { robots: 1000, processes: 4, windowMs: 1000, seeds: 1 };

/** Duration of a simulated partition, which is long enough for each side to share what it has. */
const PARTITION_MS = 1500;

export const scaleProcesses: Benchmark = {
  name: "scale:processes",
  description: "cost of 20,000 robots in 2 and in 40 processes",
  async run({ quick, progress }) {
    const { robots, processes, windowMs } = quick ? QUICK_PLAN : FULL_PLAN;
    const layout = (count: number) => ({ robots, processes: count, shards: 1 });
    progress("ticks");
    const few = await measureTicks(layout(2), windowMs);
    const many = await measureTicks(layout(processes), windowMs);
    return { rows: costRows(few, many) };
  },
};

export const scaleRounds: Benchmark = {
  name: "scale:rounds",
  description: "simulated rounds of groups under loss and partitions",
  async run({ quick, progress }) {
    const { robots, processes, seeds } = quick ? QUICK_PLAN : FULL_PLAN;
    const size = robots / processes;
    const rows: Row[] = [];
    for (const [name, faults] of Object.entries(faultScenarios(robots, size))) {
      progress(name);
      const scenario = {
        ...DEFAULT_SCENARIO,
        robots,
        network: { latency: DEFAULT_LATENCY },
        ...faults,
      };
      const uniform = await meanRounds(scenario, seeds);
      const grouped = await meanRounds({ ...scenario, robotsPerProcess: size }, seeds);
      rows.push({
        label: `rounds, ${figure(robots)} robots, ${name}`,
        ours: `${figure(grouped)}, ${processes} groups`,
        baseline: `${figure(uniform)}, ungrouped`,
        value: grouped / uniform,
        target: atMost(1.15),
      });
    }
    return { rows };
  },
};

function costRows(few: TickCost, many: TickCost): Row[] {
  const row = (label: string, unit: string, of: (cost: TickCost) => number) => ({
    label,
    ours: `${figure(of(many))}${unit}, ${many.processes} processes`,
    baseline: `${figure(of(few))}${unit}, ${few.processes} processes`,
    value: of(many) / of(few),
    target: atMost(2),
  });
  return [
    row("CPU per tick", " us", (cost) => cost.totalCpuUs),
    row("Redis commands per message", "", (cost) => cost.commands / cost.messages),
  ];
}

function faultScenarios(robots: number, groupSize: number): Record<string, Partial<RobotScenario>> {
  const cutOff = (count: number) =>
    partition({ kind: "partition", groups: [[`r1-r${count}`], [`r${count + 1}-r${robots}`]] });
  return {
    "10% loss": loss(0.1),
    "50% loss": loss(0.5),
    "partition into random halves": partition({ kind: "halves" }),
    "half of the groups cut off": cutOff(robots / 2),
    "one group cut off": cutOff(groupSize),
  };
}

function loss(rate: number): Partial<RobotScenario> {
  return { plan: { rules: [{ kind: "loss", rate }] } };
}

function partition(rule: Rule): Partial<RobotScenario> {
  return { plan: { rules: [rule] }, faultsMs: PARTITION_MS };
}

async function meanRounds(scenario: RobotScenario, seeds: number): Promise<number> {
  const samples: number[] = [];
  for (let seed = 1; seed <= seeds; seed++) {
    const { rounds } = simulate(
      { ...scenario, seed: String(seed) },
      { checked: false, untilCoverage: 1 },
    );
    if (rounds === undefined) throw new Error(`robots did not converge with seed ${seed}`);
    samples.push(rounds);
    // Let Ctrl-C through.
    await nextTurn();
  }
  return sum(samples) / seeds;
}
