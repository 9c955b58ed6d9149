/**
 * Connects nodes to the network, starts and initializes them, and applies faults such as kills,
 * pauses and partitions.
 *
 * @module
 */
import { stringifyJson } from "../../../lib/json.ts";
import type { Body } from "../../node/message.ts";
import { type Cancel, type Clock, NS_PER_MS } from "../../clock/clock.ts";
import type { Envelope } from "../network/envelope.ts";
import { type FaultEvent, type FaultId, HEALED, nodeStep } from "../network/fault_schedule.ts";
import type {
  BadOutput,
  Crash,
  NodeHost,
  HostEvents,
  HostFactory,
  LogSummary,
} from "./node_host.ts";
import {
  UnmatchedResponses,
  formatUnmatched,
  MISSING_NEWLINE,
  type TimedOutRequest,
} from "../clients/unmatched_responses.ts";
import type { Network } from "../network/network.ts";
import type { TestPlan } from "../plan.ts";
import type { LateResponse } from "../record/record.ts";

/** How long a node has to respond to `init`. Maelstrom uses the same value. */
const INIT_TIMEOUT_MS = 10_000;

/**
 * Maximum number of messages to buffer for a node that is still starting. Further messages are
 * dropped.
 */
export const EARLY_MESSAGES_MAX = 10_000;

export interface NodeSupervisorOptions {
  readonly plan: TestPlan;
  readonly clock: Clock;
  readonly network: Network;
  readonly host: HostFactory;
  readonly clientName: () => string;
  readonly wasClient: (name: string) => boolean;
  readonly crashed: (crash: Crash) => void;
  readonly badOutput: (bad: BadOutput) => void;
  readonly overflowed: HostEvents["overflowed"];
  readonly garbled: HostEvents["garbled"];
  readonly onLateResponse: (late: LateResponse) => void;
}

export class NodeSupervisor {
  readonly #options: NodeSupervisorOptions;
  readonly #host: NodeHost;
  /** Responses that matched no request. */
  readonly unmatched = new UnmatchedResponses((node) => this.#host.partialLine?.(node));
  /** Nodes that have been killed and not yet restarted. */
  readonly #killed = new Set<string>();
  readonly #paused = new Set<string>();
  readonly #crashed = new Set<string>();
  /** Nodes that responded after the client had timed out and closed. */
  readonly #lateResponders = new Set<string>();
  /** Callbacks that abort pending `init` requests, by node. */
  readonly #pendingInits = new Map<string, (problem: string) => void>();
  /**
   * Per-node buffer of incoming messages, held until the starting node first writes output. Many
   * programs handle messages concurrently and could otherwise respond to a peer before learning
   * their own ID from `init`.
   */
  readonly #startupBuffers = new Map<string, Envelope[]>();
  #isPartitioned = false;
  /** Whether any node has been paused or killed. */
  #hasStalled = false;
  /** Number of times that each node has been paused. */
  readonly #pauseCounts = new Map<string, number>();
  /** Time at which each node last resumed from a pause. */
  readonly #resumedNs = new Map<string, number>();
  #isStopped = false;

  constructor(options: NodeSupervisorOptions) {
    this.#options = options;
    const { network, plan } = options;
    this.#host = options.host({
      send: (message, line, writer = message.src) => {
        const { src, dest } = message;
        this.#flushStartupBuffer(writer);
        if (this.#lateResponders.has(writer) && plan.delivery === "maelstrom") return undefined;
        if (src !== writer && !network.has(src) && !options.wasClient(src))
          return `src must be ${writer} or the sender of a forwarded message, got ${stringifyJson(src)}`;
        // A client that has closed is still a known destination: a response to it is late rather
        // than misaddressed.
        const isUnknownDest = !network.has(dest) && !options.wasClient(dest);
        if (src !== writer || dest === writer || isUnknownDest)
          this.unmatched.record(writer, message, options.clock.nowNs(), true);
        // This response names a client as its sender, so the node must have forgotten to swap src
        // and dest. Delivering it would usually crash the node with a less helpful error.
        if (dest === writer && options.wasClient(src) && message.body.in_reply_to !== undefined)
          return `src must be ${dest} and dest must be ${src} (the reverse of the request), got src "${src}" and dest "${dest}"`;
        if (isUnknownDest)
          return `dest must be a known node, client or service, got ${stringifyJson(dest)}`;
        if (!network.send(message, line, writer)) this.#reportLateResponse(writer, dest);
        return undefined;
      },
      crashed: (crash) => {
        this.#crashed.add(crash.node);
        network.setDown(crash.node, true);
        this.#pendingInits.get(crash.node)?.(
          `${crash.node} exited before responding to init: ${crash.how}`,
        );
        options.crashed(crash);
      },
      badOutput: options.badOutput,
      overflowed: options.overflowed,
      garbled: options.garbled,
      clockMs: (node) => this.#clockMs(node),
    });
    for (const node of plan.nodes) {
      network.attach(node, {
        kind: "node",
        deliver: (envelope) => this.#receive(node, envelope),
      });
    }
  }

  /** Number of nodes that have not crashed. */
  get running(): number {
    return this.#options.plan.nodes.length - this.#crashed.size;
  }

  /** Returns for how long a node has been behind with its messages without a break. */
  behindMs(node: string): number {
    return this.#host.behindMs?.(node) ?? 0;
  }

  logSummaries(): LogSummary[] {
    return this.#host.logSummaries?.() ?? [];
  }

  isKilled(node: string): boolean {
    return this.#killed.has(node);
  }

  /** Returns whether a node is killed or paused, or has resumed after `sinceNs`. */
  wasDown(node: string, sinceNs: number): boolean {
    const resumedNs = this.#resumedNs.get(node) ?? -Infinity;
    return this.#killed.has(node) || this.#paused.has(node) || resumedNs > sinceNs;
  }

  /**
   * Starts and initializes all nodes concurrently. Resolves with the first error message, if any.
   */
  async start(): Promise<string | undefined> {
    const { nodes } = this.#options.plan;
    for (const node of nodes) this.#start(node);
    const problems = await Promise.all(nodes.map((node) => this.#init(node)));
    return problems.find((problem) => problem !== undefined);
  }

  /** Applies a fault event. Returns false if the supervisor has stopped. */
  inject({ f, cuts = [], nodes = [], forgets, isOneWay, rule }: FaultEvent): boolean {
    if (this.#isStopped) return false;
    const { faults } = this.#options.network;
    if (rule !== undefined && (f === "kill" || f === "pause")) faults.recordFiring(rule);
    switch (f) {
      case "cut":
      case "heal":
        // Skip partitions from the fault plan. The network's fault injector enforces them.
        if (rule !== undefined) break;
        this.#options.network.partition(cuts, isOneWay);
        this.#isPartitioned = f === "cut";
        break;
      case "kill":
        for (const node of nodes) this.#kill(node, rule ?? f, forgets);
        break;
      case "restart":
        for (const node of nodes) this.#restart(node);
        break;
      case "pause":
        for (const node of nodes) this.#pause(node, rule ?? f);
        break;
      case "resume":
        for (const node of nodes) this.#resume(node);
        break;
    }
    return true;
  }

  /** Returns the events that end all active faults. */
  recoveryEvents(atNs: number): FaultEvent[] {
    const events: FaultEvent[] = [];
    if (this.#isPartitioned) events.push({ ...HEALED, atNs });
    if (this.#killed.size > 0) events.push({ ...nodeStep("restart", [...this.#killed]), atNs });
    if (this.#paused.size > 0) events.push({ ...nodeStep("resume", [...this.#paused]), atNs });
    return events;
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#host.stop();
  }

  #receive(node: string, envelope: Envelope): void {
    const { network, clock, plan } = this.#options;
    const slowUs = network.faults.slowUs(plan.nodes.indexOf(node), network.faultsUs);
    if (slowUs === 0) this.#deliver(node, envelope);
    else clock.at(clock.nowNs() + slowUs * 1000, () => this.#deliver(node, envelope));
  }

  #clockMs(node: string): number {
    const { network, clock, plan } = this.#options;
    const { faults, faultsUs } = network;
    const aheadMs = faults.clockMs(plan.nodes.indexOf(node), faultsUs) - faultsUs / 1000;
    return clock.nowNs() / NS_PER_MS + aheadMs;
  }

  #deliver(node: string, envelope: Envelope): void {
    const early = this.#startupBuffers.get(node);
    if (early === undefined || envelope.body.type === "init") this.#host.deliver(node, envelope);
    else if (early.length < EARLY_MESSAGES_MAX) early.push(envelope);
  }

  /**
   * Delivers the messages that were buffered while a node was starting. Called on the node's first
   * output, which shows that it has received `init`. Waiting for `init_ok` could deadlock, because
   * the node may need responses from its peers first.
   */
  #flushStartupBuffer(node: string): void {
    const early = this.#startupBuffers.get(node);
    if (early === undefined) return;
    this.#startupBuffers.delete(node);
    for (const envelope of early) this.#host.deliver(node, envelope);
  }

  /**
   * Reports a response sent to a closed client. Does nothing once any node has been paused or
   * killed: the delay may not be the program's fault, and Maelstrom does neither.
   */
  #reportLateResponse(node: string, client: string): void {
    const { clock, onLateResponse } = this.#options;
    if (this.#isStopped || this.#lateResponders.has(node) || this.#hasStalled) return;
    this.#lateResponders.add(node);
    onLateResponse({ node, client, atNs: clock.nowNs() });
  }

  #start(node: string): void {
    this.#lateResponders.delete(node);
    this.#startupBuffers.set(node, []);
    this.#host.start(node);
  }

  #kill(node: string, fault: FaultId, forgets = false): void {
    if (this.#killed.has(node) || this.#crashed.has(node)) return;
    this.#hasStalled = true;
    this.#options.network.outages.set(node, fault);
    this.#killed.add(node);
    this.#paused.delete(node);
    this.#options.network.setDown(node, true);
    // Abort the `init` request if the killed node had not yet responded to it.
    this.#pendingInits.get(node)?.(`${node} was killed before responding to init`);
    void this.#host.kill(node);
    if (forgets) this.#host.wipeDisk(node);
  }

  #restart(node: string): void {
    if (!this.#killed.delete(node)) return;
    this.#options.network.outages.delete(node);
    this.#start(node);
    this.#options.network.setDown(node, false);
    void this.#reinitialize(node);
  }

  async #reinitialize(node: string): Promise<void> {
    const how = await this.#init(node);
    const shouldBeRunning = !this.#isStopped && !this.#killed.has(node) && !this.#crashed.has(node);
    if (how !== undefined && shouldBeRunning)
      this.#options.crashed({ node, atNs: this.#options.clock.nowNs(), how, lastLines: [] });
  }

  #pause(node: string, fault: FaultId): void {
    if (this.#killed.has(node) || this.#crashed.has(node)) return;
    this.#hasStalled = true;
    this.#options.network.outages.set(node, fault);
    this.#pauseCounts.set(node, (this.#pauseCounts.get(node) ?? 0) + 1);
    this.#paused.add(node);
    this.#host.pause(node);
  }

  #resume(node: string): void {
    if (!this.#paused.delete(node)) return;
    this.#options.network.outages.delete(node);
    this.#resumedNs.set(node, this.#options.clock.nowNs());
    this.#host.resume(node);
  }

  /** Sends `init` to a node. Resolves with an error message on failure. */
  #init(node: string): Promise<string | undefined> {
    const { network, clock, plan } = this.#options;
    const name = this.#options.clientName();
    const request = { client: name, node, messageId: 1, sentNs: clock.nowNs() };
    return new Promise((resolve) => {
      const end = (problem?: string): void => {
        cancel();
        network.detach(name);
        this.#pendingInits.delete(node);
        resolve(problem);
      };
      this.#pendingInits.set(node, end);
      const startTimeout = (): Cancel => {
        const wasPaused = this.#paused.has(node);
        const pauseCount = this.#pauseCounts.get(node);
        return clock.at(clock.nowNs() + INIT_TIMEOUT_MS * NS_PER_MS, () => {
          // A restarted node may be paused before it can respond. It then gets the full time again.
          if (wasPaused || pauseCount !== this.#pauseCounts.get(node)) cancel = startTimeout();
          else
            end(
              `${node} must respond to init within ${INIT_TIMEOUT_MS / 1000} s: ${this.#explainTimeout(request)}`,
            );
        });
      };
      let cancel = startTimeout();
      network.attach(name, {
        kind: "client",
        deliver: (envelope) => {
          const { src, writer = src, body } = envelope;
          if (body.in_reply_to !== request.messageId)
            this.unmatched.record(writer, envelope, clock.nowNs(), false);
          else end(body.type === "init_ok" ? undefined : badInitResponse(node, body));
        },
      });
      const body = { type: "init", msg_id: request.messageId, node_id: node, node_ids: plan.nodes };
      network.send({ src: name, dest: node, body });
    });
  }

  #explainTimeout(request: TimedOutRequest): string {
    const unmatched = this.unmatched.find(request);
    if (unmatched !== undefined) return formatUnmatched(unmatched);
    const response = this.#host.partialLine?.(request.node)?.text;
    if (response !== undefined) return formatUnmatched({ response, reason: MISSING_NEWLINE });
    return "no response received (is stdout flushed after each line?)";
  }
}

function badInitResponse(node: string, body: Body): string {
  return `${node} must respond to init with init_ok, got ${stringifyJson(body)}`;
}
