/**
 * Reads input files passed on the command line.
 *
 * @module
 */
import { readFileSync } from "node:fs";
import { UserError } from "../../lib/platform/user_error.ts";

const REASONS: Record<string, string> = {
  ENOENT: "no such file",
  EACCES: "permission denied",
  EISDIR: "is a directory",
};

/**
 * Reads a file.
 *
 * @param description Label for the file in error messages, such as `key file`.
 * @throws UserError (exit code 2) if the file cannot be read.
 */
export function readInput(path: string, description: string): Buffer {
  if (path === "") {
    throw new UserError(`cannot read the ${description}: the file name is empty`, 2);
  }
  try {
    return readFileSync(path);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const isMounted = code === "EACCES" && process.env["HEARSAY_COMPOSE_PROJECT"] !== undefined;
    const hint = isMounted
      ? `; the container runs as user ${process.getuid?.()}, so run 'chmod a+r' on the file on the host (a directory with mode 700 keeps it private)`
      : "";
    throw new UserError(
      `cannot read the ${description} ${path}: ${REASONS[code ?? ""] ?? message}${hint}`,
      2,
    );
  }
}
