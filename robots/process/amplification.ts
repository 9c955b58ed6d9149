/**
 * Detects a message storm at its source: a robot that keeps turning one message into several, although
 * it learns nothing from them. The queues are bounded too, but a machine is unusable long before they
 * are full.
 *
 * @module
 */
import { formatThousands } from "../../lib/format.ts";
import type { MessageSource } from "../../lib/transport/transport.ts";
import { hasWords } from "../protocols/choice.ts";
import { ProtocolError } from "../protocols/runner.ts";
import { entryTimeMs } from "../../redis/redis_clock.ts";
import type { RunConfig } from "../redis/run_config.ts";

/** Between two ticks, a robot may relay a broadcast for each word and robot, and this many messages more. */
const EXTRA_MESSAGES_MAX = 1000;

/** Counts the messages that one robot adds to those in transit, from one of its ticks to the next. */
export class Amplification {
  readonly #config: RunConfig;
  #added = 0;
  #firstStoredAtMs = 0;

  constructor(config: RunConfig) {
    this.#config = config;
  }

  /**
   * Counts a second or further response to a message without new words.
   *
   * @throws ProtocolError if there have been too many.
   */
  add(source: MessageSource, neighbors: number): void {
    const { gossipMs, robots, secret, protocol } = this.#config;
    const storedAtMs = entryTimeMs(source);
    if (this.#added++ === 0) this.#firstStoredAtMs = storedAtMs;
    // After a pause, a robot handles the messages of many rounds at once.
    const rounds = 1 + Math.max(0, storedAtMs - this.#firstStoredAtMs) / gossipMs;
    const peers = protocol.isOverlay ? robots - 1 : neighbors;
    if (this.#added <= EXTRA_MESSAGES_MAX + peers * (secret.wordCount + robots * rounds)) return;
    const detail = hasWords(this.#config) ? " without new words" : "";
    throw new ProtocolError(
      `message storm: it sent over ${formatThousands(this.#added)} messages between two ticks, in response to messages${detail}; the limit is ${formatThousands(EXTRA_MESSAGES_MAX)} plus one to each peer for each word and robot, so relay each piece of news only once`,
    );
  }
}
