/**
 * Runs a robot's I/O loop. The driver passes messages and ticks to the robot and performs the
 * effects that the robot returns. It owns the clock, randomness and transport, and contains no
 * protocol logic.
 *
 * @module
 */
import { emptyDraft, type GossipMessage } from "./message.ts";
import type { Random } from "../../lib/random.ts";
import { InvariantViolation, type ReplicaCodec } from "./replica.ts";
import type { Effects, Robot, RobotEvent } from "./robot.ts";
import type { LossReason, MessageSource, Transport } from "../../lib/transport/transport.ts";
import { messageId, type RobotId } from "../../lib/ids.ts";
import { decodeMessage, encodeMessage, kindOf } from "./envelope.ts";
import type { EventBuffer } from "../../lib/events.ts";

/** Options for {@linkcode Driver}. */
export interface DriverOptions<Summary, Update> {
  /** The gossip state machine to run. */
  readonly robot: Robot<Summary, Update>;
  /** Encodes and decodes the replica's summaries and updates. */
  readonly codec: ReplicaCodec<Summary, Update>;
  /** The transport, which the driver starts and closes. */
  readonly transport: Transport;
  /** Returns monotonic time in milliseconds. */
  readonly now: () => number;
  /** Source of uniform random numbers in [0, 1). */
  readonly random: Random;
  /** Buffer that collects events for observers. */
  readonly events: Pick<EventBuffer, "add">;
  /**
   * Called with the bytes of a malformed or rejected message, so they can be kept for inspection.
   */
  readonly quarantine: (evidence: Uint8Array, reason: string, source: MessageSource) => void;
  /** Called when the robot has finished gossiping and may try to become the winner. */
  readonly done: () => void;
  /** Called when a message violates an invariant. The driver has stopped permanently. */
  readonly panic: (
    violation: InvariantViolation,
    evidence: Uint8Array,
    source: MessageSource,
  ) => void;
  /** Called when the transport fails permanently. */
  readonly failed: (error: unknown) => void;
}

/** Connects a robot to a transport. The caller schedules {@linkcode Driver.tick}. */
export class Driver<Summary, Update> {
  readonly #options: DriverOptions<Summary, Update>;
  readonly #effects: Effects<Summary, Update>;
  #stopped = false;

  /** Creates a driver. Call {@linkcode start} to begin receiving. */
  constructor(options: DriverOptions<Summary, Update>) {
    this.#options = options;
    this.#effects = {
      draft: emptyDraft(),
      send: (to, message) => this.#send(to, message),
      event: (event) => this.#recordEvent(event),
      done: () => options.done(),
    };
  }

  /** Starts the transport and begins receiving. Rejects if the transport cannot start. */
  async start(): Promise<void> {
    await this.#options.transport.start({
      message: (bytes, source) => this.#receive(bytes, source),
      malformed: (evidence, reason, source) => this.#options.quarantine(evidence, reason, source),
      lost: (to, count, reason) => this.#recordLoss(to, count, reason),
    });
  }

  /** Runs one gossip round. Call once per gossip period. */
  tick(): void {
    if (this.#stopped) return;
    const { robot, now, random, events } = this.#options;
    const nowMs = now();
    events.add("ticked", nowMs);
    robot.tick(nowMs, random, this.#effects);
  }

  /**
   * Stops receiving and ticking and closes the transport. Messages already sent may still be
   * delivered.
   */
  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#options.transport.close();
  }

  #receive(bytes: Uint8Array, source: MessageSource): void {
    if (this.#stopped) return;
    const { robot, codec, now, events, quarantine } = this.#options;
    const decoded = decodeMessage(bytes, codec);
    if (!decoded.ok) {
      quarantine(bytes, decoded.problem, source);
      return;
    }
    const { message } = decoded;
    const nowMs = now();
    events.add("received", nowMs, {
      messageId: messageId(message),
      peer: message.from,
      payload: message.update !== undefined,
    });
    try {
      const rejection = robot.receive(message, nowMs, this.#effects);
      if (rejection !== undefined) quarantine(bytes, rejection, source);
    } catch (error) {
      if (!(error instanceof InvariantViolation)) throw error;
      this.#stopped = true;
      this.#options.panic(error, bytes, source);
    }
  }

  #send(to: RobotId, message: GossipMessage<Summary, Update>): void {
    const { codec, transport, events, now, failed } = this.#options;
    const payload = message.update !== undefined;
    const id = messageId(message);
    events.add("sent", now(), { messageId: id, peer: to, payload });
    const label = { id, kind: kindOf(message) };
    transport.send(to, encodeMessage(message, codec), { label }).catch((error: unknown) => {
      if (!this.#stopped) failed(error);
    });
  }

  #recordEvent(event: RobotEvent): void {
    const { robot, events, now } = this.#options;
    const { known, total = 0 } = robot.replica.progress();
    const fields = { known, total, lamport: robot.lamport };
    if (event.kind === "merged") {
      events.add("merged", now(), { count: event.items, peer: event.peer, fields });
    } else {
      events.add(event.kind, now(), { alone: true, fields });
    }
  }

  #recordLoss(to: RobotId, count: number, reason: LossReason): void {
    const { events, now } = this.#options;
    const kind = reason === "inbox-full" ? "rejected" : "lost";
    events.add(kind, now(), { count, peer: to, reason });
  }
}
