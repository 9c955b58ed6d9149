/**
 * Message dispatch shared by the sessions of all strategies.
 *
 * @module
 */
import type { ByteReader } from "../../lib/bytes.ts";
import { receiveMessage } from "./entry_transfer.ts";
import type { Reconcilable } from "./reconcilable.ts";
import type { Limits, ReceiveResult, SyncSession } from "./strategy.ts";

/** Validates message headers and handles entry transfers. Subclasses handle all other messages. */
export abstract class BaseSession implements SyncSession {
  /** Wire code of the strategy, from `STRATEGY_CODES`. */
  protected abstract readonly code: number;
  protected readonly state: Reconcilable;
  protected readonly limits: Limits;

  constructor(state: Reconcilable, limits: Limits) {
    this.state = state;
    this.limits = limits;
  }

  abstract begin(nowMs: number): readonly Uint8Array[];

  receive(bytes: Uint8Array, nowMs: number): ReceiveResult {
    return receiveMessage(this.state, this.code, bytes, this.limits, nowMs, (kind, reader) =>
      this.handle(kind, reader, nowMs),
    );
  }

  /** Handles a strategy-specific message. The header has already been read from `reader`. */
  protected abstract handle(kind: number, reader: ByteReader, nowMs: number): ReceiveResult;
}
