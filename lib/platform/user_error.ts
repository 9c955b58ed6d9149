/**
 * Errors reported directly to the CLI user.
 *
 * @module
 */
import { InvalidValueError } from "../errors.ts";

/** Process exit code: 1 for a failure, 2 for unusable arguments or input. */
export type UserExitCode = 1 | 2;

/**
 * An error whose one-line message explains the problem and how to fix it. The CLI prints it without
 * a stack trace. Neither the message nor the cause may contain secrets.
 */
export class UserError extends Error {
  override readonly name: string = "UserError";
  /** Exit code that the CLI uses for this error. */
  readonly exitCode: UserExitCode;

  constructor(message: string, exitCode: UserExitCode = 1) {
    super(message);
    this.exitCode = exitCode;
  }
}

/** Returns the error for unusable arguments or input, which has exit code 2. */
export function usageError(message: string): UserError {
  return new UserError(message, 2);
}

/** Runs `read`, and turns an `InvalidValueError` into a usage error about `subject`. */
export function refuseInvalid<T>(subject: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof InvalidValueError)) throw error;
    throw usageError(`cannot use ${subject}: ${error.message}`);
  }
}

/**
 * Returns the exit code for a system error from listening on an address. An address that does not
 * belong to this machine or user is an unusable argument, whereas one that is busy may work later.
 */
export function listenExitCode(code: string | undefined): UserExitCode {
  return ["EADDRNOTAVAIL", "ENOTFOUND", "EAI_AGAIN", "EACCES"].includes(code ?? "") ? 2 : 1;
}
