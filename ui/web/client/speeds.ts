/**
 * Playback speeds, shared by the player and its server-rendered markup.
 *
 * @module
 */

/**
 * Available playback speeds, in gossip rounds per second. For systems without gossip rounds, they
 * are multiples of real time.
 */
export const SPEEDS: readonly number[] = [0.25, 0.5, 1, 2, 5, 10, 50];
/** Default playback speed for live runs. */
export const REAL_TIME = "real time";
