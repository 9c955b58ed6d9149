/**
 * Why a node of a mesh cannot listen, for people.
 *
 * @module
 */
import { UserError } from "../../robots/platform/user_error.ts";

/** @param place Where it was to listen. */
export function listenProblem(error: unknown, place: string): unknown {
  const { code, message } = error as NodeJS.ErrnoException;
  if (error instanceof RangeError) return new UserError(message, 2);
  if (message.includes("insecure"))
    return new UserError(`cannot listen at ${place} without --key-file: others can reach it`, 2);
  if (code === undefined) return error;
  const why = code === "EADDRINUSE" ? "something else does" : message;
  return new UserError(`cannot listen at ${place}: ${why}`);
}
