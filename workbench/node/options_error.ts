/**
 * Errors thrown while parsing a node program's arguments.
 *
 * @module
 */

/**
 * Thrown when a program's arguments are invalid. The message is a single line intended for the
 * user.
 */
export class OptionsError extends Error {
  override readonly name: string = "OptionsError";
}

/** Thrown for `--help`. The message is the help text. */
export class HelpRequested extends OptionsError {
  override readonly name = "HelpRequested";
}
