/**
 * The numbers that the simulator keeps for each robot. They share one row, because in a large run
 * every further place in memory would cost each tick and delivery another cache miss.
 *
 * @module
 */

/** Offsets in a row, in 32-bit integers. */
export const COLUMN = {
  /** Length of the name, which is part of every message's size. */
  nameBytes: 0,
  /** Number of starts. */
  generation: 1,
  /** Number of ticks, across restarts. */
  ticks: 2,
  /** Whether the process is up, paused or down. */
  process: 3,
  /** 1 if the protocol was idle after its last input. */
  isIdle: 4,
  /** 1 once the protocol has sent a message. */
  hasSent: 5,
  /** Bytes sent, across restarts. This is a float, so it starts at an even offset and takes two columns. */
  sentBytes: 6,
  /** Messages sent, across restarts. */
  sentMessages: 8,
} as const;

export const COLUMN_COUNT: number = Math.max(...Object.values(COLUMN)) + 1;

export class RobotTable {
  readonly integers: Int32Array;
  /** The same memory, as floats. */
  readonly floats: Float64Array;
  /** Length of a row in 32-bit integers. It is even, because floats need 8-byte alignment. */
  readonly width: number;

  constructor(robots: number, width = 2 * Math.ceil(COLUMN_COUNT / 2)) {
    this.integers = new Int32Array(robots * width);
    this.floats = new Float64Array(this.integers.buffer);
    this.width = width;
  }

  get(robot: number, column: number): number {
    return this.integers[robot * this.width + column]!;
  }

  set(robot: number, column: number, value: number): void {
    this.integers[robot * this.width + column] = value;
  }
}
