/**
 * Commands of the `hearsay mesh` shell.
 *
 * @module
 */
import type { Mesh, MeshPeer, SeedStatus } from "../../mesh/mod.ts";
import type { Json, Value } from "../../mesh/base/values.ts";
import { parseJson } from "../../lib/json.ts";
import { pluralize, formatList, quote } from "../../lib/format.ts";
import { UserError } from "../../lib/platform/user_error.ts";
import { printable, printableJson } from "../../ui/terminal/printable.ts";
import { readKeys } from "../shared/key_file.ts";
import { withFlagNames } from "../shared/mesh_logger.ts";

/** The result of a shell command. */
export interface CommandResult {
  /** Human-readable output. */
  readonly lines: readonly string[];
  /** Machine-readable output, printed with `--json`. */
  readonly data: unknown;
  readonly isError?: boolean;
}

export interface ShellEnvironment {
  readonly mesh: Mesh;
  /** Blocks traffic between this node and the given members, replacing any previous partition. */
  readonly partition: (ids: readonly string[]) => void;
  /** Turns printing of key changes on or off. */
  readonly watch: (isOn: boolean) => void;
  /** Path of the encryption key file. */
  readonly keyFile: string | undefined;
}

/**
 * Executes a shell command.
 *
 * @param first The first argument, with any quotes removed.
 * @param rest The remainder of the line, unmodified.
 */
type CommandHandler = (first: string, rest: string, environment: ShellEnvironment) => CommandResult;

interface ShellCommand {
  readonly usage: string;
  readonly description: string;
  /** Minimum number of arguments. */
  readonly argsMin: number;
  /** Maximum number of arguments. Two stands for the whole remainder of the line. */
  readonly argsMax: number;
  readonly execute: CommandHandler;
}

const SHELL_COMMANDS: Readonly<Record<string, ShellCommand>> = {
  set: {
    usage: "set KEY VALUE",
    description: "set a key to a JSON value, or else to a string",
    argsMin: 2,
    argsMax: 2,
    execute(key, value, { mesh }) {
      mesh.set(key, parseValue(value));
      return success();
    },
  },
  get: {
    usage: "get KEY",
    description: "print the value of a key",
    argsMin: 1,
    argsMax: 1,
    execute(key, _, { mesh }) {
      const value = mesh.get(key);
      if (value === undefined) return { lines: [`key not found: ${formatKey(key)}`], data: null };
      return { lines: [formatValue(value)], data: jsonOf(value) };
    },
  },
  delete: {
    usage: "delete KEY",
    description: "delete a key",
    argsMin: 1,
    argsMax: 1,
    execute(key, _, { mesh }) {
      if (mesh.delete(key)) return success();
      return { lines: [`key not found: ${formatKey(key)}`], data: false };
    },
  },
  list: {
    usage: "list [PREFIX]",
    description: "list all keys, or those that start with PREFIX",
    argsMin: 0,
    argsMax: 1,
    execute(prefix, _, { mesh }) {
      const entries = [...mesh.entries({ prefix })];
      const none = `no keys${prefix === "" ? " yet" : ` with prefix ${prefix}`}`;
      const lines = entries.map(([key, value]) => `${formatKey(key)} = ${formatValue(value)}`);
      return {
        lines: lines.length > 0 ? lines : [none],
        data: Object.fromEntries(entries.map(([key, value]) => [key, jsonOf(value)])),
      };
    },
  },
  peers: {
    usage: "peers",
    description: "list the other members of the cluster",
    argsMin: 0,
    argsMax: 0,
    execute(_first, _rest, { mesh }) {
      const peers = mesh.peers.filter(({ id }) => !isTemporaryNode(id));
      if (peers.length === 0) return { lines: ["no peers yet"], data: [] };
      return { lines: peers.map(formatPeer), data: peers };
    },
  },
  status: {
    usage: "status",
    description: "show the status of this node and its seeds",
    argsMin: 0,
    argsMax: 0,
    execute(_first, _rest, { mesh }) {
      const status = mesh.status();
      const { join, skewedNodes, partitionedFrom, sendErrors, tcpPeers } = status;
      const observers = status.observers.filter((id) => !isTemporaryNode(id));
      return {
        lines: [
          `${status.id}${status.address === "" ? "" : ` at ${status.address}`}: ${pluralize(status.keyCount, "key")}, ${pluralize(status.alive, "other member")} alive`,
          ...(join.state === "waiting" ? [`not joined: ${withFlagNames(join.message)}`] : []),
          ...status.seeds.map(formatSeed),
          ...(tcpPeers.length > 0 ? [`replicating over TCP with ${formatList(tcpPeers)}`] : []),
          ...(partitionedFrom.length > 0
            ? [`partitioned from ${formatList(partitionedFrom)} (type "heal" to reconnect)`]
            : []),
          ...(sendErrors.count > 0
            ? [
                `${pluralize(sendErrors.count, "send error")}, most recently: ${sendErrors.lastMessage}`,
              ]
            : []),
          ...(status.ignoredMembers > 0 ? ["members were ignored: the member list was full"] : []),
          ...(observers.length > 0 ? [`watched by ${formatList(observers)}`] : []),
          ...(skewedNodes.length > 0
            ? [`clock skew of 1 s or more detected on: ${formatList(skewedNodes)}`]
            : []),
        ],
        data: status,
      };
    },
  },
  watch: {
    usage: "watch [off]",
    description: "print updates and deletions as they happen",
    argsMin: 0,
    argsMax: 1,
    execute(off, _, { watch }) {
      if (off !== "" && off !== "off") return failure("usage: watch [off]");
      watch(off !== "off");
      return success();
    },
  },
  partition: {
    usage: "partition ID...",
    description: "drop all traffic to and from the given members",
    argsMin: 1,
    argsMax: 2,
    execute(first, rest, { mesh, partition }) {
      const ids = [first, ...rest.split(/\s+/)].filter((id) => id !== "");
      const unknownId = ids.find((id) => !mesh.peers.some((peer) => peer.id === id));
      if (unknownId !== undefined)
        return failure(`unknown member ${quote(unknownId)}; type "peers" to list members`);
      partition(ids);
      return success();
    },
  },
  heal: {
    usage: "heal",
    description: "remove the partition and reconnect to all members",
    argsMin: 0,
    argsMax: 0,
    execute(_first, _rest, { partition }) {
      partition([]);
      return success();
    },
  },
  keys: {
    usage: "keys",
    description: "reload the encryption keys from the key file",
    argsMin: 0,
    argsMax: 0,
    execute(_first, _rest, { mesh, keyFile }) {
      if (keyFile === undefined)
        return failure("cannot reload keys: the node was started without --key-file");
      const keys = readKeys(keyFile);
      mesh.keyring.replace(keys);
      return { lines: [`${pluralize(keys.length, "key")} in use`], data: keys.length };
    },
  },
  help: {
    usage: "help",
    description: "show this help",
    argsMin: 0,
    argsMax: 0,
    execute: () => ({ lines: helpLines(), data: helpLines() }),
  },
};

/** Other names that users try: Redis' `del`, and that of `hearsay mesh members`. */
const ALIASES = new Map([
  ["del", "delete"],
  ["members", "peers"],
]);

/**
 * Splits an input line into the command name, the first argument (which may be quoted) and the
 * remainder.
 */
const COMMAND_LINE_PATTERN = /^(\S*)\s*("(?:[^"\\]|\\.)*"(?!\S)|\S*)\s*(.*)$/s;

/** Executes a command line. Returns `undefined` if the line is blank. */
export function executeLine(
  line: string,
  environment: ShellEnvironment,
): CommandResult | undefined {
  const [, word = "", first = "", rest = ""] = COMMAND_LINE_PATTERN.exec(line.trim())!;
  if (word === "") return undefined;
  const name = ALIASES.get(word) ?? word;
  // The caller handles these when they have no arguments.
  if (name === "quit" || name === "exit") return failure(`usage: ${name}`);
  const command = Object.hasOwn(SHELL_COMMANDS, name) ? SHELL_COMMANDS[name] : undefined;
  if (command === undefined)
    return failure(`unknown command ${quote(name)}; type "help" to list commands`);
  const count = [first, rest].filter((part) => part !== "").length;
  if (count < command.argsMin || count > command.argsMax) return failure(`usage: ${command.usage}`);
  try {
    return command.execute(unquote(first), rest, environment);
  } catch (error) {
    const isExpected = [RangeError, TypeError, UserError].some((kind) => error instanceof kind);
    if (isExpected) return failure((error as Error).message);
    throw error;
  }
}

/** Returns the command names that start with `line`, for tab completion. */
export function completionsOf(line: string): string[] {
  return [...Object.keys(SHELL_COMMANDS), "quit"].filter((name) => name.startsWith(line));
}

function helpLines(): string[] {
  const commands = [
    ...Object.values(SHELL_COMMANDS),
    { usage: "quit", description: "leave the cluster and exit" },
  ];
  return [
    ...commands.map(({ usage, description }) => `${usage.padEnd(16)} ${description}`),
    'Quote a key that contains spaces: set "my key" 1',
  ];
}

function success(): CommandResult {
  return { lines: ["ok"], data: true };
}

function failure(problem: string): CommandResult {
  return { lines: [problem], data: { error: problem }, isError: true };
}

/** Returns whether `id` belongs to the temporary node of `hearsay mesh members`, `get` or `set`. */
export function isTemporaryNode(id: string): boolean {
  return /^cli-[\da-f]{12}$/.test(id);
}

function formatPeer({ id, address, status, isReachable, clockSkewMs }: MeshPeer): string {
  const link = status === "alive" && !isReachable ? ", but unreachable from this node" : "";
  const skew = Math.abs(clockSkewMs) >= 1000 ? `, clock off by ${clockSkewMs / 1000} s` : "";
  return `${id} ${address} ${status}${link}${skew}`.replace("  ", " ");
}

function formatSeed({ address, state, resolved, lastError }: SeedStatus): string {
  const records = resolved.some((each) => each !== address) ? ` (${resolved.join(", ")})` : "";
  const problem = lastError === undefined ? "" : `: ${withFlagNames(lastError.message)}`;
  return `seed ${address}${records} ${state}${problem}`;
}

/**
 * Parses JSON, and treats any other text as a string. A number that would not print as it was typed,
 * such as the version `1.10` or a 20-digit ID, is a string too.
 */
export function parseValue(text: string): Value {
  try {
    const value = parseJson(text) as Json;
    const isNumeric = typeof value === "number" || typeof value === "bigint";
    const isExact = typeof value === "number" && String(value) === text;
    return isNumeric && !isExact ? text : value;
  } catch {
    return text;
  }
}

/** Formats a value in shell syntax. A string is quoted only if it could not be typed without. */
export function formatValue(value: Value): string {
  const isPlain =
    typeof value === "string" &&
    value !== "" &&
    printable(value.trim()) === value &&
    parseValue(value) === value;
  return isPlain ? value : printableJson(jsonOf(value));
}

/** Formats a key in shell syntax, quoting it if necessary. */
export function formatKey(key: string): string {
  return /^[^\s"]+$/.test(key) && printable(key) === key ? key : printableJson(key);
}

function unquote(word: string): string {
  if (!word.startsWith('"')) return word;
  const text = parseValue(word);
  if (typeof text === "string" && text !== word) return text;
  throw new UserError(`invalid quoted argument ${word}: expected a JSON string, such as "my key"`);
}

/** Returns a value as JSON can hold it, which for bytes is a base64 string. */
export function jsonOf(value: Value): Json {
  return value instanceof Uint8Array ? Buffer.from(value).toString("base64") : value;
}
