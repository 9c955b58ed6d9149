/**
 * Commands of the `hearsay mesh` shell.
 *
 * @module
 */
import type { Mesh, MeshPeer, SeedStatus } from "../../mesh/mod.ts";
import type { Json, Value } from "../../mesh/values.ts";
import { parseJson, stringifyJson } from "../../lib/json.ts";
import { pluralize, formatList, quote } from "../../lib/format.ts";
import { UserError } from "../../lib/platform/user_error.ts";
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
  readonly execute: CommandHandler;
}

const SHELL_COMMANDS: Readonly<Record<string, ShellCommand>> = {
  set: {
    usage: "set KEY VALUE",
    description:
      "set a key to a JSON value or a plain string; keys that contain spaces must be quoted",
    argsMin: 2,
    execute(key, value, { mesh }) {
      mesh.set(key, parseValue(value));
      return success();
    },
  },
  get: {
    usage: "get KEY",
    description: "print the value of a key",
    argsMin: 1,
    execute(key, _, { mesh }) {
      const value = mesh.get(key);
      if (value === undefined) return { lines: [`key not found: ${key}`], data: null };
      return { lines: [formatValue(value)], data: jsonOf(value) };
    },
  },
  del: {
    usage: "del KEY",
    description: "delete a key",
    argsMin: 1,
    execute(key, _, { mesh }) {
      return mesh.delete(key) ? success() : { lines: [`key not found: ${key}`], data: false };
    },
  },
  list: {
    usage: "list [PREFIX]",
    description: "list all keys, or those that start with PREFIX",
    argsMin: 0,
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
    execute(_first, _rest, { mesh }) {
      const { peers } = mesh;
      if (peers.length === 0) return { lines: ["no peers yet"], data: [] };
      return { lines: peers.map(formatPeer), data: peers };
    },
  },
  status: {
    usage: "status",
    description: "show the status of this node and its seeds",
    argsMin: 0,
    execute(_first, _rest, { mesh }) {
      const status = mesh.status();
      const { observers, skewedNodes, partitionedFrom, sendErrors } = status;
      return {
        lines: [
          `${status.id}${status.address === "" ? "" : ` at ${status.address}`}: ${pluralize(status.keyCount, "key")}, ${pluralize(status.alive, "other member")} alive`,
          ...status.seeds.map(formatSeed),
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
    execute(off, _, { watch }) {
      watch(off !== "off");
      return success();
    },
  },
  partition: {
    usage: "partition ID...",
    description: "drop all traffic to and from the given members",
    argsMin: 1,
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
    execute(_first, _rest, { partition }) {
      partition([]);
      return success();
    },
  },
  keys: {
    usage: "keys",
    description:
      "reload the encryption keys from the key file; the first key encrypts outgoing messages",
    argsMin: 0,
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
    execute: () => ({ lines: helpLines(), data: helpLines() }),
  },
};

/**
 * Splits an input line into the command name, the first argument (which may be quoted) and the
 * remainder.
 */
const COMMAND_LINE_PATTERN = /^(\S*)\s*("(?:[^"\\]|\\.)*"(?!\S)|\S*)\s*(.*)$/;

/** Executes a command line. Returns `undefined` if the line is blank. */
export function executeLine(
  line: string,
  environment: ShellEnvironment,
): CommandResult | undefined {
  const [, name = "", first = "", rest = ""] = COMMAND_LINE_PATTERN.exec(line.trim())!;
  if (name === "") return undefined;
  const command = Object.hasOwn(SHELL_COMMANDS, name) ? SHELL_COMMANDS[name] : undefined;
  if (command === undefined)
    return failure(`unknown command ${quote(name)}; type "help" to list commands`);
  if ([first, rest].filter((part) => part !== "").length < command.argsMin)
    return failure(`usage: ${command.usage}`);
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
  return commands.map(({ usage, description }) => `${usage.padEnd(18)} ${description}`);
}

function success(): CommandResult {
  return { lines: ["ok"], data: true };
}

function failure(problem: string): CommandResult {
  return { lines: [problem], data: { error: problem }, isError: true };
}

function formatPeer({ id, address, status, clockSkewMs }: MeshPeer): string {
  const skew = Math.abs(clockSkewMs) >= 1000 ? `, clock off by ${clockSkewMs / 1000} s` : "";
  return `${id} ${address} ${status}${skew}`.replace("  ", " ");
}

function formatSeed({ address, state, resolved, lastError }: SeedStatus): string {
  const records = resolved.some((each) => each !== address) ? ` (${resolved.join(", ")})` : "";
  const problem = lastError === undefined ? "" : `: ${withFlagNames(lastError.message)}`;
  return `seed ${address}${records} ${state}${problem}`;
}

function parseValue(text: string): Value {
  try {
    return parseJson(text) as Json;
  } catch {
    return text;
  }
}

/** Formats a value for display. Strings are quoted only if they would otherwise be ambiguous. */
export function formatValue(value: Value): string {
  const isPlain = typeof value === "string" && value !== "" && parseValue(value) === value;
  return isPlain ? value : (stringifyJson(jsonOf(value)) ?? "");
}

/** Formats a key in shell syntax, quoting it if necessary. */
export function formatKey(key: string): string {
  return /^[^\s"]+$/.test(key) ? key : JSON.stringify(key);
}

function unquote(word: string): string {
  const text = word.startsWith('"') ? parseValue(word) : word;
  return typeof text === "string" ? text : word;
}

function jsonOf(value: Value): Json {
  return value instanceof Uint8Array ? Buffer.from(value).toString("base64") : value;
}
