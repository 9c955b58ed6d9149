/**
 * Reads the files that users bring, within a limit, and is the one place where they become text.
 *
 * @module
 */
import {
  closeSync,
  constants,
  createReadStream,
  openSync,
  readFileSync,
  readSync,
  type Stats,
  statSync,
} from "node:fs";
import { Socket } from "node:net";
import { addAbortSignal, pipeline, type Readable } from "node:stream";
import { createGunzip, gunzipSync } from "node:zlib";
import { usageError, type UserError } from "../../lib/platform/user_error.ts";

/** The unit in which limits are stated. */
export const MIB: number = 2 ** 20;

/** Room for a bundle of every public certificate authority (220 KB), and for thousands of keys. */
export const CREDENTIAL_BYTES_MAX: number = 2 ** 20;

/** The capacity of a pipe on Linux, and so the most that one read returns. */
const CHUNK_BYTES = 64 * 1024;

/** The first byte of a gzip file, which is a control character and so never starts a text. */
const GZIP_FIRST_BYTE = 0x1f;

/** A pipe delivers its bytes once to a process, whereas an experiment reads them for each combination. */
const drainedPipes = new Map<string, Buffer>();

const NOT_UTF8 = "it is not UTF-8 text; save it as UTF-8";

const REASONS: Record<string, string> = {
  ENOENT: "no such file",
  ENOTDIR: "no such file",
  EACCES: "permission denied",
  EISDIR: "is a directory",
  ERR_ENCODING_INVALID_ENCODED_DATA: NOT_UTF8,
  Z_BUF_ERROR: "the gzip data is truncated",
  Z_DATA_ERROR: "the gzip data is damaged",
};

/**
 * Reads a file, a pipe or a device.
 *
 * @param description Label for the file in error messages, such as `key file`.
 * @param bytesMax A larger file is refused unread, and a pipe as soon as it has delivered more.
 * @throws UserError (exit code 2) if the file cannot be read or is too large.
 */
export function readInput(path: string, description: string, bytesMax: number): Buffer {
  try {
    return readBounded(path, bytesMax);
  } catch (error) {
    throw readError(path, description, error);
  }
}

/**
 * Like {@linkcode readInput}, but decodes UTF-8 and drops its byte order mark. With `mayBeGzip`, a
 * compressed file is accepted, and `bytesMax` also limits its content.
 *
 * @throws UserError (exit code 2) also if the file is not UTF-8 text.
 */
export function readText(
  path: string,
  description: string,
  bytesMax: number,
  { mayBeGzip = false }: { readonly mayBeGzip?: boolean } = {},
): string {
  try {
    let bytes = readBounded(path, bytesMax);
    if (mayBeGzip && bytes[0] === GZIP_FIRST_BYTE)
      bytes = gunzipSync(bytes, { maxOutputLength: bytesMax });
    return decodeText(bytes);
  } catch (error) {
    const isInflated = (error as NodeJS.ErrnoException).code === "ERR_BUFFER_TOO_LARGE";
    throw readError(path, description, isInflated ? tooLarge(bytesMax) : error);
  }
}

/** Decodes a whole file. @throws Error unless it is UTF-8 text. */
export function decodeText(bytes: Buffer): string {
  // Zeros are valid UTF-8, so UTF-16 without a byte order mark would pass as other names or keys.
  if (bytes.includes(0)) throw new Error(NOT_UTF8);
  return utf8Decoder().decode(bytes);
}

/**
 * Reads a text file in chunks and decompresses it if it starts with the gzip signature.
 *
 * @param path A file, or `-` for standard input.
 * @throws UserError (exit code 2) if the file cannot be read or `signal` is aborted.
 */
export async function* streamInput(
  path: string,
  description: string,
  signal: AbortSignal,
): AsyncGenerator<string> {
  try {
    const decoder = utf8Decoder();
    let start = "";
    for await (const bytes of decompress(addAbortSignal(signal, openInput(path)))) {
      // A log may contain zeros, but only UTF-16 or a binary file has one in its first character.
      if (start.length < 2) start += bytes.toString("latin1", 0, 2 - start.length);
      if (start.includes("\0")) throw new Error(NOT_UTF8);
      yield decoder.decode(bytes, { stream: true });
    }
    yield decoder.decode();
  } catch (error) {
    throw readError(path, description, error);
  }
}

function utf8Decoder(): InstanceType<typeof TextDecoder> {
  return new TextDecoder("utf-8", { fatal: true });
}

function readBounded(path: string, bytesMax: number): Buffer {
  const stats = statSync(path);
  if (stats.size > bytesMax) throw tooLarge(bytesMax);
  if (stats.isFile() && stats.size > 0) return readFileSync(path);
  const bytes = drainedPipes.get(versionOf(stats)) ?? drain(path, bytesMax);
  drainedPipes.set(versionOf(statSync(path)), bytes);
  return bytes;
}

/** Identifies a pipe until it is written to again. */
function versionOf({ dev, ino, mtimeMs }: Stats): string {
  return `${dev}:${ino}:${mtimeMs}`;
}

function drain(path: string, bytesMax: number): Buffer {
  const file = openSync(path, "r");
  try {
    const buffer = Buffer.alloc(CHUNK_BYTES);
    const chunks: Buffer[] = [];
    for (let total = 0; total <= bytesMax; total += chunks.at(-1)!.length) {
      const count = readSync(file, buffer);
      if (count === 0) return Buffer.concat(chunks);
      chunks.push(Buffer.copyBytesFrom(buffer, 0, count));
    }
    throw tooLarge(bytesMax);
  } finally {
    closeSync(file);
  }
}

function tooLarge(bytesMax: number): Error {
  return new Error(`it is larger than ${bytesMax / MIB} MiB`);
}

function openInput(path: string): Readable {
  if (path === "-") return process.stdin;
  if (!statSync(path).isFIFO()) return createReadStream(path);
  // A file stream would wait for the pipe's writer in a system call that no signal can abort.
  const fd = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  return new Socket({ fd, writable: false });
}

async function* decompress(source: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const chunks = source[Symbol.asyncIterator]();
  const first: IteratorResult<Buffer> = await chunks.next();
  if (first.done === true) return;
  let inputBytes = 0;
  async function* all(): AsyncGenerator<Buffer> {
    for (let next = first; next.done !== true; next = await chunks.next()) {
      inputBytes += next.value.length;
      yield next.value;
    }
  }
  try {
    const gunzip = first.value[0] === GZIP_FIRST_BYTE && createGunzip();
    // The pipeline's errors surface while its last stream is being read.
    yield* gunzip === false ? all() : pipeline(all, gunzip, () => {});
    // Node silently drops everything after a zero byte that follows the compressed data.
    if (gunzip !== false && gunzip.bytesWritten < inputBytes)
      throw new Error("other data follows the gzip data");
  } finally {
    await chunks.return?.();
  }
}

function readError(path: string, description: string, error: unknown): UserError {
  if (path === "") return usageError(`cannot read the ${description}: the file name is empty`);
  const { code, message } = error as NodeJS.ErrnoException;
  const isMounted = code === "EACCES" && process.env["HEARSAY_COMPOSE_PROJECT"] !== undefined;
  const hint = isMounted
    ? `; the container runs as user ${process.getuid?.()}, so run 'chmod a+r' on the file on the host (a directory with mode 700 keeps it private)`
    : "";
  return usageError(
    `cannot read the ${description} ${path}: ${REASONS[code ?? ""] ?? message}${hint}`,
  );
}
