/**
 * The simulation of whole runs: `hearsay run` and `hearsay host` as the package ships them, with
 * their robot processes, BullMQ and a real Redis. See docs/contributing/job_simulation.md.
 *
 * @module
 */
import assert from "node:assert/strict";
import { join } from "node:path";

import { LEASE_MS } from "../../../coordinator/host/leases.ts";
import type { Simulation, SimulationTest } from "../../../workbench/programs/mod.ts";
import { drawLagMs, LAG_MS_MAX } from "../../../workbench/programs/redis/failover.ts";
import { commandsOf, type MachineCommand, stopCommand } from "./commands.ts";
import { installJob } from "./installation.ts";
import { FREEZE_DETECTION_MS, JobInvariants } from "./invariants.ts";
import type { Observation } from "./observer_program.ts";
import {
  COORDINATOR,
  drawScenario,
  type Focus,
  type Incident,
  isRedisDurable,
  type JobScenario,
  machinesOf,
  pick,
  REDIS,
  REDIS_PASSWORD,
  RUN,
  SECRET,
} from "./scenario.ts";

/**
 * A frozen robot of an observed run continues after this time, which is longer than a round waits for
 * it. Simulated hosts have no /proc, so they would take a lasting freeze for an endless loop in the
 * protocol's file, and end the run.
 */
const OBSERVED_FREEZE_MS = 6000;

const OBSERVER = "observer";

const CHECK_INTERVAL_MS = 250;

/** No attempt can be set up on a Redis that lives for a shorter time. */
const REDIS_CHECK_INTERVAL_MS = 10;

/** The time in which the observer reconnects and searches Redis for words. */
const OBSERVE_MS = 2500;

/** The time after the last fault in which the run must end: its recovery and longest quiet period. */
const FINISH_MS = 75_000;

/** The time in which the hosts must notice that the run has ended, and exit. */
const LEAVE_MS = 15_000;

/** The further time for which a host waits for the next attempt, if Redis has lost the end of the run. */
const NEXT_ATTEMPT_MS = 60_000;

export default jobTest(await installJob());

/** Returns the test of the package in `directory`. By default, each seed draws its own `focus`. */
export function jobTest(directory: string, focus?: Focus): SimulationTest {
  return async (sim) => {
    const scenario = drawScenario(() => sim.random(), focus);
    sim.note(`Redis has the settings ${JSON.stringify(scenario.redisConfig)}`);
    const requirepass = scenario.isSecretHidden ? { requirepass: REDIS_PASSWORD } : {};
    await sim.redis(REDIS, { config: { ...scenario.redisConfig, ...requirepass } });
    await new JobRun(sim, scenario, directory).perform();
  };
}

class JobRun {
  readonly #sim: Simulation;
  readonly #scenario: JobScenario;
  readonly #directory: string;
  readonly #invariants: JobInvariants;
  readonly #machines: readonly string[];
  /** The incidents whose phase has not begun. */
  readonly #waiting: Set<Incident>;
  readonly #incidents: Promise<void>[] = [];

  constructor(sim: Simulation, scenario: JobScenario, directory: string) {
    this.#directory = directory;
    this.#sim = sim;
    this.#scenario = scenario;
    this.#invariants = new JobInvariants(sim, scenario);
    this.#machines = machinesOf(scenario);
    this.#waiting = new Set(scenario.incidents);
  }

  async perform(): Promise<void> {
    const sim = this.#sim;
    const invariants = this.#invariants;
    const { faults, platform } = this.#scenario;
    sim.count(`runs on ${platform}`);
    if (this.#scenario.crashStop) sim.count("runs with permanent crashes");
    if (this.#scenario.observedRounds) sim.count("observed runs");
    if (this.#scenario.observedWords === "stream") sim.count("observed streams");
    const watching = setInterval(() => invariants.attempts.watchRedis(), REDIS_CHECK_INTERVAL_MS);
    await this.#start();
    this.#begin("boot", REDIS);
    const { afterMs, ...options } = faults;
    invariants.disturb(afterMs + faults.durationMs);
    const beganInTime = sim.sometimes("the faults began before the run ended");
    const healed = sim.sleep(afterMs).then(() => {
      beganInTime(!invariants.hasEnded);
      return sim.injectFaults(options);
    });
    await this.#waitFor("the run has not ended", FINISH_MS, () => invariants.hasEnded);
    this.#waiting.clear();
    await Promise.all([healed, ...this.#incidents]);
    const hasSurvivor = invariants.joinedHosts.size > 0;
    await this.#waitForHosts();
    await sim.sleep(OBSERVE_MS);
    invariants.checkErasure(hasSurvivor);
    clearInterval(watching);
    // The files that the summary names must be durable. Each machine reports them when it boots.
    for (const name of this.#machines) sim.powerCut(name);
    await Promise.all(this.#machines.map((name) => sim.restart(name)));
    await sim.sleep(1);
    invariants.checkOutcome();
    for (const name of [...this.#machines, OBSERVER, REDIS]) sim.crash(name);
  }

  async #start(): Promise<void> {
    const sim = this.#sim;
    const { latenciesMs } = this.#scenario;
    await sim.host(OBSERVER, "./observer_program.ts", {
      // Shorter words also occur in other text.
      args: [REDIS, REDIS_PASSWORD, RUN, ...SECRET.split(" ").filter((word) => word.length > 4)],
      onOutput: (line) => this.#invariants.attempts.onObservation(JSON.parse(line) as Observation),
    });
    for (const [name, command] of commandsOf(this.#scenario, this.#directory))
      await this.#boot(name, command, (line) => this.#onOutput(name, line));
    for (const [name, latencyMs] of Object.entries(latenciesMs)) {
      sim.setLatency(latencyMs, name, REDIS);
      sim.setLatency(latencyMs, REDIS, name);
    }
  }

  #boot(
    name: string,
    { args, env }: MachineCommand,
    onOutput: (line: string) => void,
  ): Promise<void> {
    const variables = Object.entries(env).flatMap(([key, value]) =>
      value ? `${key}=${value}` : [],
    );
    this.#sim.note(`${name} will run hearsay ${args.join(" ")} with ${variables.join(", ")}`);
    return this.#sim.host(name, "./machine_program.ts", {
      args: [join(this.#directory, "bin/hearsay.mjs"), ...args],
      env: { ...env, START_DELAY_MS: String(this.#scenario.startDelaysMs[name] ?? 0) },
      readOnly: [this.#directory],
      onOutput,
    });
  }

  /** Requires the robots to exit, and the hosts too, unless they wait for further runs. */
  async #waitForHosts(): Promise<void> {
    const invariants = this.#invariants;
    const { joinedHosts, attempts } = invariants;
    invariants.disturb(0);
    await this.#waitFor("robots still run", LEAVE_MS, () => invariants.robots().length === 0);
    if (this.#scenario.isCoordinatorReplaced) return this.#sim.sleep(LEASE_MS);
    await this.#waitFor("hosts still run", LEAVE_MS, () =>
      joinedHosts.values().every((fromMs) => attempts.crashCount(fromMs) > 0),
    );
    await this.#waitFor(
      "hosts still wait",
      LEAVE_MS + NEXT_ATTEMPT_MS,
      () => joinedHosts.size === 0,
    );
  }

  /** Checks the invariants until `isDone`, for at most `timeoutMs` after the last fault. */
  async #waitFor(problem: string, timeoutMs: number, isDone: () => boolean): Promise<void> {
    while (!isDone()) {
      assert.ok(this.#invariants.calmMs < timeoutMs, `${problem} ${timeoutMs} ms after the faults`);
      this.#invariants.findCoordinators();
      this.#invariants.checkSupervision();
      await this.#sim.sleep(CHECK_INTERVAL_MS);
    }
  }

  #onOutput(host: string, line: string): void {
    const event = this.#invariants.onOutput(host, line);
    // The other processes of a container end with its command.
    if (event === "command-exited" && this.#scenario.platform !== "shell")
      for (const { pid } of this.#sim.processes(host).slice(1)) this.#sim.kill(host, pid);
    // The end of an observation takes the place of both steps of a win.
    const phases = event === "observation-ended" ? ["winner", "written"] : [event];
    for (const phase of phases) this.#begin(phase, host);
  }

  /** Schedules the incidents of a phase that has begun on `host`. */
  #begin(phase: string | undefined, host: string): void {
    for (const incident of this.#waiting) {
      if (incident.phase !== phase) continue;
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
    const target = [
      "restart-redis",
      "failover",
      "isolate-coordinator",
      "kill-coordinator",
      "ctrl-c",
      "stop",
    ].includes(kind)
      ? ""
      : ` on ${host}`;
    sim.note(`incident: ${kind}${target}, after ${phase}`);
    sim.count(`incidents after ${phase}`);
    this.#begin(kind, host);
    switch (kind) {
      case "ctrl-c":
        return this.#interrupt();
      case "stop":
        return this.#stop();
      case "kill-robot":
        return void signal(robot, "SIGKILL");
      case "freeze-robot":
        if (!signal(robot, "SIGSTOP")) return;
        if (!this.#scenario.observedRounds) return this.#requireKill(host, robot!);
        this.#invariants.disturb(OBSERVED_FREEZE_MS);
        await sim.sleep(OBSERVED_FREEZE_MS);
        return void signal(robot, "SIGCONT");
      case "kill-command":
        return void (isMortal && signal(command, "SIGKILL"));
      case "kill-coordinator":
        for (const name of this.#invariants.findCoordinators())
          sim.kill(name, this.#pidOf(name, "command")!, "SIGKILL");
        return;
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
        const [coordinator = host] = this.#invariants.findCoordinators();
        const heal = sim.partition([kind === "isolate" ? host : coordinator]);
        return sim.sleep(forMs).then(heal);
      }
      case "reset-connections":
        return void sim.resetConnections(host);
      case "restart-redis":
        sim.crash(REDIS);
        await sim.sleep(forMs);
        return sim.restart(REDIS, { eraseDisk: !isRedisDurable(this.#scenario) });
      case "failover": {
        const lagMs = drawLagMs(() => sim.random());
        if (sim.failover(REDIS, { lagMs })) this.#invariants.attempts.onFailover(lagMs);
        return;
      }
      case "stall-redis-and-host":
        this.#invariants.areRobotsSpared = true;
        // Every lease expires, and one host is late in taking its own again.
        this.#invariants.disturb(LEASE_MS + forMs);
        sim.pause(REDIS);
        await sim.sleep(LEASE_MS);
        sim.pause(host);
        sim.resume(REDIS);
        await sim.sleep(forMs);
        return sim.resume(host);
    }
  }

  /** Presses Ctrl-C, which `docker compose up` turns into SIGTERM for every container. */
  #interrupt(): void {
    const isCompose = this.#scenario.platform === "compose";
    this.#invariants.request("ctrl-c")();
    for (const host of isCompose ? this.#machines : [COORDINATOR]) {
      const pid = this.#pidOf(host, "command");
      this.#sim.kill(host, this.#pidOf(host, "init")!, "SIGUSR1");
      if (pid !== undefined) this.#sim.kill(host, pid, isCompose ? "SIGTERM" : "SIGINT");
    }
  }

  /**
   * Runs `hearsay stop` on another machine. It may fail, for example while Redis is down. The user
   * repeats it if a failover has lost its writes.
   */
  async #stop(host = "user"): Promise<void> {
    const fromMs = this.#sim.nowMs();
    const onSuccess = this.#invariants.request("stop");
    const exited = Promise.withResolvers<void>();
    await this.#boot(host, stopCommand(this.#scenario), (line) => {
      assert.doesNotMatch(line, /unexpected error/);
      if (line.includes('"code":0')) onSuccess();
      if (line.includes("command-exited")) exited.resolve();
    });
    await exited.promise;
    const untilMs = this.#sim.nowMs();
    this.#begin("command-exited", REDIS);
    await this.#sim.sleep(LAG_MS_MAX);
    const { attempts, hasEnded } = this.#invariants;
    if (attempts.isRolledBack(fromMs, untilMs) && !hasEnded) await this.#stop(`${host}-again`);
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
