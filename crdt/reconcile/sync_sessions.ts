/**
 * Per-peer sync sessions, with LRU eviction and rate limiting.
 *
 * @module
 */
import { InvalidValueError } from "../../lib/errors.ts";
import type { AutoSession } from "./auto.ts";
import type { StrategyChoice } from "./choose.ts";
import type { Reconcilable } from "./reconcilable.ts";
import { createAutoSession } from "./strategies.ts";
import {
  BURST_MESSAGES_MAX,
  type ReceiveResult,
  type Limits,
  MESSAGE_BYTES_MIN,
  STRATEGY_NAMES,
  type StrategyName,
} from "./strategy.ts";
import { refused } from "./entry_transfer.ts";

/** Options for {@linkcode SyncSessions}. */
export interface SyncOptions {
  /**
   * Strategy used to initiate exchanges. Incoming messages may use any strategy.
   *
   * @default "auto"
   */
  readonly strategy?: StrategyName;
  /**
   * Maximum message size in bytes, at least 512. Use the transport's limit minus 256 bytes for the
   * envelope.
   *
   * @default 65536
   */
  readonly messageBytesMax?: number;
  /** Maximum number of replies to one message. @default 16 */
  readonly burstMessagesMax?: number;
}

const MESSAGE_BYTES_DEFAULT = 64 * 1024;

/** Maximum overhead that any strategy adds to a single-entry message. */
const ENTRY_OVERHEAD_BYTES = 64;

/**
 * Maximum number of sessions. Beyond this limit, the least recently used session is evicted. Its
 * peer then needs one extra exchange to sync.
 */
export const PEERS_MAX = 256;

/** Per-peer rate limit, which stops runaway exchanges. */
export const MESSAGES_PER_SECOND_MAX = 4096;

interface Peer {
  readonly session: AutoSession;
  /** Start of the current one-second rate limit window. */
  sinceMs: number;
  messages: number;
}

/**
 * Reconciles one replica with its peers, leaving message delivery to the caller. Retains up to 256
 * sessions and processes up to 4,096 messages per peer per second.
 */
export class SyncSessions {
  readonly #state: Reconcilable;
  readonly #limits: Limits;
  readonly #strategy: StrategyName;
  /** Sessions by peer name, in LRU order (oldest first). */
  readonly #peers = new Map<string, Peer>();

  /**
   * Creates a session manager for `state`.
   *
   * @throws InvalidValueError if the strategy is unknown or a limit is out of range.
   */
  constructor(state: Reconcilable, options: SyncOptions = {}) {
    this.#state = state;
    this.#strategy = options.strategy ?? "auto";
    this.#limits = {
      messageBytesMax: options.messageBytesMax ?? MESSAGE_BYTES_DEFAULT,
      burstMessagesMax: options.burstMessagesMax ?? BURST_MESSAGES_MAX,
    };
    if (!STRATEGY_NAMES.includes(this.#strategy)) {
      const known = STRATEGY_NAMES.join(", ");
      throw new InvalidValueError(`strategy must be one of ${known}, got ${this.#strategy}`);
    }
    validateMinimum("messageBytesMax", this.#limits.messageBytesMax, MESSAGE_BYTES_MIN);
    validateMinimum("burstMessagesMax", this.#limits.burstMessagesMax, 1);
  }

  /** Number of peers with a session. */
  get peers(): number {
    return this.#peers.size;
  }

  /**
   * Keys of the entries that are too large for a message and cannot be replicated. Runs in
   * O(entries).
   */
  get oversizedKeys(): string[] {
    return this.#state.index.keysAbove(this.#limits.messageBytesMax - ENTRY_OVERHEAD_BYTES);
  }

  /** Returns the strategy that `auto` last chose for `peer`, if any. */
  choiceWith(peer: string): StrategyChoice | undefined {
    return this.#peers.get(peer)?.session.choice;
  }

  /**
   * Returns the messages that open an exchange with `peer`.
   *
   * @param nowMs Local time in Unix milliseconds.
   */
  begin(peer: string, nowMs: number): readonly Uint8Array[] {
    return this.#peer(peer, nowMs).session.begin(nowMs);
  }

  /**
   * Processes one message from `peer`. Never throws on bad input.
   *
   * @param nowMs Local time in Unix milliseconds.
   * @returns The replies to send and the number of new entries, or the reason for refusing the
   *   message.
   */
  receive(peer: string, message: Uint8Array, nowMs: number): ReceiveResult {
    const known = this.#peer(peer, nowMs);
    const elapsedMs = nowMs - known.sinceMs;
    if (elapsedMs >= 1000 || elapsedMs < 0) {
      known.sinceMs = nowMs;
      known.messages = 0;
    }
    known.messages += 1;
    if (known.messages > MESSAGES_PER_SECOND_MAX) return refused("rate_limited");
    return known.session.receive(message, nowMs);
  }

  #peer(name: string, nowMs: number): Peer {
    const known = this.#peers.get(name) ?? {
      session: createAutoSession(this.#state, this.#limits, this.#strategy),
      sinceMs: nowMs,
      messages: 0,
    };
    this.#peers.delete(name);
    this.#peers.set(name, known);
    if (this.#peers.size > PEERS_MAX) {
      const [oldest] = this.#peers.keys();
      this.#peers.delete(oldest!);
    }
    return known;
  }
}

function validateMinimum(name: string, value: number, minimum: number): void {
  if (Number.isInteger(value) && value >= minimum) return;
  throw new InvalidValueError(`${name} must be an integer >= ${minimum}, got ${value}`);
}
