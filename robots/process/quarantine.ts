/**
 * Reports the messages that a robot refused, and keeps them in the quarantine stream.
 *
 * @module
 */
import type { InvariantViolation } from "../engine/replica.ts";
import type { MessageSource } from "../transport/transport.ts";
import { quarantine } from "../redis/event_stream.ts";
import type { InstanceContext } from "./event_reporter.ts";

export class Evidence {
  readonly #context: InstanceContext;

  constructor(context: InstanceContext) {
    this.#context = context;
  }

  /** Puts a message into quarantine, if Redis answers. */
  async keep(evidence: Uint8Array, reason: string, source: MessageSource): Promise<void> {
    const { robot, store, reports, logger } = this.#context;
    reports.note("quarantined", { reason });
    logger.debug({ event: "quarantined", reason, source });
    try {
      await quarantine(store.redis, store.keys, { robot, reason, source, evidence });
    } catch (error) {
      logger.warn({ event: "quarantine-unreachable", error: String(error) });
    }
  }

  violated(violation: InvariantViolation): void {
    const { reports, logger } = this.#context;
    const { what, index, knownValue, givenValue, messageId } = violation.evidence;
    logger.error({ event: "invariant-violated", what, index, messageId });
    reports.note("invariant-violated", {
      alone: true,
      messageId,
      reason: violation.message,
      fields: { violation: { what, index, knownValue, givenValue, messageId } },
    });
  }

  /** The result is not the secret: some words were forged, and this robot could not know. */
  forged(reason: string): void {
    const { reports, logger } = this.#context;
    logger.error({ event: "wrong-secret", reason });
    reports.note("invariant-violated", { alone: true, fields: { reason } });
  }
}
