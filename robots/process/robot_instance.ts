/**
 * One generation of one robot: its replica of the secret, its gossip engine and its faults.
 *
 * @module
 */
import type { RobotId } from "../../lib/ids.ts";
import { seededRandom } from "../../lib/random.ts";
import type { InvariantViolation, ReplicaCodec } from "../engine/replica.ts";
import { Robot } from "../engine/robot.ts";
import type { Roster } from "../engine/roster.ts";
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import { retryFor } from "../../lib/platform/deadline.ts";
import { Driver } from "../engine/driver.ts";
import {
  SecretReplica,
  type SecretSummary,
  type SecretUpdate,
  type Word,
} from "../secret/secret_replica.ts";
import type { MessageSource, Transport } from "../../lib/transport/transport.ts";
import type { InstanceContext } from "./context.ts";
import type { GroupFaults, RobotFaults } from "./injected_faults.ts";
import { SlowInputs, withInputDelay } from "./input_delay.ts";
import { Quarantine } from "./quarantine.ts";

/** How long to keep trying to delete a poison message from the inbox. */
const DISCARD_TIMEOUT_MS = 10_000;

export interface RobotInstanceOptions {
  readonly context: InstanceContext;
  readonly transport: Transport;
  readonly codec: ReplicaCodec<SecretSummary, SecretUpdate>;
  /** Interns equal words within the process. A robot can read only the words it has received. */
  readonly wordPool: (Word | undefined)[];
  readonly faults: GroupFaults | undefined;
  /** Called once the robot may claim the winner key. */
  readonly onDone: (instance: RobotInstance) => void;
  /** Called after an invariant violation has been reported. The robot must be restarted. */
  readonly onPanic: (instance: RobotInstance, reason: string) => void;
  /** Called if the transport fails permanently. */
  readonly onFailure: (error: unknown) => void;
}

export class RobotInstance {
  readonly context: InstanceContext;
  readonly replica: SecretReplica;
  readonly #options: RobotInstanceOptions;
  readonly #robot: Robot<SecretSummary, SecretUpdate>;
  readonly #driver: Driver<SecretSummary, SecretUpdate>;
  readonly #quarantine: Quarantine;
  readonly #inputs: SlowInputs;
  #faults: RobotFaults | undefined;
  #started = false;
  #closed = false;
  #tickPending = false;
  #pausedUntilMs: number | undefined;

  constructor(options: RobotInstanceOptions) {
    const { robot: id, generation, run, reporter } = options.context;
    const { exchange, fanout, quietMs, inboxMax, secret, seed } = run.config;
    this.context = options.context;
    this.#options = options;
    this.#faults = options.faults?.forRobot(id, generation);
    this.#quarantine = new Quarantine(this.context);
    this.#inputs = new SlowInputs({
      slowMs: () => this.#remainingPauseMs() || (this.#faults?.slowMs() ?? 0),
      waitingMax: inboxMax,
      onOverflow: () => reporter.record("lost", { reason: "input queue is full" }),
    });
    const now = (): number => this.#faults?.now() ?? monotonicNowMs();
    const replica = new SecretReplica(id, secret.wordCount, options.wordPool);
    this.replica = replica;
    this.#robot = new Robot({ id, generation, replica, exchange, fanout, quietMs, nowMs: now() });
    this.#driver = new Driver({
      robot: this.#robot,
      codec: options.codec,
      transport: withInputDelay(options.transport, this.#inputs),
      now,
      random: seededRandom(`${seed}:${id}:${generation}`),
      // Ignore the robot's timestamp, because fault injection may have skewed its clock.
      events: { add: (kind, _atMs, occurrence) => reporter.record(kind, occurrence) },
      quarantine: (evidence, reason, source) => void this.#quarantine.add(evidence, reason, source),
      done: () => options.onDone(this),
      panic: (violation, evidence, source) => void this.#panic(violation, evidence, source),
      failed: options.onFailure,
    });
  }

  get id(): RobotId {
    return this.context.robot;
  }

  get faults(): RobotFaults | undefined {
    return this.#faults;
  }

  get hasStarted(): boolean {
    return this.#started;
  }

  /** Merges the robot's share of the secret. @throws Error if the share cannot be decoded. */
  addShare(share: Uint8Array): void {
    const words = this.#options.codec.decodeUpdate(share);
    if (words === undefined) {
      throw new Error(
        `cannot decode robot ${this.id}'s share of the secret: the data in Redis is invalid`,
      );
    }
    this.replica.merge(words, { from: this.id, generation: this.context.generation, seq: 0 });
  }

  setPeers(peers: Roster): void {
    this.#robot.setPeers(peers);
  }

  /** Switches to a new fault plan, which ends the delays of the previous one. */
  setFaults(faults: GroupFaults | undefined): void {
    this.#faults?.close();
    this.#faults = faults?.forRobot(this.id, this.context.generation);
    this.#inputs.flush();
  }

  /** Starts gossiping. Idempotent. */
  start(): void {
    if (this.#started || this.#closed) return;
    this.#started = true;
    const { known, total = 0 } = this.replica.progress();
    this.context.reporter.record("started", { alone: true, fields: { known, total } });
    this.#driver.start().catch(this.#options.onFailure);
  }

  /** Runs one gossip round. */
  tick(): void {
    if (!this.#started || this.#closed) return;
    if (this.#faults === undefined) this.#enqueueTick();
    else this.#faults.tick(() => this.#enqueueTick());
  }

  /** Queues all inputs for `forMs` or until {@linkcode resume} is called. */
  pause(forMs: number): void {
    this.#pausedUntilMs = monotonicNowMs() + forMs;
  }

  resume(): void {
    this.#pausedUntilMs = undefined;
    this.#inputs.flush();
  }

  /**
   * Panics because the assembled secret has the wrong digest. The only way to discard the forged
   * words is to restart from the robot's original share.
   */
  rejectSecret(reason: string): void {
    this.#quarantine.reportDigestMismatch(reason);
    this.#options.onPanic(this, reason);
  }

  close(): void {
    this.#closed = true;
    this.#faults?.close();
    this.#inputs.close();
    void this.#driver.stop();
  }

  #remainingPauseMs(): number {
    const untilMs = this.#pausedUntilMs;
    return untilMs === undefined ? 0 : Math.max(0, untilMs - monotonicNowMs());
  }

  /** Queues a tick unless the previous one is still waiting to be processed. */
  #enqueueTick(): void {
    if (this.#tickPending) return;
    this.#tickPending = true;
    const isAccepted = this.#inputs.enqueue(() => {
      this.#tickPending = false;
      this.#driver.tick();
    });
    if (!isAccepted) this.#tickPending = false;
  }

  async #panic(
    violation: InvariantViolation,
    evidence: Uint8Array,
    source: MessageSource,
  ): Promise<void> {
    const { transport, onPanic } = this.#options;
    this.#quarantine.reportViolation(violation);
    // Delete the message first, so that it cannot crash the robot again after the restart.
    await retryFor(DISCARD_TIMEOUT_MS, () => transport.discard(source)).catch(() => {});
    await this.#quarantine.add(evidence, violation.message, source);
    onPanic(this, violation.message);
  }
}
