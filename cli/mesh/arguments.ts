/**
 * Combines the positional arguments of `hearsay mesh` with the equivalent flags.
 *
 * @module
 */
import { UserError } from "../../lib/platform/user_error.ts";
import { nodeId } from "../shared/mesh_flags.ts";
import { type Address, formatAddress, integerInRange, PORT_MAX } from "../shared/values.ts";

/** A node's ID, listening address and seeds. */
export interface NodeArguments {
  readonly id?: string;
  readonly bind: Address;
  readonly peers: readonly string[];
}

const parsePort = integerInRange(0, PORT_MAX);

/**
 * Parses `[[id] port [seed-host seed-port]]`. The ID and port override `flags`, and the seed is added
 * to its peers.
 *
 * @throws UserError (exit code 2) if an argument is missing or invalid.
 */
export function nodeArgumentsOf(words: readonly string[], flags: NodeArguments): NodeArguments {
  const hasId = !isInteger(words[0]) || isInteger(words[1]);
  const [id, port, seedHost, seedPort, extra] = hasId ? words : [undefined, ...words];
  if (extra !== undefined) throw new UserError(`unexpected argument "${extra}"`, 2);
  if (id !== undefined && (port === undefined ? flags.bind.port === 0 : !isInteger(port))) {
    // A word without a port is as likely to be a mistaken subcommand, such as `delete KEY`.
    const problem = port === undefined ? "missing port" : `invalid port "${port}"`;
    const hint = "the subcommands are members, get, set and keygen";
    throw new UserError(`cannot start node ${id}: ${problem}; ${hint}`, 2);
  }
  return {
    ...(flags.id !== undefined && { id: flags.id }),
    ...(id !== undefined && { id: parseArgument("ID", id, nodeId) }),
    bind: {
      ...flags.bind,
      ...(port !== undefined && { port: parseArgument("port", port, parsePort) }),
    },
    peers: seedHost === undefined ? flags.peers : [...flags.peers, seedAddress(seedHost, seedPort)],
  };
}

function seedAddress(host: string, port: string | undefined): string {
  if (port === undefined)
    throw new UserError(`cannot join through ${host}: missing bootstrap port`, 2);
  return formatAddress({ host, port: parseArgument("bootstrap port", port, parsePort) });
}

function isInteger(word = ""): boolean {
  return /^\d+$/.test(word);
}

function parseArgument<T>(name: string, text: string, parse: (text: string) => T): T {
  try {
    return parse(text);
  } catch (error) {
    throw new UserError(`invalid ${name} "${text}". ${(error as Error).message}`, 2);
  }
}
