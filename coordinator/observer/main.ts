/**
 * Entry point of the process that runs a protocol's observer; see observer_child.ts. It exits when
 * the IPC channel to the coordinator closes.
 *
 * @module
 */
import { drawCrashTimes } from "../../lib/faults/permanent_crashes.ts";
import { allFaultsDueMs, planDuration } from "../../lib/faults/plan_duration.ts";
import { familyOf } from "../../lib/faults/plan.ts";
import { latencyRangeOf } from "../../lib/gossip/network.ts";
import { numberOf } from "../../lib/ids.ts";
import { observedAtMs } from "../../robots/protocols/choice.ts";
import { callWithTimeout, compileProtocol } from "../../robots/protocols/compile.ts";
import {
  describeObserverFailure,
  NO_RETURN,
  ObserverRunner,
} from "../../robots/protocols/observer.ts";
import { ProtocolError } from "../../robots/protocols/runner.ts";
import { membersOf } from "../../robots/redis/robot_groups.ts";
import { RunCrashes } from "../../robots/redis/run_crashes.ts";
import type { ObserverInput, ObserverReply, ObserverSettings } from "./observer_child.ts";

/**
 * The coordinator counts CPU time, and ends a hanging observer sooner than this unless the machine is
 * overloaded. If it has been killed, only this limit keeps the process from spinning forever.
 */
const CALL_MS_MAX = 60_000;
const CALL_MS_PER_ROBOT = 0.5;

/** Time for a message to pass through Redis on a busy machine. */
const TRANSIT_MS = 500;

function serve({ config, source, plan }: ObserverSettings): void {
  const { robots } = config;
  const module = source && compileProtocol(source);
  const lastFaultMs = allFaultsDueMs(drawCrashTimes(plan, config.seed), config.killEveryMs);
  const crashes = new RunCrashes(config);
  const rules = plan.rules.filter(
    ({ kind }) => familyOf(kind) === "message" || kind === "pause" || kind === "slow",
  );
  const delayMs = latencyRangeOf(config.network?.latency).maxMs + planDuration({ rules }).stallMs;
  let aimedPauseMs = 0;
  const inTransitSinceMs = (timeMs: number): number =>
    Math.max(0, timeMs - delayMs - aimedPauseMs - TRANSIT_MS);
  const runner = new ObserverRunner({
    run: config,
    module,
    lastFaultMs,
    crashes,
    inTransitSinceMs,
  });
  const timeoutMs = Math.ceil(Math.max(CALL_MS_MAX, robots * CALL_MS_PER_ROBOT));

  process.on("message", ({ round, pieces, unreported, outcomes }: ObserverInput) => {
    for (const [index, atMs] of outcomes) runner.recordFault(index, atMs ?? undefined);
    const reports = new Map<number, unknown>();
    const isUp = (index: number): boolean => crashes.timeMs(index) > observedAtMs(config, round);
    let missingReports = unreported
      .flatMap(membersOf)
      .filter((name) => isUp(numberOf(name) - 1)).length;
    for (const { json, isStandIn } of pieces) {
      for (const [robot, report] of Object.entries(JSON.parse(json) as object)) {
        // The report may have been taken before the crash.
        if (!isUp(Number(robot) - 1)) continue;
        reports.set(Number(robot), report);
        if (isStandIn) missingReports += 1;
      }
    }
    try {
      const row = callWithTimeout(() => runner.observe(reports, missingReports), timeoutMs);
      const { values: _, curve: __, faults: records, ...summary } = runner.observation;
      const { orders } = runner;
      const faults = records && [...outcomes.map(([index]) => records[index]!), ...orders];
      for (const { kind, forMs } of orders)
        if (kind === "pause") aimedPauseMs = Math.max(aimedPauseMs, forMs);
      reply({
        update: { row, ...summary, faults, violation: runner.violation },
        orders,
        end: endOf(runner),
      });
    } catch (error) {
      const hangs = (error as NodeJS.ErrnoException).code === "ERR_SCRIPT_EXECUTION_TIMEOUT";
      if (!hangs && !(error instanceof ProtocolError)) throw error;
      const reason = hangs
        ? describeObserverFailure(config.protocol, round, NO_RETURN)
        : (error as Error).message;
      reply({ end: { cause: "protocol-error", reason } });
    }
  });
}

function endOf({ ending }: ObserverRunner): ObserverReply["end"] {
  if (ending?.kind === "measured") return { cause: "measured", reason: ending.reason };
  if (ending?.kind === "timed-out") return { cause: "timeout", reason: ending.reason };
  return ending?.kind === "failed" ? { cause: "violation", reason: ending.reason } : undefined;
}

function reply(message: ObserverReply): void {
  process.send?.(message, () => {});
}

process.once("message", serve);
process.on("disconnect", () => process.exit());
// The coordinator may have died while this module was loading.
if (!process.connected) process.exit();
// These signals may reach the whole process group, and the coordinator decides what they mean.
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => {});
