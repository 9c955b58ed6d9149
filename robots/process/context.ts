/**
 * The data and services that the components of a robot process share.
 *
 * @module
 */
import type { RobotId } from "../../lib/ids.ts";
import type { Logger } from "../../lib/platform/logger.ts";
import type { RunDescription, RunStore } from "../redis/run_store.ts";
import type { AgreementChecksum } from "./agreement.ts";
import type { EventReporter, RobotReporter } from "./event_reporter.ts";
import type { Graph } from "../../lib/gossip/topology.ts";
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import { countsDeliveries } from "../protocols/choice.ts";
import type { ProtocolRunner } from "../protocols/runner.ts";
import type { PersistedStates } from "../redis/persisted_states.ts";
import type { RunCrashes } from "../redis/run_crashes.ts";

/** The context of the whole process. */
export interface GroupContext {
  readonly store: RunStore;
  readonly run: RunDescription;
  readonly group: RobotId;
  /** The generation of the process. */
  readonly generation: number;
  readonly crashes: RunCrashes;
  /** @default the complete graph */
  readonly graph?: Graph | undefined;
  /** Present if the permanent crashes split the graph. */
  readonly agreement?: AgreementChecksum | undefined;
  /** @default anti-entropy */
  readonly runner?: ProtocolRunner | undefined;
  /** Present if there is a runner. */
  readonly persisted?: PersistedStates | undefined;
  readonly reporter: EventReporter;
  readonly logger: Logger;
  /** Tells the host that the process is working, although it does not return to its event loop. */
  readonly onBusy?: (() => void) | undefined;
  /** Tells the host that the fault plan is about to crash this process. */
  readonly onInjectedCrash?: (() => void) | undefined;
}

/** The context of one generation of one robot. */
export interface InstanceContext extends Pick<GroupContext, "store" | "run" | "logger"> {
  readonly robot: RobotId;
  readonly generation: number;
  readonly reporter: RobotReporter;
}

/** Records that `count` messages have waited for the machine until `atMs`, if a stream is being measured. */
export function recordMessageWait(
  { run, reporter }: GroupContext,
  atMs: number,
  waitMs: number,
  count = 1,
): void {
  if (atMs - run.startedAtMs >= (run.config.stream?.warmUpMs ?? Infinity))
    reporter.waits.messages.add(waitMs, count);
}

/** Records that a message is sent, due or received at the given time since time zero. */
export function recordGossip(
  { run, runner, reporter }: GroupContext,
  { name }: { readonly name?: string | undefined },
  atMs: number,
): void {
  if (countsDeliveries(run.config) && !runner?.isUpkeep(name))
    reporter.gossipUntilMs = Math.max(reporter.gossipUntilMs, atMs);
}

/** Records that gossip was still under way when the process stopped. */
export function recordGossipUnderWay({ reporter }: GroupContext): void {
  reporter.gossipUntilMs = Number.MAX_VALUE;
  // A process reports its work only if it has a sample.
  reporter.timeline.at(monotonicNowMs());
}
