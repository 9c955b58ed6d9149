/**
 * A session that responds to every strategy, so robots in one run can use different strategies. It
 * initiates with either a fixed strategy or, for `auto`, a handshake that lets the receiver choose.
 * If neither state has changed by the next handshake, the receiver tries another strategy, because
 * each has blind spots, such as two different entries whose truncated IDs are equal.
 *
 * ```text
 * handshake   strategy auto, 3, entry count, digest (8 bytes)
 * ```
 *
 * @module
 */
import type { ByteReader } from "../../lib/bytes.ts";
import { BaseSession } from "./base_session.ts";
import { type StrategyChoice, chooseStrategy } from "./choose.ts";
import { type EntryId, equalIds, readId, writeId } from "../../lib/entry_id.ts";
import type { Reconcilable } from "./reconcilable.ts";
import {
  type ReceiveResult,
  type Limits,
  type SyncSession,
  type Strategy,
  STRATEGY_CODES,
  type StrategyName,
} from "./strategy.ts";
import { message, FIRST_STRATEGY_KIND, refused, accepted, NO_REPLY } from "./entry_transfer.ts";

const HANDSHAKE = FIRST_STRATEGY_KIND;

/** The digest of an empty state. */
const EMPTY_DIGEST: EntryId = { high: 0, low: 0 };

export class AutoSession extends BaseSession {
  protected override readonly code = STRATEGY_CODES.auto;
  readonly #strategies: readonly Strategy[];
  readonly #opening: StrategyName;
  /** Lazily created sessions, by strategy code. */
  readonly #sessions = new Map<number, SyncSession>();
  /**
   * Number of entries received since the last handshake. It is used to estimate how many entries
   * will differ in the next exchange.
   */
  #receivedCount = 0;
  #choice: StrategyChoice | undefined;
  /**
   * The local and remote state digests at the last handshake, used to detect whether syncing is
   * making progress.
   */
  #lastDigests = { local: EMPTY_DIGEST, remote: EMPTY_DIGEST };
  readonly #triedStrategies = new Set<StrategyName>();

  constructor(
    state: Reconcilable,
    limits: Limits,
    strategies: readonly Strategy[],
    opening: StrategyName,
  ) {
    super(state, limits);
    this.#strategies = strategies;
    this.#opening = opening;
  }

  /** The strategy that `auto` last chose, or `undefined` before the first choice. */
  get choice(): StrategyChoice | undefined {
    return this.#choice;
  }

  override begin(nowMs: number): readonly Uint8Array[] {
    if (this.#opening !== "auto") return this.#sessionOf(this.#opening).begin(nowMs);
    const writer = message(STRATEGY_CODES.auto, HANDSHAKE).number(this.state.index.count);
    writeId(writer, this.state.index.digest);
    return [writer.finish()];
  }

  override receive(bytes: Uint8Array, nowMs: number): ReceiveResult {
    const result = this.#receive(bytes, nowMs);
    if (result.kind === "accepted") this.#receivedCount += result.items;
    return result;
  }

  protected override handle(kind: number, reader: ByteReader, nowMs: number): ReceiveResult {
    return kind === HANDSHAKE ? this.#receiveHandshake(reader, nowMs) : refused("malformed");
  }

  #receive(bytes: Uint8Array, nowMs: number): ReceiveResult {
    if (bytes[0] === STRATEGY_CODES.auto) return super.receive(bytes, nowMs);
    const name = this.#strategies.find(
      (strategy) => STRATEGY_CODES[strategy.name] === bytes[0],
    )?.name;
    return name === undefined ? refused("malformed") : this.#sessionOf(name).receive(bytes, nowMs);
  }

  #receiveHandshake(reader: ByteReader, nowMs: number): ReceiveResult {
    const remote = reader.number();
    const digest = readId(reader);
    if (!reader.end) return refused("malformed");
    const { index } = this.state;
    if (remote === index.count && equalIds(digest, index.digest)) return NO_REPLY;
    this.#trackProgress(index.digest, digest);
    const inputs = {
      local: index.count,
      remote,
      entryBytes: index.count === 0 ? 0 : index.bytesTotal / index.count,
      // The states differ, so at least one entry is missing.
      expected: Math.max(1, this.#receivedCount),
    };
    this.#choice = chooseStrategy(inputs, this.#triedStrategies);
    if (this.#triedStrategies.has(this.#choice.strategy)) this.#triedStrategies.clear();
    this.#triedStrategies.add(this.#choice.strategy);
    this.#receivedCount = 0;
    return accepted(this.#sessionOf(this.#choice.strategy).begin(nowMs));
  }

  /** Allows all strategies to be tried again if the local or remote state has changed. */
  #trackProgress(local: EntryId, remote: EntryId): void {
    if (!equalIds(local, this.#lastDigests.local) || !equalIds(remote, this.#lastDigests.remote)) {
      this.#triedStrategies.clear();
    }
    this.#lastDigests = { local, remote };
  }

  /** Returns the session for a strategy other than `auto`, creating it on first use. */
  #sessionOf(name: StrategyName): SyncSession {
    return this.#sessions.getOrInsertComputed(STRATEGY_CODES[name], () => {
      const strategy = this.#strategies.find((candidate) => candidate.name === name)!;
      return strategy.createSession(this.state, this.limits);
    });
  }
}
