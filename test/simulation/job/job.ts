/**
 * The simulation of the main job: `hearsay run` and `hearsay host` as the package ships them, with
 * their robot processes, BullMQ and a real Redis. See docs/simulator/job.md.
 *
 * @module
 */
import assert from "node:assert/strict";
import { join } from "node:path";

import type { Simulation, SimulationTest } from "../../../lab/simulator/mod.ts";
import { installJob } from "./installation.ts";
import { FREEZE_DETECTION_MS, JobInvariants } from "./invariants.ts";
import {
  commandsOf,
  COORDINATOR,
  drawScenario,
  type Incident,
  isRedisDurable,
  type JobScenario,
  pick,
  REDIS,
} from "./scenario.ts";

const CHECK_INTERVAL_MS = 250;

/** The time after the last fault in which the run must end: its recovery and longest quiet period. */
const FINISH_MS = 75_000;

/** The time in which the hosts must notice that the run has ended, and exit. */
const LEAVE_MS = 15_000;

export default jobTest(await installJob());

/** Returns the test of the package in `directory`. */
export function jobTest(directory: string): SimulationTest {
  return async (sim) => {
    const scenario = drawScenario(() => sim.random());
    sim.note(`Redis has the settings ${JSON.stringify(scenario.redisConfig)}`);
    await sim.redis(REDIS, { config: scenario.redisConfig });
    await new JobRun(sim, scenario).perform(directory);
  };
}

class JobRun {
  readonly #sim: Simulation;
  readonly #scenario: JobScenario;
  readonly #invariants: JobInvariants;
  readonly #machines: readonly string[];
  /** The incidents whose phase has not begun. */
  readonly #waiting: Set<Incident>;
  readonly #incidents: Promise<void>[] = [];

  constructor(sim: Simulation, scenario: JobScenario) {
    this.#sim = sim;
    this.#scenario = scenario;
    this.#invariants = new JobInvariants(sim, scenario);
    this.#machines = [COORDINATOR, ...scenario.hosts];
    this.#waiting = new Set(scenario.incidents);
  }

  async perform(directory: string): Promise<void> {
    const sim = this.#sim;
    const invariants = this.#invariants;
    const { faults, isCoordinatorReplaced } = this.#scenario;
    await this.#start(directory);
    const { afterMs, ...options } = faults;
    invariants.disturb(afterMs + faults.durationMs);
    const healed = sim.sleep(afterMs).then(() => sim.injectFaults(options));
    await this.#waitFor(
      "the run has not ended",
      FINISH_MS,
      () => invariants.exitCode !== undefined || invariants.isWinLost,
    );
    const { isWinLost } = invariants;
    this.#waiting.clear();
    await Promise.all([healed, ...this.#incidents]);
    // Hosts restore a run that Redis has lost, and cannot know that it had ended.
    if (!invariants.mayHaveLostData) {
      invariants.disturb(0);
      const haveHostsLeft = (): boolean =>
        isCoordinatorReplaced || invariants.joinedHosts.size === 0;
      await this.#waitFor("robots still run", LEAVE_MS, () => invariants.robots().length === 0);
      await this.#waitFor("hosts still run", LEAVE_MS, haveHostsLeft);
    }
    // The files that the summary names must be durable. Each machine reports them when it boots.
    for (const name of this.#machines) sim.powerCut(name);
    await Promise.all(this.#machines.map((name) => sim.restart(name)));
    await sim.sleep(1);
    if (isWinLost) sim.count("wins that Redis lost");
    else invariants.checkOutcome();
    for (const name of [...this.#machines, REDIS]) sim.crash(name);
  }

  async #start(directory: string): Promise<void> {
    const sim = this.#sim;
    const { startDelaysMs, latenciesMs } = this.#scenario;
    for (const [name, args] of commandsOf(this.#scenario)) {
      sim.note(`${name} will run hearsay ${args.join(" ")}`);
      await sim.host(name, "./machine_program.ts", {
        args: [join(directory, "bin/hearsay.mjs"), ...args],
        env: { START_DELAY_MS: String(startDelaysMs[name] ?? 0) },
        readOnly: [directory],
        onOutput: (line) => this.#onOutput(name, line),
      });
    }
    for (const [name, latencyMs] of Object.entries(latenciesMs)) {
      sim.setLatency(latencyMs, name, REDIS);
      sim.setLatency(latencyMs, REDIS, name);
    }
  }

  /** Checks the invariants until `isDone`, for at most `timeoutMs` after the last fault. */
  async #waitFor(problem: string, timeoutMs: number, isDone: () => boolean): Promise<void> {
    while (!isDone()) {
      assert.ok(this.#invariants.calmMs < timeoutMs, `${problem} ${timeoutMs} ms after the faults`);
      this.#invariants.checkSupervision();
      await this.#sim.sleep(CHECK_INTERVAL_MS);
    }
  }

  #onOutput(host: string, line: string): void {
    const event = this.#invariants.onOutput(host, line);
    for (const incident of this.#waiting) {
      if (incident.phase !== event) continue;
      this.#waiting.delete(incident);
      this.#invariants.disturb(incident.delayMs + incident.forMs);
      const strike = (): Promise<void> => this.#strike(incident, host);
      this.#incidents.push(this.#sim.sleep(incident.delayMs).then(strike));
    }
  }

  /** Applies an incident, usually to the machine on which its phase began, and undoes it. */
  async #strike({ kind, phase, forMs }: Incident, origin: string): Promise<void> {
    const sim = this.#sim;
    const host = sim.random() < 0.6 ? origin : pick(() => sim.random(), this.#machines);
    const robots = this.#invariants.robots().filter((each) => each.host === host);
    const robot = robots.length > 0 ? pick(() => sim.random(), robots).pid : undefined;
    const command = this.#pidOf(host, "command");
    const isMortal = host !== COORDINATOR || this.#scenario.isCoordinatorReplaced;
    const signal = (pid: number | undefined, name: NodeJS.Signals): boolean =>
      pid !== undefined && sim.kill(host, pid, name);
    const target = kind === "restart-redis" || kind === "isolate-coordinator" ? "" : ` on ${host}`;
    sim.note(`incident: ${kind}${target}, after ${phase}`);
    sim.count(`incidents after ${phase}`);
    switch (kind) {
      case "kill-robot":
        return void signal(robot, "SIGKILL");
      case "freeze-robot":
        if (signal(robot, "SIGSTOP")) await this.#requireKill(host, robot!);
        return;
      case "kill-command":
        return void (isMortal && signal(command, "SIGKILL"));
      case "stop-command":
        return void (isMortal && signal(this.#pidOf(host, "init"), "SIGHUP"));
      case "power-cut":
        if (!isMortal) return;
        sim.powerCut(host);
        await sim.sleep(forMs);
        return sim.restart(host);
      case "freeze-command":
        signal(command, "SIGSTOP");
        await sim.sleep(forMs);
        return void signal(command, "SIGCONT");
      case "isolate":
      case "isolate-coordinator": {
        const heal = sim.partition([kind === "isolate" ? host : COORDINATOR]);
        return sim.sleep(forMs).then(heal);
      }
      case "reset-connections":
        return void sim.resetConnections(host);
      case "restart-redis":
        sim.crash(REDIS);
        await sim.sleep(forMs);
        return sim.restart(REDIS, { eraseDisk: !isRedisDurable(this.#scenario) });
      case "restart-redis-during-stall":
        this.#invariants.areRobotsSpared = true;
        sim.pause(host);
        await sim.restart(REDIS);
        await sim.sleep(forMs);
        return sim.resume(host);
    }
  }

  /** Requires a frozen robot to be gone once its host has had the time to notice it. */
  async #requireKill(host: string, pid: number): Promise<void> {
    const find = () => this.#sim.processes(host).find((each) => each.pid === pid);
    const { afterMs, durationMs } = this.#scenario.faults;
    // The host cannot watch its robots while it is paused itself.
    const pausesMs = this.#scenario.incidents.reduce((sum, { forMs }) => sum + forMs, 0);
    const endMs =
      Math.max(this.#sim.nowMs(), afterMs + durationMs) + pausesMs + FREEZE_DETECTION_MS;
    for (let robot; (robot = find());) {
      // No host can kill a robot whose own host has died. It must exit by itself once it runs again.
      if (robot.ppid === 1) this.#sim.kill(host, pid, "SIGCONT");
      assert.ok(
        this.#sim.nowMs() < endMs,
        `the frozen robot process ${pid} on ${host} still exists`,
      );
      this.#invariants.disturb(CHECK_INTERVAL_MS);
      await this.#sim.sleep(CHECK_INTERVAL_MS);
    }
  }

  #pidOf(host: string, role: "init" | "command"): number | undefined {
    const [init, ...others] = this.#sim.processes(host);
    return (role === "init" ? init : others.find(({ ppid }) => ppid === init!.pid))?.pid;
  }
}
