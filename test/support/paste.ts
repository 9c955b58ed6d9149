/**
 * Runs a printed command as a user would.
 *
 * @module
 */
import { type Finished, hearsay } from "./hearsay.ts";

/** Pastes `command` into bash, where `hearsay` starts this clone. */
export function paste(command: string, cwd: string): Promise<Finished> {
  // The launcher receives Node.js and the CLI's script as its arguments.
  const script = `cli=("$@"); hearsay() { "\${cli[@]}" "$@"; }\n${command}`;
  return hearsay([], { cwd, launcher: ["bash", "-c", script, "bash"] });
}
