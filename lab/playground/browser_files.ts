/**
 * Browser replacement for the modules with which the planner learns about this machine.
 *
 * @module
 */
import { shellCommand, type ShellWords } from "../../lib/platform/shell_command.ts";

export const ownCommand = (...words: ShellWords[]): string => shellCommand("npx", "hearsay", words);

function refuse(): never {
  throw new Error("the playground cannot read from this machine");
}

export const MIB: number = 2 ** 20;

export { refuse as readEdgeList, refuse as readLatencyMatrix, refuse as readProtocol };
export { refuse as readSecret, refuse as readText, refuse as totalmem };
