/**
 * Peer choice for robots that share a process.
 *
 * If each robot picked its peers independently, every process would write to every inbox in every
 * round, and its batches would shrink as processes are added. Instead, a group is divided into
 * blocks of consecutive robots, and all robots of a block pick their peers in the same group. A
 * block's messages then travel together, however many groups there are.
 *
 * @module
 */

/** Consecutive positions in the roster. */
export interface PeerRange {
  /** The first position, counted from zero. */
  readonly first: number;
  /** Number of positions. */
  readonly size: number;
}

/** Options for {@linkcode PeerBlocks}. */
export interface PeerBlocksOptions {
  /** Size of the groups. @default 1 */
  readonly robotsPerProcess?: number | undefined;
  /** Number of peers that a robot contacts per round. */
  readonly fanout: number;
}

/** A block sends about as many messages as one stream entry holds. More would save nothing. */
const BLOCK_MESSAGES_MAX = 256;

/** With only one block, a group would spend whole rounds on itself or on an unreachable group. */
const BLOCKS_MIN = 2;

/** Assigns each robot of a group the part of the roster in which it picks its peers. */
export class PeerBlocks {
  readonly #groupSize: number;
  readonly #blocks: number;

  constructor({ robotsPerProcess = 1, fanout }: PeerBlocksOptions) {
    this.#groupSize = robotsPerProcess;
    this.#blocks = fanout * Math.max(BLOCKS_MIN, Math.ceil(robotsPerProcess / BLOCK_MESSAGES_MAX));
  }

  /**
   * Returns a robot's range for one round, or `undefined` if it picks among all robots. The blocks
   * aim at evenly spaced points of the roster (systematic sampling), so each range is chosen in
   * proportion to its size.
   *
   * @param member The robot's zero-based index in its group.
   * @param draw A random number in [0, 1) that the whole group uses in this round.
   */
  rangeOf(member: number, draw: number, rosterSize: number): PeerRange | undefined {
    const groupSize = this.#groupSize;
    // The last range includes the robots that do not fill a group. As a range of their own, they
    // would be chosen so rarely that they could go many rounds without being contacted.
    const lastIndex = Math.floor(rosterSize / groupSize) - 1;
    if (this.#blocks >= groupSize || lastIndex < 1) return undefined;
    const block = Math.floor((member * this.#blocks) / groupSize);
    const point = ((draw + block / this.#blocks) % 1) * rosterSize;
    const index = Math.min(Math.floor(point / groupSize), lastIndex);
    const first = index * groupSize;
    return { first, size: index === lastIndex ? rosterSize - first : groupSize };
  }
}
