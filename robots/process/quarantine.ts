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

export class Quarantine {
  readonly #context: InstanceContext;

  constructor(context: InstanceContext) {
    this.#context = context;
  }

  /** Adds a message to the quarantine stream. Only logs a warning if Redis is unavailable. */
  async add(bytes: Uint8Array, reason: string, source: MessageSource): Promise<void> {
    const { robot, run, store, reporter, logger } = this.#context;
    const evidence = run.config.isSecretHidden ? new Uint8Array() : bytes;
    reporter.record("quarantined", { reason });
    logger.debug({ event: "quarantined", reason, source });
    try {
      await quarantine(store.redis, store.keys, { robot, reason, source, evidence });
    } catch (error) {
      logger.warn({ event: "quarantine-unreachable", error: String(error) });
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
