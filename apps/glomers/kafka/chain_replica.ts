/**
 * Maintains a node's copy of the shared log of blocks (see chain.ts). Once per period, the node
 * appends its pending requests as one block, using compare-and-set. If another node writes first,
 * this node reads that block and retries at the next index. After such a conflict, it checks for
 * new blocks before its next write.
 *
 * @module
 */
import type { KeyValue } from "../../../workbench/node/node.ts";
import { type Block, Chain, type Outcome } from "./chain.ts";

/** Dependencies of {@linkcode ChainReplica}. */
export interface ChainEnvironment {
  readonly store: KeyValue;
  /**
   * Minimum interval between the starts of sync rounds; 0 starts a round as soon as there is work.
   */
  readonly periodMs: number;
  /** Writer name that is unique across nodes and restarts. */
  readonly name: string;
  now(): number;
  after(delayMs: number, action: () => Promise<void>): void;
  sleep(ms: number): Promise<void>;
  /**
   * Returns whether an error is a retryable store failure. The replica rethrows any other error.
   */
  isFailure(caught: unknown): boolean;
}

/** Maximum requests per block, which bounds the message size. */
const BLOCK_REQUESTS_MAX = 1000;

/**
 * Maximum number of queued requests. With a backlog of more than ten blocks, clients would time
 * out.
 */
const WAITING_MAX = 10 * BLOCK_REQUESTS_MAX;

/** Maximum number of blocks to read in parallel when catching up. */
export const READ_AHEAD_MAX = 32;

/** Delay before retrying a failed store request. */
const RETRY_PAUSE_MS = 100;

interface Request {
  readonly record?: readonly [key: string, message: unknown];
  readonly commit?: Readonly<Record<string, number>>;
  /**
   * Called with the result: the offset for a record, or 1 (accepted) or 0 (rejected) for a commit.
   */
  readonly settle: (result: number) => void;
}

export class ChainReplica {
  readonly chain = new Chain();
  readonly #environment: ChainEnvironment;
  #requests: Request[] = [];
  /** Callers waiting for the next sync with the store to complete. */
  #waiters: (() => void)[] = [];
  #needsRefresh = false;
  #isRunning = false;
  /**
   * Whether the last sync with the store found a block from another node. If so, the next write is
   * likely to conflict.
   */
  #isContended = false;
  #roundStartMs = -Infinity;
  #blocks = 0;

  constructor(environment: ChainEnvironment) {
    this.#environment = environment;
  }

  get isFull(): boolean {
    return this.#requests.length >= WAITING_MAX;
  }

  /** Appends a record and resolves with its offset. */
  send(key: string, message: unknown): Promise<number> {
    return this.#enqueue({ record: [key, message] });
  }

  /** Commits offsets and resolves to true if the commit was accepted. */
  async commit(offsets: Readonly<Record<string, number>>): Promise<boolean> {
    return (await this.#enqueue({ commit: offsets })) === 1;
  }

  /** Schedules a background read of new blocks. */
  refresh(): void {
    this.#needsRefresh = true;
    this.#wake();
  }

  /** Resolves once the local copy has every block that was in the store at the time of the call. */
  upToDate(): Promise<void> {
    return new Promise((resolve) => {
      this.#waiters.push(resolve);
      this.#wake();
    });
  }

  #enqueue(request: Omit<Request, "settle">): Promise<number> {
    return new Promise((settle) => {
      this.#requests.push({ ...request, settle });
      this.#wake();
    });
  }

  #wake(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    const environment = this.#environment;
    const dueMs = this.#roundStartMs + environment.periodMs;
    environment.after(Math.max(0, dueMs - environment.now()), async () => {
      this.#roundStartMs = environment.now();
      await this.#runRound();
      this.#isRunning = false;
      if (this.#needsRefresh || this.#requests.length > 0 || this.#waiters.length > 0) this.#wake();
    });
  }

  async #runRound(): Promise<void> {
    const requests = this.#requests.splice(0, BLOCK_REQUESTS_MAX);
    const waiters = this.#waiters;
    this.#waiters = [];
    this.#needsRefresh = false;
    const wasContended = this.#isContended;
    this.#isContended = false;
    if (wasContended && requests.length > 0) await this.#read(1);
    if (requests.length > 0) await this.#write(requests);
    else await this.#catchUp();
    for (const waiter of waiters) waiter();
  }

  /**
   * Appends a block, moving on to the next index whenever another node writes first. If the store's
   * response is lost, the block's id prevents it from being appended twice.
   */
  async #write(requests: readonly Request[]): Promise<void> {
    const block: Block = {
      id: `${this.#environment.name}/${this.#blocks++}`,
      records: requests.flatMap(({ record }) => (record === undefined ? [] : [record])),
      commits: requests.flatMap(({ commit }) => (commit === undefined ? [] : [commit])),
    };
    for (let ahead = 1; ; ahead = Math.min(2 * ahead, READ_AHEAD_MAX)) {
      const name = nameOf(this.chain.length);
      const isWritten = await this.#try(
        () => this.#environment.store.compareAndSet(name, null, block, { create: true }),
        false,
      );
      const outcome = isWritten ? this.chain.apply(block) : (await this.#read(ahead, block)).mine;
      if (outcome === undefined) continue;
      settleRequests(requests, outcome);
      return;
    }
  }

  async #catchUp(): Promise<void> {
    let ahead = 1;
    while ((await this.#read(ahead)).isMore) ahead = Math.min(2 * ahead, READ_AHEAD_MAX);
  }

  /**
   * Reads and applies up to `count` blocks. In the result, `isMore` is true if all of them existed.
   * `mine` is the outcome of this node's pending block, if that block was read.
   */
  async #read(count: number, mine?: Block): Promise<{ isMore: boolean; mine?: Outcome }> {
    const first = this.chain.length;
    const numbers = Array.from({ length: count }, (_, n) => first + n);
    const blocks = await Promise.all(numbers.map((number) => this.#readBlock(number)));
    let outcome: Outcome | undefined;
    for (const block of blocks) {
      if (block === null) break;
      const result = this.chain.apply(block);
      if (block.id === mine?.id) outcome = result;
      else this.#isContended = true;
    }
    const isMore = this.chain.length === first + count;
    return outcome === undefined ? { isMore } : { isMore, mine: outcome };
  }

  /**
   * Reads a block, retrying until the store responds, because a timeout does not prove that the
   * block is absent.
   */
  async #readBlock(number: number): Promise<Block | null> {
    for (;;) {
      const block = await this.#try(
        () => this.#environment.store.read(nameOf(number), null),
        undefined,
      );
      if (block !== undefined) return block as Block | null;
    }
  }

  async #try<T>(action: () => Promise<T>, fallback: T): Promise<T> {
    try {
      return await action();
    } catch (error) {
      if (!this.#environment.isFailure(error)) throw error;
      await this.#environment.sleep(RETRY_PAUSE_MS);
      return fallback;
    }
  }
}

function nameOf(block: number): string {
  return `kafka/${block}`;
}

function settleRequests(requests: readonly Request[], { offsets, committed }: Outcome): void {
  let records = 0;
  let commits = 0;
  for (const { record, settle } of requests)
    settle(record === undefined ? Number(committed[commits++]) : offsets[records++]!);
}
