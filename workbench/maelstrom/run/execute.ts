/**
 * Executes a test in real or virtual time. Starts the nodes, runs the clients while injecting
 * faults, ends the faults, waits for recovery and performs the final reads. Faults end exactly at
 * the time limit, whereas Maelstrom first waits for the last operation to complete.
 *
 * @module
 */
import { formatThousands, pluralize } from "../../../lib/format.ts";
import type { HistoryEvent, Json } from "../../checkers/history.ts";
import { type Clock, NS_PER_MS, NS_PER_S, sleep } from "../../clock/clock.ts";
import type { Envelope, NetworkJournal } from "../network/envelope.ts";
import { nemesisSchedule, type FaultEvent } from "../network/fault_schedule.ts";
import { clipJson } from "../format.ts";
import { plannedEvents } from "../network/planned_events.ts";
import type { BadOutput, Crash, HostFactory } from "../nodes/node_host.ts";
import { isClient } from "../record/net_tally.ts";
import { faultSpans } from "../record/fault_spans.ts";
import { combineJournals } from "../record/journals.ts";
import { NodeSupervisor } from "../nodes/node_supervisor.ts";
import { Network } from "../network/network.ts";
import {
  type ScriptedInvocation,
  RateLimited,
  type Phase,
  Unthrottled,
  Scripted,
} from "../clients/phases.ts";
import type { TestPlan } from "../plan.ts";
import type { BadResponse, RunRecord, LateResponse } from "../record/record.ts";
import { attachServices } from "../services/services.ts";
import { StaleReadLog } from "../services/stale_reads.ts";
import { CLIENT_TIMEOUT_MS, Clients, TIMED_OUT } from "../clients/clients.ts";
import type { Workload } from "../workload.ts";

/** Delay between the end of all faults and the final reads. Maelstrom uses the same value. */
export const RECOVERY_MS = 10_000;

/** Time limit for the final reads. */
const FINAL_READS_TIMEOUT_MS = 10_000;

/** Maximum number of characters quoted from a message. */
const QUOTED_MAX = 120;

/** Maximum number of node errors to record for each error type. */
const REPORTS_MAX = 1000;

/**
 * The run is aborted if traffic reaches this many messages per second. This is about 2,000 times
 * the rate that the Gossip Glomers challenges allow.
 */
const FLOOD_MESSAGES = 1_000_000;

/**
 * Processes never reach that rate. Their run is aborted if a request times out at a node that has
 * been behind with its messages for this long. A node that still serves its clients is only chatty.
 */
const FLOOD_BACKLOG_MS = 3000;

/**
 * A backlog that starts this soon after a fault is not a flood. Correct nodes then retransmit and
 * catch up, and the requests that the fault held up time out.
 */
const CATCH_UP_MS = 2 * CLIENT_TIMEOUT_MS;

/**
 * Operations and faults recorded from an earlier run. They are replayed in place of generated ones.
 */
export interface Script {
  readonly operations: readonly ScriptedInvocation[];
  readonly faultEvents: readonly FaultEvent[];
}

export interface ExecuteOptions {
  readonly plan: TestPlan;
  readonly clock: Clock;
  readonly host: HostFactory;
  readonly workload: Workload;
  readonly journal: NetworkJournal;
  readonly script?: Script;
  /** Aborts the run. */
  readonly signal?: AbortSignal;
  readonly watch?: ProgressListener;
}

/** Progress callbacks. */
export interface ProgressListener {
  phase?(what: string): void;
  event?(event: HistoryEvent): void;
  fault?(event: FaultEvent): void;
}

/** A run's record and the script that replays it. */
export interface Execution {
  readonly record: RunRecord;
  readonly script: Script;
}

/** Executes a test. Resolves after all clients and nodes have stopped. */
export async function executeTest(options: ExecuteOptions): Promise<Execution> {
  const run = new TestRun(options);
  try {
    await run.perform();
  } finally {
    await run.end();
  }
  return run.result();
}

interface MessageTally {
  count: number;
  last?: Envelope;
}

class TestRun {
  readonly #options: ExecuteOptions;
  readonly #network: Network;
  readonly #nodes: NodeSupervisor;
  readonly #history: HistoryEvent[] = [];
  readonly #nodeOf = new Map<number, string>();
  readonly #faultEvents: FaultEvent[] = [];
  readonly #invocations: ScriptedInvocation[] = [];
  readonly #staleReads = new StaleReadLog();
  readonly #crashes: Crash[] = [];
  readonly #badOutput: BadOutput[] = [];
  readonly #badResponses: { bad: BadResponse; isConfirmed: () => boolean }[] = [];
  readonly #lateResponses: LateResponse[] = [];
  /** Names of all current and former clients. */
  readonly #clientNames = new Set<string>();
  #clients: Clients | undefined;
  #phase: Phase | undefined;
  #backlog: RunRecord["backlog"];
  readonly #overflowCounts = new Map<string, number>();
  /** The messages that nodes and services sent to each other, and those that they sent to clients. */
  readonly #toServers: MessageTally = { count: 0 };
  readonly #toClients: MessageTally = { count: 0 };
  /** The time at which the last partition, kill or pause ended. Computed on demand. */
  #faultsEndedNs: number | undefined;
  #abortReason: string | undefined;
  #abort: (reason: string) => void = () => {};

  constructor(options: ExecuteOptions) {
    this.#options = options;
    const { plan, clock, journal } = options;
    this.#network = new Network({
      clock,
      plan,
      journal: combineJournals([journal, this.#floodDetector()]),
    });
    attachServices({
      network: this.#network,
      seed: plan.seed,
      onSeqKvAccess: (node, key, stale) => this.#staleReads.record(node, key, stale, clock.nowNs()),
    });
    this.#nodes = new NodeSupervisor({
      plan,
      clock,
      network: this.#network,
      host: options.host,
      clientName: () => this.#clientName(),
      wasClient: (name) => this.#clientNames.has(name),
      crashed: (crash) => {
        pushBounded(this.#crashes, crash);
        if (this.#nodes.running === 0) this.#abort("all nodes have exited");
      },
      badOutput: (bad) => pushBounded(this.#badOutput, bad),
      overflowed: (node, queuedMs) => this.#onOverflow(node, queuedMs),
      garbled: (node) => this.#abort(`${node} floods stdout with output that is not messages`),
      onLateResponse: (late) => pushBounded(this.#lateResponses, late),
    });
  }

  async perform(): Promise<void> {
    const { signal } = this.#options;
    const aborted = new Promise<string>((resolve) => {
      this.#abort = resolve;
    });
    const interrupt = (): void => this.#abort("interrupted");
    if (signal?.aborted === true) interrupt();
    signal?.addEventListener("abort", interrupt, { once: true });
    this.#abortReason = await Promise.race([this.#phases(), aborted]);
    signal?.removeEventListener("abort", interrupt);
  }

  async end(): Promise<void> {
    this.#phase?.end();
    this.#clients?.close();
    await this.#nodes.stop();
  }

  result(): Execution {
    const { plan } = this.#options;
    const record: RunRecord = {
      plan,
      history: this.#history,
      nodeOf: this.#nodeOf,
      faultEvents: this.#faultEvents,
      firedCounts: this.#network.faults.injector.fired,
      affectedCounts: this.#network.affectedCounts,
      nodeMessageCount: this.#network.nodeMessageCount,
      idlePartitions: this.#faultEvents.filter(
        ({ cuts }) => cuts !== undefined && !this.#network.effectiveCuts.has(cuts),
      ),
      hasPeerTraffic: this.#network.hasPeerTraffic,
      isReplay: this.#options.script !== undefined,
      staleReads: this.#staleReads.reads,
      crashes: this.#crashes,
      badOutput: this.#badOutput,
      overflowCounts: this.#overflowCounts,
      ...(this.#backlog && { backlog: this.#backlog }),
      logs: this.#nodes.logSummaries(),
      badResponses: this.#badResponses.filter((each) => each.isConfirmed()).map(({ bad }) => bad),
      lateResponses: this.#lateResponses,
      endedNs: this.#options.clock.nowNs(),
      ...(this.#abortReason === undefined ? {} : { abortReason: this.#abortReason }),
    };
    // Omit faults that came from the fault plan, since a replay injects them again.
    const faultEvents = this.#faultEvents.filter(({ rule }) => rule === undefined);
    return { record, script: { operations: this.#invocations, faultEvents } };
  }

  /** Runs all phases. Resolves with an error message if setup fails. */
  async #phases(): Promise<string | undefined> {
    const { plan, workload, watch } = this.#options;
    watch?.phase?.("starting");
    const problem = (await this.#nodes.start()) ?? (await this.#openClients());
    if (problem !== undefined) return problem;
    watch?.phase?.("running");
    await this.#main();
    if (workload.finalSource === undefined || plan.timeLimitMs === 0) return undefined;
    watch?.phase?.("recovering");
    await sleep(this.#options.clock, RECOVERY_MS * NS_PER_MS);
    watch?.phase?.("final reads");
    await this.#final();
    return undefined;
  }

  #openClients(): Promise<string | undefined> {
    const { plan, clock, workload, watch } = this.#options;
    this.#clients = new Clients({
      clock,
      network: this.#network,
      workload,
      unmatched: this.#nodes.unmatched,
      nodes: plan.nodes,
      concurrency: plan.concurrency,
      wasDown: (node, sinceNs) => this.#nodes.wasDown(node, sinceNs),
      clientName: () => this.#clientName(),
      write: (event) => {
        this.#history.push(event);
        this.#phase?.onEvent(event);
        watch?.event?.(event);
        if (event.error === TIMED_OUT) this.#checkBacklog(this.#nodeOf.get(Number(event.process))!);
      },
      onOpen: (id, node) => this.#nodeOf.set(id, node),
      onBadResponse: (bad, isConfirmed = () => true) =>
        pushBounded(this.#badResponses, { bad, isConfirmed }),
      onIdle: (thread) => this.#phase?.onIdle(thread),
    });
    const setupRequest = workload.setupRequest?.();
    if (setupRequest === undefined) return Promise.resolve(undefined);
    const { responseType, ...content } = setupRequest;
    return this.#clients.setUp(content, responseType);
  }

  async #main(): Promise<void> {
    const { plan, clock, script, workload } = this.#options;
    const startNs = clock.nowNs();
    this.#network.beginFaults();
    const scheduled = [
      ...plannedEvents(plan, this.#network.faults),
      ...(script === undefined ? nemesisSchedule(plan, workload.finalSource !== undefined) : []),
    ];
    // Generated fault times are relative to the start of the main phase, whereas replayed times are
    // already absolute.
    const faultEvents = scheduled.map((event) => ({ ...event, atNs: event.atNs + startNs }));
    const cancels = [...faultEvents, ...(script?.faultEvents ?? [])].map((event) =>
      clock.at(event.atNs, () => this.#inject(event)),
    );
    // End the faults at the time limit so that pending operations can still complete.
    const finish = (): void => {
      for (const cancel of cancels) cancel();
      this.#phase?.end();
      for (const event of this.#nodes.recoveryEvents(clock.nowNs())) this.#inject(event);
    };
    const limitNs = plan.timeLimitMs * NS_PER_MS;
    if (script === undefined && plan.rate === 0) {
      await sleep(clock, limitNs);
    } else {
      this.#phase = this.#mainPhase();
      cancels.push(clock.at(startNs + limitNs, finish));
      await this.#phase.finished;
    }
    finish();
    this.#phase = undefined;
  }

  #mainPhase(): Phase {
    const { plan, clock, workload, script } = this.#options;
    const onInvoke = (operation: ScriptedInvocation): void =>
      void this.#invocations.push(operation);
    const common = { clock, clients: this.#clients!, onInvoke };
    if (script !== undefined) return new Scripted({ ...common, script: script.operations });
    const { rate, seed } = plan;
    return new RateLimited({ ...common, source: workload.source(), rate, seed });
  }

  async #final(): Promise<void> {
    const { plan, clock, workload } = this.#options;
    this.#phase = new Unthrottled({
      clock,
      clients: this.#clients!,
      source: workload.finalSource!(),
      onInvoke: () => {},
      seed: plan.seed,
    });
    const phase = this.#phase;
    const cancel = clock.at(clock.nowNs() + FINAL_READS_TIMEOUT_MS * NS_PER_MS, () => phase.end());
    await phase.finished;
    cancel();
    this.#phase = undefined;
  }

  /** Creates a network observer that aborts the run before a message flood exhausts memory. */
  #floodDetector(): NetworkJournal {
    let second = 0;
    let messages = 0;
    return {
      sent: (envelope, atNs) => {
        if (!isClient(envelope.writer ?? envelope.src)) {
          const tally = isClient(envelope.dest) ? this.#toClients : this.#toServers;
          tally.last = envelope;
          tally.count += 1;
        }
        const now = Math.floor(atNs / NS_PER_S);
        if (now !== second) messages = 0;
        second = now;
        messages += 1;
        if (messages === FLOOD_MESSAGES)
          this.#abortFlood(`${formatThousands(FLOOD_MESSAGES)} messages in one second`);
      },
      received: () => {},
      lost: () => {},
      duplicated: () => {},
    };
  }

  /** Returns whether a fault may have caused a backlog that has lasted for `durationMs`. */
  #followsFault(durationMs: number): boolean {
    this.#faultsEndedNs ??= faultSpans(this.#faultEvents, Infinity).reduce(
      (endedNs, { toNs }) => Math.max(endedNs, toNs),
      -Infinity,
    );
    const startNs = this.#options.clock.nowNs() - durationMs * NS_PER_MS;
    return startNs - CATCH_UP_MS * NS_PER_MS <= this.#faultsEndedNs;
  }

  #onOverflow(node: string, queuedMs: number): void {
    this.#overflowCounts.set(node, (this.#overflowCounts.get(node) ?? 0) + 1);
    if (this.#followsFault(queuedMs)) return;
    const symptom =
      this.#nodes.behindMs(node) > 0
        ? `${node} receives messages faster than it reads them`
        : `${node} is not reading stdin, or too slowly for its messages`;
    this.#abortFlood(symptom);
  }

  #checkBacklog(node: string): void {
    const behindMs = this.#nodes.behindMs(node);
    if (behindMs < FLOOD_BACKLOG_MS) return;
    const seconds = Math.floor(behindMs / 1000);
    const symptom = `a request to ${node} timed out behind a backlog that has lasted ${seconds} s`;
    // A rule that drops or delays messages explains a timeout just as well.
    const hasFired = this.#network.faults.injector.fired.some((count) => count > 0);
    if (!hasFired && !this.#followsFault(behindMs)) return this.#abortFlood(symptom);
    const isFinal = this.#phase instanceof Unthrottled;
    this.#backlog = { what: `possible ${this.#describeFlood(symptom)}`, isFinal };
  }

  #abortFlood(symptom: string): void {
    this.#abort(this.#describeFlood(symptom));
  }

  #describeFlood(symptom: string): string {
    const { count, last } =
      this.#toClients.count > this.#toServers.count ? this.#toClients : this.#toServers;
    const receivers = last !== undefined && isClient(last.dest) ? " to clients" : "";
    const parts = [
      `message flood: ${symptom}`,
      `the nodes sent ${pluralize(count, "message")}${receivers} for ${pluralize(this.#invocations.length, "operation")}`,
    ];
    if (last !== undefined) {
      const { src, dest, body } = last;
      parts.push(`most recently from ${src} to ${dest}: ${clipJson(body as Json, QUOTED_MAX)}`);
    }
    return parts.join("; ");
  }

  #inject(event: FaultEvent): void {
    // Ignore faults that fire after the nodes have been stopped.
    const restarted =
      event.f === "restart" ? event.nodes?.filter((node) => this.#nodes.isKilled(node)) : [];
    if (!this.#nodes.inject(event)) return;
    this.#faultEvents.push(event);
    this.#faultsEndedNs = undefined;
    this.#options.watch?.fault?.(event);
    for (const node of restarted ?? []) this.#clients?.resetConnections(node);
  }

  #clientName(): string {
    const name = `c${this.#clientNames.size}`;
    this.#clientNames.add(name);
    return name;
  }
}

function pushBounded<T>(reports: T[], report: T): void {
  if (reports.length < REPORTS_MAX) reports.push(report);
}
