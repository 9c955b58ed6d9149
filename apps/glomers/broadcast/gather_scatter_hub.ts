/**
 * The role of the hub: it collects the news of the other nodes, and once an epoch it sends each
 * peer one message with all elements that are new to it and the acknowledgement of its own. So an
 * epoch costs one message to each peer, one from each peer with news, and nothing else.
 *
 * @module
 */
import { NEWS_MAX } from "./pending_batches.ts";

/**
 * A batch that has come, and how long it had to wait for this message, in milliseconds: less than nothing
 * when the message was late and the batch later than it was meant to be.
 */
export type Got = readonly [batch: number, waitedMs: number];

/** The message for one peer. */
export interface Scatter {
  readonly to: string;
  /** Numbers the messages of this hub's life to this peer, from 1: after a gap something is missing. */
  readonly number: number;
  readonly news: readonly unknown[];
  readonly got: readonly Got[];
  /**
   * Whether the peer expects this message, because it acknowledges recent news: then the peer
   * notices a loss.
   */
  readonly isAwaited: boolean;
}

interface Arrived {
  readonly batch: number;
  readonly atMs: number;
  readonly isFirst: boolean;
}

export class Hub {
  readonly #peers: readonly string[];
  /** New elements, and the peer that sent them. */
  #fresh: { readonly element: unknown; readonly from: string }[] = [];
  /** By peer: batches to acknowledge. */
  readonly #owed = new Map<string, Arrived[]>();
  readonly #numbers = new Map<string, number>();
  /** By peer: the highest batch received. */
  readonly #batches = new Map<string, number>();

  constructor(peers: readonly string[]) {
    this.#peers = peers;
  }

  get hasNews(): boolean {
    return this.#fresh.length > 0;
  }

  /** Adds elements for all peers but `from`. */
  add(news: readonly unknown[], from: string): void {
    for (const element of news) this.#fresh.push({ element, from });
  }

  /** The next message to this peer acknowledges these batches. */
  owe(peer: string, batches: readonly number[], nowMs: number): void {
    const highest = this.#batches.get(peer) ?? -1;
    const arrived = batches.map((batch) => ({ batch, atMs: nowMs, isFirst: batch > highest }));
    this.#batches.set(peer, Math.max(highest, ...batches));
    this.#owed.set(peer, [...(this.#owed.get(peer) ?? []), ...arrived]);
  }

  /** The number of the last message to a peer; 0 before the first. */
  numberOf(peer: string): number {
    return this.#numbers.get(peer) ?? 0;
  }

  /**
   * What a peer waits for; then it is owed nothing more.
   *
   * @param meantMs When the message was to be sent: a timer that was late once need not be late again.
   */
  acknowledge(peer: string, meantMs: number): Got[] {
    const owed = this.#owed.get(peer) ?? [];
    this.#owed.delete(peer);
    return owed.map(({ batch, atMs }) => [batch, meantMs - atMs]);
  }

  /**
   * The messages of this epoch: none if there is nothing new. Acknowledgements alone are not sent,
   * because a peer that needs them asks again.
   *
   * @param meantMs When the epoch ended.
   */
  scatter(meantMs: number): Scatter[] {
    if (this.#fresh.length === 0) return [];
    const told = this.#fresh.splice(0, NEWS_MAX);
    const scatters: Scatter[] = [];
    for (const to of this.#peers) {
      const news = told.filter(({ from }) => from !== to).map(({ element }) => element);
      const isAwaited = this.#owed.get(to)?.some(({ isFirst }) => isFirst) ?? false;
      const got = this.acknowledge(to, meantMs);
      if (news.length === 0 && got.length === 0) continue;
      const number = this.numberOf(to) + 1;
      this.#numbers.set(to, number);
      scatters.push({ to, number, news, got, isAwaited });
    }
    return scatters;
  }
}

/** Detects missing messages of hubs by their numbers. */
export class HubSequences {
  /** By hub: its incarnation and the highest number received. */
  readonly #hubs = new Map<string, { generation: string; number: number }>();

  /**
   * Whether a message before `number` is missing, or messages of an earlier incarnation of the hub.
   *
   * @param isHere Whether that message has arrived; otherwise the hub has reported that it was
   * sent.
   */
  hasGap(hub: string, generation: string, number: number, isHere: boolean): boolean {
    const known = this.#hubs.get(hub);
    const expected = (known?.generation === generation ? known.number : 0) + (isHere ? 1 : 0);
    const isNewGeneration = known !== undefined && known.generation !== generation;
    if (known?.generation !== generation || number > known.number)
      this.#hubs.set(hub, { generation, number });
    return isNewGeneration || number > expected;
  }
}
