/**
 * A minimal gossip simulation built on typed arrays, which gives an upper bound on the simulator's
 * speed. Like the simulator, it models ticks, summaries, updates, message loss and variable
 * latency, and schedules events on a timing wheel. It omits the engine, tracing and all other
 * faults, and represents each word as one bit.
 *
 * @module
 */

export interface CeilingSettings {
  readonly robots: number;
  /** Number of words in the secret (at most 64). */
  readonly words: number;
  readonly loss: number;
  readonly gossipUs: number;
  readonly latencyUs: number;
  readonly jitterUs: number;
  readonly seed: number;
}

export interface CeilingOutcome {
  /** Number of simulated events (gossip ticks and message deliveries). */
  readonly events: number;
  readonly virtualMs: number;
}

/**
 * Number of slots in the timing wheel. Each slot is one microsecond, and no event is scheduled more
 * than one rotation (131 ms) ahead.
 */
const WHEEL_SLOT_COUNT = 1 << 17;
const NONE = -1;

/** Event type for the start of a robot's gossip round. */
const TICK = 0;
/** Event type for the first message of a push-pull exchange. */
const SUMMARY = 1;
/** Event type for the second message of a push-pull exchange. */
const REPLY = 2;
/** Event type for the final message of a push-pull exchange. */
const LAST = 3;

/**
 * Simulates push-pull gossip until every robot knows every word. Events are stored in parallel
 * arrays, and each 64-bit summary or update is split into two 32-bit halves.
 */
export class BaselineSimulator {
  readonly #settings: CeilingSettings;
  readonly #heads = new Int32Array(WHEEL_SLOT_COUNT).fill(NONE);
  readonly #tails = new Int32Array(WHEEL_SLOT_COUNT);
  readonly #next: Int32Array;
  readonly #kinds: Uint8Array;
  readonly #from: Int32Array;
  readonly #to: Int32Array;
  readonly #summaryLow: Int32Array;
  readonly #summaryHigh: Int32Array;
  readonly #updateLow: Int32Array;
  readonly #updateHigh: Int32Array;
  readonly #low: Int32Array;
  readonly #high: Int32Array;
  readonly #allLow: number;
  readonly #allHigh: number;
  readonly #lossBelow: number;
  #free = NONE;
  #nowUs = 0;
  #state: number;
  #complete = 0;
  #events = 0;

  constructor(settings: CeilingSettings) {
    const { robots, words, loss, gossipUs, seed } = settings;
    this.#settings = settings;
    // Allocate four events per robot: one gossip tick and the three messages of an exchange.
    const capacity = 4 * robots;
    this.#next = new Int32Array(capacity);
    this.#kinds = new Uint8Array(capacity);
    this.#from = new Int32Array(capacity);
    this.#to = new Int32Array(capacity);
    this.#summaryLow = new Int32Array(capacity);
    this.#summaryHigh = new Int32Array(capacity);
    this.#updateLow = new Int32Array(capacity);
    this.#updateHigh = new Int32Array(capacity);
    this.#low = new Int32Array(robots);
    this.#high = new Int32Array(robots);
    this.#allLow = words >= 32 ? -1 : (1 << words) - 1;
    this.#allHigh = words >= 64 ? -1 : words <= 32 ? 0 : (1 << (words - 32)) - 1;
    this.#lossBelow = loss * 2 ** 32;
    this.#state = seed | 1;
    for (let slot = capacity - 1; slot >= 0; slot--) this.#release(slot);
    for (let word = 0; word < words; word++) this.#addWord(word % robots, word);
    for (let robot = 0; robot < robots; robot++) {
      const slot = this.#allocate();
      this.#kinds[slot] = TICK;
      this.#to[slot] = robot;
      this.#schedule(slot, this.#below(gossipUs));
    }
  }

  run(): CeilingOutcome {
    const { robots } = this.#settings;
    while (this.#complete < robots) {
      const bucket = this.#nowUs & (WHEEL_SLOT_COUNT - 1);
      const slot = this.#heads[bucket]!;
      if (slot < 0) {
        this.#nowUs += 1;
        continue;
      }
      this.#heads[bucket] = this.#next[slot]!;
      this.#events += 1;
      this.#perform(slot);
    }
    return { events: this.#events, virtualMs: this.#nowUs / 1000 };
  }

  #perform(slot: number): void {
    const robot = this.#to[slot]!;
    if (this.#kinds[slot] === TICK) {
      this.#tick(robot);
      this.#schedule(slot, this.#settings.gossipUs);
      return;
    }
    if (this.#kinds[slot] !== SUMMARY) {
      this.#merge(robot, this.#updateLow[slot]!, this.#updateHigh[slot]!);
    }
    if (this.#kinds[slot] !== LAST) this.#reply(slot, robot);
    this.#release(slot);
  }

  #tick(robot: number): void {
    const other = this.#below(this.#settings.robots - 1);
    this.#send(SUMMARY, robot, other < robot ? other : other + 1, 0, 0);
  }

  #reply(slot: number, robot: number): void {
    const remoteLow = this.#summaryLow[slot]!;
    const remoteHigh = this.#summaryHigh[slot]!;
    const low = this.#low[robot]!;
    const high = this.#high[robot]!;
    const updateLow = low & ~remoteLow;
    const updateHigh = high & ~remoteHigh;
    const wantsUpdate =
      this.#kinds[slot] === SUMMARY && ((remoteLow & ~low) | (remoteHigh & ~high)) !== 0;
    if ((updateLow | updateHigh) === 0 && !wantsUpdate) return;
    this.#send(wantsUpdate ? REPLY : LAST, robot, this.#from[slot]!, updateLow, updateHigh);
  }

  #send(kind: number, from: number, to: number, updateLow: number, updateHigh: number): void {
    if (this.#nextRandom() < this.#lossBelow) return;
    const slot = this.#allocate();
    this.#kinds[slot] = kind;
    this.#from[slot] = from;
    this.#to[slot] = to;
    this.#summaryLow[slot] = this.#low[from]!;
    this.#summaryHigh[slot] = this.#high[from]!;
    this.#updateLow[slot] = updateLow;
    this.#updateHigh[slot] = updateHigh;
    const { latencyUs, jitterUs } = this.#settings;
    this.#schedule(slot, latencyUs + this.#below(jitterUs));
  }

  #merge(robot: number, low: number, high: number): void {
    const nowLow = this.#low[robot]! | low;
    const nowHigh = this.#high[robot]! | high;
    if (nowLow === this.#low[robot] && nowHigh === this.#high[robot]) return;
    this.#low[robot] = nowLow;
    this.#high[robot] = nowHigh;
    if (nowLow === this.#allLow && nowHigh === this.#allHigh) this.#complete += 1;
  }

  #addWord(robot: number, word: number): void {
    this.#merge(robot, word < 32 ? 1 << word : 0, word < 32 ? 0 : 1 << (word - 32));
  }

  #schedule(slot: number, inUs: number): void {
    const bucket = (this.#nowUs + inUs) & (WHEEL_SLOT_COUNT - 1);
    this.#next[slot] = NONE;
    if (this.#heads[bucket]! < 0) this.#heads[bucket] = slot;
    else this.#next[this.#tails[bucket]!] = slot;
    this.#tails[bucket] = slot;
  }

  #allocate(): number {
    const slot = this.#free;
    this.#free = this.#next[slot]!;
    return slot;
  }

  #release(slot: number): void {
    this.#next[slot] = this.#free;
    this.#free = slot;
  }

  #below(bound: number): number {
    return Math.floor((this.#nextRandom() / 2 ** 32) * bound);
  }

  /** Returns 32 random bits (xorshift32, Marsaglia 2003). */
  #nextRandom(): number {
    let state = this.#state;
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    this.#state = state;
    return state >>> 0;
  }
}
