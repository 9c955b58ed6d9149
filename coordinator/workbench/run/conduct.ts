/**
 * A test from beginning to end, in real or virtual time: start the nodes, name them, let clients work
 * while the nemesis injects faults, heal everything, wait, read for the last time, and end. Unlike in Maelstrom
 * the end of the time limit heals, and not that of the last operation.
 *
 * @module
 */
import { stringifyJson } from "../../../robots/engine/json.ts";
import type { HistoryEvent } from "../checkers/history.ts";
import { type Clock, NS_PER_MS, NS_PER_S, sleep } from "../clock/clock.ts";
import type { NetworkJournal } from "../network/envelope.ts";
import { nemesisSchedule, type FaultEvent } from "../network/fault_schedule.ts";
import { plannedEvents } from "../network/planned_events.ts";
import type { BadOutput, Crash, HostMaker } from "../nodes/node_host.ts";
import { joined } from "../record/journals.ts";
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
import type { BadAnswer, RunRecord, TooLate } from "../record/record.ts";
import { attachServices } from "../services/services.ts";
import { Clients } from "../clients/clients.ts";
import type { Workload } from "../workload.ts";

/** Between the end of the faults and the final reads, as in Maelstrom. */
export const RECOVERY_MS = 10_000;

/** For the final reads. */
export const FINAL_MS_MAX = 10_000;

/** Of a message. */
const QUOTED_MAX = 120;

/** Reports of each kind that are kept: the first ones tell most. */
const REPORTS_MAX = 1000;

/** Messages of nodes within a second. Two thousand times what a challenge allows. */
const FLOOD_MESSAGES = 1_000_000;

/** What a run is made of, when it is not drawn from the plan: a part of an earlier one. */
export interface Script {
  readonly operations: readonly ScriptedInvocation[];
  readonly faultEvents: readonly FaultEvent[];
}

export interface ConductOptions {
  readonly plan: TestPlan;
  readonly clock: Clock;
  readonly host: HostMaker;
  readonly workload: Workload;
  readonly journal: NetworkJournal;
  readonly script?: Script;
  /** Ends the run early. */
  readonly signal?: AbortSignal;
  readonly watch?: Watcher;
}

/** Hears how it goes. */
export interface Watcher {
  phase?(what: string): void;
  event?(event: HistoryEvent): void;
  fault?(event: FaultEvent): void;
}

/** A run and how it could be run again piece by piece. */
export interface Conducted {
  readonly record: RunRecord;
  readonly script: Script;
}

/** Conducts a test. It resolves when everything that it started has ended. */
export async function conduct(options: ConductOptions): Promise<Conducted> {
  const run = new TestRun(options);
  try {
    await run.perform();
  } finally {
    await run.end();
  }
  return run.conducted();
}

class TestRun {
  readonly #options: ConductOptions;
  readonly #network: Network;
  readonly #nodes: NodeSupervisor;
  readonly #history: HistoryEvent[] = [];
  readonly #nodeOf = new Map<number, string>();
  readonly #faultEvents: FaultEvent[] = [];
  readonly #begun: ScriptedInvocation[] = [];
  readonly #crashes: Crash[] = [];
  readonly #badOutput: BadOutput[] = [];
  readonly #badAnswers: BadAnswer[] = [];
  readonly #tooLate: TooLate[] = [];
  /** Names of clients that there are or were. */
  readonly #clientNames = new Set<string>();
  #clients: Clients | undefined;
  #phase: Phase | undefined;
  #broken: string | undefined;
  #break: (why: string) => void = () => {};

  constructor(options: ConductOptions) {
    this.#options = options;
    const { plan, clock, journal } = options;
    this.#network = new Network({ clock, plan, journal: joined([journal, this.#flood()]) });
    attachServices({ network: this.#network, seed: plan.seed });
    this.#nodes = new NodeSupervisor({
      plan,
      clock,
      network: this.#network,
      host: options.host,
      clientName: () => this.#clientName(),
      wasClient: (name) => this.#clientNames.has(name),
      crashed: (crash) => {
        keep(this.#crashes, crash);
        if (this.#nodes.running === 0) this.#break("all nodes have ended");
      },
      badOutput: (bad) => keep(this.#badOutput, bad),
      tooLate: (late) => keep(this.#tooLate, late),
    });
  }

  async perform(): Promise<void> {
    const { signal } = this.#options;
    const broken = new Promise<string>((resolve) => {
      this.#break = resolve;
    });
    const interrupt = (): void => this.#break("interrupted");
    if (signal?.aborted === true) interrupt();
    signal?.addEventListener("abort", interrupt, { once: true });
    this.#broken = await Promise.race([this.#phases(), broken]);
    signal?.removeEventListener("abort", interrupt);
  }

  async end(): Promise<void> {
    this.#phase?.end();
    this.#clients?.close();
    await this.#nodes.stop();
  }

  conducted(): Conducted {
    const { plan } = this.#options;
    const { injector } = this.#network.faults;
    const record: RunRecord = {
      plan,
      history: this.#history,
      nodeOf: this.#nodeOf,
      faultEvents: this.#faultEvents,
      idleRules: plan.faults.rules.filter((_, rule) => injector.fired[rule] === 0),
      crashes: this.#crashes,
      badOutput: this.#badOutput,
      badAnswers: this.#badAnswers,
      tooLate: this.#tooLate,
      endedNs: this.#options.clock.nowNs(),
      ...(this.#broken === undefined ? {} : { broken: this.#broken }),
    };
    // Those of the plan's rules come again with the plan.
    const faultEvents = this.#faultEvents.filter(({ rule }) => rule === undefined);
    return { record, script: { operations: this.#begun, faultEvents } };
  }

  /** Resolves with why it ended before its time. */
  async #phases(): Promise<string | undefined> {
    const { plan, workload, watch } = this.#options;
    watch?.phase?.("starting");
    const problem = (await this.#nodes.begin()) ?? (await this.#openClients());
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
      missed: this.#nodes.missed,
      nodes: plan.nodes,
      concurrency: plan.concurrency,
      clientName: () => this.#clientName(),
      write: (event) => {
        this.#history.push(event);
        this.#phase?.heard(event);
        watch?.event?.(event);
      },
      opened: (id, node) => this.#nodeOf.set(id, node),
      badAnswer: (bad) => keep(this.#badAnswers, bad),
      freed: (thread) => this.#phase?.freed(thread),
    });
    const greeting = workload.greeting?.();
    if (greeting === undefined) return Promise.resolve(undefined);
    const { answer, ...content } = greeting;
    return this.#clients.greet(content, answer);
  }

  async #main(): Promise<void> {
    const { plan, clock, script } = this.#options;
    const startNs = clock.nowNs();
    this.#network.beginFaults();
    const scheduled = [
      ...plannedEvents(plan, this.#network.faults),
      ...(script === undefined ? nemesisSchedule(plan) : []),
    ];
    // A script's times are those of its run, a schedule's begin with the main phase.
    const faultEvents = scheduled.map((event) => ({ ...event, atNs: event.atNs + startNs }));
    const cancels = [...faultEvents, ...(script?.faultEvents ?? [])].map((event) =>
      clock.at(event.atNs, () => this.#inject(event)),
    );
    // What is still asked at the end shall be answered, as far as it can be.
    const finish = (): void => {
      for (const cancel of cancels) cancel();
      this.#phase?.end();
      for (const cure of this.#nodes.cures(clock.nowNs())) this.#inject(cure);
    };
    const limitNs = plan.timeLimitMs * NS_PER_MS;
    if (script === undefined && plan.rate === 0) {
      await sleep(clock, limitNs);
    } else {
      this.#phase = this.#mainPhase();
      cancels.push(clock.at(startNs + limitNs, finish));
      await this.#phase.over;
    }
    finish();
    this.#phase = undefined;
  }

  #mainPhase(): Phase {
    const { plan, clock, workload, script } = this.#options;
    const begun = (operation: ScriptedInvocation): void => void this.#begun.push(operation);
    const common = { clock, clients: this.#clients!, begun };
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
      begun: () => {},
      seed: plan.seed,
    });
    const phase = this.#phase;
    const cancel = clock.at(clock.nowNs() + FINAL_MS_MAX * NS_PER_MS, () => phase.end());
    await phase.over;
    cancel();
    this.#phase = undefined;
  }

  /** Ends a run whose nodes send ever more: it would end in no memory instead of a verdict. */
  #flood(): NetworkJournal {
    let second = 0;
    let messages = 0;
    return {
      sent: ({ src, dest, body }, atNs) => {
        const now = Math.floor(atNs / NS_PER_S);
        if (now !== second) messages = 0;
        second = now;
        messages += 1;
        if (messages === FLOOD_MESSAGES) {
          const last = `the last from ${src} to ${dest}: ${stringifyJson(body).slice(0, QUOTED_MAX)}`;
          this.#break(`a flood of ${FLOOD_MESSAGES} messages within a second, ${last}`);
        }
      },
      received: () => {},
      lost: () => {},
      duplicated: () => {},
    };
  }

  #inject(event: FaultEvent): void {
    // After the run's end, or once the final reads have begun, there are no more faults.
    if (!this.#nodes.inject(event)) return;
    this.#faultEvents.push(event);
    this.#options.watch?.fault?.(event);
  }

  #clientName(): string {
    const name = `c${this.#clientNames.size}`;
    this.#clientNames.add(name);
    return name;
  }
}

function keep<T>(reports: T[], report: T): void {
  if (reports.length < REPORTS_MAX) reports.push(report);
}
