/**
 * Errors reported directly to the CLI user.
 *
 * @module
 */

/** Process exit code: 1 for a failure, 2 for a usage error. */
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
