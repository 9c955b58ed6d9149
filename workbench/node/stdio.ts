/**
 * Runs a node as a process in real time, with one message per line on stdin and stdout and logs on
 * stderr. Works under `hearsay test`, under Maelstrom and interactively.
 *
 * @module
 */
import type { Readable, Writable } from "node:stream";
import { UserError } from "../../lib/platform/user_error.ts";
import { DISK_VARIABLE, FileDisk } from "../../lib/storage/file_disk.ts";
import { stringifyJson } from "../../lib/json.ts";
import { LineReader } from "./line_reader.ts";
import { LineWriter } from "./line_writer.ts";
import { NodeRuntime } from "./node_runtime.ts";
import type { NodeProgram } from "./node.ts";
import { OptionsError } from "./options_error.ts";
import { parseMessage } from "./parse_message.ts";

/**
 * How long running handlers may take to finish after stdin closes. It matches the request timeout
 * of Maelstrom's clients.
 */
const SHUTDOWN_TIMEOUT_MS = 5000;

/** Timeout for flushing stdout and stderr on exit. */
const FLUSH_TIMEOUT_MS = 1000;

/** Maximum buffered stderr output. Further log lines are dropped. */
const LOG_BYTES_MAX = 2 ** 24;

/** Maximum `setTimeout` delay, about 24 days. Larger values fire immediately. */
const TIMER_DELAY_MS_MAX = 2 ** 31 - 1;

/** Maximum line size, large enough for a full state transfer in one message. */
const LINE_BYTES_MAX = 64 * 2 ** 20;

/** Maximum number of characters logged from an invalid input line. */
const PREVIEW_CHARS = 80;

const STOP_SIGNALS = ["SIGTERM", "SIGINT"] as const;
const CRASH_EVENTS = ["uncaughtException", "unhandledRejection"] as const;

/** Error codes that mean the reader closed the pipe. */
const CLOSED_PIPE_CODES: readonly unknown[] = ["EPIPE", "ECONNRESET"];

/** Options for {@linkcode runOnStdio}. */
export interface StdioOptions {
  /** Program arguments, exposed as `node.args`. @default [] */
  readonly args?: readonly string[];
  /** Source of incoming messages. @default process.stdin */
  readonly stdin?: Readable;
  /** Destination of outgoing messages. @default process.stdout */
  readonly stdout?: Writable;
  /** Destination of logs and errors. @default process.stderr */
  readonly stderr?: Writable;
}

/** The reason a node stopped: normal shutdown or an uncaught error. */
type ExitReason =
  | { readonly kind: "ended" }
  | { readonly kind: "crashed"; readonly error: unknown };

/**
 * Runs `program` until stdin closes, the program crashes, or the process receives SIGTERM or
 * SIGINT. After stdin closes, running handlers have up to 5 s to finish. Flushing the output may
 * take another second. Errors are written to stderr.
 *
 * @returns The exit code: 0 on success, 1 on a crash, or 2 for invalid arguments.
 */
export async function runOnStdio(
  program: NodeProgram,
  options: StdioOptions = {},
): Promise<0 | 1 | 2> {
  const { stdin = process.stdin, stdout = process.stdout, stderr = process.stderr } = options;
  const { promise: exited, resolve } = Promise.withResolvers<ExitReason>();
  const end = (): void => resolve({ kind: "ended" });
  const crash = (error: unknown): void => resolve({ kind: "crashed", error });
  const log = (text: string): void => {
    if (stderr.writableLength < LOG_BYTES_MAX) stderr.write(`${text}\n`);
  };
  stderr.on("error", () => {});
  const output = new LineWriter(stdout, {
    onBackpressure: () => stdin.pause(),
    onDrain: () => stdin.resume(),
    onError: (error) => (CLOSED_PIPE_CODES.includes(error.code) ? end() : crash(error)),
  });
  const directory = process.env[DISK_VARIABLE];
  const disk = directory ? new FileDisk(directory) : undefined;
  const node = new NodeRuntime(program, {
    args: options.args ?? [],
    ...(disk === undefined ? {} : { disk }),
    nowMs: () => performance.now(),
    random: Math.random,
    after,
    send: (message) => output.write(stringifyJson(message)),
    log,
    onError: crash,
  });
  for (const signal of STOP_SIGNALS) process.on(signal, end);
  for (const event of CRASH_EVENTS) process.on(event, crash);
  let graceTimer: NodeJS.Timeout | undefined;
  readMessages(stdin, node, log, () => {
    graceTimer = setTimeout(end, SHUTDOWN_TIMEOUT_MS);
    void node.settled().then(end);
  });

  const exit = await exited;
  node.end();
  disk?.close();
  clearTimeout(graceTimer);
  stdin.destroy();
  output.flush();
  if (exit.kind === "crashed") log(formatError(exit.error));
  await Promise.all([flushStream(stdout), flushStream(stderr)]);
  for (const signal of STOP_SIGNALS) process.off(signal, end);
  for (const event of CRASH_EVENTS) process.off(event, crash);
  if (exit.kind === "ended") return 0;
  return exit.error instanceof OptionsError ? 2 : 1;
}

/** Passes each message to the node and logs invalid lines. */
function readMessages(
  stdin: Readable,
  node: NodeRuntime,
  log: (text: string) => void,
  onEnd: () => void,
): void {
  const onLine = (line: string, number: number): void => {
    if (line.trim() === "") return;
    const parsed = parseMessage(line);
    if (parsed.ok) {
      node.receive(parsed.message);
      return;
    }
    const preview = stringifyJson(line.slice(0, PREVIEW_CHARS));
    log(`cannot parse line ${number} of stdin: ${parsed.problem}, got ${preview}`);
  };
  // Parse truncated and non-UTF-8 lines too, and let the parser report the error.
  const reader = new LineReader({ line: onLine, bad: onLine }, LINE_BYTES_MAX);
  stdin.on("data", (chunk: Buffer) => reader.push(chunk));
  stdin.on("end", () => {
    reader.end();
    onEnd();
  });
  stdin.on("error", (error) => {
    log(`cannot read stdin: ${error.message}`);
    onEnd();
  });
}

/** Starts a timer that does not keep the process alive. */
function after(delayMs: number, action: () => void): () => void {
  const timer = setTimeout(action, Math.min(delayMs, TIMER_DELAY_MS_MAX)).unref();
  return () => clearTimeout(timer);
}

/** Resolves when the stream is flushed, or after {@linkcode FLUSH_TIMEOUT_MS}. */
function flushStream(stream: Writable): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, FLUSH_TIMEOUT_MS);
    stream.write("", () => {
      clearTimeout(timer);
      resolve();
    });
  });
}

function formatError(error: unknown): string {
  if (error instanceof UserError || error instanceof OptionsError) return error.message;
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}
