/**
 * Names and descriptions for failures that no checker finds, such as exceptions. They are reported
 * as violations too.
 *
 * @module
 */

/** Checker name used when an exception is reported as an invariant violation. */
export const NO_EXCEPTION = "no_exception";

/**
 * Checker name of a refusal: a program used something that is not simulated. That says nothing about
 * its correctness, so a refusal is neither shrunk nor saved.
 */
export const NO_ESCAPE = "no_escape";

/** Checker name of a `ProtocolError`. It is unusable input, so it is neither shrunk nor saved. */
export const PROTOCOL_ERROR = "protocol_error";

/** Checker name of a violation that a protocol's observer has declared. */
export const OBSERVER = "observer";

/** Checker name of a broken promise of convergence. */
export const CONVERGENCE = "convergence";

/** Checker name of a supervised program that keeps failing after the faults have ended. */
export const NO_CRASH_LOOP = "no_crash_loop";

/** Checker name of a seed whose runs differ. Such a failure can be neither shrunk nor replayed. */
export const DETERMINISTIC = "deterministic";

/** Starts a trace line about a file or addon that a program looked for and was denied. */
export const NOT_SIMULATED = "not simulated: ";

/** Returns the first line of an error's message, followed by its source location. */
export function describeException(error: unknown): string {
  const [message] = String(error).split("\n", 1);
  const frames = (error instanceof Error ? error.stack : undefined)?.split("\n") ?? [];
  const location = frames
    .map((frame) => /^ +at .*?([^/\\(]+:\d+):\d+\)?$/.exec(frame)?.[1])
    .find(Boolean);
  return `uncaught exception: ${message}${location === undefined ? "" : ` (${location})`}`;
}
