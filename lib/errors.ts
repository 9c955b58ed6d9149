/**
 * Validation errors shared by all library modules. Match on the class or on `code`: both are
 * stable, whereas messages may change between releases.
 *
 * @module
 */

/** An argument or option has the wrong type. */
export class InvalidTypeError extends TypeError {
  override readonly name = "InvalidTypeError";
  /** Stable identifier of this error. */
  readonly code = "ERR_INVALID_TYPE";
}

/** An argument or option has the right type but is malformed or out of range. */
export class InvalidValueError extends RangeError {
  override readonly name = "InvalidValueError";
  /** Stable identifier of this error. */
  readonly code = "ERR_INVALID_VALUE";
}

/**
 * Checks whether `value` is an error. Unlike `instanceof`, it accepts one from another realm: Jest
 * runs modules in a `node:vm` context, whose `Error` is not the class of Node's own errors.
 */
export function isError(value: unknown): value is Error {
  return value instanceof Error || Object.prototype.toString.call(value) === "[object Error]";
}

/** Checks whether an error comes from the program or its input, so that a retry would not help. */
export function isProgramError(error: unknown): error is Error {
  return (
    error instanceof TypeError || error instanceof RangeError || error instanceof ReferenceError
  );
}

/** Handles the error of a best-effort step. @throws `error` if {@linkcode isProgramError} is true. */
export function rethrowProgramError(error: unknown): undefined {
  if (isProgramError(error)) throw error;
}
