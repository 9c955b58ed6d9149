/**
 * Playback speeds, shared by the player and its server-rendered markup.
 *
 * @module
 */

/** Playback speeds in rounds per second, or as multiples of real time for runs without rounds. */
export const SPEEDS: readonly number[] = [0.25, 0.5, 1, 2, 5, 10, 50];
/** Default playback speed for live runs. */
export const REAL_TIME = "real time";
