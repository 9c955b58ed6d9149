/**
 * Converts errors from opening a mesh node's socket into user-facing messages.
 *
 * @module
 */
import { listenExitCode, usageError, UserError } from "../../lib/platform/user_error.ts";
import { KeyRequiredError } from "../../mesh/transport/datagrams/initial_keys.ts";
import { withFlagNames } from "./mesh_logger.ts";

/**
 * Converts a recognized socket error, such as EADDRINUSE, to a `UserError`. Other errors are
 * returned unchanged.
 */
export function listenProblem(error: unknown, address: string): unknown {
  const { code, message } = error as NodeJS.ErrnoException;
  if (error instanceof RangeError) return usageError(withFlagNames(message));
  if (error instanceof KeyRequiredError)
    return usageError(
      `cannot listen on ${address} without --key-file: the address is reachable from other machines`,
    );
  if (error instanceof UserError || code === undefined) return error;
  const reason = code === "EADDRINUSE" ? "address already in use" : withFlagNames(message);
  return new UserError(`cannot listen on ${address}: ${reason}`, listenExitCode(code));
}
