/**
 * Errors thrown while parsing a node program's arguments.
 *
 * @module
 */

/** Invalid program arguments. The message is a single user-facing line. */
export class OptionsError extends Error {
  override readonly name: string = "OptionsError";
}

/** Thrown for `--help`. The message is the help text. */
export class HelpRequested extends OptionsError {
  override readonly name = "HelpRequested";
}
