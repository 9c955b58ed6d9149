/**
 * Reads the Redis protocol (RESP) as far as a simulation needs: to describe commands and replies in
 * the trace, and to remove the real machine from the replies to `INFO`.
 *
 * @module
 */
import { createHash } from "node:crypto";

/** A reply of the server, or a message that it has pushed. */
export interface RedisReply {
  readonly description: string;
  /** The name of each error, such as `OOM`. The reply to a transaction can have several. */
  readonly errors: readonly string[];
  readonly isPush: boolean;
}

/** A value at the start of a buffer. Strings have one character per byte. */
interface RespValue {
  /** The byte that gives the type, such as `$` for a bulk string. */
  readonly type: string;
  /** The content of a string, number or error, the elements of an aggregate, or `null`. */
  readonly content: string | readonly RespValue[] | null;
  /** The offset after the value. */
  readonly end: number;
}

const BULK_TYPES = "$=!";
const AGGREGATE_TYPES = "*~>%";

/** Lengths at which the trace cuts off one string, and a whole command or reply. */
const STRING_CHARS_MAX = 48;
const LINE_CHARS_MAX = 240;

/** A call of a script with more keys than this shows only their number. */
const SCRIPT_KEYS_MAX = 3;

/** Digits of the SHA-1 hash that tell apart the scripts which share their first line. */
const SCRIPT_HASH_CHARS = 6;

/** Matches the code of an error. `ERR` alone says too little, so it keeps the words that follow. */
const ERROR_NAME = /^ERR(?: [a-z]+(?![\w-])){1,5}|^\S*/i;

/** Matches the first section and field of a reply to `INFO`. RESP3 puts a format before them. */
const INFO_START =
  /^(txt:)?# [A-Z]\w+\r\n(redis_version|connected_clients|used_memory|loading|io_thread_0|total_connections_received|role|used_cpu_sys):/;

/** Matches the fields of `INFO` that depend on the real machine or on its kernel's buffers. */
const MACHINE_FIELD =
  /^(?!maxmemory|evicted|total_net_input)(os|executable|io_thread_\d+|\w*(?:mem|cpu|allocator|rss|overhead|buffer|eventloop|net_output|output_kbps|_reads_processed|_writes_processed|active_time)\w*):.*$/gm;

/** Splits the bytes that one client sends into commands. */
export class CommandReader {
  #text = "";

  /** Returns the commands that `bytes` complete, each as its name and arguments. */
  read(bytes: Buffer): string[][] {
    this.#text += bytes.toString("latin1");
    const commands: string[][] = [];
    // Every command ends with a newline, and reading a long one again for each chunk would be slow.
    if (!bytes.includes("\n")) return commands;
    for (;;) {
      const isInline = !this.#text.startsWith("*");
      const value = isInline ? undefined : parse(this.#text, 0);
      const end = isInline ? this.#text.indexOf("\n") + 1 : (value?.end ?? 0);
      if (end === 0) return commands;
      const words = isInline ? splitInline(this.#text.slice(0, end)) : stringsOf(value!);
      if (words.length > 0) commands.push(words);
      this.#text = this.#text.slice(end);
    }
  }
}

/** Describes commands, and remembers scripts in order to name them when they are called by hash. */
export class CommandDescriber {
  readonly #titles = new Map<string, string>();

  describe([name, ...args]: readonly string[]): string {
    const command = name!.toUpperCase();
    const words = args.slice(0, LINE_CHARS_MAX / 2).map(quote);
    const isLoad = command === "SCRIPT" && args[0]?.toUpperCase() === "LOAD";
    const index = isLoad ? 1 : 0;
    const script = args[index];
    if (script !== undefined && (isLoad || /^EVAL(_RO)?$/.test(command))) {
      // A script starts with a comment, or else with code that is typical for it.
      const title = quote(script.replace(/^[\s[\]-]+/, "").split("\n", 1)[0]!);
      const hash = createHash("sha1").update(script, "latin1").digest("hex");
      words[index] = `${hash.slice(0, SCRIPT_HASH_CHARS)} ${title}`;
      this.#titles.set(hash, words[index]);
    } else if (script !== undefined && command.startsWith("EVALSHA"))
      words[0] = this.#titles.get(script) ?? words[0]!;
    // Libraries pass the same many keys to every call, which would crowd out the arguments.
    const keyCount = command.startsWith("EVAL") ? Number(args[1]) : 0;
    if (keyCount > SCRIPT_KEYS_MAX) words.splice(1, keyCount + 1, `(${keyCount} keys)`);
    return shorten([command, ...words].join(" "), LINE_CHARS_MAX);
  }
}

/** Returns whether a string starts like a reply to `INFO`. */
export function looksLikeInfo(text: string): boolean {
  return INFO_START.test(text);
}

/**
 * Takes complete replies, and returns them without the real machine, and their descriptions.
 *
 * @param lookalikes Strings that look like `INFO` but came from a client, and must stay as they are.
 */
export function readReplies(
  bytes: Buffer,
  lookalikes?: ReadonlySet<string>,
): { bytes: Buffer; replies: RedisReply[] } {
  const text = bytes.toString("latin1");
  const values: RespValue[] = [];
  for (let value; (value = parse(text, values.at(-1)?.end ?? 0));) values.push(value);
  const replies = values.map((value) => ({
    description: shorten(describe(value), LINE_CHARS_MAX),
    errors: errorsOf(value),
    isPush: value.type === ">",
  }));
  if (!values.some(hasInfo)) return { bytes, replies };
  const rest = text.slice(values.at(-1)!.end);
  const cleaned = values.map((value) => withoutMachine(value, lookalikes));
  return { bytes: Buffer.from(cleaned.join("") + rest, "latin1"), replies };
}

/** Returns the value at `start`, or `undefined` if it is incomplete. */
function parse(text: string, start: number): RespValue | undefined {
  const lineEnd = text.indexOf("\r\n", start);
  if (lineEnd < 0) return undefined;
  const type = text[start]!;
  const line = text.slice(start + 1, lineEnd);
  let end = lineEnd + 2;
  if (!(BULK_TYPES + AGGREGATE_TYPES).includes(type)) return { type, content: line, end };
  const size = Number(line);
  if (!(size >= 0)) return { type, content: null, end };
  if (BULK_TYPES.includes(type)) {
    const content = text.slice(end, end + size);
    return end + size + 2 > text.length ? undefined : { type, content, end: end + size + 2 };
  }
  const elements: RespValue[] = [];
  while (elements.length < (type === "%" ? 2 * size : size)) {
    const element = parse(text, end);
    if (element === undefined) return undefined;
    elements.push(element);
    end = element.end;
  }
  return { type, content: elements, end };
}

/** Splits a command that is sent as a line of text. Escape sequences stay as they are. */
function splitInline(line: string): string[] {
  const words = line.matchAll(/"((?:\\.|[^"\\])*)"|'([^']*)'|\S+/g);
  return Array.from(words, ([word, double, single]) => double ?? single ?? word);
}

function stringsOf({ content }: RespValue): string[] {
  return typeof content === "string" ? [content] : (content?.flatMap(stringsOf) ?? []);
}

function errorsOf({ type, content }: RespValue): string[] {
  if (typeof content !== "string") return content?.flatMap(errorsOf) ?? [];
  return type === "-" ? [ERROR_NAME.exec(content)![0]] : [];
}

function hasInfo({ content }: RespValue): boolean {
  return typeof content === "string" ? looksLikeInfo(content) : content?.some(hasInfo) === true;
}

/** Serializes a value, with zero in every field of `INFO` that describes the real machine. */
function withoutMachine({ type, content }: RespValue, lookalikes?: ReadonlySet<string>): string {
  if (content === null) return `${type}-1\r\n`;
  if (typeof content !== "string") {
    const size = type === "%" ? content.length / 2 : content.length;
    return `${type}${size}\r\n${content.map((each) => withoutMachine(each, lookalikes)).join("")}`;
  }
  if (!BULK_TYPES.includes(type)) return `${type}${content}\r\n`;
  const isInfo = looksLikeInfo(content) && !lookalikes?.has(content);
  const text = isInfo ? content.replace(MACHINE_FIELD, "$1:0") : content;
  return `${type}${text.length}\r\n${text}\r\n`;
}

function describe({ type, content }: RespValue): string {
  if (content === null || type === "_") return "(nil)";
  if (typeof content !== "string") {
    const elements = content.slice(0, LINE_CHARS_MAX / 2).map(describe);
    return `[${elements.join(" ")}]`;
  }
  if (type === "-") return `(error) ${content}`;
  return BULK_TYPES.includes(type) ? quote(content) : content;
}

/** Formats a string of bytes for the trace, with quotes only where they are needed. */
function quote(bytes: string): string {
  if (/^[!-~]+$/.test(bytes)) return shorten(bytes, STRING_CHARS_MAX);
  const start = Buffer.from(bytes.slice(0, 4 * STRING_CHARS_MAX + 4), "latin1").toString();
  const text = shorten(start, STRING_CHARS_MAX);
  return /[^\P{C}\t\r\n]|\uFFFD/u.test(text) ? `(${bytes.length} bytes)` : JSON.stringify(text);
}

function shorten(text: string, charsMax: number): string {
  return text.length > charsMax ? `${text.slice(0, charsMax - 1)}…` : text;
}
