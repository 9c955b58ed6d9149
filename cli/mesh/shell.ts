/**
 * What one can type at the prompt of `hearsay mesh`.
 *
 * @module
 */
import type { Mesh } from "../../robots/mesh/mesh.ts";
import type { MeshPeer } from "../../robots/mesh/mesh_status.ts";
import type { Json, Value } from "../../robots/mesh/values.ts";
import { parseJson, stringifyJson } from "../../robots/engine/json.ts";
import { counted, listed, quote } from "../../robots/engine/format.ts";
import { UserError } from "../../robots/platform/user_error.ts";
import { readKeys } from "../shared/key_file.ts";

/** What a line has led to. */
export interface Answer {
  /** For people. */
  readonly lines: readonly string[];
  /** The same for programs. */
  readonly data: Json;
  readonly isRefused?: boolean;
}

export interface ShellEnvironment {
  readonly mesh: Mesh;
  /** Cuts this node off from these members, and from nobody else. */
  readonly cutOff: (ids: readonly string[]) => void;
  /** Shows changes from now on, or no longer. */
  readonly watch: (isOn: boolean) => void;
  /** Where the keys of the mesh are. */
  readonly keyFile: string | undefined;
}

/** @param first The word after the command, without its quotes. @param rest What follows it, as it was typed. */
type Perform = (first: string, rest: string, environment: ShellEnvironment) => Answer;

interface ShellCommand {
  readonly usage: string;
  readonly what: string;
  /** Words that it needs after its name. */
  readonly least: number;
  readonly perform: Perform;
}

export const SHELL_COMMANDS: Readonly<Record<string, ShellCommand>> = {
  set: {
    usage: "set KEY VALUE",
    what: "write a value: JSON, or a text as it is; a key with spaces in quotes",
    least: 2,
    perform(key, value, { mesh }) {
      mesh.set(key, valueOf(value));
      return done();
    },
  },
  get: {
    usage: "get KEY",
    what: "read a value",
    least: 1,
    perform(key, _, { mesh }) {
      const value = mesh.get(key);
      if (value === undefined) return { lines: [`there is no ${key}`], data: null };
      return { lines: [textOf(value)], data: jsonOf(value) };
    },
  },
  del: {
    usage: "del KEY",
    what: "delete a key",
    least: 1,
    perform(key, _, { mesh }) {
      return mesh.delete(key) ? done() : { lines: [`there is no ${key}`], data: false };
    },
  },
  list: {
    usage: "list [PREFIX]",
    what: "show all keys, or those that begin with PREFIX",
    least: 0,
    perform(prefix, _, { mesh }) {
      const entries = [...mesh.entries({ prefix })];
      const none = `there are no keys${prefix === "" ? " yet" : ` that begin with ${prefix}`}`;
      const lines = entries.map(([key, value]) => `${keyText(key)} = ${textOf(value)}`);
      return {
        lines: lines.length > 0 ? lines : [none],
        data: Object.fromEntries(entries.map(([key, value]) => [key, jsonOf(value)])),
      };
    },
  },
  peers: {
    usage: "peers",
    what: "show the other members",
    least: 0,
    perform(_first, _rest, { mesh }) {
      const { peers } = mesh;
      if (peers.length === 0) return { lines: ["there are no others yet"], data: [] };
      return { lines: peers.map(peerLine), data: peers.map((peer) => ({ ...peer })) };
    },
  },
  status: {
    usage: "status",
    what: "show how this node is doing",
    least: 0,
    perform(_first, _rest, { mesh }) {
      const status = mesh.status();
      const { observers, wrongClocks: wrong, cutOff } = status;
      return {
        lines: [
          `${status.id}${status.address === "" ? "" : ` at ${status.address}`}: ${counted(status.keys, "key")}, ${counted(status.alive, "other member")} alive`,
          ...(cutOff.length > 0 ? [`cut off from ${listed(cutOff)} until heal`] : []),
          ...(observers.length > 0 ? [`watched by ${listed(observers)}`] : []),
          ...(wrong.length > 0
            ? [`clocks that are off by a second or more: ${listed(wrong)}`]
            : []),
        ],
        data: { ...status },
      };
    },
  },
  watch: {
    usage: "watch [off]",
    what: "show changes as they come",
    least: 0,
    perform(off, _, { watch }) {
      watch(off !== "off");
      return done();
    },
  },
  partition: {
    usage: "partition ID...",
    what: "cut this node off from others",
    least: 1,
    perform(first, rest, { mesh, cutOff }) {
      const ids = [first, ...rest.split(/\s+/)].filter((id) => id !== "");
      const stranger = ids.find((id) => !mesh.peers.some((peer) => peer.id === id));
      if (stranger !== undefined)
        return refused(`there is no member ${quote(stranger)}: peers shows all of them`);
      cutOff(ids);
      return done();
    },
  },
  heal: {
    usage: "heal",
    what: "end that",
    least: 0,
    perform(_first, _rest, { cutOff }) {
      cutOff([]);
      return done();
    },
  },
  keys: {
    usage: "keys",
    what: "take the keys that are in the key file now: the first encrypts",
    least: 0,
    perform(_first, _rest, { mesh, keyFile }) {
      if (keyFile === undefined) return refused("there is no key file: start with --key-file");
      const keys = readKeys(keyFile);
      mesh.keys.replace(keys);
      return { lines: [`${counted(keys.length, "key")} in use`], data: keys.length };
    },
  },
  help: {
    usage: "help",
    what: "show this",
    least: 0,
    perform: () => ({ lines: helpLines(), data: helpLines() }),
  },
};

/** A command, a word or a text in quotes, and the rest. */
const LINE = /^(\S*)\s*("(?:[^"\\]|\\.)*"(?!\S)|\S*)\s*(.*)$/;

/** Carries out a line; `undefined` for one that is empty. */
export function answerTo(line: string, environment: ShellEnvironment): Answer | undefined {
  const [, name = "", first = "", rest = ""] = LINE.exec(line.trim())!;
  if (name === "") return undefined;
  const command = Object.hasOwn(SHELL_COMMANDS, name) ? SHELL_COMMANDS[name] : undefined;
  if (command === undefined)
    return refused(`there is no command ${quote(name)}: help shows all of them`);
  if ([first, rest].filter((part) => part !== "").length < command.least)
    return refused(`use it as: ${command.usage}`);
  try {
    return command.perform(unquoted(first), rest, environment);
  } catch (error) {
    const isExpected = [RangeError, TypeError, UserError].some((kind) => error instanceof kind);
    if (isExpected) return refused((error as Error).message);
    throw error;
  }
}

/** Names of commands that begin as the line does, for the Tab key. */
export function completionsOf(line: string): string[] {
  return [...Object.keys(SHELL_COMMANDS), "quit"].filter((name) => name.startsWith(line));
}

function helpLines(): string[] {
  const commands = [...Object.values(SHELL_COMMANDS), { usage: "quit", what: "leave the mesh" }];
  return commands.map(({ usage, what }) => `${usage.padEnd(18)} ${what}`);
}

function done(): Answer {
  return { lines: ["ok"], data: true };
}

function refused(problem: string): Answer {
  return { lines: [problem], data: { error: problem }, isRefused: true };
}

function peerLine({ id, address, status, clockSkewMs }: MeshPeer): string {
  const skew = Math.abs(clockSkewMs) >= 1000 ? `, clock off by ${clockSkewMs / 1000} s` : "";
  return `${id} ${address} ${status}${skew}`.replace("  ", " ");
}

function valueOf(text: string): Value {
  try {
    return parseJson(text) as Json;
  } catch {
    return text;
  }
}

/** A text as it is, unless it would be read as something else. */
export function textOf(value: Value): string {
  const isPlain = typeof value === "string" && value !== "" && valueOf(value) === value;
  return isPlain ? value : (stringifyJson(jsonOf(value)) ?? "");
}

/** As one types it. */
export function keyText(key: string): string {
  return /^[^\s"]+$/.test(key) ? key : JSON.stringify(key);
}

function unquoted(word: string): string {
  const text = word.startsWith('"') ? valueOf(word) : word;
  return typeof text === "string" ? text : word;
}

function jsonOf(value: Value): Json {
  return value instanceof Uint8Array ? Buffer.from(value).toString("base64") : value;
}
