/**
 * Reports messages that a robot rejected and stores them in the quarantine stream. If the secret is
 * hidden, their contents are left out, because even a corrupted message has most of its words.
 *
 * @module
 */
import type { InvariantViolation } from "../engine/replica.ts";
import type { MessageSource } from "../../lib/transport/transport.ts";
import { quarantine } from "../redis/event_stream.ts";
import type { InstanceContext } from "./context.ts";
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import { groupSize } from "../redis/robot_groups.ts";

/**
 * Number of messages that a group stores per second. It only counts the others, because a Redis
 * command for each corrupted message would leave a large group no time to gossip.
 */
const GROUP_MESSAGES_PER_SECOND_MAX = 20;

export class Quarantine {
  readonly #context: InstanceContext;
  readonly #perSecondMax: number;
  #window = { endMs: -Infinity, count: 0 };
  #isUnreachable = false;

  constructor(context: InstanceContext) {
    this.#context = context;
    this.#perSecondMax = groupSize(context.robot) > 1 ? GROUP_MESSAGES_PER_SECOND_MAX : Infinity;
  }

  /** Adds a message to the quarantine stream. Only logs a warning if Redis is unavailable. */
  async add(
    bytes: Uint8Array,
    reason: string,
    source: MessageSource,
    robot = this.#context.robot,
  ): Promise<void> {
    const { run, store, reporter, logger } = this.#context;
    const evidence = run.config.isSecretHidden ? new Uint8Array() : bytes;
    reporter.record("quarantined", { reason });
    logger.debug({ event: "quarantined", reason, source });
    const nowMs = monotonicNowMs();
    if (nowMs >= this.#window.endMs) this.#window = { endMs: nowMs + 1000, count: 0 };
    if (++this.#window.count > this.#perSecondMax) return;
    try {
      await quarantine(store.redis, store.keys, { robot, reason, source, evidence });
      this.#isUnreachable = false;
    } catch (error) {
      if (!this.#isUnreachable)
        logger.warn({ event: "quarantine-unreachable", error: String(error) });
      this.#isUnreachable = true;
    }
  }

  reportViolation(violation: InvariantViolation): void {
    const { run, reporter, logger } = this.#context;
    const { what, index, knownValue, givenValue, messageId } = violation.evidence;
    const words = run.config.isSecretHidden ? {} : { knownValue, givenValue };
    logger.error({ event: "invariant-violated", what, index, messageId });
    reporter.record("invariant-violated", {
      alone: true,
      messageId,
      reason: violation.message,
      fields: { violation: { what, index, ...words, messageId } },
    });
  }

  /** Reports that the assembled secret has the wrong digest, which means some words were forged. */
  reportDigestMismatch(reason: string): void {
    const { reporter, logger } = this.#context;
    logger.error({ event: "wrong-secret", reason });
    reporter.record("invariant-violated", { alone: true, fields: { reason } });
  }
}
